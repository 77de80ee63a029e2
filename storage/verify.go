package storage

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"

	"github.com/rs/zerolog"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/producer"
	"github.com/dohle-io/dohle/storage/segment"
)

// Finding is one corruption that Verify has found.
type Finding struct {
	Partition string // the name of its directory; "" for a file of the log directory
	File      string
	Range     Range // First == End if no records are affected; Reason is always set
}

// Verify checks a log directory, or the directory of one partition, without changing anything: every batch below the recovery point, the
// continuity of the segments, transaction indexes, producer snapshots and checkpoints. A broker that uses the directory meanwhile may
// cause false findings. progress is called with the bytes that have been read and their total. It returns the number of partitions.
func Verify(fsys vfs.FS, dir string, progress func(done, total int64), found func(Finding)) (partitions int, err error) {
	dir = path.Clean(dir)
	v := &verification{fs: readOnly{fsys}, found: found}
	names := []string{path.Base(dir)}
	_, _, single := logdir.ParseName(names[0])
	if _, err := fsys.Stat(dir + "/meta.properties"); err == nil || !single {
		if names, err = partitionDirs(fsys, dir); err != nil {
			return 0, err
		}
	} else {
		dir = path.Dir(dir)
	}
	v.points, v.starts, v.cleaned = v.checkpoint(dir, logdir.RecoveryPoints), v.checkpoint(dir, logdir.LogStarts), v.checkpoint(dir, logdir.CleanerOffsets)
	v.checkpoint(dir, logdir.HighWatermarks)
	var done, total int64
	listed := make([]map[string]int64, len(names))
	for i, name := range names {
		if listed[i], err = fileSizes(fsys, dir+"/"+name); err != nil {
			return 0, err
		}
		for file, size := range listed[i] {
			if path.Ext(file) == segment.LogSuffix {
				total += size
			}
		}
	}
	v.progress = func(n int) { done += int64(n); progress(min(done, total), total) }
	for i, name := range names {
		v.partition(dir+"/"+name, listed[i])
	}
	progress(total, total)
	return len(names), nil
}

func partitionDirs(fsys vfs.FS, dir string) (names []string, err error) {
	entries, err := fsys.ReadDir(dir)
	for _, e := range entries {
		if _, kind, ok := logdir.ParseName(e.Name()); ok && e.IsDir() && kind != logdir.Deleted && kind != logdir.Stray { // the checkpoints do not describe deleted or stray logs
			names = append(names, e.Name())
		}
	}
	return names, err
}

// readOnly opens files for reading only.
type readOnly struct{ vfs.FS }

func (r readOnly) OpenFile(name string, _ int, _ fs.FileMode) (vfs.File, error) {
	return r.FS.OpenFile(name, os.O_RDONLY, 0)
}

type verification struct {
	fs                      vfs.FS
	found                   func(Finding)
	progress                func(bytes int)
	points, starts, cleaned logdir.Offsets
}

func (v *verification) checkpoint(dir string, c logdir.Checkpoint) logdir.Offsets {
	name := dir + "/" + c.Name()
	b, err := vfs.ReadFile(v.fs, name, logdir.MaxCheckpointBytes)
	var offsets logdir.Offsets
	if err == nil {
		offsets, err = logdir.ParseOffsets(name, b)
	}
	if !isNotExist(err) {
		v.report("", name, err)
	}
	return offsets
}

// report reports err as a finding about file. It does nothing if err is nil.
func (v *verification) report(partition, file string, err error) {
	if err == nil {
		return
	}
	reason := err.Error()
	if corrupt, ok := asCorrupt(err); ok {
		reason = corrupt.Reason
	}
	v.found(Finding{partition, file, Range{Reason: reason}})
}

// offlineOwner is the owner of segments that are only inspected.
type offlineOwner struct {
	epochs    epochs
	compacted bool
}

func (o *offlineOwner) EpochAt(offset int64) (int32, int64) { return o.epochs.at(offset) }
func (o *offlineOwner) Compacted(*segment.Segment) bool     { return o.compacted }
func (o *offlineOwner) Inspected(*segment.Segment, error)   {}
func (o *offlineOwner) ReplayAborted(*segment.Segment) ([]AbortedTxn, error) {
	return nil, errors.ErrUnsupported
}

