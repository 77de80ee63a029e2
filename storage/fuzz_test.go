package storage

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/dohle-io/dohle/internal/cost"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/logdir"
)

func addGolden(f *testing.F, pattern string) {
	names, err := filepath.Glob(goldenDir + "/*/" + pattern)
	if err != nil || len(names) == 0 {
		f.Fatal(pattern, err)
	}
	for i, name := range names {
		if i%5 != 0 {
			continue
		}
		b, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
}

func FuzzTextFiles(f *testing.F) {
	addGolden(f, "*/leader-epoch-checkpoint")
	addGolden(f, "*/partition.metadata")
	f.Fuzz(func(t *testing.T, b []byte) {
		cost.Bounded(t, len(b), 64<<10, func() { _, _ = parseEpochs("x", b) })
		cost.Bounded(t, len(b), 64<<10, func() { _, _ = parsePartitionMeta("x", b) })
		_, _ = repairPartitionMeta(b, 0)
		if list, err := parseEpochs("x", b); err == nil {
			if again, err := parseEpochs("x", encodeEpochs(list)); err != nil || len(again) != len(list) {
				t.Fatal(err)
			}
		}
		if m, err := parsePartitionMeta("x", b); err == nil {
			if again, err := parsePartitionMeta("x", m.encode()); err != nil || again != m {
				t.Fatal(err)
			}
		}
	})
}

// FuzzIndex opens a cleanly stopped log with arbitrary bytes as its index files: every offset and timestamp must be
// found.
func FuzzIndex(f *testing.F) {
	disk := vfs.NewMem()
	b := newTestStore(f, disk).open()
	b.cfg.SegmentBytes = 1 << 20
	for i := range 60 {
		mustAppend(f, b.log(), batchOf(1+i%3, 60, 1000+int64(i)*10))
	}
	if err := b.store.Close(); err != nil {
		f.Fatal(err)
	}
	offsets, _ := vfs.ReadFile(disk, "/data/t-0/00000000000000000000.index", 1<<20)
	times, _ := vfs.ReadFile(disk, "/data/t-0/00000000000000000000.timeindex", 1<<20)
	f.Add(offsets, times)
	f.Add(offsets[:16], times[:24])
	f.Add(make([]byte, 800), make([]byte, 1200))
	f.Fuzz(func(t *testing.T, offsets, times []byte) {
		d := disk.Clone()
		for name, b := range map[string][]byte{"index": offsets, "timeindex": times} {
			if err := vfs.WriteFileAtomic(d, "/data/t-0/00000000000000000000."+name, b, true); err != nil {
				t.Fatal(err)
			}
		}
		n := newTestStore(t, d).open()
		l := n.log()
		if err := l.Err(); err != nil {
			return // the start reported that it could not read the log end
		}
		mustAppend(t, l, batchOf(1, 60, 5000)) // reads the whole index, and rebuilds it if it is corrupt
		if _, err := readAll(l); err != nil {
			t.Fatal(err)
		}
	})
}

// FuzzRecovery opens a log file of arbitrary bytes after a crash. Whatever recovery keeps must be whole batches, and
// stay readable.
func FuzzRecovery(f *testing.F) {
	var good []byte
	for i := range 5 {
		b := record.Batch(batchOf(2, 40, 1000, byProducer(int64(i%2), 0, int32(i/2*2))))
		b.SetBaseOffset(int64(2 * i))
		b.SetPartitionLeaderEpoch(int32(i / 2))
		good = append(good, b...)
	}
	m := record.Batch(markerBatch(1, 0, false, 0, 5))
	m.SetBaseOffset(10)
	m.SetPartitionLeaderEpoch(3)
	f.Add(append(bytes.Clone(good), m...), uint8(0))
	f.Add(good, uint8(4))
	f.Add(good[:300], uint8(0))
	f.Add(append(bytes.Clone(good), make([]byte, 100)...), uint8(10))
	f.Fuzz(func(t *testing.T, b []byte, point uint8) {
		disk := vfs.NewMem()
		n := newTestStore(t, disk).open()
		if err := n.store.Close(); err != nil {
			t.Fatal(err)
		}
		disk.MkdirAll("/data/t-0")
		disk.Remove("/data/" + logdir.CleanShutdownName)
		vfs.WriteFileAtomic(disk, "/data/t-0/00000000000000000000.log", b, true)
		vfs.WriteFileAtomic(disk, "/data/"+logdir.RecoveryPoints.Name(), fmt.Appendf(nil, "0\n1\nt 0 %d\n", point), true)
		n = newTestStore(t, disk)
		n.cfg.SegmentBytes, n.cfg.RetentionMs = 1<<30, -1
		n.open()
		l, ok := n.store.Log(tp0)
		if !ok {
			t.Fatal("the log is gone")
		}
		if l.Err() != nil {
			if point == 0 {
				t.Fatal("nothing was flushed, so nothing is corrupt", l.Err())
			}
			left, _ := vfs.ReadFile(disk, "/data/t-0/00000000000000000000.log", 1<<30)
			if !bytes.Equal(left, b) {
				t.Fatal("a corrupt log was changed")
			}
			return
		}
		if l.LogEndOffset() < int64(point) {
			t.Fatal("the log ends below its recovery point")
		}
		before, err := readAll(l)
		if point == 0 && err != nil {
			t.Fatal(err)
		}
		if err := n.store.Close(); err != nil {
			t.Fatal(err)
		}
		n.open()
		l, _ = n.store.Log(tp0)
		if after, err := readAll(l); point == 0 && (err != nil || len(after) != len(before)) {
			t.Fatal(err, len(after), len(before))
		}
	})
}
