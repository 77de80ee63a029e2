package compress

import (
	"errors"
	"fmt"
	"math/bits"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// DefaultMax is the maximum size of a decompressed batch, in bytes.
	DefaultMax = 128 << 20

	// smallMax is the largest output that does not need a slot in Codecs.large. It also limits the scratch buffers that the
	// pool keeps.
	smallMax = 4 << 20
)

// ErrTooLarge is returned when the decompressed data is larger than the limit. The data is not corrupt.
var ErrTooLarge = errors.New("compress: decompressed data is larger than the limit")

// Codecs holds the pools of encoders, decoders and buffers. Create it with NewCodecs; do not copy it. Safe for
// concurrent use.
type Codecs struct {
	gzipR   sync.Pool             // *gzipReader
	gzipW   [10]sync.Pool         // *gzip.Writer by level; 0 is the default level
	lz4W    sync.Pool             // *lz4.Compressor
	lz4HC   [10]sync.Pool         // *lz4.CompressorHC by level 1-9
	zstdR   sync.Pool             // *zstd.Decoder
	zstdMax sync.Pool             // *zstd.Decoder whose limit is set for each use
	zstdW   [zstdLevels]sync.Pool // *zstd.Encoder by speed
	scratch sync.Pool             // *Scratch

	small, large *slots // of Use; small is nil without a memory limit
	maxProduced  int
}

// NewCodecs makes an empty set of pools. Its limits follow the memory limit that the process has at this time.
func NewCodecs() *Codecs { return newCodecs(debug.SetMemoryLimit(-1)) }

func newCodecs(memory int64) *Codecs {
	cs := &Codecs{large: newSlots(largeAtOnce(memory)), maxProduced: DefaultMax}
	if memory <= 1<<50 {
		cs.small = newSlots(int(max(4, memory/16/smallMax)))
		// Recompression needs the batch three times, which makes a quarter of the memory.
		cs.maxProduced = 1 << (bits.Len64(uint64(min(max(memory/12, smallMax), DefaultMax))) - 1)
	}
	return cs
}

// largeAtOnce returns how many large outputs may be in memory: one for each processor, and no more than a quarter of the process's memory
// limit holds. A few small requests can decompress to gigabytes.
func largeAtOnce(memory int64) int {
	return max(1, int(min(int64(runtime.GOMAXPROCS(0)), memory/4/DefaultMax)))
}

// MaxProduced returns how many bytes a batch from a client may have after decompression: a twelfth of the memory limit,
// rounded down to a power of two, from 4 MiB to DefaultMax. Stored and replicated batches may be larger.
func (cs *Codecs) MaxProduced() int { return cs.maxProduced }

// Decompress appends the decompressed src to dst. It adds at most max bytes (max <= 0: DefaultMax), otherwise the error
// is ErrTooLarge. Corrupt data returns kerr.CorruptMessage, an unknown codec kerr.UnsupportedCompressionType, both
// wrapped. On an error the returned slice is dst with its old length.
func (cs *Codecs) Decompress(dst []byte, c Codec, src []byte, max int) ([]byte, error) {
	if max <= 0 {
		max = DefaultMax
	}
	var out []byte
	var err error
	switch c {
	case None:
		if len(src) > max {
			return dst, ErrTooLarge
		}
		return append(dst, src...), nil
	case Gzip:
		out, err = cs.gunzip(dst, src, max)
	case Snappy:
		out, err = unsnappy(dst, src, max)
	case LZ4, LZ4Magic0:
		out, err = unlz4(dst, src, max, c == LZ4)
	case Zstd:
		out, err = cs.unzstd(dst, src, max)
	default:
		return dst, errUnknown(c)
	}
	if err != nil {
		return dst[:len(dst):cap(dst)], err
	}
	return out, nil
}

// Compress appends the compressed src to dst, framed as Kafka's Java client does. level is in the codec's own scale
// (gzip 1-9, lz4 1-17, zstd -131072..22); 0 and gzip's -1 are the codec's default; values beyond are clamped.
func (cs *Codecs) Compress(dst []byte, c Codec, level int, src []byte) ([]byte, error) {
	switch c {
	case None:
		return append(dst, src...), nil
	case Gzip:
		return cs.gzip(dst, level, src)
	case Snappy:
		return snappy(dst, src), nil
	case LZ4:
		return cs.lz4(dst, level, src)
	case Zstd:
		return cs.zstd(dst, level, src)
	}
	return dst, errUnknown(c)
}

