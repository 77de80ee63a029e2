package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
)

var (
	histories = flag.Int("histories", 15, "runs of TestHistories")
	firstRun  = flag.Uint64("first-history", 1, "seed of the first run")
)

// TestHistories does everything that a broker does to a log at the same time, on a disk that is slow and sometimes fails,
// while a replica copies the log: appends of several producers, transactions, new epochs, rolls, flushes, DeleteRecords,
// retention, compaction, changes of settings, reads by offset and by time. What each reader saw and what was acknowledged
// is checked: nothing is lost, doubled or changed, offsets belong together, and read_committed shows no open transaction.
// Then the store is closed, killed or loses its power, and the same holds for what the next one finds.
func TestHistories(t *testing.T) {
	for seed := *firstRun; seed < *firstRun+uint64(*histories); seed++ {
		h := newHistory(seed)
		h.run()
		if len(h.wrong) > 0 {
			t.Fatalf("seed %d (%s):\n%s", seed, h.kind, bytes.Join(h.wrong, []byte("\n")))
		}
	}
}

// maxHistory is more offsets than a run uses.
const maxHistory = 1 << 14

// history is one run and what is known of it.
type history struct {
	seed     uint64
	kind     string
	store    *testStore
	disk     *vfs.Mem
	fault    *vfs.Fault
	log      *Log // written to
	follower *Log // a replica of it

	compact bool
	failing bool // the disk fails at some point

	role  sync.RWMutex // a new leader epoch waits for appends, as in broker/replica
	epoch int32

	truth     [maxHistory]atomic.Uint64 // offset -> the record there, once anybody knows it
	maxStable atomic.Int64              // the largest last stable offset that anybody saw

	writers atomic.Int32 // still at work
	nextID  atomic.Uint64

	mu    sync.Mutex
	acked []appended
	wrong [][]byte
}

// appended is an acknowledged record.
type appended struct {
	offset int64
	id     uint64
	key    string
	commit bool
}

// A record's value is its id and whether it takes effect: a transaction knows from the start how it ends.
func valueOf(id uint64, commit bool, pad int) []byte {
	b := binary.BigEndian.AppendUint64(nil, id)
	if commit {
		b = append(b, 1)
	} else {
		b = append(b, 0)
	}
	return append(b, make([]byte, pad)...)
}

// slowDisk lets other goroutines run at each operation, so that whatever may come in between does.
type slowDisk struct {
	vfs.FS
	rng *lockedRand
}

type lockedRand struct {
	mu sync.Mutex
	r  *rand.Rand
}

func (r *lockedRand) IntN(n int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.r.IntN(n)
}

func (d *slowDisk) pause() {
	for range d.rng.IntN(8) {
		runtime.Gosched()
	}
}

func (d *slowDisk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	d.pause()
	f, err := d.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return &slowFile{f, d}, nil
}

func (d *slowDisk) Rename(from, to string) error {
	d.pause()
	err := d.FS.Rename(from, to)
	d.pause()
	return err
}

type slowFile struct {
	vfs.File
	d *slowDisk
}

func (f *slowFile) Sync() error {
	f.d.pause()
	err := f.File.Sync()
	f.d.pause()
	return err
}

func (f *slowFile) WriteAt(p []byte, off int64) (int, error) {
	f.d.pause()
	return f.File.WriteAt(p, off)
}

func newHistory(seed uint64) *history {
	h := &history{seed: seed, disk: vfs.NewMem()}
	rng := newRand(seed)
	h.compact, h.failing = rng.IntN(3) == 0, rng.IntN(4) == 0
	h.kind = fmt.Sprintf("compacted %t, failing disk %t", h.compact, h.failing)
	h.fault = vfs.NewFault(h.disk)
	h.store = &testStore{fs: &slowDisk{h.fault, &lockedRand{r: newRand(seed + 1)}}, clock: &fixedClock{testStart}, cfg: smallConfig(), logs: io.Discard}
	c := &h.store.cfg
	c.SegmentBytes, c.IndexIntervalBytes, c.FileDeleteDelayMs = int32(1000+rng.IntN(3000)), int32(100+rng.IntN(300)), int64(rng.IntN(2))
	c.RetentionBytes = int64(5000 + rng.IntN(20_000))
	if h.compact {
		c.Compact, c.Delete, c.MinCleanableRatio, c.RetentionBytes = true, false, 0, -1
	}
	return h
}

func (h *history) fail(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.wrong) < 5 {
		h.wrong = append(h.wrong, fmt.Appendf(nil, format, args...))
	}
}

func (h *history) failed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.wrong) > 0
}

