package storage

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

// finishSwaps cleans up after a compaction that a crash has interrupted. It removes files that were renamed for
// deletion and those of an unfinished compaction, and completes the renames of a finished one. A .cleaned file means
// that the compaction of its segment had not reached the renames; .swap files at or above it belong to the same
// unfinished compaction.
func (l *Log) finishSwaps(files map[string]int64) error {
	fsys := l.fs()
	remove := func(name string) error {
		delete(files, name)
		return fsys.Remove(l.file(name))
	}
	lowestCleaned := int64(math.MaxInt64)
	for name := range files {
		if base, suffix, ok := segment.ParseName(name); ok && strings.HasSuffix(suffix, segment.CleanedSuffix) {
			lowestCleaned = min(lowestCleaned, base)
		}
	}
	lowest, highest := int64(math.MaxInt64), int64(math.MinInt64)
	swaps := false
	for _, name := range sortedNames(files) {
		base, suffix, ok := segment.ParseName(name)
		stale := isDeleted(name) && !strings.HasSuffix(name, ".checkpoint"+segment.DeletedSuffix) ||
			strings.HasSuffix(name, tempSuffix) ||
			ok && strings.HasSuffix(suffix, segment.CleanedSuffix) ||
			ok && strings.HasSuffix(suffix, segment.SwapSuffix) && base >= lowestCleaned
		if stale {
			if err := remove(name); err != nil {
				return err
			}
			continue
		}
		swaps = swaps || strings.HasSuffix(name, segment.SwapSuffix)
		if ok && suffix == segment.LogSuffix+segment.SwapSuffix {
			next, err := l.endOfFile(name, files[name], base)
			if _, corrupt := asCorrupt(err); err != nil && (!corrupt || segment.IsNewer(err)) { // a repaired segment may contain a placeholder
				return err
			}
			lowest, highest = min(lowest, base), max(highest, next, base+1) // always covers the old files with the same base offset
		}
	}
	if !swaps {
		return nil
	}
	// If there is no .swap of a log file, the log file has its final name already and only index files remain to be
	// renamed.
	for _, name := range sortedNames(files) {
		base, suffix, ok := segment.ParseName(name)
		if ok && slices.Contains(segment.Suffixes[:], suffix) && base >= lowest && base < highest {
			if err := remove(name); err != nil {
				return err
			}
		}
	}
	for _, name := range sortedNames(files) {
		if plain, ok := strings.CutSuffix(name, segment.SwapSuffix); ok {
			if err := fsys.Rename(l.file(name), l.file(plain)); err != nil {
				return err
			}
			files[plain] = files[name]
			delete(files, name)
		}
	}
	return fsys.SyncDir(l.home().Dir())
}

// endOfFile returns the offset after the last readable batch header in a log file that is not a live segment, such as a .swap
// or .deleted file. It returns base if there is no batch.
func (l *Log) endOfFile(name string, size, base int64) (end int64, err error) {
	end = base
	err = l.fileHeaders(name, size, func(h record.Batch) { end = h.NextOffset() })
	return end, err
}

