package sim

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/controller"
	"github.com/dohle-io/dohle/metadata"
)

// metadataLog is the log of the quorum with its active controller. What the controller decides is appended at once and
// committed later; a failover may drop what is not committed.
type metadataLog struct {
	state     controller.State // with the image of everything that was appended
	entries   []entry
	committed int   // entries
	batches   []int // where the batches end that are not committed
	epoch     int32
	waiting   []waitingReply
	heard     map[int32]time.Time // last heartbeat of each broker
}

// entry is a record, what it changes, and the image after it.
type entry struct {
	record metadata.Record
	delta  *metadata.Delta
	image  *metadata.Image
}

// waitingReply is sent when everything below an offset is committed.
type waitingReply struct {
	offset  int
	respond func(kmsg.Response)
	reply   kmsg.Response
}

// image is the committed one.
func (w *world) image() *metadata.Image {
	if w.meta.committed == 0 {
		return metadata.Empty()
	}
	return w.meta.entries[w.meta.committed-1].image
}

// decide appends the records of a decision. The callback is called with the reply when they are committed, or with
// NOT_CONTROLLER after a failover; it is nil if no caller is waiting.
func (w *world) decide(d controller.Decision, respond func(kmsg.Response)) {
	m := &w.meta
	for _, r := range d.Records {
		at := int64(len(m.entries))
		delta := metadata.NewDelta(m.state.Image)
		if err := delta.Replay(at, m.epoch, r); err != nil {
			panic(err)
		}
		delta.At(at, m.epoch, 0)
		m.state.Image = delta.Apply()
		m.entries = append(m.entries, entry{r, delta, m.state.Image})
	}
	m.state.NextOffset = int64(len(m.entries))
	if len(d.Records) > 0 {
		m.batches = append(m.batches, len(m.entries))
	}
	if d.Then != nil {
		d.Then(m.state.NextOffset - 1)
	}
	if respond != nil {
		m.waiting = append(m.waiting, waitingReply{len(m.entries), respond, d.Reply})
	}
	if w.rng.Float64() >= w.slowCommits {
		w.commit(len(m.batches))
	} else {
		w.commit(0)
	}
}

// commit commits the first n batches that are not committed, and sends the replies that waited for them.
func (w *world) commit(n int) {
	m := &w.meta
	if n > 0 {
		from := m.committed
		m.committed = m.batches[n-1]
		m.batches = m.batches[n:]
		for i := from; i < m.committed; i++ {
			w.sawDecision(i)
		}
	}
	for len(m.waiting) > 0 && m.waiting[0].offset <= m.committed {
		x := m.waiting[0]
		m.waiting = m.waiting[1:]
		x.respond(x.reply)
	}
}

// failover makes another node the active controller, or the same one again. It has some of the uncommitted batches; no
// caller is notified which.
func (w *world) failover() {
	m := &w.meta
	kept := w.rng.IntN(len(m.batches) + 1)
	w.logf("controller failover; %d of %d uncommitted decisions stay", kept, len(m.batches))
	lost := m.waiting
	m.waiting = nil
	w.commit(kept)
	m.entries, m.batches = slices.Clip(m.entries[:m.committed]), nil
	m.epoch++
	m.state.Image, m.state.NextOffset = w.image(), int64(m.committed)
	m.state.Sessions = controller.NewSessions(sessionTimeout, m.state.Image, w.now())
	for _, n := range w.nodes {
		m.heard[n.id] = w.now()
	}
	for _, x := range lost {
		x.respond(controller.ErrorResponse(x.reply.RequestKind(), kerr.NotController, nil))
	}
}

const sessionTimeout = 9 * time.Second

// expireSessions fences the brokers that the controller has not heard of for too long.
func (w *world) expireSessions() {
	for _, n := range w.nodes {
		if w.now().Sub(w.meta.heard[n.id]) <= sessionTimeout {
			continue
		}
		if b := w.meta.state.Image.Brokers.Get(n.id); b != nil && !b.Fenced {
			w.fence(n.id)
		}
	}
}

func (w *world) fence(id int32) {
	w.logf("the controller takes broker %d for dead", id)
	w.decide(controller.ExpireSession(&w.meta.state, id), nil)
}
