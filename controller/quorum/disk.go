package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"sync"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
)

// disk is the directory of the metadata log: the log, quorum-state and the snapshots. Only the loop goroutine writes;
// any goroutine may read the log and the snapshots.
type disk struct {
	fs     vfs.FS
	dir    string // .../__cluster_metadata-0
	log    *storage.Log
	codecs *compress.Codecs
	lazy   bool // for observers: fsync only every pointEvery bytes

	part   vfs.File // the snapshot being fetched; only used by the loop
	partID SnapshotID

	marks      storedMarks // content of marksFile; only used by the loop
	lostState  error       // why quorum-state was unreadable at startup; nil if it was read or the node is new
	refetching bool        // this directory replaces a quarantined one, and the node has not caught up yet
	closed     bool        // closed by loop.repair
	sincePoint int         // bytes appended since the recovery point was written

	corruptBelow *int64         // there is corruption below this offset, or in a snapshot; only used by the loop
	requested    *repairRequest // the request for a snapshot that replaces it; only used by the loop

	mu        sync.Mutex
	snapshots []SnapshotID // sorted
}

// openDisk opens the directory, completes an interrupted snapshot install, and returns the stored state.
func openDisk(o *Options, marks storedMarks) (*disk, Stored, error) {
	d := &disk{fs: o.FS, dir: path.Join(o.Dir, PartitionDir()), codecs: o.Codecs, lazy: o.Observer, marks: marks}
	var st Stored
	if err := makePartitionDir(o.FS, d.dir); err != nil {
		return nil, st, err
	}
	installing, err := d.findSnapshots()
	if err != nil {
		return nil, st, err
	}
	if len(d.snapshots) == 0 { // otherwise formatting or an earlier start has fsynced the parent directory
		if err := o.FS.SyncDir(o.Dir); err != nil {
			return nil, st, err
		}
	}
	state, hasState, err := loadQuorumState(o.FS, d.dir)
	if d.lostState = readError(err); err != nil && !isCorrupt(d.lostState) {
		return nil, st, err
	}
	if installing != nil { // the log was truncated, or will be now
		d.marks.RecoveryPoint = 0
	}
	cfg := storage.DefaultLogConfig()
	cfg.SegmentBytes, cfg.SegmentMs = o.Limits.SegmentBytes, o.Limits.SegmentAge.Milliseconds()
	cfg.Preallocate = true // keeps the cluster running, and topics deletable, if other programs fill the disk
	cfg.MaxMessageBytes = MaxBatchBytes
	cfg.RetentionMs, cfg.RetentionBytes = -1, -1
	cfg.FileDeleteDelayMs = o.Limits.DeleteDelay.Milliseconds()
	d.log, err = storage.OpenLog(storage.LogOptions{FS: o.FS, Clocks: o.Clocks, Log: o.Log, Codecs: o.Codecs, Dir: d.dir,
		Partition: protocol.TopicPartition{Topic: TopicName, Partition: Partition}, TopicID: TopicID, Config: cfg, RecoveryPoint: d.marks.RecoveryPoint, Stopping: o.Stopping})
	if err != nil {
		return nil, st, readError(fmt.Errorf("metadata log %s: %w", d.dir, err))
	}
	if err = d.check(installing); err == nil {
		if err = d.fallBack(o); err == nil {
			st, err = d.stored(state)
		}
	}
	if err != nil {
		_ = d.log.Close()
		return nil, st, readError(err)
	}
	if !hasState && d.lostState == nil && st.Log.End > 0 {
		d.lostState = fmt.Errorf("%s: %w", path.Join(d.dir, quorumStateFile), fs.ErrNotExist)
	}
	return d, st, nil
}

// findSnapshots lists the complete snapshots and removes partial ones. installing is a fetched snapshot whose log was
// not truncated yet.
func (d *disk) findSnapshots() (installing *SnapshotID, err error) {
	entries, err := d.fs.ReadDir(d.dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		id, ending, ok := parseSnapshotName(e.Name())
		switch {
		case !ok:
		case ending == snapshotEnding:
			d.snapshots = append(d.snapshots, id)
		case ending == installingEnding:
			installing = &id
		default:
			if err := removeIfThere(d.fs, path.Join(d.dir, e.Name())); err != nil {
				return nil, err
			}
		}
	}
	slices.SortFunc(d.snapshots, SnapshotID.Compare)
	return installing, nil
}

