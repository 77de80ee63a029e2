package storage

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dohle-io/dohle/internal/vfs"
)

// caughtUpName is the file that says when a replica of a compacted topic last had all committed records. Apache Kafka ignores it.
// The time is in the contents, because truncations and restores change modification times.
const caughtUpName = "dohle-caught-up"

// caughtUp is the in-memory state of that file. Times are on the broker clock, like the cleaner's delete horizons.
type caughtUp struct {
	ms      atomic.Int64 // 0 if only the file knows
	savedMs int64        // what this Log has written to the file, or 0; guarded by Log.files
}

func encodeCaughtUp(ms int64) []byte {
	b := binary.BigEndian.AppendUint64([]byte{0, 0, 0, 0}, uint64(ms))
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// MarkCaughtUp records that the log had all committed records of its partition age ago. It does no I/O, and nothing at all
// unless the topic is compacted.
func (l *Log) MarkCaughtUp(age time.Duration) {
	if l.cfg.Load().Compact {
		l.caughtUp.ms.Store(l.nowMs() - age.Milliseconds())
	}
}

// ForgetCaughtUp undoes MarkCaughtUp, for a log that is copied from the beginning.
func (l *Log) ForgetCaughtUp() error {
	l.files.Lock()
	defer l.files.Unlock()
	l.caughtUp.ms.Store(0)
	l.caughtUp.savedMs = 0
	if err := l.Err(); err != nil || !l.hasDir() {
		return err
	}
	if err := l.fs().Remove(l.file(caughtUpName)); err != nil && !isNotExist(err) {
		return l.failUnlessNoSpace("remove "+caughtUpName+" of", err)
	}
	return nil
}

// MayHaveMissedTombstones reports whether delete.retention.ms has passed since MarkCaughtUp. Only then can another replica have
// removed a tombstone or transaction marker beyond this log's end: its cleaner first saw the record after it was committed, and
// keeps it for that long. The result is false for a log that has never been caught up.
func (l *Log) MayHaveMissedTombstones() (bool, error) {
	ms, err := l.caughtUpMs()
	return ms != 0 && l.nowMs()-ms >= l.cfg.Load().DeleteRetentionMs, err
}

// caughtUpMs returns the time of the last MarkCaughtUp, or 0 if it is unknown because the file is missing or corrupt.
func (l *Log) caughtUpMs() (int64, error) {
	if ms := l.caughtUp.ms.Load(); ms != 0 {
		return ms, nil
	}
	b, err := vfs.ReadFile(l.fs(), l.file(caughtUpName), 1<<10)
	if vfs.NoDescriptors(err) {
		return 0, fmt.Errorf("%s: %w", l.tp, storageErr(err))
	}
	if err != nil || len(b) != len(encodeCaughtUp(0)) {
		return 0, nil
	}
	if ms := int64(binary.BigEndian.Uint64(b[4:])); slices.Equal(b, encodeCaughtUp(ms)) {
		return ms, nil
	}
	return 0, nil
}

// flushCaughtUp writes the file during a flush. A time that is too early is safe, so a running log writes it rarely, and not on a
// full disk.
func (l *Log) flushCaughtUp(w *flushWork, sync bool) error {
	ms, saved := w.caughtUpMs, l.caughtUp.savedMs
	interval := max(l.cfg.Load().DeleteRetentionMs/16, time.Minute.Milliseconds())
	if ms == 0 || ms == saved || !w.closing && saved != 0 && saved < ms && ms-saved < interval {
		return nil
	}
	w.names = max(w.names, entriesChanged)
	err := vfs.WriteFileAtomic(l.fs(), l.file(caughtUpName), encodeCaughtUp(ms), sync)
	if err == nil {
		l.caughtUp.savedMs = ms
	}
	return unlessNoSpace(err)
}
