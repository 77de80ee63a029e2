package storage

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

// When a log removes bytes that may be the only copy of acknowledged records, it keeps them in its directory for
// Options.QuarantineRetention, in files named <first offset>.<broker time in ms>.<cause>.quarantine. Apache Kafka ignores
// these files.
const (
	quarantineSuffix = ".quarantine"

	causeCorrupt   = "corrupt"
	causeTruncated = "truncated"
)

// quarantineName returns an unused path for bytes that begin at offset.
func (l *Log) quarantineName(offset int64, cause string) string {
	l.quarantined.Store(true)
	for ms := l.nowMs(); ; ms++ {
		name := l.file(segment.Name(offset, fmt.Sprintf(".%d.%s%s", ms, cause, quarantineSuffix)))
		if _, err := l.fs().Stat(name); err != nil {
			return name
		}
	}
}

// parseQuarantineName returns when a file was quarantined, and why; ok is false for other files.
func parseQuarantineName(name string) (ms int64, cause string, ok bool) {
	_, suffix, _ := segment.ParseName(name)
	rest, ok := strings.CutSuffix(suffix, quarantineSuffix)
	_, err := fmt.Sscanf(rest, ".%d.%s", &ms, &cause)
	return ms, cause, ok && err == nil
}

// quarantine copies the bytes [pos, end) of seg, whose first record is at offset, to a quarantine file. It does not use the
// disk's reserved space. A failure is only logged, so the caller's change to the log proceeds.
func (l *Log) quarantine(seg segment.View, offset, pos, end int64, cause string) {
	if pos >= end || l.quarantineMs() <= 0 {
		return
	}
	name := l.quarantineName(offset, cause)
	if err := l.writeQuarantine(name, func(w io.Writer) error { return seg.CopyBytes(admitted{l, w}, pos, end) }); err != nil {
		_ = l.fs().Remove(name) // if this fails, the file expires later
		l.Logger.Warn().Err(err).Stringer("partition", l.tp).Int64("offset", offset).Int64("bytes", end-pos).
			Msg("failed to save bytes in quarantine; the truncated or corrupt records are removed without a copy")
	}
}

// admitted is a writer that fails rather than use the reserved space of the log's disk.
type admitted struct {
	log *Log
	w   io.Writer
}

func (a admitted) Write(p []byte) (int, error) {
	if err := a.log.Admit(len(p)); err != nil {
		return 0, err
	}
	return a.w.Write(p)
}

func (l *Log) writeQuarantine(name string, write func(io.Writer) error) error {
	f, err := l.fs().OpenFile(name, os.O_WRONLY|os.O_CREATE, vfs.FileMode)
	if err != nil {
		return err
	}
	if err = write(io.NewOffsetWriter(f, 0)); err == nil {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close(), l.fs().SyncDir(l.Path()))
}

// truncatesCommitted reports whether truncating the offsets [from, end) removes records below the high watermark, which may
// have been acknowledged. If so, it counts them and raises an alert, and the caller moves the bytes to quarantine.
func (l *Log) truncatesCommitted(from, highWatermark, end int64) bool {
	if from >= highWatermark || l.IsFuture() || !l.repairable() {
		return false
	}
	l.truncated.Add(highWatermark - from)
	a := alert.Alert{Kind: alert.RecordsTruncated, Subject: l.tp.String(), Reason: fmt.Sprintf(
		"offsets %d-%d are truncated, of which %d-%d were below this replica's high watermark and may have been acknowledged", from, end-1, from, highWatermark-1)}
	if ms := l.quarantineMs(); ms > 0 {
		a.Reason += fmt.Sprintf("; they stay in quarantine for %v: dohle dump %s/*.%s%s", time.Duration(ms)*time.Millisecond, l.Path(), causeTruncated, quarantineSuffix)
	}
	l.quarantined.Store(true)
	l.alerts.Raise(a)
	return true
}

// TruncatedCommitted returns how many offsets below their high watermarks the logs have truncated since Open.
func (s *Store) TruncatedCommitted() int64 { return s.truncated.Load() }

// removeToQuarantine is like removeSegments, but renames the .log files to quarantine files instead of deleting them.
func (l *Log) removeToQuarantine(gone []*segment.Segment) error {
	for _, seg := range gone {
		if err := seg.Remove(func(name string) error {
			keep := strings.HasSuffix(name, segment.LogSuffix) && seg.Tail().Size > 0 && l.quarantineMs() > 0
			if keep && l.fs().Rename(name, l.quarantineName(seg.Base(), causeTruncated)) == nil {
				return nil
			}
			return l.removeFile(name)
		}); err != nil {
			return err
		}
	}
	return nil
}

// FromStray returns the records at the beginning of a corrupt range of l that a quarantined log of the partition has. ok is false if there
// are none. A compacted log takes nothing from there: the tombstones for such old records may have been removed since.
func (s *Store) FromStray(l *Log, r Range) (p Patch, ok bool) {
	p = Patch{First: r.First, End: r.First}
	if l.Config().Compact {
		return p, false
	}
	for _, d := range s.dirs {
		if !d.Online() {
			continue
		}
		entries, _ := s.o.FS.ReadDir(d.Path()) // after an error here or below, the caller retries later
		for _, e := range entries {
			if tp, kind, _ := logdir.ParseName(e.Name()); tp == l.tp && kind == logdir.Stray {
				l.extendFrom(path.Join(d.Path(), e.Name()), &p, r.End)
			}
		}
	}
	return p, len(p.Batches) > 0
}