// allowed says whether an operation may end so: well, or because the disk has failed.
func (h *history) allowed(what string, err error, expected ...error) bool {
	if err == nil {
		return true
	}
	for _, e := range expected {
		if errors.Is(err, e) {
			return false
		}
	}
	if !h.failing || !errors.Is(err, kerr.KafkaStorageError) {
		h.fail("%s: %v", what, err)
	}
	return false
}

func (h *history) open(disk *vfs.Mem) bool {
	h.disk, h.fault = disk, vfs.NewFault(disk)
	h.store.fs = &slowDisk{h.fault, &lockedRand{r: newRand(h.seed + 2)}}
	o := h.store.options()
	o.MaxOpenFiles = 8
	var err error
	if h.store.store, err = Open(o); err != nil {
		h.fail("open: %v", err)
		return false
	}
	h.log, err = h.store.store.Create(tp0, testTopicID, h.store.cfg, nil)
	if err != nil {
		h.fail("open the log: %v", err)
		return false
	}
	plain := h.store.cfg
	plain.Compact, plain.Delete, plain.RetentionBytes = false, true, -1
	if h.follower, err = h.store.store.Create(protocol.TopicPartition{Topic: "copy"}, protocol.UUID{9}, plain, nil); err != nil {
		h.fail("open the replica: %v", err)
		return false
	}
	return true
}

func (h *history) run() {
	if !h.open(h.disk) {
		return
	}
	if h.failing {
		kinds := []vfs.Kind{vfs.KindWrite, vfs.KindSync, vfs.KindRename}
		h.fault.Fail(vfs.Rule{Kinds: kinds[h.seed%3], Nth: 20 + int(h.seed*7%400)})
	}
	h.round(1)
	if h.failed() {
		return
	}
	flushed := h.log.RecoveryPoint()
	switch {
	case h.failing:
		if h.reopen("after a failed disk", h.disk.Clone(), 0) {
			h.verify(h.log.LogEndOffset())
		}
	case h.seed%3 == 0:
		if h.reopen("after a power cut", h.disk.CrashClone(newRand(h.seed)), flushed) {
			h.verify(flushed)
		}
	case h.seed%3 == 1:
		if h.reopen("after a kill", h.disk.Clone(), flushed) {
			h.verify(h.log.LogEndOffset())
			h.round(2)
		}
	default:
		if err := h.store.store.Close(); err != nil {
			h.fail("close: %v", err)
		}
		if h.reopen("after a stop", h.disk, flushed) {
			h.verify(h.log.LogEndOffset())
			h.round(2)
		}
	}
}

func (h *history) reopen(when string, disk *vfs.Mem, flushed int64) bool {
	h.kind += ", " + when
	if !h.open(disk) {
		return false
	}
	if err := h.log.Err(); err != nil {
		h.fail("the log serves nothing: %v", err)
		return false
	}
	if end := h.log.LogEndOffset(); end < flushed {
		h.fail("the log ends at %d, everything below %d was flushed", end, flushed)
	}
	h.log.UpdateHighWatermark(h.log.LogEndOffset())
	return true
}

// round does everything at once until the writers are through.
func (h *history) round(n uint64) {
	h.maxStable.Store(0)
	var writers, others sync.WaitGroup
	h.writers.Store(4)
	start := func(i uint64, do func(rng *rand.Rand)) {
		rng := newRand(h.seed*100 + n*20 + i)
		if i < 4 {
			writers.Go(func() { defer h.writers.Add(-1); do(rng) })
			return
		}
		others.Go(func() {
			for h.writers.Load() > 0 && !h.failed() {
				do(rng)
				runtime.Gosched()
			}
		})
	}
	pid := int64(n * 10)
	start(0, h.writePlain)
	start(1, func(rng *rand.Rand) { h.writeIdempotent(rng, pid) })
	start(2, func(rng *rand.Rand) { h.writeTransactions(rng, pid+1) })
	start(3, func(rng *rand.Rand) { h.writeTransactions(rng, pid+2) })
	for i, do := range []func(rng *rand.Rand){h.readEverything, h.readEverything, h.readCommitted, h.lookUp, h.watch, h.watch, h.maintenance, h.flush, h.deleteRecords, h.change, h.clean, h.replicate} {
		start(uint64(4+i), do)
	}
	writers.Wait()
	others.Wait()
	if !h.failed() && !h.failing {
		h.log.UpdateHighWatermark(h.log.LogEndOffset())
		h.verify(h.log.LogEndOffset())
		h.compareReplica()
	}
}

