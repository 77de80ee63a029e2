package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// straySuffix ends the name of a quarantined directory, __cluster_metadata-0.<number>-stray. Apache Kafka and storage skip it.
const straySuffix = "-stray"

// corruptError is a failure that fetching the metadata log again resolves: corrupt bytes or missing files, but not a failing
// disk.
type corruptError struct{ error }

func (e corruptError) Unwrap() error { return e.error }

func isCorrupt(err error) bool { return errors.As(err, &corruptError{}) }

// errUnsupported is wrapped by errors about records of a newer release.
var errUnsupported = errors.New("not supported")

// readError classifies an error from reading the directory: it is corruption unless the operating system reported it.
func readError(err error) error {
	_, ofFile := errors.AsType[*fs.PathError](err)
	_, ofSystem := errors.AsType[syscall.Errno](err)
	if err == nil || errors.Is(err, errUnsupported) || errors.Is(err, vfs.ErrCrashed) || (ofFile || ofSystem) && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return corruptError{err}
}

// errDisplaced is the error of a node that has Marks.Displaced set.
var errDisplaced = errors.New("this node was formatted with --standalone and started a new metadata log, but the cluster in which it " +
	"was a voter still exists")

// openOrRepair opens the directory. If it is corrupt and other controllers have the log, it is quarantined and an empty one is opened.
func openOrRepair(o *Options, cfg *Config) (*disk, Stored, error) {
	dir := path.Join(o.Dir, PartitionDir())
	marks, found, err := loadMarks(o.FS, dir)
	if err != nil {
		return nil, Stored{}, err
	}
	if !found {
		marks.Shared = len(cfg.Static) > 1 || len(cfg.Bootstrap) > 1 // one bootstrap server may be another name of this node
	}
	if marks.Displaced && !o.Offline {
		if partition, _ := clusterEvidence(o); partition != "" {
			return nil, Stored{}, fmt.Errorf("%w. To join that cluster, run `%s` and start the node again. Topics that were created on "+
				"this node meanwhile, such as that of %s, are unknown there and will be quarantined", errDisplaced, setAsideCommand(o.Dir), partition)
		}
		return quarantine(o, Marks{}, noElection(), errDisplaced)
	}
	d, st, err := openDisk(o, marks)
	switch {
	case err == nil:
		if err = d.assess(o, cfg, &st); err != nil {
			_ = d.log.Close()
		}
		return d, st, err
	case !isCorrupt(err) || o.Offline:
		return nil, st, err
	case !o.Observer && !marks.Shared:
		return nil, st, onlyLogCorrupt(err, marks.Marks)
	}
	return quarantine(o, marks.Marks, noElection(), err)
}

// onlyLogCorrupt explains the corruption of the only controller's log.
func onlyLogCorrupt(err error, m Marks) error {
	known := ""
	if m.Committed > 0 {
		known = fmt.Sprintf(", which was committed up to offset %d", m.Committed)
	}
	return fmt.Errorf("%w. No other controller has this metadata log%s. Restore %s from a backup or from a broker (docs/lost-controllers.md)",
		err, known, PartitionDir())
}

// assess decides whether a controller that has opened its directory is recovering.
func (d *disk) assess(o *Options, cfg *Config, st *Stored) error {
	if o.Observer {
		st.Marks.Recovering = false
		return nil
	}
	alone := NewCore(*cfg, *st, nil).isOnlyVoter()
	if d.lostState != nil {
		if alone && !errors.Is(d.lostState, fs.ErrNotExist) {
			return fmt.Errorf("%w. Restore the file or rename it: the only voter loses nothing without it", d.lostState)
		}
		o.Log.Warn().Err(d.lostState).Msg("quorum-state is unusable, so this controller may have lost a vote; recovering its epoch " +
			"from the other voters and its log")
		st.Marks.Recovering = true
	}
	if st.Log.End == 0 {
		st.Marks.Recovering = true
		partition, quarantined := clusterEvidence(o)
		if earlier := orElse(partition, quarantined); earlier != "" {
			if alone && len(cfg.Bootstrap) == 0 && !o.Offline {
				return onlyLogCorrupt(fmt.Errorf("the metadata log in %s is empty, but %s shows that this node had one before; to start an "+
					"empty cluster, move all such directories away", d.dir, earlier), Marks{})
			}
			st.Marks.Needed = max(st.Marks.Needed, 1)
		}
	}
	if o.Offline || alone && len(cfg.Bootstrap) == 0 { // the node elects itself in its first Step
		return nil
	}
	m := d.marks
	m.Marks = st.Marks
	return d.saveMarks(m) // persist Recovering before quorum-state or the log appear intact again
}

var partitionName = regexp.MustCompile(`^[a-zA-Z0-9._-]+-[0-9]+$`)