func (v *verification) partition(dir string, files map[string]int64) {
	name := path.Base(dir)
	tp, _, _ := logdir.ParseName(name)
	epochs, id := v.smallFiles(dir, files)
	m, ok := readManifest(v.fs, dir, files, id, tp.Partition)
	if ok {
		m, _ = m.below(v.points[tp], v.cleaned[tp], files)
	}
	v.txnIndexes(dir, files, &m)
	owner := &offlineOwner{epochs: epochs}
	_, owner.compacted = v.cleaned[tp]
	home := &segment.Home{Shared: &segment.Shared{Files: segment.NewFiles(v.fs, 0), Codecs: compress.NewCodecs(), Logger: zerolog.Nop(), NowMs: func() int64 { return 0 }}}
	home.SetDir(dir)
	home.SetOwner(owner)
	var list []*segment.Segment
	missing := missingSegments(files, &m, v.starts[tp], none)
	for _, base := range missing {
		if !m.emptied(base) {
			files[segment.Name(base, segment.LogSuffix)] = 1
		}
	}
	for _, file := range sortedNames(files) {
		if base, suffix, _ := segment.ParseName(file); suffix == segment.LogSuffix {
			if n := len(list); n > 0 {
				list[n-1].SetEnd(base)
			}
			list = append(list, segment.Existing(home, base, files[file], 0, false))
		}
	}
	m.expect(list)
	for i, seg := range list {
		v.segment(tp, seg, i == len(list)-1, dir+"/"+segment.Name(seg.Base(), segment.LogSuffix))
		seg.Close()
	}
	if point := v.points[tp]; len(list) == 0 && point > v.starts[tp] {
		v.found(Finding{name, dir, Range{First: v.starts[tp], End: point, Reason: "all segments are missing"}})
	}
}

func (v *verification) segment(tp protocol.TopicPartition, seg *segment.Segment, last bool, file string) {
	name := path.Base(path.Dir(file))
	var err error
	point, known := v.points[tp]
	switch {
	case !last:
		err = seg.Sealed().Inspect(v.progress)
	case !known: // no recovery point, as for the metadata log
		err = seg.InspectBelow(none, v.progress)
	case point > seg.Base():
		err = seg.InspectBelow(point, v.progress)
	}
	if short, ok := errors.AsType[*segment.EndError](err); ok {
		if known {
			v.found(Finding{name, file, Range{First: short.End, End: point, Pos: seg.Tail().Size, Reason: "the records are missing"}})
		}
	} else {
		v.report(name, file, err)
	}
	for _, r := range seg.Ranges() {
		if r.End == none { // where the log ended is not known
			r.End, r.Reason = r.First+1, r.Reason+"; later offsets may be affected too"
		}
		if r.End > v.starts[tp] {
			v.found(Finding{name, file, r})
		}
	}
	if seg.EpochsConflict() {
		v.report(name, path.Dir(file)+"/"+epochCheckpointName, errors.New("it contradicts the batches of "+path.Base(file)))
	}
}

// txnIndexes compares the transaction indexes with the manifest.
func (v *verification) txnIndexes(dir string, files map[string]int64, m *manifest) {
	for _, s := range m.segments {
		if s.TxnCRC == segment.Unknown || files[segment.Name(s.Base, segment.LogSuffix)] != s.Size {
			continue
		}
		name := dir + "/" + segment.Name(s.Base, segment.TxnIndexSuffix)
		if b, err := vfs.ReadFile(v.fs, name, producer.MaxSnapshot); segment.TxnCRC(b) != s.TxnCRC {
			v.report(path.Base(dir), name, cmp.Or(err, errors.New("its checksum does not match")))
		}
	}
}

// smallFiles checks the files of a partition that have no records, and returns its leader epochs and its topic id.
func (v *verification) smallFiles(dir string, files map[string]int64) (c epochs, id protocol.UUID) {
	for _, file := range sortedNames(files) {
		name := dir + "/" + file
		_, suffix, _ := segment.ParseName(file)
		var parse func(b []byte) error
		switch {
		case files[file] == 0:
		case file == epochCheckpointName:
			parse = func(b []byte) (err error) { c, err = parseEpochs(name, b); return err }
		case file == partitionMetaName:
			parse = func(b []byte) error { m, err := parsePartitionMeta(name, b); id = m.topicID; return err }
		case suffix == snapshotSuffix:
			parse = func(b []byte) error { _, err := producer.ParseSnapshot(b, 0, 0); return err }
		}
		if parse != nil {
			b, err := vfs.ReadFile(v.fs, name, producer.MaxSnapshot)
			if err == nil {
				err = parse(b)
			}
			v.report(path.Base(dir), name, err)
		}
	}
	return c, id
}