// append writes records of some keys and notes what was acknowledged.
func (h *history) append(rng *rand.Rand, commit bool, set ...func(*record.Options)) (AppendInfo, []byte, bool) {
	h.role.RLock()
	defer h.role.RUnlock()
	o := record.NewOptions()
	o.Codecs = codecs
	for _, f := range set {
		f(&o)
	}
	w := record.NewBuilder(o)
	list := make([]appended, 1+rng.IntN(3))
	for i := range list {
		list[i] = appended{id: h.nextID.Add(1), key: "k" + strconv.Itoa(rng.IntN(20)), commit: commit}
		w.Add(1000+int64(list[i].id), []byte(list[i].key), valueOf(list[i].id, commit, rng.IntN(60)))
	}
	b, err := w.Build()
	if err != nil {
		panic(err)
	}
	sent := bytes.Clone(b)
	info, flushTo, err := h.log.AppendUnflushed(b, h.epoch, AppendOptions{})
	if err == nil && flushTo > 0 {
		err = h.log.Flush(flushTo)
	}
	if !h.allowed("append", err) {
		return info, nil, false
	}
	for i := range list {
		list[i].offset = info.FirstOffset + int64(i)
		h.is(list[i].offset, list[i].id)
	}
	h.mu.Lock()
	h.acked = append(h.acked, list...)
	h.mu.Unlock()
	return info, sent, true
}

// is notes which record an offset has; nobody may ever see another one there.
func (h *history) is(offset int64, id uint64) {
	if offset >= maxHistory {
		h.fail("offset %d is larger than a run can reach", offset)
		return
	}
	if !h.truth[offset].CompareAndSwap(0, id) && h.truth[offset].Load() != id {
		h.fail("offset %d has record %d, another time %d", offset, h.truth[offset].Load(), id)
	}
}

func (h *history) writePlain(rng *rand.Rand) {
	for range 150 {
		if _, _, ok := h.append(rng, true); !ok {
			return
		}
	}
}

// writeIdempotent repeats batches: a retry gets the offsets of the first time.
func (h *history) writeIdempotent(rng *rand.Rand, id int64) {
	seq := int32(0)
	for range 100 {
		info, sent, ok := h.append(rng, true, byProducer(id, 0, seq))
		if !ok {
			return
		}
		seq += int32(info.LastOffset - info.FirstOffset + 1)
		if rng.IntN(4) == 0 {
			h.role.RLock()
			again, err := h.log.AppendAsLeader(sent, h.epoch, AppendOptions{})
			h.role.RUnlock()
			if !h.allowed("retry", err) {
				return
			}
			if !again.Duplicate || again.FirstOffset != info.FirstOffset {
				h.fail("a retry of offset %d got offset %d, duplicate %t", info.FirstOffset, again.FirstOffset, again.Duplicate)
			}
		}
	}
}

func (h *history) writeTransactions(rng *rand.Rand, id int64) {
	seq := int32(0)
	for range 25 {
		commit, first := rng.IntN(2) == 0, int64(-1)
		for range 1 + rng.IntN(4) {
			info, _, ok := h.append(rng, commit, byProducer(id, 0, seq), transactional)
			if !ok {
				return
			}
			if first < 0 {
				first = info.FirstOffset
			}
			seq += int32(info.LastOffset - info.FirstOffset + 1)
			if seen := max(h.maxStable.Load(), h.log.LastStableOffset()); seen > max(first, h.log.LogStartOffset()) {
				h.fail("the last stable offset was %d while a transaction was open that began at %d", seen, first)
			}
		}
		h.role.RLock()
		_, err := h.log.AppendAsLeader(markerBatch(id, 0, commit, 0, 5), h.epoch, AppendOptions{Origin: record.Coordinator})
		h.role.RUnlock()
		if !h.allowed("marker", err) {
			return
		}
	}
}

// watch moves the high watermark and looks whether the offsets belong together.
func (h *history) watch(rng *rand.Rand) {
	before := h.log.Offsets()
	h.log.UpdateHighWatermark(h.log.LogEndOffset() - int64(rng.IntN(2)*rng.IntN(5)))
	o := h.log.Offsets()
	for old := h.maxStable.Load(); o.LastStable > old && !h.maxStable.CompareAndSwap(old, o.LastStable); old = h.maxStable.Load() {
	}
	if o.Start > o.LastStable || o.LastStable > o.HighWatermark || o.HighWatermark > o.End {
		h.fail("offsets that don't belong together: %+v", o)
	}
	if o.Start < before.Start || o.HighWatermark < before.HighWatermark || o.End < before.End {
		h.fail("offsets went back: %+v, then %+v", before, o)
	}
	if h.log.RecoveryPoint() > h.log.LogEndOffset() {
		h.fail("the recovery point is above the log end")
	}
}

