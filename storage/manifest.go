package storage

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/producer"
	"github.com/dohle-io/dohle/storage/segment"
)

// A partition's manifest identifies the files that belong to its log. It lets the broker detect valid files that come from
// another log or from an earlier time, and missing segments even where a gap would be legal. Apache Kafka would change
// segments without updating the manifest, so its name ends in .deleted: Apache Kafka removes such files when it loads a log.
const (
	manifestName = "dohle-manifest" + segment.DeletedSuffix
	maxManifest  = 64 << 20

	// smallLog is the size up to which a single-segment log without gaps has no manifest, because reading its batches is just as cheap.
	smallLog = 1 << 20
)

type manifest struct {
	cleanedTo int64 // the cleaner's checkpoint; a manifest with a lower one is from before a compaction
	snapshot  snapshotID
	segments  []segment.Summary // in order; the last one was active
}

// snapshotID identifies the newest producer snapshot; zero if it is not known.
type snapshotID struct{ offset, crc int64 }

func identifySnapshot(offset int64, content []byte) snapshotID {
	return snapshotID{offset, int64(crc32.ChecksumIEEE(content))}
}

// manifestState is a log's in-memory state of its manifest file. It is guarded by Log.files.
type manifestState struct {
	exists   bool
	written  []*segment.Segment // the segments that the file describes; nil if the file must be rewritten
	gaps     uint64             // digest of the gaps of the last of them, as written
	snapshot snapshotID
}

