package storage

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// space keeps the records of clients from filling the file system of a log directory. What the broker itself has to write needs the
// rest: offsets, metadata, compacted segments. no_space.go says what happens when other programs take that too.
type space struct {
	granted atomic.Int64 // bytes that may be written before the file system is looked at again
	full    atomic.Bool

	mu      sync.Mutex // held while looking
	looked  time.Time
	refused time.Time // when a write last found no space; zero once that is over
}

const (
	mostGranted = 64 << 20               // other programs write there too
	lookAgain   = 100 * time.Millisecond // into a full file system
)

// Admit reports whether so many bytes of clients may be written now. The error wraps KAFKA_STORAGE_ERROR, which clients repeat the
// request after: nothing was written, the directory goes on working, and takes records again as soon as there is space.
func (l *Log) Admit(bytes int) error {
	d := l.Dir()
	if d == nil || d.store == nil || d.store.o.Reserve == nil {
		return nil
	}
	s := &d.space
	if s.granted.Add(-int64(bytes)) >= 0 && !s.full.Load() {
		return nil
	}
	if d.look(false); !s.full.Load() {
		return nil
	}
	return fmt.Errorf("%s is full but for what is reserved: %w", d.path, kerr.KafkaStorageError)
}

// look asks the file system for its free space, and changes over between full and not full. Without anyway it does so only when the answer
// may have changed.
func (d *Dir) look(anyway bool) {
	s := &d.space
	s.mu.Lock()
	defer s.mu.Unlock()
	now := d.store.clocks.Real.Now()
	full := s.full.Load()
	if !anyway && (full && now.Sub(s.looked) < lookAgain || !full && s.granted.Load() > 0) { // somebody else has just looked
		return
	}
	s.looked = now
	size, free := d.Usage()
	if !s.refused.IsZero() && now.Sub(s.refused) >= refusalLasts && (free > 0 || size <= 0) {
		s.refused = time.Time{}
		d.store.Logger.Info().Str("dir", d.path).Int64("free", free).Msgf("no write has lacked space on the disk for %v", refusalLasts)
	}
	reserve := min(d.store.o.Reserve(), size/50)
	if reserve <= 0 { // nothing is reserved, or the size is unknown
		s.full.Store(false)
		s.granted.Store(mostGranted)
		return
	}
	enough := reserve
	if full { // not for every deleted file
		enough += reserve / 8
	}
	switch {
	case free <= enough && !full && s.refused.IsZero():
		d.store.Logger.Error().Str("dir", d.path).Int64("free", free).Int64("reserved", reserve).
			Msg("the disk is nearly full: clients can read, but not write records, until there is space")
	case free > enough && full:
		d.store.Logger.Info().Str("dir", d.path).Int64("free", free).Msg("there is space on the disk again: clients can write records")
	}
	s.granted.Store(min((free-reserve)/int64(2*len(d.store.dirs)), mostGranted)) // directories may share a file system
	s.full.Store(free <= enough)
}

// Full reports whether clients cannot write into the directory, because its file system has no more space than is reserved, or has just
// refused a write.
func (d *Dir) Full() bool {
	if d.store == nil || d.store.o.Reserve == nil || !d.Online() {
		return false
	}
	d.look(true)
	d.space.mu.Lock()
	defer d.space.mu.Unlock()
	return d.space.full.Load() || !d.space.refused.IsZero()
}

// fullDirs looks at every directory and returns those that are full.
func (s *Store) fullDirs() (full []*Dir) {
	for _, d := range s.dirs {
		if d.Full() {
			full = append(full, d)
		}
	}
	return full
}