// batches reads from offset on, below end, and hands whole batches to visit.
func (h *history) batches(l *Log, offset, end int64, size int, visit func(b record.Batch)) {
	s, err := l.Read(offset, size, end, true)
	if !h.allowed("read", err, kerr.OffsetOutOfRange) || s.Len() == 0 {
		return
	}
	defer s.Release()
	buf := make([]byte, s.Len())
	if _, err := s.ReadAt(buf, 0); err != nil {
		if l != h.follower { // which is truncated now and then
			h.allowed("read", storageErr(err))
		}
		return
	}
	for len(buf) > 0 {
		b, rest, err := record.Next(buf)
		if err != nil || !b.VerifyCRC() || b.NextOffset() > end {
			h.fail("a torn batch at %d, or one above %d: %v", offset, end, err)
			return
		}
		visit(b)
		buf = rest
	}
}

func (h *history) checkRecords(b record.Batch) {
	if b.IsControl() {
		return
	}
	for r, err := range b.Records(codecs, 0) {
		if err != nil {
			h.fail("a corrupt record at %d: %v", b.BaseOffset(), err)
			return
		}
		h.is(r.Offset, binary.BigEndian.Uint64(r.Value))
	}
}

func (h *history) readEverything(rng *rand.Rand) {
	l := h.log
	if rng.IntN(4) == 0 {
		l = h.follower
	}
	o := l.Offsets()
	at := o.Start + int64(rng.IntN(int(o.End-o.Start)+1))
	if rng.IntN(2) == 0 {
		at = max(o.Start, o.End-int64(rng.IntN(10)))
	}
	h.batches(l, at, o.End, 1+rng.IntN(3000), h.checkRecords)
}

// readCommitted asks for the aborted transactions of what it has read, as a fetch does.
func (h *history) readCommitted(rng *rand.Rand) {
	o := h.log.Offsets()
	at := o.Start + int64(rng.IntN(int(o.LastStable-o.Start)+1))
	var list []record.Batch
	h.batches(h.log, at, o.LastStable, 3000, func(b record.Batch) { list = append(list, bytes.Clone(b)) })
	if len(list) == 0 {
		return
	}
	aborted, err := h.log.AbortedTransactions(list[0].BaseOffset(), list[len(list)-1].NextOffset())
	if !h.allowed("aborted transactions", err) || h.compact || h.log.LogStartOffset() > list[0].BaseOffset() {
		return // compaction and retention take the markers of what they have taken
	}
	for _, b := range list {
		if !b.IsTransactional() || b.IsControl() {
			continue
		}
		dropped := slices.ContainsFunc(aborted, func(a AbortedTxn) bool {
			return a.ProducerID == b.ProducerID() && a.FirstOffset <= b.BaseOffset() && b.BaseOffset() <= a.LastOffset
		})
		for r := range b.Records(codecs, 0) {
			if committed := r.Value[8] == 1; committed == dropped {
				h.fail("offset %d of producer %d: committed %t, listed as aborted %t", r.Offset, b.ProducerID(), committed, dropped)
			}
		}
	}
}

func (h *history) lookUp(rng *rand.Rand) {
	ts := 1000 + int64(rng.IntN(int(h.nextID.Load())+1))
	offset, found, _, ok, err := h.log.OffsetForTimestamp(ts)
	if h.allowed("look up a time", err) && ok && found < ts {
		h.fail("the first record since %d has %d, at offset %d", ts, found, offset)
	}
	_, _, _, _, err = h.log.OffsetOfMaxTimestamp()
	h.allowed("look up the largest time", err)
	h.log.ActiveProducers()
	h.log.EndOffsetForEpoch(int32(rng.IntN(5)))
}

func (h *history) maintenance(rng *rand.Rand) {
	h.store.store.DeleteOldSegments()
	h.store.store.RemoveDue()
	if rng.IntN(3) == 0 {
		h.allowed("checkpoints", h.store.store.WriteCheckpoints())
	}
}

func (h *history) flush(rng *rand.Rand) {
	if rng.IntN(2) == 0 {
		h.allowed("flush", h.store.store.FlushDirty())
		return
	}
	h.allowed("flush", h.log.Flush(h.log.LogEndOffset()))
}

func (h *history) deleteRecords(rng *rand.Rand) {
	if rng.IntN(5) > 0 {
		return
	}
	o := h.log.Offsets()
	to := o.Start + int64(rng.IntN(int(o.HighWatermark-o.Start)/2+1))
	if h.allowed("delete records", h.log.IncrementLogStartOffset(to)) && h.log.LogStartOffset() < to {
		h.fail("the log starts at %d after everything below %d was deleted", h.log.LogStartOffset(), to)
	}
}