// Scratch is decompressed data in a pooled buffer.
type Scratch struct {
	cs  *Codecs
	buf []byte
}

// Borrow decompresses src into a pooled buffer; Release returns it to the pool. Errors are those of Decompress. It takes no slot and never
// waits, so the caller may keep the buffer while it blocks or decompresses something else. It is for a fixed number of goroutines, such as
// the threads of the cleaner.
func (cs *Codecs) Borrow(c Codec, src []byte, max int) (*Scratch, error) {
	s, large, err := cs.decompressSmall(c, src, max)
	if large {
		return cs.decompressLarge(c, src, max)
	}
	return s, err
}

// Use is Borrow for work that any number of requests can start at once. It waits for a slot, in the principal's share, and calls use with
// the decompressed data, which is valid only during the call. So many connections with decompression bombs need no more memory than a few.
//
// This is the only way to hold a slot. use must only compute: it must not block or call Use.
func (cs *Codecs) Use(principal string, c Codec, src []byte, max int, use func(data []byte)) error {
	held := cs.small
	held.take(principal)
	defer func() { held.release(principal) }()
	s, large, err := cs.decompressSmall(c, src, max)
	if large {
		held.release(principal) // it holds neither a buffer nor a slot while it waits
		held = cs.large
		held.take(principal)
		s, err = cs.decompressLarge(c, src, max)
	}
	if err != nil {
		return err
	}
	defer s.Release()
	use(s.buf)
	return nil
}

// decompressSmall decompresses up to smallMax bytes into a pooled buffer. large reports that the data has more, and that max allows more.
func (cs *Codecs) decompressSmall(c Codec, src []byte, max int) (s *Scratch, large bool, err error) {
	if max <= 0 {
		max = DefaultMax
	}
	if s, _ = cs.scratch.Get().(*Scratch); s == nil {
		s = &Scratch{cs: cs}
	}
	if s.buf, err = cs.Decompress(s.buf, c, src, min(max, smallMax)); err != nil {
		s.Release()
		return nil, max > smallMax && errors.Is(err, ErrTooLarge), err
	}
	return s, false, nil
}

// decompressLarge decompresses more than smallMax bytes. With a memory limit it starts again in a buffer of twice the
// size until the data fits, because a growing buffer and its copies take three times the size of the data.
func (cs *Codecs) decompressLarge(c Codec, src []byte, max int) (*Scratch, error) {
	if max <= 0 {
		max = DefaultMax
	}
	for size := smallMax; ; {
		var dst []byte
		if cs.small == nil {
			size = max
		} else {
			if size += min(size, max-size); size > cs.maxProduced {
				runtime.GC() // frees the previous buffer; only data that this node would not have accepted gets here
			}
			dst = make([]byte, 0, size+smallMax) // a decoder may exceed size by one block
		}
		out, err := cs.Decompress(dst, c, src, size)
		if err == nil {
			return &Scratch{cs: cs, buf: out}, nil
		}
		if size == max || !errors.Is(err, ErrTooLarge) {
			return nil, err
		}
	}
}

// Bytes returns the decompressed data, valid until Release.
func (s *Scratch) Bytes() []byte { return s.buf }

// Release returns the buffer to the pool. Call it once.
func (s *Scratch) Release() {
	s.buf = s.buf[:0]
	if cap(s.buf) > 2*smallMax { // a growing buffer may exceed smallMax
		s.buf = nil
	}
	s.cs.scratch.Put(s)
}

func errUnknown(c Codec) error {
	return fmt.Errorf("compression type id %d: %w", int8(c), kerr.UnsupportedCompressionType)
}

// corrupt returns the error for data that a decoder rejects. The decoder's error is included only as text, because it
// may be io.EOF.
func corrupt(c Codec, cause any) error {
	return fmt.Errorf("%v: %v: %w", c, cause, kerr.CorruptMessage)
}

// grow makes space for n more bytes. It doubles the capacity, so that memory use depends on what was written.
func grow(dst []byte, n int) []byte {
	if cap(dst)-len(dst) >= n {
		return dst
	}
	return slices.Grow(dst, max(n, min(2*len(dst), len(dst)+smallMax)))
}