// clusterEvidence returns directories which show that this node has been part of a cluster: a partition directory and a
// quarantined metadata log. Each result is "" if there is no such directory.
func clusterEvidence(o *Options) (partition, quarantined string) {
	for _, dir := range append([]string{o.Dir}, o.LogDirs...) {
		entries, _ := o.FS.ReadDir(dir) // the store reports a directory that cannot be read
		for _, e := range entries {
			switch name := e.Name(); {
			case !e.IsDir() || name == PartitionDir():
			case strings.HasPrefix(name, PartitionDir()):
				quarantined = path.Join(dir, name)
			case partitionName.MatchString(name):
				partition = path.Join(dir, name)
			}
		}
	}
	return partition, quarantined
}

// quarantine renames the closed directory and opens an empty one, in which a controller is recovering.
func quarantine(o *Options, old Marks, state ElectionState, cause error) (*disk, Stored, error) {
	dir := path.Join(o.Dir, PartitionDir())
	aside := ""
	for n := o.Clocks.Broker.Now().UnixMilli(); ; n++ {
		aside = fmt.Sprintf("%s.%d%s", dir, n, straySuffix)
		if _, err := o.FS.Stat(aside); err != nil {
			break
		}
	}
	kept := "; the old one is kept as " + aside
	if err := o.FS.Rename(dir, aside); errors.Is(err, fs.ErrNotExist) {
		kept = ""
	} else if err != nil {
		return nil, Stored{}, errors.Join(cause, err)
	}
	o.Alerts.Raise(alert.Alert{Kind: alert.MetadataCorrupt, Subject: dir, Reason: fmt.Sprintf("%v. The node fetches the metadata log again%s", cause, kept)})
	m := storedMarks{Marks: old.afterQuarantine(o.Observer)}
	if err := vfs.MakeDir(o.FS, dir); err != nil {
		return nil, Stored{}, err
	}
	if err := writeMarks(o.FS, dir, m, true); err != nil {
		return nil, Stored{}, err
	}
	d, st, err := openDisk(o, m)
	if err == nil {
		st.State, d.refetching = state, true
	}
	return d, st, err
}

// repair replaces a directory that turned out to be corrupt or missing while the node runs, and the Core with it.
func (l *loop) repair(cause error) error {
	old := l.core
	if l.formatted && !hasMetaProperties(&l.o) {
		return fmt.Errorf("log directory %s is missing: %w", l.o.Dir, cause)
	}
	for token, o := range l.waiting {
		close(o.done)
		delete(l.waiting, token)
	}
	l.out.forgetHighWatermark()
	_ = l.disk.dropPart()
	_ = l.disk.log.Close() // the directory is about to be quarantined
	l.disk.closed = true
	d, st, err := quarantine(&l.o, old.marks, old.state, cause)
	if err != nil {
		return err
	}
	l.core = NewCore(old.cfg, st, l.o.Rand)
	l.core.links.nextID, l.core.discovered, l.core.stopping, l.core.dirty = old.links.nextID, old.discovered, old.stopping, true
	l.disk, l.removes = d, nil
	l.Node.disk.Store(d)
	l.members.Store(&membership{changes: -1, version: old.history.version(), voters: old.voters()})
	return l.step(Tick{})
}

// hasMetaProperties distinguishes a mounted metadata log dir from its empty mount point.
func hasMetaProperties(o *Options) bool {
	_, err := o.FS.Stat(path.Join(o.Dir, "meta.properties"))
	return err == nil
}

// replaceable reports whether another controller has the log.
func (l *loop) replaceable() bool { return l.o.Observer || l.core.marks.Shared }

// cannotServe handles an error from reading the log or a snapshot for another node. Corruption is replaced by a snapshot
// from memory. If that fails, the log is fetched again; the only controller raises an alert instead and keeps running.
func (l *loop) cannotServe(err error) {
	switch {
	case !isCorrupt(err):
		l.o.Log.Error().Err(err).Msg("failed to read the metadata log for another node; its fetch fails")
	case l.repairsFromMemory(err):
	case l.replaceable():
		l.inbox.put(&op{kind: opCorrupt, disk: l.disk, cause: err})
	default:
		l.o.Alerts.Raise(alert.Alert{Kind: alert.MetadataCorrupt, Subject: l.disk.dir, Reason: err.Error() + ". No other controller has this log",
			Remedy: "Keep this node running until the next pass of the scrubber (dohle.scrub.interval.ms) has replaced these bytes with a snapshot"})
	}
}

// CheckDir repairs the directory of the metadata log if it has been removed; on the only controller Run ends with an error.
func (n *Node) CheckDir() {
	d := n.disk.Load()
	if _, err := n.o.FS.Stat(d.dir); errors.Is(err, fs.ErrNotExist) {
		n.inbox.put(&op{kind: opCorrupt, disk: d, cause: corruptError{err}})
	}
}