// check returns an error if committed records may have been lost. It also completes an interrupted install.
func (d *disk) check(installing *SnapshotID) error {
	if installing != nil {
		if slices.Contains(d.snapshots, *installing) && installing.EndOffset > d.log.LogEndOffset() {
			if err := d.emptyBehind(*installing); err != nil {
				return err
			}
		}
		if err := d.unmark(*installing); err != nil {
			return err
		}
	}
	start, end := d.log.LogStartOffset(), d.log.LogEndOffset()
	if n := len(d.snapshots); n > 0 && d.snapshots[n-1].EndOffset > end {
		return fmt.Errorf("metadata log %s ends at offset %d, below the committed snapshot %s: committed records are missing",
			d.dir, end, d.snapshots[n-1])
	} else if start > 0 && (n == 0 || d.snapshots[n-1].EndOffset < start) {
		return fmt.Errorf("metadata log %s starts at offset %d and no snapshot covers the earlier offsets", d.dir, start)
	}
	// A crash during retention can leave snapshots below the log start.
	for len(d.snapshots) > 0 && d.snapshots[0].EndOffset < start {
		if err := removeIfThere(d.fs, d.snapshotName(d.snapshots[0], snapshotEnding)); err != nil {
			return err
		}
		d.snapshots = d.snapshots[1:]
	}
	return nil
}

// stored reads the epochs of the log and the membership records of the newest snapshot and the log.
func (d *disk) stored(state ElectionState) (Stored, error) {
	st := Stored{State: state, Marks: d.marks.Marks}
	st.Log = LogView{Start: d.log.LogStartOffset(), End: d.log.LogEndOffset(), Snapshots: slices.Clone(d.snapshots)}
	st.Log.Epochs = d.epochs()
	from := st.Log.Start
	if id, ok := st.Log.latestSnapshot(); ok {
		m, err := d.membershipOf(id)
		if err != nil {
			return st, err
		}
		st.Membership = append(st.Membership, m)
		from = id.EndOffset
	}
	err := d.scan(from, func(b record.Batch) error {
		if !b.IsControl() {
			return nil
		}
		ms, err := membershipIn(b)
		st.Membership = append(st.Membership, ms...)
		return err
	})
	if err == nil {
		err = d.stampEpochs(&st.Log)
	}
	return st, err
}

// epochs returns the leader epochs of the log with their start offsets.
func (d *disk) epochs() []EpochStart {
	var all []EpochStart
	e, ok := d.log.LatestEpoch()
	for ok {
		_, start := d.log.EndOffsetForEpoch(e - 1)
		start = max(start, d.log.LogStartOffset())
		all = append(all, EpochStart{Epoch: e, Start: start})
		if start <= d.log.LogStartOffset() {
			break
		}
		below, found := d.log.EpochForOffset(start - 1)
		if ok = found && below < e; ok {
			e = below
		}
	}
	slices.Reverse(all)
	return all
}

func (d *disk) membershipOf(id SnapshotID) (Membership, error) {
	s, err := openSnapshot(d.fs, d.dir, id, d.codecs)
	if err != nil {
		return Membership{}, err
	}
	defer s.close()
	_, m, err := s.head(id)
	return m, err
}

func (d *disk) snapshotName(id SnapshotID, ending string) string {
	return path.Join(d.dir, id.String()+ending)
}

func (d *disk) latestSnapshot() (SnapshotID, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := len(d.snapshots); n > 0 {
		return d.snapshots[n-1], true
	}
	return SnapshotID{}, false
}

func (d *disk) listSnapshots() []SnapshotID {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.snapshots)
}

func (d *disk) setSnapshots(ids []SnapshotID) {
	slices.SortFunc(ids, SnapshotID.Compare)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.snapshots = slices.Compact(ids)
}

