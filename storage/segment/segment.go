package segment

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/protocol/record"
)

// Shared holds the resources that the segments of many logs share.
type Shared struct {
	Files  *Files
	Codecs *compress.Codecs
	Logger zerolog.Logger
	NowMs  func() int64 // broker time
}

// Home holds the directory and settings that the segments of one log share.
type Home struct {
	*Shared
	Partition     string       // "topic-3", for messages
	IndexInterval atomic.Int32 // index.interval.bytes, for indexes that are rebuilt
	ReadFailed    func(error)  // called when a Slice can't be read; may be nil
	dir           atomic.Pointer[string]
	log           atomic.Value // Owner
}

// Dir is the partition's directory. It changes when the directory is renamed for deletion.
func (h *Home) Dir() string { return *h.dir.Load() }

// SetDir sets the directory, after it was renamed.
func (h *Home) SetDir(dir string) { h.dir.Store(&dir) }

// Path returns the path of a file in the partition's directory.
func (h *Home) Path(name string) string { return h.Dir() + "/" + name }

// Extent is the size and the end of the active segment. It is published with the offsets of the log.
type Extent struct {
	Size         int64 // bytes of the file that are whole batches
	End          int64 // offset after the last batch; for a sealed segment the next one's base
	MaxTimestamp int64 // largest timestamp, -1 none, unknownTimestamp: not read yet
	MaxOffset    int64 // last offset of the first batch with MaxTimestamp
}

// Segment is a file of batches with its indexes. Only the last segment of a log, the active one, grows.
//
// Invariant: bytes [0, tail.Size) of the file are whole batches with increasing offsets in [base, tail.End).
type Segment struct {
	home *Home
	base int64
	file handle // the .log

	// cut is set when the file was truncated and another Segment represents the rest. Data read from this one
	// afterwards is invalid.
	cut atomic.Bool

	// Decided is set by the log once it has checked that no transaction in this segment has its marker in a missing segment.
	Decided atomic.Bool

	findings   atomic.Pointer[findings] // nil until the first inspection
	inspecting sync.Mutex               // held through an inspection

	identity   atomic.Pointer[identity] // of a closed segment; nil if it is not known
	identified atomic.Bool              // the log file has been checked against identity

	gaps         atomic.Pointer[Gaps] // nil if the segment has no gaps, or they are not known
	gapsChecked  atomic.Bool          // the log file has been checked against gaps
	checkingGaps sync.Mutex           // held through the first check, so that concurrent readers share it

	loadingTxns sync.Mutex // held while the transaction index is read or rebuilt; taken before inspecting

	// Only the log's writer changes these. Once the segment is sealed, tail does not change.
	tail      Extent
	created   int64 // broker time in ms when the first byte was written or the log was opened
	allocated int64 // file position up to which Preallocate has reserved disk space
	jitter    int64 // ms by which it rolls early
	unsynced  bool  // has bytes or index entries that no flush has collected
	ready     bool  // Activate has succeeded: from now on only Append changes idx and firstTime

	// mu is held for memory operations only.
	mu           sync.RWMutex
	idx          *index // nil: the indexes are in their files
	indexFiles   *indexFiles
	maxTimestamp int64 // of a sealed segment, once it has been read; see Extent
	maxOffset    int64
	firstTime    int64 // largest timestamp of the first batch, -1 none, unknownTimestamp: not read yet
	txns         txnIndex
	recent       *recent
	cursors      *[cursorCount]cursor
	nextCursor   int
}

const unknownTimestamp = -2

// indexFiles are the open index files of a sealed segment, created at the first lookup.
type indexFiles struct{ offsets, times handle }

// New returns an empty segment that starts at base, in memory; Create or the first Append creates its file. jitter is
// how many ms early it rolls.
func New(h *Home, base, jitter int64) *Segment {
	return &Segment{home: h, base: base, created: h.NowMs(), jitter: jitter, firstTime: record.NoTimestamp,
		tail: Extent{End: base, MaxTimestamp: record.NoTimestamp, MaxOffset: base}, maxTimestamp: record.NoTimestamp, maxOffset: base}
}

// Existing returns a segment for a file of size bytes that exists in the directory. Its end is not known until SetEnd.
// hasTxnIndex says that it has a transaction index.
func Existing(h *Home, base, size, jitter int64, hasTxnIndex bool) *Segment {
	seg := New(h, base, jitter)
	seg.tail.Size, seg.tail.MaxTimestamp = size, unknownTimestamp
	seg.maxTimestamp, seg.firstTime = unknownTimestamp, unknownTimestamp
	seg.txns = txnIndex{onDisk: hasTxnIndex, unsure: !hasTxnIndex && size > 0 && h.owner() != nil}
	return seg
}