// checkBatch returns an error unless b passes its checksum and starts at offset. The checksum covers neither the base offset
// nor the epoch.
func checkBatch(b record.Batch, offset int64) error {
	switch {
	case !b.VerifyCRC():
		return fmt.Errorf("the batch at offset %d fails its checksum", offset)
	case b.BaseOffset() != offset:
		return fmt.Errorf("the batch at offset %d has base offset %d", offset, b.BaseOffset())
	}
	return nil
}

// checkStored is checkBatch for a batch of this log, whose epoch is known.
func (d *disk) checkStored(b record.Batch, offset int64) error {
	if epoch, ok := d.log.EpochForOffset(offset); ok && epoch != b.PartitionLeaderEpoch() {
		return fmt.Errorf("the batch has epoch %d instead of %d", b.PartitionLeaderEpoch(), epoch)
	}
	return checkBatch(b, offset)
}

// read returns verified batches from offset, which is the start of one, up to end: about maxBytes, and at least one batch.
func (d *disk) read(offset int64, maxBytes int, end int64) (all []byte, batches []record.Batch, err error) {
	all, err = d.log.ReadBytes(offset, maxBytes, end)
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("nothing is stored below offset %d", end)
	}
	for b := all; err == nil && len(b) > 0; {
		var batch record.Batch
		if batch, b, err = record.Next(b); err != nil {
			break
		}
		if err = d.checkStored(batch, offset); err == nil {
			batches, offset = append(batches, batch), batch.NextOffset()
		}
	}
	if err != nil {
		return nil, nil, readError(fmt.Errorf("metadata log %s at offset %d: %w", d.dir, offset, err))
	}
	return all, batches, nil
}

// scan verifies the log from offset on, and calls each for every batch.
func (d *disk) scan(offset int64, each func(record.Batch) error) error {
	for end := d.log.LogEndOffset(); offset < end; {
		_, batches, err := d.read(offset, 1<<20, end)
		if err != nil {
			return err
		}
		for _, b := range batches {
			if err := each(b); err != nil {
				return readError(fmt.Errorf("metadata log %s: %w", d.dir, err))
			}
			offset = b.NextOffset()
		}
	}
	return nil
}

// stampEpochs fills in the stamps of the log's epochs, and verifies that each begins with a control batch.
func (d *disk) stampEpochs(l *LogView) error {
	l.Epochs = slices.DeleteFunc(l.Epochs, func(e EpochStart) bool { return e.Start >= l.End })
	for i, e := range l.Epochs {
		if !beginsEpoch(i, e.Start) {
			continue
		}
		_, batches, err := d.read(e.Start, 1, l.End)
		if err != nil {
			return err
		}
		if !batches[0].IsControl() {
			return fmt.Errorf("metadata log %s: epoch %d begins at offset %d without a leader change", d.dir, e.Epoch, e.Start)
		}
		l.Epochs[i].Stamp = batches[0].CRC()
	}
	if epoch, ok := d.log.EpochForOffset(d.marks.RecoveryPoint - 1); ok && d.marks.RecoveryPointEpoch != 0 && d.marks.RecoveryPoint == l.End && epoch != d.marks.RecoveryPointEpoch {
		return fmt.Errorf("metadata log %s ends in epoch %d, but was written in epoch %d", d.dir, epoch, d.marks.RecoveryPointEpoch)
	}
	return nil
}

// fallBack verifies the newest snapshot. If it is corrupt and an older one exists, fallBack renames it and uses the older
// one; the log still has all records since then.
func (d *disk) fallBack(o *Options) error {
	for n := len(d.snapshots); n > 0; n-- {
		id := d.snapshots[n-1]
		err := d.verifySnapshot(id, snapshotEnding)
		if !isCorrupt(err) || n == 1 || o.Offline {
			return err
		}
		aside := d.snapshotName(id, ".corrupt")
		if err := d.fs.Rename(d.snapshotName(id, snapshotEnding), aside); err != nil {
			return err
		}
		o.Log.Warn().Err(err).Str("kept", aside).Msg("corrupt metadata snapshot replaced by the previous snapshot and the log; nothing is lost")
		d.snapshots = d.snapshots[:n-1]
	}
	return nil
}

// verifySnapshot reads a snapshot file to its end, and checks that it is the snapshot id.
func (d *disk) verifySnapshot(id SnapshotID, ending string) error {
	s, err := openSnapshotFile(d.fs, d.snapshotName(id, ending), d.codecs)
	if err != nil {
		return readError(err)
	}
	defer s.close()
	var last record.ControlType
	first := true
	for b, err := range s.batches() {
		if err == nil && first {
			if err := checkSnapshotID(b, id); err != nil {
				return corruptError{s.corruptAt(0, err.Error())}
			}
			first = false
		}
		if last = record.ControlSnapshotHeader; err == nil && b.IsControl() {
			last, err = lastControl(b)
		}
		if err != nil {
			return readError(err)
		}
	}
	if last != record.ControlSnapshotFooter {
		return corruptError{s.corruptAt(s.size, "it has no footer")}
	}
	return nil
}