// apply executes one write of the Core. It is durable on return, except for AppendBatches, which is followed by
// SyncLog. A write that failed because the disk is full can be retried.
func (d *disk) apply(w Write) error {
	switch w.Kind {
	case SaveState:
		return saveQuorumState(d.fs, d.dir, w.State, w.KRaftVersion)
	case AppendBatches:
		d.sincePoint += len(w.Bytes)
		if _, err := d.log.AppendAsFollower(w.Bytes); err != nil || !d.lazy || d.sincePoint < pointEvery {
			return err
		}
		return d.syncTo(d.log.LogEndOffset())
	case SyncLog:
		return d.syncTo(d.log.LogEndOffset())
	case TruncateLog:
		if err := d.lowerPoint(w.Offset); err != nil {
			return err
		}
		if err := d.log.TruncateTo(w.Offset); err != nil {
			return err
		}
		if end := d.log.LogEndOffset(); end != w.Offset {
			return fmt.Errorf("metadata log %s ends at %d after truncation to %d, which is not a batch boundary", d.dir, end, w.Offset)
		}
		return d.log.Flush(w.Offset)
	case SnapshotChunk:
		return d.writeChunk(w)
	case InstallSnapshot:
		return d.install(w.Snapshot)
	case DropSnapshot:
		return d.dropPart()
	case SaveMarks:
		m := d.marks
		m.Marks = *w.Marks
		return d.saveMarks(m)
	}
	panic(fmt.Sprintf("quorum: write of kind %d", w.Kind))
}

// syncTo fsyncs the log up to end, and updates the recovery point.
func (d *disk) syncTo(end int64) error {
	if err := d.log.Flush(end); err != nil {
		return err
	}
	return d.raisePoint()
}

func (d *disk) writeChunk(w Write) error {
	if d.part != nil && d.partID != w.Snapshot {
		if err := d.dropPart(); err != nil {
			return err
		}
	}
	if d.part == nil {
		f, err := d.fs.OpenFile(d.snapshotName(w.Snapshot, partEnding), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, vfs.FileMode)
		if err != nil {
			return err
		}
		d.part, d.partID = f, w.Snapshot
	}
	_, err := d.part.WriteAt(w.Bytes, w.Offset)
	return err
}

// install completes a fetched snapshot and deletes the whole log before it. The marker file indicates to the next open
// that a log which ends below the snapshot is an interrupted install, not data loss.
func (d *disk) install(id SnapshotID) error {
	mark := d.snapshotName(id, installingEnding)
	if err := vfs.WriteFileAtomic(d.fs, mark, nil, true); err != nil {
		return err
	}
	if d.part != nil {
		f := d.part
		d.part = nil
		if err := closePart(id, f); err != nil {
			return err
		}
		if err := d.verifySnapshot(id, partEnding); err != nil { // not a corruptError: the local log must not be quarantined
			return errors.New("the leader sent a corrupt snapshot: " + err.Error())
		}
	}
	if _, err := d.fs.Stat(d.snapshotName(id, snapshotEnding)); err != nil {
		if err := renamePart(d.fs, d.dir, id); err != nil {
			return err
		}
	}
	d.setSnapshots(append(d.listSnapshots(), id))
	if err := d.emptyBehind(id); err != nil {
		return err
	}
	return d.unmark(id)
}

// emptyBehind deletes the log and older snapshots, and starts the log at the snapshot's end.
func (d *disk) emptyBehind(id SnapshotID) error {
	if err := d.lowerPoint(0); err != nil {
		return err
	}
	if err := d.log.TruncateFullyAndStartAt(id.EndOffset); err != nil {
		return err
	}
	if err := d.log.Flush(id.EndOffset); err != nil {
		return err
	}
	return d.dropSnapshotsBefore(id)
}

func (d *disk) dropSnapshotsBefore(id SnapshotID) error {
	var kept []SnapshotID
	for _, s := range d.listSnapshots() {
		if s.Compare(id) >= 0 {
			kept = append(kept, s)
		} else if err := removeIfThere(d.fs, d.snapshotName(s, snapshotEnding)); err != nil {
			return err
		}
	}
	d.setSnapshots(kept)
	return nil
}

func (d *disk) unmark(id SnapshotID) error {
	return removeIfThere(d.fs, d.snapshotName(id, installingEnding))
}

func (d *disk) dropPart() error {
	if d.part == nil {
		return nil
	}
	_ = d.part.Close()
	d.part = nil
	return removeIfThere(d.fs, d.snapshotName(d.partID, partEnding))
}

func (d *disk) close() error {
	if d.closed {
		return nil
	}
	_ = d.dropPart()
	end := d.log.LogEndOffset()
	if err := d.log.Flush(end); err != nil {
		return errors.Join(err, d.log.Close())
	}
	if err := d.log.Close(); err != nil && !vfs.NoSpace(err) { // the next start rebuilds what Close could not write
		return err
	}
	return d.raisePoint()
}