// extendFrom adds to p the batches below end that continue it in one segment of dir, a partition directory that is not loaded. A batch
// is the log's own if topic id, offset and leader epoch match. Its offset is certain because no gap precedes it.
func (l *Log) extendFrom(dir string, p *Patch, end int64) {
	b, _ := vfs.ReadFile(l.fs(), path.Join(dir, partitionMetaName), maxMetaFile)
	if m, err := parsePartitionMeta(dir, b); err != nil || m.topicID != l.TopicID() || m.partition >= 0 && m.partition != l.tp.Partition {
		return
	}
	files, _ := fileSizes(l.fs(), dir)
	next := int64(-1)
	for name := range files {
		if base, suffix, _ := segment.ParseName(name); suffix == segment.LogSuffix && base <= p.End {
			next = max(next, base)
		}
	}
	if next < 0 {
		return
	}
	name := segment.Name(next, segment.LogSuffix)
	f, err := l.fs().OpenFile(path.Join(dir, name), os.O_RDONLY, 0)
	if err != nil {
		return
	}
	defer f.Close()
	v := l.view.Load()
	_, _ = segment.Headers(name, f, 0, files[name], func(h record.Batch, pos int64) bool {
		if h.BaseOffset() != next || h.NextOffset() > end {
			return false
		}
		if next = h.NextOffset(); next <= p.End {
			return true
		}
		epoch, _ := v.epochs.at(next - 1)
		if h.Magic() != 2 || h.PartitionLeaderEpoch() != epoch || IsFiller(h) || h.BaseOffset() < p.End && p.End > v.start {
			return false
		}
		batch := make(record.Batch, h.Size())
		if segment.ReadFull(f, batch, pos) != nil || !batch.VerifyCRC() {
			return false
		}
		p.Batches, p.End = append(p.Batches, batch...), next
		return len(p.Batches) < maxSalvageBytes
	})
}

// cancelledLog is the directory of a log that Store.QuarantineCancelled has renamed.
type cancelledLog struct {
	name    string
	dir     *logdir.Dir
	sinceMs int64
}

func (s *Store) keepCancelled(c cancelledLog) {
	s.laterMu.Lock()
	defer s.laterMu.Unlock()
	s.cancelled = append(s.cancelled, c)
}

// expireCancelled schedules the removal of the cancelled logs in dirs whose retention has elapsed, or whose disk is full.
func (s *Store) expireCancelled(dirs []*logdir.Dir) {
	s.laterMu.Lock()
	var list []cancelledLog
	s.cancelled = slices.DeleteFunc(s.cancelled, func(c cancelledLog) bool {
		if slices.Contains(dirs, c.dir) {
			list = append(list, c)
		}
		return slices.Contains(dirs, c.dir)
	})
	s.laterMu.Unlock()
	for _, c := range list {
		if full := c.dir.Full(); full || s.nowMs()-c.sinceMs >= s.quarantineMs() {
			s.Logger.Info().Str("path", c.name).Bool("disk_full", full).Msg("deleting the quarantined log of a cancelled reassignment")
			s.removeDirLater(c.name, c.dir, 0)
		} else {
			s.keepCancelled(c)
		}
	}
}

// ExpireQuarantine removes the quarantined files whose retention has elapsed on the broker clock. In a full log directory it
// removes all quarantined files.
func (s *Store) ExpireQuarantine() { s.expireQuarantine(s.dirs) }

func (s *Store) expireQuarantine(dirs []*logdir.Dir) {
	s.expireCancelled(dirs)
	kept := map[string]bool{}
	active := s.alerts.Active()
	for tp, l := range s.sorted(func(l *Log) bool { return l.quarantined.Load() }) {
		if !slices.Contains(dirs, l.Dir()) || l.expireQuarantine(l.Dir().Full()) {
			kept[tp.String()] = true
		}
	}
	for _, a := range active {
		if a.Kind == alert.RecordsTruncated && !kept[a.Subject] {
			s.alerts.Clear(a.Kind, a.Subject)
		}
	}
}

// expireQuarantine removes the log's expired quarantine files, or all of them if all is true. It reports whether any files
// with truncated records remain.
func (l *Log) expireQuarantine(all bool) bool {
	l.files.Lock()
	defer l.files.Unlock()
	entries, err := l.fs().ReadDir(l.Path())
	if err != nil {
		return !isNotExist(err)
	}
	var left []string
	for _, e := range entries {
		ms, cause, ok := parseQuarantineName(e.Name())
		switch {
		case !ok:
		case (all || l.nowMs()-ms >= l.quarantineMs()) && l.fs().Remove(l.file(e.Name())) == nil:
			l.Logger.Info().Stringer("partition", l.tp).Str("file", e.Name()).Bool("disk_full", all).Msg("quarantined file deleted")
		default:
			left = append(left, cause)
		}
	}
	l.quarantined.Store(len(left) > 0)
	return slices.Contains(left, causeTruncated)
}