// encode returns the contents of the manifest file. They include the topic id and partition, covered by the checksum. Version 1
// adds the segments' gaps, and is written only if there are any.
func (m *manifest) encode(id protocol.UUID, partition int32) []byte {
	fields := []int64{m.cleanedTo, m.snapshot.offset, m.snapshot.crc}
	var version byte
	if slices.ContainsFunc(m.segments, func(s segment.Summary) bool { return s.Gaps != segment.Gaps{} }) {
		version = 1
	}
	for _, s := range m.segments {
		if fields = append(fields, s.Base, s.Size, s.FirstCRC, s.TxnCRC); version == 1 {
			fields = append(fields, s.Gaps.From, s.Gaps.End, int64(s.Gaps.Sum))
		}
	}
	b := binary.BigEndian.AppendUint32(append([]byte{0, 0, 0, version}, id[:]...), uint32(partition))
	for _, n := range fields {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// parseManifest returns false for a file that is corrupt, has an unknown version or belongs to another log.
func parseManifest(b []byte, id protocol.UUID, partition int32) (m manifest, ok bool) {
	const fieldsAt, segmentsAt = 24, 48
	if len(b) < segmentsAt {
		return m, false
	}
	each, withGaps := 32, b[3] == 1
	if withGaps {
		each = 56
	}
	field := func(at, i int) int64 { return int64(binary.BigEndian.Uint64(b[at+8*i:])) }
	m.cleanedTo, m.snapshot = field(fieldsAt, 0), snapshotID{field(fieldsAt, 1), field(fieldsAt, 2)}
	for at, last := segmentsAt, int64(-1); at+each <= len(b) && field(at, 0) > last; at += each {
		last = field(at, 0)
		s := segment.Summary{Base: last, Size: field(at, 1), FirstCRC: field(at, 2), TxnCRC: field(at, 3)}
		if withGaps {
			s.Gaps = segment.Gaps{From: field(at, 4), End: field(at, 5), Sum: uint64(field(at, 6))}
		}
		m.segments = append(m.segments, s)
	}
	return m, len(m.segments) > 0 && slices.Equal(b, m.encode(id, partition))
}

// below returns the part of the manifest that describes records below the recovery point. Only that part is reliable, because
// a truncation lowers the recovery point before it changes a file. ok is false if the manifest is older than the files.
func (m manifest) below(point, cleanedTo int64, files map[string]int64) (_ manifest, ok bool) {
	for name := range files {
		if base, suffix, _ := segment.ParseName(name); suffix == segment.LogSuffix && base < point && base > m.segments[len(m.segments)-1].Base {
			return manifest{}, false
		}
	}
	if m.cleanedTo < cleanedTo {
		return manifest{}, false
	}
	for i, s := range m.segments {
		if s.Gaps.End > point {
			m.segments[i].Gaps = segment.Gaps{}
		}
		if s.Base > point {
			if m.segments = m.segments[:i]; i > 0 {
				m.segments[i-1].FirstCRC, m.segments[i-1].TxnCRC = segment.Unknown, segment.Unknown
			}
			break
		}
	}
	return m, true
}

// readManifest reads the manifest in a partition's directory; see below for its reliable part. ok is false if the manifest is
// missing or invalid.
func readManifest(fsys vfs.FS, dir string, files map[string]int64, id protocol.UUID, partition int32) (m manifest, ok bool) {
	if _, exists := files[manifestName]; !exists {
		return m, false
	}
	b, _ := vfs.ReadFile(fsys, dir+"/"+manifestName, maxManifest) // an unreadable manifest counts as missing
	if m, ok = parseManifest(b, id, partition); !ok {
		return manifest{}, false
	}
	return m, true
}

// find returns the index of the first segment at or above base, and whether it is at base.
func (m *manifest) find(base int64) (int, bool) {
	return slices.BinarySearchFunc(m.segments, base, func(s segment.Summary, base int64) int { return cmp.Compare(s.Base, base) })
}

// emptied reports whether the segment at base is closed, and compaction has removed all of its batches.
func (m *manifest) emptied(base int64) bool {
	i, found := m.find(base)
	return found && m.segments[i].Size == 0 && m.segments[i].FirstCRC != segment.Unknown
}

// expect passes each segment in list its summary from the manifest; see Segment.Expect.
func (m *manifest) expect(list []*segment.Segment) {
	for _, s := range m.segments {
		if i := segment.Floor(list, s.Base); i >= 0 && list[i].Base() == s.Base {
			if i == len(list)-1 && s.FirstCRC != segment.Unknown { // the later segments are missing, so this one becomes active and will grow
				s.FirstCRC = segment.Unknown
			}
			list[i].Expect(s)
		}
	}
}

// closeExchanged handles a last segment that the manifest lists as closed, with other content: it may be the file of a later segment
// under a wrong name. It adds an empty segment in place of the missing successor, so that the segment stays closed and is found corrupt.
func (l *Log) closeExchanged(list []*segment.Segment, m *manifest) ([]*segment.Segment, error) {
	last := list[len(list)-1]
	i := slices.IndexFunc(m.segments, func(s segment.Summary) bool { return s.Base == last.Base() })
	if i < 0 || i == len(m.segments)-1 || m.segments[i].FirstCRC == segment.Unknown || last.Tail().Size <= record.HeaderSize ||
		last.Sealed().BeginsWith(m.segments[i]) {
		return list, nil
	}
	next := m.segments[i+1].Base
	if err := vfs.WriteFile(l.fs(), l.file(segment.Name(next, segment.LogSuffix)), nil, true); err != nil {
		return nil, err
	}
	last.SetEnd(next)
	l.unsynced = entriesChanged
	l.changeFaults(func(f *faults) { f.segments = append(f.segments, last.Base()) })
	return append(list, segment.Existing(l.home(), next, 0, l.jitter(), false)), nil
}

// loadManifest reads the manifest. It removes the manifest if it is invalid or stale, and removes a producer snapshot that
// does not match it.
func (l *Log) loadManifest(s loadState, files map[string]int64) (manifest, error) {
	point := s.recoveryPoint
	if s.clean {
		point = none
	}
	cleanedTo, _ := l.Dir().CleanedTo(l.tp)
	m, ok := readManifest(l.fs(), l.Path(), files, l.TopicID(), l.tp.Partition)
	if ok {
		if err := l.quarantineUnlisted(&m, files); err != nil {
			return m, err
		}
		m, ok = m.below(point, cleanedTo, files)
	}
	l.manifest = manifestState{exists: ok, snapshot: m.snapshot}
	wrong := manifestName
	if ok {
		wrong = segment.Name(m.snapshot.offset, snapshotSuffix)
		b, err := vfs.ReadFile(l.fs(), l.file(wrong), producer.MaxSnapshot)
		if err != nil || m.snapshot == (snapshotID{}) || m.snapshot == identifySnapshot(m.snapshot.offset, b) {
			return m, nil
		}
	}
	if _, exists := files[wrong]; !exists {
		return m, nil
	}
	l.Logger.Info().Stringer("partition", l.tp).Str("file", wrong).Msg("rebuilding a corrupt or stale file")
	delete(files, wrong)
	return m, l.fs().Remove(l.file(wrong))
}

// quarantineUnlisted removes from the log each segment that m does not list and that begins inside a segment of the listed size, as
// one from before a compaction does. The listed one would otherwise end there.
func (l *Log) quarantineUnlisted(m *manifest, files map[string]int64) error {
	for _, name := range sortedNames(files) {
		base, suffix, _ := segment.ParseName(name)
		next, listed := m.find(base)
		if suffix != segment.LogSuffix || listed || next == 0 {
			continue
		}
		outer := m.segments[next-1]
		outerName, beyond := segment.Name(outer.Base, segment.LogSuffix), 0
		if outer.Size == 0 || files[outerName] != outer.Size {
			continue
		}
		_ = l.fileHeaders(outerName, outer.Size, func(h record.Batch) { // a read reports the error
			if h.NextOffset() > base {
				beyond++
			}
		})
		if beyond < 2 { // one batch may have a corrupt header, and m may be older than the segment
			continue
		}
		for _, suffix := range []string{segment.IndexSuffix, segment.TimeIndexSuffix} { // alone they would indicate a missing segment
			delete(files, segment.Name(base, suffix))
			if err := l.fs().Remove(l.file(segment.Name(base, suffix))); err != nil && !isNotExist(err) {
				return err
			}
		}
		to := l.quarantineName(base, causeCorrupt)
		if err := l.fs().Rename(l.file(name), to); err != nil {
			return err
		}
		delete(files, name)
		l.Logger.Warn().Stringer("partition", l.tp).Str("file", l.file(name)).Str("renamed_to", to).
			Msg("segment quarantined: it is not in the partition's manifest, and begins inside another one")
		if err := l.fs().SyncDir(l.Path()); err != nil {
			return err
		}
	}
	return nil
}

// writeManifest writes a manifest of the current segments. The segment without, whose files are about to change, is listed
// with unknown checksums. Call it with files held, after the view has changed and before files are removed. If the disk is
// full, the log has no manifest until the next flush.
func (l *Log) writeManifest(without *segment.Segment, sync bool) error {
	err := l.replaceManifest(without, sync)
	if vfs.NoSpace(err) {
		if err = l.fs().Remove(l.file(manifestName)); isNotExist(err) {
			return nil
		}
	}
	return err
}

// replaceManifest is writeManifest, except that it keeps the old file and returns the error if there is no space.
func (l *Log) replaceManifest(without *segment.Segment, sync bool) error {
	v := l.view.Load()
	if !l.repairable() || !l.manifest.exists && len(v.segments) == 1 && v.tail.Size <= smallLog && v.active().Gaps().End == 0 {
		return nil
	}
	m := manifest{snapshot: l.manifest.snapshot}
	m.cleanedTo, _ = l.Dir().CleanedTo(l.tp)
	for i, seg := range v.segments {
		s := segment.Summary{Base: seg.Base(), FirstCRC: segment.Unknown, TxnCRC: segment.Unknown}
		if seg != without {
			s = v.part(i).Summary()
		}
		m.segments = append(m.segments, s)
	}
	err := vfs.WriteFileAtomic(l.fs(), l.file(manifestName), m.encode(l.TopicID(), l.tp.Partition), sync)
	l.manifest.gaps = m.segments[len(m.segments)-1].Gaps.Sum
	if l.manifest.exists, l.manifest.written = true, v.segments; vfs.NoSpace(err) {
		l.manifest.written = nil
	}
	return err
}

// flushManifest writes the manifest during a flush, if a segment, a gap or a snapshot has been added or removed since it was last
// written. If the disk is full, the old manifest stays valid, because the recovery point does not advance.
func (l *Log) flushManifest(w *flushWork, sync bool) error {
	if n := len(w.snapshots); n > 0 {
		l.manifest.snapshot = identifySnapshot(w.snapshots[n-1].offset, w.snapshots[n-1].bytes)
	} else if was, v := l.manifest.written, l.view.Load(); !w.closing && len(was) > 0 && v.sameSegments(&view{segments: was}) &&
		v.active().Gaps().Sum == l.manifest.gaps {
		return nil
	}
	err := l.replaceManifest(nil, sync)
	if l.manifest.exists {
		w.names = max(w.names, entriesChanged)
	}
	return err
}

// outdateManifest makes the next flush write the manifest. Call it without locks held.
func (l *Log) outdateManifest() {
	l.files.Lock()
	defer l.files.Unlock()
	l.manifest.written = nil
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queueLocked(0)
}

// isDeleted reports whether a file in a partition's directory has been renamed for deletion.
func isDeleted(name string) bool {
	return strings.HasSuffix(name, segment.DeletedSuffix) && name != manifestName
}

// confirmAborted rebuilds a segment's aborted transactions from its batches if its transaction index may be incomplete or may
// have been lost. Call it without mu held.
func (l *Log) confirmAborted(seg *segment.Segment) error {
	if !seg.AbortedIncomplete() {
		return nil
	}
	if err := l.rebuildAborted(seg); err != nil || !seg.HasAborted() {
		return err
	}
	l.Logger.Warn().Stringer("partition", l.tp).Int64("segment", seg.Base()).Msg("transaction index rebuilt")
	return nil
}
