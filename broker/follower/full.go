package follower

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica"
)

// stayOut lets replicas without disk space wait, because a fetch at the leader's log end would bring them into the ISR.
func (f *fetcher) stayOut(now time.Time) {
	for _, x := range f.changed {
		if !x.waitsAt(now) && x.p.WouldStallISR() {
			x.failed(now, f.m.o.Backoff)
			x.waits = true
		}
	}
}

func (x *part) staysOut() bool { return x.waits && !x.until.IsZero() && x.p.WouldStallISR() }

// peekInterval is the time between two peeks of a fetcher.
const peekInterval = 5 * time.Second

// A peek is a Fetch by which replicas that stay out learn the leader's log start and high watermark, and so which records they may
// delete. It does not name this broker, so the leader does not count it as a follower's.
type peek struct {
	req   *kmsg.FetchRequest
	asked session
	response
}

// duePeek returns the peek to send now, nil if there is none.
func (f *fetcher) duePeek(now time.Time) *peek {
	if f.peeking || now.Before(f.nextPeek) {
		return nil
	}
	f.nextPeek = now.Add(peekInterval)
	p := &peek{req: kmsg.NewPtrFetchRequest()}
	p.req.ReplicaID, p.req.ReplicaState.ID, p.req.MaxBytes = replica.DebuggingID, replica.DebuggingID, 1
	p.asked.reset()
	for _, k := range f.changedKeys() {
		if _, at, follows := f.changed[k].p.Following(); follows && f.changed[k].staysOut() {
			p.asked.add(p.req, 0, k, at, 1)
		}
	}
	if f.peeking = len(p.req.Topics) > 0; !f.peeking {
		return nil
	}
	return p
}

// peeked applies the response to a peek, without its records. It returns the partitions whose offset the leader does not have.
func (f *fetcher) peeked(p *peek) (outOfRange []*part) {
	if f.peeking = false; p.err != nil {
		return nil
	}
	for _, t := range p.resp.Topics {
		for _, got := range t.Partitions {
			k := partitionKey{t.TopicID, got.Partition}
			x := f.parts[k]
			if got.RecordBatches = nil; x != nil && x.staysOut() && errors.Is(f.apply(x, p.asked.known[k].at, &got), kerr.OffsetOutOfRange) {
				x.until = time.Time{}
				outOfRange = append(outOfRange, x)
			}
		}
	}
	return outOfRange
}