// fileHeaders calls visit with each batch header in a log file, up to the first invalid one. It does not verify the batches.
func (l *Log) fileHeaders(name string, size int64, visit func(h record.Batch)) error {
	f, err := l.fs().OpenFile(l.file(name), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = segment.Headers(name, f, 0, size, func(h record.Batch, _ int64) bool {
		visit(h)
		return true
	})
	return err
}

// fileSizes returns the sizes of the files in dir by name.
func fileSizes(fsys vfs.FS, dir string) (map[string]int64, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	files := map[string]int64{}
	for _, e := range entries {
		if e.IsDir() {
			continue
		}
		info, err := e.Info()
		if err != nil {
			return nil, fmt.Errorf("%s: %s", e.Name(), err.Error()) // not wrapped, or the caller would think that the directory is missing
		}
		files[e.Name()] = info.Size()
	}
	return files, nil
}

func sortedNames(files map[string]int64) []string {
	names := make([]string, 0, len(files))
	for name := range files {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// loadSmallFiles reads partition.metadata and the leader epoch checkpoint. A corrupt one is ignored: the metadata image
// has the topic id, and the batches have their epochs. A file of a newer version is an error, as in Apache Kafka.
func (l *Log) loadSmallFiles(files map[string]int64) (epochs, error) {
	if size, ok := files[partitionMetaName]; ok && size > 0 {
		b, err := vfs.ReadFile(l.fs(), l.file(partitionMetaName), maxMetaFile)
		if err != nil {
			return nil, err
		}
		m, err := parsePartitionMeta(l.file(partitionMetaName), b)
		if err != nil {
			if repaired, ok := repairPartitionMeta(b, l.tp.Partition); ok {
				l.Logger.Warn().Err(err).Str("partition", l.home().Partition).Msg("corrupt partition.metadata repaired using its checksum")
				m, err = repaired, nil
				l.metaUnsynced, l.metaMissing = true, true
				l.queueLocked(0)
			}
		}
		if err == nil {
			l.topicID.Store(&m.topicID)
			if m.partition >= 0 && m.partition != l.tp.Partition {
				return nil, &CorruptError{File: l.file(partitionMetaName), Pos: -1, Reason: fmt.Sprintf("the directory holds the log of partition %d", m.partition)}
			}
		} else if segment.IsNewer(err) {
			return nil, err
		} else {
			l.Logger.Warn().Err(err).Str("partition", l.home().Partition).Msg("ignoring corrupt partition.metadata")
		}
	}
	if files[epochCheckpointName] > 0 {
		b, err := vfs.ReadFile(l.fs(), l.file(epochCheckpointName), logdir.MaxCheckpointBytes)
		if err != nil {
			return nil, err
		}
		if l.writtenEpochs, err = parseEpochs(l.file(epochCheckpointName), b); err == nil || segment.IsNewer(err) {
			return l.writtenEpochs, err
		}
		l.Logger.Warn().Err(err).Str("partition", l.home().Partition).Msg("corrupt leader-epoch-checkpoint; rebuilding it from the batches")
	}
	return l.epochsFromBatches(files)
}

// epochsFromBatches rebuilds the leader epochs from the header of every batch in the log. That is slow and only done
// when the checkpoint is corrupt, empty or missing, which an unflushed rename can cause.
func (l *Log) epochsFromBatches(files map[string]int64) (epochs, error) {
	var builder epochBuilder
	for _, name := range sortedNames(files) {
		base, suffix, ok := segment.ParseName(name)
		if !ok || suffix != segment.LogSuffix {
			continue
		}
		f, err := l.fs().OpenFile(l.file(name), os.O_RDONLY, 0)
		if err != nil {
			return nil, err
		}
		segment.ReadableHeaders(l.home(), base, f, files[name], func(h record.Batch) { builder.add(h.PartitionLeaderEpoch(), h.BaseOffset()) })
		f.Close()
	}
	return builder.result(), nil
}

// listSegments creates the segments from their file names, lowest first, and removes index files that have no log file.
func (l *Log) listSegments(files map[string]int64) (list []*segment.Segment, err error) {
	for _, name := range sortedNames(files) {
		base, suffix, ok := segment.ParseName(name)
		if !ok {
			continue
		}
		switch suffix {
		case segment.LogSuffix:
			if files[name] > math.MaxInt32 {
				return nil, &CorruptError{File: l.file(name), Pos: -1, Reason: "larger than a segment can be"}
			}
			seg := segment.Existing(l.home(), base, files[name], l.jitter(), files[segment.Name(base, segment.TxnIndexSuffix)] > 0)
			if n := len(list); n > 0 {
				list[n-1].SetEnd(base)
			}
			list = append(list, seg)
		case snapshotSuffix:
			l.snapshots = append(l.snapshots, base)
		case segment.IndexSuffix, segment.TimeIndexSuffix, segment.TxnIndexSuffix:
			if _, ok := files[segment.Name(base, segment.LogSuffix)]; !ok {
				l.Logger.Warn().Str("partition", l.home().Partition).Str("file", name).Msg("removing orphaned index file")
				if err := l.fs().Remove(l.file(name)); err != nil {
					return nil, err
				}
				delete(files, name)
			}
		default:
			if strings.HasSuffix(suffix, quarantineSuffix) {
				l.quarantined.Store(true)
			}
		}
	}
	return list, nil
}

// dropStraySnapshots removes producer snapshots that are neither at the start of a segment nor the newest.
func (l *Log) dropStraySnapshots(list []*segment.Segment, end int64) {
	keep := l.snapshots[:0]
	for i, at := range l.snapshots {
		j := segment.Floor(list, at)
		if at > end || (j < 0 || list[j].Base() != at) && i < len(l.snapshots)-1 {
			_ = l.fs().Remove(l.file(segment.Name(at, snapshotSuffix))) // a leftover snapshot is harmless
			continue
		}
		keep = append(keep, at)
	}
	l.snapshots = keep
}
