package storage

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/producer"
	"github.com/dohle-io/dohle/storage/segment"
)

// ErrUnexpectedOffset is returned when a follower gets records whose first offset is below its log end. The log is
// unchanged.
var ErrUnexpectedOffset = errors.New("unexpected offset")

// AppendOptions are the options of AppendAsLeader.
type AppendOptions struct {
	Origin             record.Origin
	Principal          string         // charged for decompression, and for a producer that is new to the log; if empty, no limit applies to the latter
	ProduceVersion     int16          // version of the Produce request; 0 skips the version checks
	Verify             bool           // a batch that begins a transaction needs a valid Guard (KIP-890)
	Guard              producer.Guard // from VerifyTransaction
	TransactionVersion int16          // for markers: the transaction version in the WriteTxnMarkers request, 0 or 2
	OnlyReplica        bool           // no other replica must fetch the records, so the append also advances the high watermark
}

// AppendInfo says what an append did. Offsets named Last are inclusive.
type AppendInfo struct {
	FirstOffset, LastOffset int64
	MaxTimestamp            int64 // -1 if there is none
	LogAppendTime           int64 // -1 with CreateTime
	LogStartOffset          int64
	LastLeaderEpoch         int32
	Bytes                   int  // written, 0 for a duplicate
	Duplicate               bool // a retry of one of the producer's last five batches; the offsets are those of the original

	// RecordErrors lists the invalid records when the batch was rejected because of them (KIP-467).
	RecordErrors []record.RecordError
}

// AppendAsLeader validates records, gives them the next offsets and appends them. The slice holds one or more whole
// batches; base offset, leader epoch and, for LogAppendTime, timestamp and CRC are patched in it. The log keeps no
// reference to the slice. On an error nothing was appended and no state has changed.
//
// Errors: CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE, INVALID_RECORD, INVALID_TIMESTAMP,
// UNSUPPORTED_COMPRESSION_TYPE, OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE,
// TRANSACTION_COORDINATOR_FENCED, POLICY_VIOLATION (Options.Producers), KAFKA_STORAGE_ERROR.
func (l *Log) AppendAsLeader(records []byte, leaderEpoch int32, a AppendOptions) (AppendInfo, error) {
	info, flushTo, err := l.AppendUnflushed(records, leaderEpoch, a)
	if err != nil || flushTo == 0 {
		return info, err
	}
	return info, l.Flush(flushTo)
}

// AppendUnflushed is AppendAsLeader for a caller that holds a lock: it does no fsync itself. If flush.messages asks for
// one, flushTo is the offset to pass to Flush after the lock is released and before the append is acknowledged;
// otherwise it is 0. The high watermark does not pass these records before the Flush; the caller raises it afterwards.
func (l *Log) AppendUnflushed(records []byte, leaderEpoch int32, a AppendOptions) (info AppendInfo, flushTo int64, err error) {
	info = AppendInfo{FirstOffset: -1, LastOffset: -1, MaxTimestamp: -1, LogAppendTime: -1,
		LogStartOffset: l.LogStartOffset(), LastLeaderEpoch: leaderEpoch}
	if err := l.Err(); err != nil {
		return info, 0, err
	}
	cfg := l.cfg.Load()
	records, err = l.validate(records, cfg, a, &info)
	if err != nil {
		return info, 0, err
	}
	flushTo, err = l.appendLocked(records, leaderEpoch, a, cfg, &info)
	return info, flushTo, err
}

