package segment

import (
	"cmp"
	"errors"
	"math"
	"os"
	"slices"
	"time"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// Writer writes a compacted or repaired segment to files named .cleaned. Swap gives them their final names.
type Writer struct {
	seg   *Segment
	f     vfs.File
	index *indexBuilder
	first int64 // timestamp of the first batch
	gaps  Gaps
}

const writerStep = 1 << 20 // bytes between hints to the operating system to write them to the disk

// NewWriter starts a segment at base.
func NewWriter(h *Home, base int64) (*Writer, error) {
	seg := New(h, base, 0)
	w := &Writer{seg: seg, index: newIndexBuilder(base, h.IndexInterval.Load()), first: unknownTimestamp}
	var err error
	w.f, err = h.Files.fs.OpenFile(seg.path(LogSuffix+CleanedSuffix), os.O_RDWR|os.O_CREATE|os.O_TRUNC, vfs.FileMode)
	return w, err
}

// Write appends whole batches.
func (w *Writer) Write(batches []byte) error {
	pos := w.seg.tail.Size
	for rest := batches; len(rest) > 0; {
		var e record.Stored
		e, rest, _ = record.NextStored(rest)
		b := e.Header()
		if pos+int64(len(e)) > math.MaxInt32 || b.LastOffset()-w.seg.base > math.MaxInt32 {
			return w.seg.Corrupt(pos, errors.New("the compacted segment would be larger than a segment can be"))
		}
		if w.first == unknownTimestamp {
			w.first = b.MaxTimestamp()
		}
		w.index.add(b, pos)
		w.gaps.add(w.seg.tail.End, b.BaseOffset(), b.NextOffset())
		w.seg.tail.End = b.NextOffset()
		pos += int64(len(e))
	}
	from := w.seg.tail.Size
	if _, err := w.f.WriteAt(batches, from); err != nil {
		return err
	}
	if out := from / writerStep * writerStep; pos/writerStep*writerStep > out {
		vfs.WriteOut(w.f, out, pos/writerStep*writerStep-out)
	}
	w.seg.tail.Size = pos
	return nil
}

// Finish makes all files durable, indexes included, before any of them is renamed, and returns the segment, which ends
// at end. written becomes the files' modification time: retention uses it where no record has a timestamp.
func (w *Writer) Finish(end int64, aborted []AbortedTxn, written time.Time) (*Segment, error) {
	err := w.f.Sync()
	if closeErr := w.f.Close(); err == nil {
		err = closeErr
	}
	if w.f = nil; err != nil {
		return nil, err
	}
	seg, fsys := w.seg, w.seg.home.Files.fs
	w.index.finish()
	slices.SortFunc(aborted, func(a, b AbortedTxn) int { return cmp.Compare(a.LastOffset, b.LastOffset) })
	txns := encodeTxnIndex(aborted)
	x := w.index.idx
	for _, file := range []struct {
		suffix string
		bytes  []byte
	}{{IndexSuffix, x.offsets}, {TimeIndexSuffix, x.times}, {TxnIndexSuffix, txns}} {
		if file.suffix == TxnIndexSuffix && len(txns) == 0 {
			continue
		}
		if err := vfs.WriteFile(fsys, seg.path(file.suffix+CleanedSuffix), file.bytes, true); err != nil {
			return nil, err
		}
	}
	if !written.IsZero() {
		for _, suffix := range []string{LogSuffix, IndexSuffix, TimeIndexSuffix} {
			if err := fsys.SetModTime(seg.path(suffix+CleanedSuffix), written); err != nil {
				return nil, err
			}
		}
	}
	x.written, x.writtenTimes = len(x.offsets), len(x.times)
	seg.idx = x // until the files have their final names
	seg.txns = txnIndex{aborted: aborted, written: len(aborted)}
	if seg.tail.Size > 0 {
		w.gaps.add(seg.tail.End, end, end)
	}
	seg.setGaps(w.gaps)
	seg.tail.End, seg.tail.MaxTimestamp, seg.tail.MaxOffset = end, w.index.maxTimestamp, w.index.maxOffset
	seg.firstTime = w.first
	return seg, nil
}

// Remove deletes an unfinished segment. Any files that remain are removed at the next startup.
func (w *Writer) Remove() {
	if w.f != nil {
		w.f.Close()
		w.f = nil
	}
	for _, suffix := range Suffixes {
		_ = w.seg.home.Files.fs.Remove(w.seg.path(suffix + CleanedSuffix))
	}
}

// Swap renames the files of a compacted segment to their final names. After a crash, the next startup undoes or completes the
// swap, so that it finds either the old segments or the new one.
type Swap struct {
	fs  vfs.FS
	seg *Segment
}

// Open starts a swap. It keeps the segment's .cleaned log file open until Swap.Close, so that the file can be read while fsys
// renames it.
func (seg *Segment) Open(fsys vfs.FS) (Swap, error) {
	_, err := seg.home.Files.acquireToWrite(&seg.file, func() string { return seg.path(LogSuffix + CleanedSuffix) }, false)
	return Swap{fsys, seg}, err
}

// Commit renames the files to .swap; after that, a restart completes the swap. The caller then removes the old segments.
func (s Swap) Commit() error { return s.rename(CleanedSuffix, SwapSuffix) }

// Finish gives the files their final names.
func (s Swap) Finish() error {
	if err := s.rename(SwapSuffix, ""); err != nil {
		return err
	}
	s.seg.mu.Lock()
	s.seg.idx = nil
	s.seg.mu.Unlock()
	return nil
}

// Close allows the file to be closed.
func (s Swap) Close() { s.seg.release() }

func (s Swap) rename(from, to string) error {
	for _, suffix := range swapOrder {
		err := s.fs.Rename(s.seg.path(suffix+from), s.seg.path(suffix+to))
		if err != nil && (suffix != TxnIndexSuffix || !isNotExist(err)) {
			return err
		}
	}
	return nil
}