func (h *history) change(rng *rand.Rand) {
	switch rng.IntN(6) {
	case 0:
		h.allowed("roll", h.log.Roll())
	case 1:
		c := h.log.Config()
		c.SegmentBytes, c.FlushMessages = int32(1000+rng.IntN(3000)), []int64{1, 5, 1 << 62}[rng.IntN(3)]
		h.log.SetConfig(c)
	case 2:
		h.role.Lock()
		h.epoch++
		err := h.log.AssignEpochStart(h.epoch, h.log.LogEndOffset())
		h.role.Unlock()
		h.allowed("new epoch", err)
	}
}

func (h *history) clean(*rand.Rand) {
	if h.compact {
		h.store.clean()
		for tp, err := range h.store.store.Uncleanable() {
			h.allowed("clean "+tp.String(), err)
		}
	}
}

// replicate lets the replica follow, and cut its end off as after a change of leaders.
func (h *history) replicate(rng *rand.Rand) {
	from, to := h.log.Offsets(), h.follower.Offsets()
	if to.End < from.Start {
		h.allowed("begin anew", h.follower.TruncateFullyAndStartAt(from.Start))
		return
	}
	b, err := h.log.ReadBytes(to.End, 2000, from.End)
	if !h.allowed("read as a follower", err, kerr.OffsetOutOfRange) || len(b) == 0 {
		return
	}
	_, err = h.follower.AppendAsFollower(b)
	if errors.Is(err, ErrUnexpectedOffset) && to.Start == to.End { // the leader's log start lies inside a batch
		if !h.allowed("begin anew with a batch", h.follower.TruncateFullyAndStartAt(record.Batch(b).BaseOffset())) {
			return
		}
		_, err = h.follower.AppendAsFollower(b)
	}
	h.allowed("append as a follower", err)
	h.follower.UpdateHighWatermark(from.HighWatermark)
	h.allowed("log start of the leader", h.follower.IncrementLogStartOffset(min(from.Start, h.follower.HighWatermark())))
	if rng.IntN(10) == 0 {
		to = h.follower.Offsets()
		h.allowed("truncate", h.follower.TruncateTo(to.HighWatermark+int64(rng.IntN(int(to.End-to.HighWatermark)+1))))
	}
}

// verify reads the log from its start to its end: what was acknowledged below a limit is there once, as it was written.
func (h *history) verify(limit int64) {
	start, end := h.log.LogStartOffset(), h.log.LogEndOffset()
	found := map[int64]uint64{}
	for at := start; at < end && !h.failed(); {
		from := at
		h.batches(h.log, at, end, 4000, func(b record.Batch) {
			h.checkRecords(b)
			if !b.IsControl() {
				for r := range b.Records(codecs, 0) {
					found[r.Offset] = binary.BigEndian.Uint64(r.Value)
				}
			}
			at = b.NextOffset()
		})
		if at == from {
			if h.compact {
				break // nothing is left behind here
			}
			h.fail("nothing at offset %d, the log ends at %d", at, end)
		}
	}
	last := map[string]int64{}
	for _, a := range h.acked {
		if a.commit {
			last[a.key] = max(last[a.key], a.offset)
		}
	}
	for _, a := range h.acked {
		if a.offset < start || a.offset >= limit || h.compact && last[a.key] != a.offset {
			continue
		}
		if found[a.offset] != a.id {
			h.fail("record %d was acknowledged at offset %d; there is %d now, the log is [%d, %d)", a.id, a.offset, found[a.offset], start, end)
		}
	}
}

// compareReplica has the replica catch up: then both logs have the same bytes.
func (h *history) compareReplica() {
	if h.compact {
		return
	}
	rng := newRand(h.seed)
	for h.follower.LogEndOffset() < h.log.LogEndOffset() && !h.failed() {
		h.replicate(rng)
	}
	at, end := max(h.log.LogStartOffset(), h.follower.LogStartOffset()), h.log.LogEndOffset()
	read := func(l *Log) (all []byte) {
		for next := at; next < end; {
			from := next
			h.batches(l, next, end, 1<<20, func(b record.Batch) { all, next = append(all, b...), b.NextOffset() })
			if next == from {
				h.fail("%s has nothing at offset %d", l.Partition(), next)
				return all
			}
		}
		return all
	}
	if a, b := read(h.log), read(h.follower); !bytes.Equal(a, b) {
		h.fail("the replica differs from its leader from offset %d on: %d and %d bytes", at, len(a), len(b))
	}
}