// validate performs the checks that need no lock: framing, size, CRC and the individual records. It returns the records,
// re-encoded where necessary.
func (l *Log) validate(records []byte, cfg *LogConfig, a AppendOptions, info *AppendInfo) ([]byte, error) {
	rules := record.Rules{
		Origin: a.Origin, Compacted: cfg.Compact, TimestampType: cfg.TimestampType,
		BeforeMaxMs: cfg.TimestampBefore, AfterMaxMs: cfg.TimestampAfter, NowMs: l.nowMs(), ProduceVersion: a.ProduceVersion,
		Target: cfg.Compression, MaxDecompressed: cfg.MaxDecompressed, Partition: l.home().Partition, Principal: a.Principal,
	}
	var fresh []byte // set once a batch had to be re-encoded: then all batches are copied to it
	for rest := records; len(rest) > 0; {
		b, more, err := record.Next(rest)
		if err != nil {
			return nil, fmt.Errorf("append to %s: %w", l.tp, shortIsCorrupt(err))
		}
		done := len(records) - len(rest)
		rest = more
		if a.Origin == record.Raft { // the quorum's own batches are stored unchanged
			if !b.VerifyCRC() {
				return nil, fmt.Errorf("append to %s: the checksum of the batch does not match: %w", l.tp, kerr.CorruptMessage)
			}
			info.MaxTimestamp = max(info.MaxTimestamp, b.MaxTimestamp())
			continue
		}
		if err := l.checkSize(b, cfg); err != nil {
			return nil, err
		}
		v, err := record.Validate(b, rules, l.Codecs)
		if err != nil {
			if re, ok := errors.AsType[*record.RecordErrors](err); ok {
				info.RecordErrors = re.Records
			}
			return nil, fmt.Errorf("append to %s: %w", l.tp, err)
		}
		info.MaxTimestamp = max(info.MaxTimestamp, v.MaxTimestamp)
		if cfg.TimestampType == record.LogAppendTime {
			info.LogAppendTime = rules.NowMs
		}
		stored, err := v.Finish(b, rules, l.Codecs)
		if err != nil {
			return nil, fmt.Errorf("append to %s: %w", l.tp, err)
		}
		if v.ReEncode {
			if err := l.checkSize(stored, cfg); err != nil {
				return nil, err
			}
			if fresh == nil {
				fresh = append(make([]byte, 0, len(records)), records[:done]...)
			}
		}
		if fresh != nil {
			fresh = append(fresh, stored...)
		}
	}
	if len(records) == 0 {
		return nil, fmt.Errorf("append of nothing to %s: %w", l.tp, kerr.InvalidRecord)
	}
	if fresh != nil {
		records = fresh
	}
	if len(records) > int(cfg.SegmentBytes) {
		return nil, fmt.Errorf("append to %s: %d bytes exceed segment.bytes %d: %w", l.tp, len(records), cfg.SegmentBytes, kerr.RecordListTooLarge)
	}
	return records, nil
}

func (l *Log) checkSize(b record.Batch, cfg *LogConfig) error {
	if len(b) > int(cfg.MaxMessageBytes) {
		return fmt.Errorf("a batch of %d bytes for %s exceeds max.message.bytes %d: %w", len(b), l.tp, cfg.MaxMessageBytes, kerr.MessageTooLarge)
	}
	return nil
}

// appendLocked does the part of an append that needs the lock: it assigns offsets, checks sequence numbers, rolls the
// segment if necessary, writes once and publishes the new view. flushTo is 0 unless the topic requires an fsync before
// the response.
func (l *Log) appendLocked(records []byte, leaderEpoch int32, a AppendOptions, cfg *LogConfig, info *AppendInfo) (flushTo int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.activateLocked(); err != nil {
		return 0, err
	}
	first := l.view.Load().end()
	next := first
	rules := producer.Rules{Origin: a.Origin, Principal: a.Principal, Verify: a.Verify, Guard: a.Guard, TransactionVersion: a.TransactionVersion}
	l.producers.Begin()
	for rest := records; len(rest) > 0; {
		b, more, err := record.Next(rest)
		if err != nil {
			return 0, err // cannot happen: validate has parsed the same bytes
		}
		rest = more
		if next > math.MaxInt64-int64(b.LastOffsetDelta())-1 {
			return 0, fmt.Errorf("%s has no offsets left: %w", l.tp, kerr.InvalidRecord)
		}
		b.SetBaseOffset(next)
		b.SetPartitionLeaderEpoch(leaderEpoch)
		next = b.NextOffset()
		if !b.HasProducerID() {
			continue
		}
		dup, err := l.producers.Check(b, rules, l.Codecs)
		if err != nil {
			return 0, fmt.Errorf("append to %s: %w", l.tp, err)
		}
		if dup != nil {
			info.Duplicate, info.FirstOffset, info.LastOffset = true, dup.FirstOffset, dup.LastOffset
			info.LogAppendTime, info.MaxTimestamp = dup.Timestamp, dup.Timestamp
			info.LogStartOffset = l.LogStartOffset()
			return l.flushDue(first, cfg), nil // the fsync of the first append may still be running
		}
	}
	seg, err := l.writeLocked(records, first, next, info.MaxTimestamp, cfg, math.MaxInt64)
	if err != nil {
		return 0, err
	}
	flushTo = l.flushDue(next, cfg)
	v := l.nextView()
	v.extend(seg, records)
	v.flushFirst = max(v.flushFirst, flushTo)
	v.noteAborted(seg, l.producers.Apply(&l.txns, next))
	if a.OnlyReplica {
		l.raiseHighWatermark(v, next)
	}
	l.publishView(v)
	info.FirstOffset, info.LastOffset, info.LogStartOffset, info.Bytes = first, next-1, v.start, len(records)
	return flushTo, nil
}

