package storage

import (
	"slices"

	"github.com/dohle-io/dohle/internal/bufpool"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/segment"
)

// scrubBytes is how much one scrubber step reads, unless a single batch is larger.
const scrubBytes = 1 << 20

// Scrubber is one pass over the flushed records of a store's logs. It reads them as a consumer does, so that corruption is
// found and can be repaired while another replica is still intact. It is not safe for concurrent use.
type Scrubber struct {
	logs   []*Log // not finished yet
	cursor        // position in logs[0]
}

// cursor is the position of a pass in a log.
type cursor struct {
	offset, end int64            // end is 0 before the first step
	seg         *segment.Segment // the segment that the last step read
	uncached    bool             // records are read from the disk even if the page cache has them
}

// Verification reads one log from the disk, up to its end offset at the first step, to check that it is intact before another
// copy is deleted. It is not safe for concurrent use.
type Verification struct {
	log *Log
	cursor
	done bool
}

// NewVerification returns a verification that has read nothing yet.
func (l *Log) NewVerification() *Verification {
	return &Verification{log: l, cursor: cursor{uncached: true}}
}

// Log returns the log that is verified.
func (c *Verification) Log() *Log { return c.log }

// Done reports whether all records have been read. The corrupt ones are in Log.CorruptRanges.
func (c *Verification) Done() bool { return c.done }

// Step verifies the next records. After an error it may be called again.
func (c *Verification) Step() (err error) {
	if c.end == 0 {
		c.log.checkPresent()
		end := c.log.LogEndOffset()
		if err := c.log.Flush(end); err != nil {
			return err
		}
		c.end = end
	}
	for bytes := 0; bytes == 0 && err == nil && !c.done; {
		bytes, err = c.step(c.log)
		c.done = err == nil && c.offset >= c.end
	}
	if c.done {
		c.enter(nil)
		if err = c.log.checkNames(); err != nil {
			*c = *c.log.NewVerification()
		}
	}
	return err
}

// checkNames returns an error if the file of a segment is missing and that is not a corrupt range yet. A descriptor that is in use
// still reads a removed file.
func (l *Log) checkNames() error {
	l.files.Lock() // prevents renames
	defer l.files.Unlock()
	v := l.view.Load()
	for i, seg := range v.segments {
		if v.part(i).Size > 0 && len(seg.Ranges()) == 0 {
			if _, err := l.fs().Stat(l.file(segment.Name(seg.Base(), segment.LogSuffix))); err != nil {
				return storageErr(err)
			}
		}
	}
	return nil
}

// NewScrubber begins a pass. The first log is chosen by the current time, so that a broker that restarts often does not
// always check the same logs.
func (s *Store) NewScrubber() *Scrubber {
	var logs []*Log
	for _, l := range s.All() {
		logs = append(logs, l)
	}
	first := int(uint64(s.nowMs()) % uint64(max(len(logs), 1)))
	return &Scrubber{logs: slices.Concat(logs[first:], logs[:first])}
}

// Step verifies the next records and returns the number of bytes read; more is false when the pass is complete.
// Log.CorruptRanges returns any corruption found.
func (c *Scrubber) Step() (bytes int, more bool) {
	for bytes == 0 && len(c.logs) > 0 {
		l := c.logs[0]
		if c.end == 0 {
			c.end = l.RecoveryPoint()
		}
		var err error
		if bytes, err = c.step(l); err != nil && l.Err() == nil {
			l.Logger.Warn().Err(err).Stringer("partition", l.tp).Int64("offset", c.offset).
				Msg("scrubber failed to read the log; the rest of it is not checked for corruption until the next pass")
		}
		if err != nil || c.offset >= c.end {
			c.enter(nil)
			c.logs, c.offset, c.end = c.logs[1:], 0, 0
		}
	}
	return bytes, len(c.logs) > 0
}

// step verifies the records at the cursor, advances it, and returns how many bytes it has read.
func (c *cursor) step(l *Log) (bytes int, err error) {
	err = l.withView(func(v *view) (err error) {
		bytes, err = c.read(l, v)
		return err
	})
	return bytes, err
}

func (c *cursor) read(l *Log, v *view) (int, error) {
	if c.offset, c.end = max(c.offset, v.start), min(c.end, v.end()); c.offset >= c.end {
		return 0, nil
	}
	i := max(segment.Floor(v.segments, c.offset), 0)
	seg := v.part(i)
	if c.enter(seg.Segment) {
		if i < len(v.segments)-1 { // open the file by name: it may have been removed or replaced
			seg.Close()
		}
		if n, err := l.checkSegment(seg); n > 0 || err != nil {
			c.offset = seg.End
			return n, err
		}
	}
	if r, ok := seg.RangeAt(c.offset); ok {
		c.offset = r.End
		return 0, nil
	}
	s, _, err := seg.Read(c.offset, scrubBytes, c.end, true)
	if s.Len() == 0 {
		if err == nil {
			c.offset = max(seg.End, c.offset+1)
		}
		return 0, err
	}
	defer s.Release()
	if c.uncached {
		s.DropCache()
	}
	buf := bufpool.Get(s.Len())
	defer buf.Put(scrubBytes)
	if _, err := s.ReadAt(buf.B, 0); err != nil {
		return 0, err
	}
	if h, err := record.StoredHeader(buf.B); err == nil && h.PartitionLeaderEpoch() >= 0 {
		if _, cached := v.epochs.forOffset(max(h.BaseOffset(), v.start)); !cached {
			l.changeFaults(func(f *faults) { f.epochs = true })
		}
	}
	behind := seg.Size - s.EndPos()
	for j := i + 1; j < len(v.segments) && behind <= l.cacheWindow; j++ {
		behind += v.part(j).Size
	}
	if l.cacheWindow >= 0 && behind > l.cacheWindow {
		s.DropCache()
	}
	c.offset = s.Next()
	return s.Len(), nil
}

// checkSegment reads a segment's time index and transaction index, which rebuilds them if they are corrupt; retention and
// read_committed consumers rely on them. It also checks the base offsets next to gaps. A segment with known corrupt ranges is instead inspected in full, because unreadable
// bytes may have become readable again. bytes is then the segment's size, otherwise 0.
func (l *Log) checkSegment(seg segment.View) (bytes int, err error) {
	if len(seg.Ranges()) > 0 {
		return int(seg.Size), seg.Inspect(nil)
	}
	if learned, err := seg.ScrubGaps(); err != nil {
		return 0, err
	} else if learned {
		l.outdateManifest()
	}
	if _, _, err := seg.LargestTimestamp(); err != nil {
		return 0, err
	}
	_, err = seg.Aborted()
	return 0, err
}

// enter makes seg the current segment and reports whether that is a change. It closes the files of the previous segment, so
// that an idle partition has no open files.
func (c *cursor) enter(seg *segment.Segment) bool {
	if c.seg == seg {
		return false
	}
	if c.seg != nil {
		c.seg.Close()
	}
	c.seg = seg
	return true
}
