package follower

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
)

// Two requests of one session are on two connections, and one may overtake the other.
func TestAnOvertakenRequestCostsNoPause(t *testing.T) {
	f := newFetcher(New(Options{Net: memnet.New(), Clock: clock.Machine, Log: zerolog.Nop(), Backoff: time.Second}), fetcherKey{leader: 1})
	f.parts[partitionKey{}] = &part{}
	now := time.Now()
	fail := func() (mayAsk bool) {
		f.sent++
		f.flights[0] = f.sent
		f.handle(response{number: f.sent, resp: &kmsg.FetchResponse{ErrorCode: kerr.InvalidFetchSessionEpoch.Code}}, now)
		_, mayAsk = f.free(now)
		return mayAsk
	}
	require.True(t, fail())
	require.Zero(t, f.session.epoch, "the next request opens another session")
	require.False(t, fail(), "a leader that always refuses is asked ever more rarely")
}

type diskWith struct {
	vfs.FS
	free int64
}

func (d diskWith) Usage(string) (size, free int64, err error) { return 1e12, d.free, nil }

// followerOn returns broker 1's replica of a partition that broker 2 leads, with min.insync.replicas=2.
func followerOn(t *testing.T, disk vfs.FS, topic string, isr []int32) *replica.Partition {
	file, err := config.NewStatic(map[string]string{"node.id": "1", "process.roles": "broker", "controller.listener.names": "CONTROLLER",
		"controller.quorum.bootstrap.servers": "localhost:1", "listeners": "PLAINTEXT://localhost:9092", "log.dirs": "/d", "min.insync.replicas": "2"})
	require.NoError(t, err)
	id := protocol.UUID{7}
	require.NoError(t, disk.MkdirAll("/d"))
	require.NoError(t, storage.WriteMetaProperties(disk, "/d", storage.MetaProperties{ClusterID: "c", NodeID: 1, DirectoryID: id}, time.Now()))
	store, err := storage.Open(storage.Options{FS: disk, Clocks: clock.System(), Log: zerolog.Nop(), Dirs: []string{"/d"}, NodeID: 1,
		Rand: rand.New(rand.NewPCG(1, 2)), Reserve: func() int64 { return 1e9 }})
	require.NoError(t, err)
	m := replica.NewManager(replica.Options{NodeID: 1, Store: store, Clocks: clock.System(), Log: zerolog.Nop(), Config: file})
	delta := metadata.NewDelta(metadata.Empty())
	require.NoError(t, delta.Replay(0, 1, &metadata.TopicRecord{Name: topic, TopicId: id}))
	require.NoError(t, delta.Replay(1, 1, &metadata.PartitionRecord{TopicId: id, Replicas: []int32{1, 2, 3}, Isr: isr, Leader: 2,
		Directories: []protocol.UUID{id, id, id}}))
	m.Apply(delta.Apply(), delta)
	p, err := m.ByID(id, 0)
	require.NoError(t, err)
	return p
}

func TestAFullFollowerStaysOutOfTheISR(t *testing.T) {
	for name, c := range map[string]struct {
		topic   string
		free    int64
		isr     []int32
		fetches bool
	}{
		"full":                 {"t", 1e6, []int32{2, 3}, false},
		"with space":           {"t", 1e11, []int32{2, 3}, true},
		"in the ISR":           {"t", 1e6, []int32{1, 2, 3}, true},
		"the ISR is too small": {"t", 1e6, []int32{2}, true},
		"no reserve is left":   {"__consumer_offsets", 0, []int32{2, 3}, false},
		"may use the reserve":  {"__consumer_offsets", 1e6, []int32{2, 3}, true},
	} {
		f := newFetcher(New(Options{Net: memnet.New(), Clock: clock.Machine, Log: zerolog.Nop(), Backoff: time.Second}), fetcherKey{leader: 2})
		f.changed[partitionKey{}] = &part{p: followerOn(t, diskWith{vfs.NewMem(), c.free}, c.topic, c.isr)}
		for _, after := range []time.Duration{0, time.Minute, time.Hour} {
			now := time.Now().Add(after)
			f.stayOut(now)
			f.endPauses(now)
			require.Equal(t, c.fetches, f.hasNews(), "%s, after %v", name, after)
			require.Equal(t, c.fetches, f.duePeek(now) == nil, "%s, after %v", name, after)
			f.peeked(&peek{response: response{err: kerr.BrokerNotAvailable}})
		}
	}
}