// flushDue returns next if flush.messages asks for an fsync up to that offset, otherwise 0.
func (l *Log) flushDue(next int64, cfg *LogConfig) int64 {
	if next-l.recoveryPoint.Load() >= cfg.FlushMessages {
		return next
	}
	return 0
}

// AppendAsFollower appends batches fetched from the leader, keeping their offsets and epochs and ignoring this replica's
// max.message.bytes. It checks lengths and CRCs, and that offsets and epochs do not decrease. Offsets may have gaps where the
// leader's log was compacted. Messages older than magic 2 are copied too. The caller must call FlushIfDue before it reports
// the new log end offset to the leader.
func (l *Log) AppendAsFollower(records []byte) (AppendInfo, error) {
	info := AppendInfo{FirstOffset: -1, LastOffset: -1, MaxTimestamp: -1, LogAppendTime: -1,
		LogStartOffset: l.LogStartOffset(), LastLeaderEpoch: -1}
	next := int64(-1)
	for rest := records; len(rest) > 0; {
		e, more, err := record.NextStored(rest)
		if err != nil {
			return info, fmt.Errorf("append to follower %s: %w", l.tp, shortIsCorrupt(err))
		}
		rest = more
		b := e.Header()
		switch {
		case !e.VerifyCRC():
			err = fmt.Errorf("the checksum of the batch at offset %d does not match: %w", b.BaseOffset(), kerr.CorruptMessage)
		case b.BaseOffset() < 0 || b.LastOffsetDelta() < 0 || b.LastOffset() == math.MaxInt64 || b.LastOffset() < b.BaseOffset():
			err = fmt.Errorf("batch at offset %d with last offset delta %d: %w", b.BaseOffset(), b.LastOffsetDelta(), kerr.CorruptMessage)
		case b.BaseOffset() < next:
			err = fmt.Errorf("offset %d comes after %d: %w", b.BaseOffset(), next-1, kerr.CorruptMessage)
		case b.Magic() == 2 && b.PartitionLeaderEpoch() < info.LastLeaderEpoch:
			err = fmt.Errorf("leader epoch %d at offset %d comes after %d: %w", b.PartitionLeaderEpoch(), b.BaseOffset(), info.LastLeaderEpoch, kerr.CorruptMessage)
		}
		if err == nil && b.IsControl() && b.HasProducerID() {
			if _, _, e := producer.ReadMarker(b, l.Codecs); e != nil {
				err = fmt.Errorf("the control record at offset %d: %w: %w", b.BaseOffset(), e, kerr.CorruptMessage)
			}
		}
		if err != nil {
			return info, fmt.Errorf("append to follower %s: %w", l.tp, err)
		}
		if next < 0 {
			info.FirstOffset = b.BaseOffset()
		}
		next = b.NextOffset()
		info.LastOffset, info.LastLeaderEpoch = b.LastOffset(), max(info.LastLeaderEpoch, b.PartitionLeaderEpoch())
		info.MaxTimestamp = max(info.MaxTimestamp, b.MaxTimestamp())
	}
	if next < 0 {
		return info, nil
	}
	info.Bytes = len(records)

	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.activateLocked(); err != nil {
		return info, err
	}
	v := l.view.Load()
	if info.FirstOffset < v.end() {
		return info, fmt.Errorf("append to follower %s: offset %d is below the log end %d: %w", l.tp, info.FirstOffset, v.end(), ErrUnexpectedOffset)
	}
	first, _, _ := record.NextStored(records)
	if latest, ok := v.epochs.latest(); ok && first.Magic() == 2 && first.Header().PartitionLeaderEpoch() < latest {
		return info, fmt.Errorf("append to follower %s: leader epoch %d comes after %d: %w", l.tp, first.Header().PartitionLeaderEpoch(), latest, kerr.CorruptMessage)
	}
	cfg := l.cfg.Load()
	seg, err := l.writeLocked(records, info.FirstOffset, next, info.MaxTimestamp, cfg, followerCacheWindow)
	if err != nil {
		return info, err
	}
	l.change(func(v *view) {
		v.extend(seg, records)
		v.flushFirst = max(v.flushFirst, l.flushDue(next, cfg))
		for rest := records; len(rest) > 0 && err == nil; {
			var e record.Stored
			e, rest, _ = record.NextStored(rest)
			var aborted []producer.Aborted
			aborted, err = l.producers.Replay(e.Header(), l.Codecs, &l.txns)
			v.noteAborted(seg, aborted)
		}
		l.producers.SetEnd(next)
	})
	if err != nil {
		return info, l.fail("replay producers of", err)
	}
	return info, nil
}