// Base is the offset at which the segment starts; its files are named after it.
func (seg *Segment) Base() int64 { return seg.base }

// Tail returns the size and the end of the segment. Only the writer may call it, or anyone once the segment is sealed.
func (seg *Segment) Tail() Extent { return seg.tail }

// SetEnd sets the segment's end while a log is loaded, from its successor's base or a checkpoint.
func (seg *Segment) SetEnd(end int64) { seg.tail.End = end }

// SetUnsynced makes the next flush include the segment.
func (seg *Segment) SetUnsynced() { seg.unsynced = true }

func (seg *Segment) path(suffix string) string { return seg.home.Path(Name(seg.base, suffix)) }

func (seg *Segment) logName() string { return seg.path(LogSuffix) }

// acquire returns the open log file; call release after use.
func (seg *Segment) acquire() (vfs.File, error) {
	return seg.home.Files.acquire(&seg.file, seg.logName, false)
}

func (seg *Segment) release() { seg.home.Files.release(&seg.file) }

// Create creates the segment's file, empty. An existing file of that name is a leftover that recovery has discarded.
func (seg *Segment) Create() error {
	f, err := seg.home.Files.acquireToWrite(&seg.file, seg.logName, true)
	if err != nil {
		return err
	}
	defer seg.release()
	seg.unsynced = true
	return seg.cutAtTail(f)
}

// View is a segment up to the end that the log has published. It doesn't change while the segment grows.
type View struct {
	*Segment
	Extent
	active bool // End is the log end

	wholeSize, wholeEnd int64 // before intactFrom has shortened the view; 0 if it has not
}

// Upto returns a view of the active segment up to e.
func (seg *Segment) Upto(e Extent) View { return View{Segment: seg, Extent: e, active: true} }

// Sealed returns a view of a whole segment that does not grow any more.
func (seg *Segment) Sealed() View { return View{Segment: seg, Extent: seg.tail} }

// Corrupt returns the error for a corrupt batch at pos.
func (seg *Segment) Corrupt(pos int64, err error) error {
	return &CorruptError{seg.logName(), pos, err.Error()}
}

// Floor returns the index in list of the last segment with a base of at most offset; -1 when all start above.
func Floor(list []*Segment, offset int64) int {
	lo, hi := 0, len(list)
	for lo < hi {
		if mid := (lo + hi) / 2; list[mid].base > offset {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	return lo - 1
}

// RollLimits are the topic's settings that determine when a segment is rolled.
type RollLimits struct {
	Bytes      int64 // segment.bytes
	IndexBytes int32 // segment.index.bytes
	Ms         int64 // segment.ms, and with compaction max.compaction.lag.ms
}

// MustRoll reports whether an append of bytes up to lastOffset must go into a new segment. As in Kafka, a segment's age
// is the difference between its first batch's timestamp and the largest timestamp of the append, so a log of old
// records rolls by their time; without timestamps the broker's clock is used.
func (seg *Segment) MustRoll(limits RollLimits, bytes, lastOffset, maxTimestamp int64) bool {
	if seg.tail.Size > limits.Bytes-bytes {
		return true
	}
	if seg.tail.Size > 0 {
		waited := seg.home.NowMs() - seg.created
		if seg.firstTime >= 0 {
			waited = maxTimestamp - seg.firstTime
		}
		if waited > limits.Ms-seg.jitter {
			return true
		}
	}
	return seg.idx.full(limits.IndexBytes) || lastOffset-seg.base > math.MaxInt32 // offsets are stored relative to the base
}

// Seal ends the segment: it never changes again. The next flush writes its indexes; until then they are in memory, and
// recovery can rebuild them.
func (seg *Segment) Seal() {
	seg.mu.Lock()
	defer seg.mu.Unlock()
	seg.idx.addTime(seg.base, seg.tail.MaxTimestamp, seg.tail.MaxOffset)
	seg.recent = nil
	seg.unsynced = true
}

// ModTime returns when the log file was last written, according to the file system; zero if it does not know.
func (seg *Segment) ModTime() (time.Time, error) {
	info, err := seg.home.Files.fs.Stat(seg.logName())
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}
