package compress

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"
)

// Streaming writers, such as Java's and librdkafka's, leave the content size out of the frame.
func TestZstdFramesWithoutTheirSizeDecodeAtEveryLength(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	text := make([]byte, 3<<20)
	for i := range text {
		text[i] = "abcdefgh"[rng.IntN(1+i%8)]
	}
	codecs := NewCodecs()
	for _, n := range []int{0, 1, 100, 128<<10 - 1, 128 << 10, 128<<10 + 1, 300_000, 1 << 20, 3 << 20} {
		var frame bytes.Buffer
		w, err := zstd.NewWriter(&frame, zstd.WithEncoderConcurrency(1))
		require.NoError(t, err)
		for at := 0; at < n; at += 50_000 { // in pieces, as records are written
			_, err = w.Write(text[at:min(n, at+50_000)])
			require.NoError(t, err)
			require.NoError(t, w.Flush())
		}
		require.NoError(t, w.Close())
		for _, capacity := range []int{0, n / 2, n, n + 1<<20} {
			got, err := codecs.Decompress(make([]byte, 0, capacity), Zstd, frame.Bytes(), 0)
			require.NoError(t, err, "%d bytes into a capacity of %d", n, capacity)
			require.True(t, bytes.Equal(text[:n], got))
		}
		if n > 1 {
			_, err = codecs.Decompress(nil, Zstd, frame.Bytes(), n-1)
			require.ErrorIs(t, err, ErrTooLarge)
		}
	}
}

// zstdZeros returns a frame that declares a window of 128 MiB and no size, with so many blocks of 128 KiB of zeros.
func zstdZeros(blocks int) []byte {
	return slices.Concat([]byte{0x28, 0xb5, 0x2f, 0xfd, 0, 17 << 3}, bytes.Repeat([]byte{2, 0, 0x10, 0}, blocks), []byte{1, 0, 0})
}

func TestZstdStopsAtALowerLimit(t *testing.T) {
	skippable := []byte{0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 9}
	for name, src := range map[string][]byte{
		"no size":       zstdZeros(960),
		"second frame":  slices.Concat(zstdZeros(1), skippable, zstdZeros(960)),
		"many frames":   bytes.Repeat(zstdZeros(1), 960),
		"tiny frames":   bytes.Repeat([]byte{0x28, 0xb5, 0x2f, 0xfd, 0x20, 255, 0xfb, 7, 0, 0}, 5000),
		"no last block": zstdZeros(960)[:6+4*960],
		"declared size": slices.Concat([]byte{0x28, 0xb5, 0x2f, 0xfd, 0xa0, 0, 0, 0, 7}, zstdZeros(960)[6:]),
	} {
		dst := make([]byte, 0, 1000)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := NewCodecs().Decompress(dst, Zstd, src, 1<<20)
		runtime.ReadMemStats(&after)
		require.ErrorIs(t, err, ErrTooLarge, name)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(16<<20), name)
	}
}

func TestZstdReadsSmallDataWithALargeWindowAndManyBlocks(t *testing.T) {
	var frame bytes.Buffer
	w, err := zstd.NewWriter(&frame, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(8<<20))
	require.NoError(t, err)
	text := plain(200_000)
	for piece := range slices.Chunk(text, 2000) {
		_, err = w.Write(piece)
		require.NoError(t, err)
		require.NoError(t, w.Flush())
	}
	require.NoError(t, w.Close())
	src, cs := bytes.Clone(frame.Bytes()), NewCodecs()
	bound, _ := zstdBound(src, nil)
	require.Greater(t, bound, uint64(smallMax))
	for _, limit := range []int{len(text), smallMax} {
		_, err = cs.Decompress(nil, Zstd, src, 1000) // the next use of the decoder must not inherit this limit
		require.ErrorIs(t, err, ErrTooLarge)
		got, err := cs.Decompress([]byte("x"), Zstd, src, limit)
		require.NoError(t, err)
		require.True(t, bytes.Equal(text, got[1:]))
	}
	require.Equal(t, frame.Bytes(), src)
}