// writeLocked appends the batches with offsets [first, next) to the active segment: it rolls if necessary, writes once
// and updates the indexes. Readers see the batches only after the caller has published the segment's new tail. At most
// cached bytes behind the log end stay in the page cache.
func (l *Log) writeLocked(records []byte, first, next, maxTimestamp int64, cfg *LogConfig, cached int64) (*segment.Segment, error) {
	if err := l.ensureDirLocked(); err != nil {
		return nil, err
	}
	v := l.view.Load()
	seg := v.active()
	limits := segment.RollLimits{Bytes: int64(cfg.SegmentBytes), IndexBytes: cfg.SegmentIndexBytes, Ms: cfg.maxSegmentMs()}
	if seg.MustRoll(limits, int64(len(records)), next-1, maxTimestamp) {
		base := v.end() // Kafka uses first here, but our recovery treats a gap between segments as lost data
		if next-1-base > math.MaxInt32 {
			base = first
		}
		var err error
		if seg, err = l.rollLocked(base); err != nil {
			return nil, err
		}
	}
	before := seg.Tail().Size
	if before == 0 {
		l.unsynced = max(l.unsynced, entriesChanged) // the first write may create the file
	}
	if err := seg.Append(records); err != nil {
		return nil, l.failUnlessNoSpace("append to", err)
	}
	if cfg.Preallocate {
		seg.Preallocate(limits.Bytes)
	}
	l.dropOldCache(before, seg.Tail().Size, cached)
	l.queueLocked(len(records))
	return seg, nil
}

// extend updates the view's tail and leader epochs for records that were appended to the active segment seg.
func (v *view) extend(seg *segment.Segment, records []byte) {
	v.tail = seg.Tail()
	for rest := records; len(rest) > 0; {
		var entry record.Stored
		entry, rest, _ = record.NextStored(rest)
		b := entry.Header()
		if e := b.PartitionLeaderEpoch(); e >= 0 {
			if latest, ok := v.epochs.latest(); !ok || e != latest {
				v.epochs = v.epochs.assign(e, b.BaseOffset())
			}
		}
	}
}

// noteAborted adds aborted transactions to the segment's index. Readers need them there before the last stable offset
// passes them.
func (v *view) noteAborted(seg *segment.Segment, aborted []producer.Aborted) {
	for _, a := range aborted {
		seg.AddAborted(segment.AbortedTxn(a))
		v.hasAborts = true
	}
}

