package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
)

// delivery passes the committed log to the listeners. Each has a goroutine of its own, so that a slow one delays neither
// votes nor the others. It reads the log again instead of keeping batches in memory; they are in the page cache.
type delivery struct {
	added chan struct{} // one slot: there are new listeners

	mu        sync.Mutex
	listeners []*subscriber
	begun     int   // how many of them have their goroutine
	hw        int64 // exclusive; -1 unknown
	hwKnown   bool
	leader    leadership
}

type leadership struct {
	id, epoch int32
	after     int64 // report the leader only when the listener's next offset is higher; -1: at once
}

type subscriber struct {
	l        Listener
	wake     chan struct{} // one slot
	next     int64         // next offset to deliver; -1: nothing was delivered yet
	notified leadership
}

// deliveryBytes is the maximal size of the log part in one Committed call. A larger batch is delivered alone.
const deliveryBytes = 1 << 20

func (d *delivery) add(l Listener) {
	d.mu.Lock()
	d.listeners = append(d.listeners, &subscriber{l: l, wake: make(chan struct{}, 1), next: -1, notified: leadership{id: -1, epoch: -1}})
	d.mu.Unlock()
	signal(d.added)
}

// fresh returns the listeners that have no goroutine yet. Each is returned once.
func (d *delivery) fresh() []*subscriber {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := d.listeners[d.begun:]
	d.begun = len(d.listeners)
	return list
}

// repairListener returns the first listener that is a RepairListener, or nil.
func (d *delivery) repairListener() RepairListener {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.listeners {
		if l, ok := s.l.(RepairListener); ok {
			return l
		}
	}
	return nil
}

func signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// update passes the Core's current leader and high watermark to the deliveries.
func (d *delivery) update(v *view) {
	lead := leadership{id: -1, epoch: v.epoch, after: -1}
	if v.known {
		lead.id = v.leader
	}
	if v.leads {
		lead.after = v.epochStart
	}
	d.mu.Lock()
	changed := lead != d.leader || v.hw > d.hw || !d.hwKnown && v.hw >= 0
	d.leader = lead
	if v.hw >= 0 {
		d.hw, d.hwKnown = max(d.hw, v.hw), true
	}
	if changed {
		for _, s := range d.listeners {
			signal(s.wake)
		}
	}
	d.mu.Unlock()
}

// forgetHighWatermark stops the deliveries until the next update, because the log is replaced.
func (d *delivery) forgetHighWatermark() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hw, d.hwKnown = 0, false
}

func (d *delivery) state() (hw int64, lead leadership) {
	d.mu.Lock()
	defer d.mu.Unlock()
	hw = -1
	if d.hwKnown {
		hw = d.hw
	}
	return hw, d.leader
}

// deliverAll delivers everything up to the high watermark to a listener, and the current leader.
func (n *Node) deliverAll(s *subscriber) error {
	for {
		d := n.disk.Load() // load first: a repair resets the high watermark before it replaces the disk
		hw, lead := n.out.state()
		// Another node's leadership is reported at once. That this node leads is reported after all records before its epoch.
		n.notifyLeader(s, lead)
		if err := n.deliver(d, s, hw); isCorrupt(err) || err != nil && d != n.disk.Load() {
			n.inbox.put(&op{kind: opCorrupt, disk: d, cause: err})
			return nil
		} else if err != nil {
			return err
		}
		n.notifyLeader(s, lead)
		if s.next >= hw {
			if l, ok := s.l.(CatchUpListener); ok && hw >= 0 {
				l.CaughtUp()
			}
			return nil
		}
	}
}

// notifyLeader reports the leader to a listener. This node's own leadership is reported only after all records before its
// epoch were delivered. If the listener still considers this node the leader of an earlier epoch, it first gets leader -1,
// because the records that are committed next may differ from those that the node appended in that epoch.
func (n *Node) notifyLeader(s *subscriber, lead leadership) {
	if s.next <= lead.after && lead.after >= 0 {
		if s.notified.id != lead.id {
			return
		}
		lead = leadership{id: -1, epoch: lead.epoch, after: -1}
	}
	if lead.id == s.notified.id && lead.epoch == s.notified.epoch || lead.epoch < s.notified.epoch {
		return
	}
	s.notified = lead
	s.l.LeaderChanged(lead.id, lead.epoch)
}

// deliver delivers one part of the log, or a snapshot if the log starts above the listener's next offset.
func (n *Node) deliver(d *disk, s *subscriber, hw int64) error {
	if s.next >= hw {
		return nil
	}
	if id, ok := d.latestSnapshot(); ok && (s.next < 0 || s.next < d.log.LogStartOffset()) {
		return n.deliverSnapshot(d, s, id)
	}
	if s.next < 0 {
		s.next = 0
	}
	_, batches, err := d.read(s.next, deliveryBytes, hw)
	if err != nil && s.next < d.log.LogStartOffset() {
		return nil // the log start has increased: the next round loads the snapshot
	}
	if err != nil {
		return err
	}
	var entries []Entry
	next := s.next
	for _, batch := range batches {
		next = batch.NextOffset()
		if batch.IsControl() {
			continue
		}
		for r, err := range batch.Records(n.o.Codecs, maxSnapshotBatch) {
			if err != nil {
				return fmt.Errorf("reading the committed log at %d: %w", r.Offset, err)
			}
			value := r.Value
			if batch.Codec() != 0 {
				value = slices.Clone(value)
			}
			entries = append(entries, Entry{Offset: r.Offset, Epoch: batch.PartitionLeaderEpoch(), AppendTime: batch.MaxTimestamp(), Value: value})
		}
		if len(entries) > 0 {
			entries[len(entries)-1].EndOfBatch = true
		}
	}
	if len(entries) > 0 {
		s.l.Committed(entries)
	}
	s.next = next
	return nil
}

func (n *Node) deliverSnapshot(d *disk, s *subscriber, id SnapshotID) error {
	var f *snapshotFile
	err := d.verifySnapshot(id, snapshotEnding) // a listener cannot recover from a partially loaded snapshot
	if err == nil {
		f, err = openSnapshot(n.o.FS, d.dir, id, n.o.Codecs)
	}
	if newest, _ := d.latestSnapshot(); errors.Is(err, fs.ErrNotExist) && newest != id {
		return nil // deleted because there is a newer one, which the next round loads
	}
	if err != nil {
		return err
	}
	defer f.close()
	last, _, err := f.head(id)
	if err != nil {
		return err
	}
	var failed error
	values := f.values()
	s.l.LoadSnapshot(Snapshot{ID: id, AppendTime: last, Values: func(yield func([]byte, error) bool) {
		for v, err := range values {
			if err != nil {
				failed = err
			}
			if !yield(v, err) {
				return
			}
		}
	}})
	s.next = id.EndOffset
	return failed
}
