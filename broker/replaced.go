package broker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
)

// replacedCheck is the time between two looks of watchReplacement, and how long another broker may take to answer.
const replacedCheck = time.Second

var errReplaced = errors.New("other brokers have taken over, because the metadata log of this one waits for space on its disk; it turns clients away until then")

// Replaced returns an error while this broker closes the connections of its clients, so that they go to other brokers.
func (b *Broker) Replaced() error {
	if b.replaced.Load() {
		return errReplaced
	}
	return nil
}

// watchReplacement notices when the cluster goes on without this broker while its metadata log has no space. Its own
// metadata can't tell it so, and its clients would wait for records that go to other leaders. As long as nobody has taken
// over, as when all disks are full, it goes on serving reads.
func (b *Broker) watchReplacement(ctx context.Context) error {
	for {
		if err := waitFor(ctx, b.images, func(img *metadata.Image) bool { return b.replaced.Load() || !img.OnlyNode(b.cfg.NodeID()) }); err != nil {
			return err
		}
		if err := clock.Sleep(ctx, b.o.Clocks.Real, replacedCheck); err != nil {
			return err
		}
		switch full := b.quorum.WaitsForSpace(); {
		case full == b.replaced.Load():
		case !full:
			_ = b.catchUp(ctx) // without a controller it knows as much as the others
			b.replaced.Store(b.quorum.WaitsForSpace())
		case b.fencedElsewhere(ctx):
			b.replaced.Store(true)
			b.log.Error().Msg(errReplaced.Error())
		}
	}
}

// fencedElsewhere reports whether another broker does not list this one as alive.
func (b *Broker) fencedElsewhere(ctx context.Context) bool {
	self := func(listed kmsg.DescribeClusterResponseBroker) bool { return listed.NodeID == b.cfg.NodeID() }
	for other := range b.images.Image().Brokers.All() {
		timed, cancel := clock.WithTimeout(ctx, replacedCheck)
		resp, _ := b.Ask(timed, other.ID, kmsg.NewPtrDescribeClusterRequest())
		cancel()
		if cluster, ok := resp.(*kmsg.DescribeClusterResponse); ok && cluster.ErrorCode == 0 && !slices.ContainsFunc(cluster.Brokers, self) {
			return true
		}
	}
	return false
}