// followerCacheWindow caps CacheWindow for follower replicas. They are rarely read, so the page cache is better spent on
// other logs. After a failover, consumers that lag by more than this read from the disk.
const followerCacheWindow = 32 << 20

// dropOldCache advises the operating system to drop cached pages that lie more than min(CacheWindow, most) bytes behind the
// log end, each time the active segment has grown by WriteOutStep. before and after are the segment's sizes around the
// append. A growing log then reuses memory instead of taking new pages until the machine has none left; on a virtual machine,
// where the first use of a page is expensive, that halves the cost of an append. Reads further back than the window go to the
// disk.
func (l *Log) dropOldCache(before, after, most int64) {
	step := after / segment.WriteOutStep * segment.WriteOutStep // the end of the last complete step
	if step <= before || l.cacheWindow < 0 {
		return
	}
	list := l.view.Load().segments
	i, at := len(list)-1, step-segment.WriteOutStep-min(l.cacheWindow, most)
	for at < 0 && i > 0 {
		i--
		at += list[i].Tail().Size
	}
	if at >= 0 {
		list[i].DropCache(at, segment.WriteOutStep)
	}
}

// activateLocked prepares the log for a change of its records: it checks that the log is usable, loads the active
// segment's index and verifies the segment's end.
func (l *Log) activateLocked() error {
	if err := l.Err(); err != nil {
		return err
	}
	if err := l.view.Load().active().Activate(); err != nil {
		return l.failRead(err)
	}
	return nil
}

// failRead handles an error from reading the end of the log. Corrupt bytes take this log out of service; a failed read
// takes the whole directory offline, unless it only lacked a file descriptor.
func (l *Log) failRead(err error) error {
	err = fmt.Errorf("%s: %w", l.tp, storageErr(err))
	if _, corrupt := asCorrupt(err); corrupt {
		l.needsReload(err)
		return err
	}
	if vfs.NoDescriptors(err) { // nothing has changed
		return err
	}
	return l.fail("read", err)
}

// rollLocked seals the active segment and starts a new one at base. The next flush writes the sealed segment's indexes
// and a producer snapshot.
func (l *Log) rollLocked(base int64) (*segment.Segment, error) {
	v := l.view.Load()
	old := v.active()
	if old.Tail().Size == 0 && old.Base() == base {
		return old, nil
	}
	seg := segment.New(l.home(), base, l.jitter())
	if err := seg.Activate(); err != nil {
		return nil, err
	}
	if err := seg.Create(); err != nil {
		return nil, l.failUnlessNoSpace("create segment of", err)
	}
	l.unsynced = max(l.unsynced, entriesChanged)
	l.producers.SetEnd(base)
	l.snapshotLocked()
	if l.cfg.Load().Preallocate {
		old.Trim()
	}
	old.Seal()
	l.change(func(v *view) {
		v.segments = append(slices.Clip(v.segments), seg)
		v.tail = seg.Tail()
	})
	l.queueLocked(0)
	l.owner.kickFlush()
	return seg, nil
}

// Roll starts a new segment at the log end, unless the active one is empty.
func (l *Log) Roll() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.activateLocked(); err != nil {
		return err
	}
	if !l.dirExists {
		return nil
	}
	_, err := l.rollLocked(l.LogEndOffset())
	return err
}

// snapshotLocked takes a snapshot of the producer state, which the next flush writes.
func (l *Log) snapshotLocked() { l.snapshotOf(&l.producers, l.LogStartOffset()) }

func (l *Log) snapshotOf(producers *producer.States, start int64) {
	at, last := producers.End(), start
	if n := len(l.snapshots); n > 0 {
		last = l.snapshots[n-1]
	}
	if at <= last {
		return
	}
	l.pending = append(l.pending, pendingSnapshot{at, producers.Snapshot()})
	l.snapshots = append(l.snapshots, at)
}

func shortIsCorrupt(err error) error {
	if errors.Is(err, record.ErrShort) {
		return fmt.Errorf("%w: %w", err, kerr.CorruptMessage)
	}
	return err
}
