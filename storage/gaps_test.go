package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/segment"
)

// gappy is the flushed log of a follower of a compacted partition: a closed and an active segment, both with gaps.
type gappy struct {
	*testStore
	l       *Log
	disk    *vfs.Mem
	batches []record.Batch
}

func newGappy(t *testing.T) *gappy {
	g := &gappy{disk: vfs.NewMem()}
	g.testStore = newTestStore(t, g.disk)
	g.cfg.Compact, g.cfg.RetentionMs = true, -1
	g.l = g.open().log()
	for i, base := range []int64{0, 1, 8, 9, 20, 33, 40, 48, 49} {
		if i == 5 {
			require.NoError(t, g.l.Roll())
		}
		w := record.NewBuilder(record.NewOptions())
		w.Add(10, []byte{byte(i)}, []byte("v"))
		b, err := w.Build()
		require.NoError(t, err)
		b.SetBaseOffset(base)
		b.SetPartitionLeaderEpoch(0)
		_, err = g.l.AppendAsFollower(b)
		require.NoError(t, errors.Join(err, g.store.FlushDirty()))
		g.batches = append(g.batches, b)
	}
	g.l.UpdateHighWatermark(g.l.LogEndOffset())
	require.NoError(t, g.store.WriteCheckpoints())
	return g
}

// move gives the batch at offset from another base offset.
func (g *gappy) move(from, to int64) {
	for _, name := range filesWith(g.t.(*testing.T), g.disk, ".log") {
		content, err := vfs.ReadFile(g.disk, name, 1<<20)
		require.NoError(g.t, err)
		for pos := 0; pos < len(content); pos += record.Batch(content[pos:]).Size() {
			if record.Batch(content[pos:]).BaseOffset() == from {
				f, err := g.disk.OpenFile(name, os.O_RDWR, 0)
				require.NoError(g.t, err)
				_, err = f.WriteAt(binary.BigEndian.AppendUint64(nil, uint64(to)), int64(pos))
				require.NoError(g.t, errors.Join(err, f.Close()))
				return
			}
		}
	}
	g.t.Fatalf("no batch at offset %d", from)
}

// restart opens the disk again, after a clean shutdown or a kill.
func (g *gappy) restart(clean bool) {
	if clean {
		require.NoError(g.t, g.store.Close())
	}
	g.disk = g.disk.Clone()
	g.fs = g.disk
	g.l = g.open().log()
}

// unreadable returns the offsets of the batches that cannot be read. All others must be unchanged.
func (g *gappy) unreadable() (offsets []int64) {
	for _, b := range g.batches {
		got, err := g.l.ReadBytes(b.BaseOffset(), 1, none)
		if errors.As(err, new(*RangeError)) {
			offsets = append(offsets, b.BaseOffset())
			continue
		}
		require.NoError(g.t, err)
		require.Equal(g.t, []byte(b), got)
	}
	return offsets
}

func TestABatchThatMovesWithinAGapIsACorruptRangeAndIsSalvaged(t *testing.T) {
	for _, m := range [][2]int64{{1, 3}, {9, 11}, {20, 16}, {33, 32}, {40, 44}} {
		for how, find := range map[string]func(*gappy){
			"clean restart": func(g *gappy) { g.restart(true) },
			"kill":          func(g *gappy) { g.restart(false) },
			"scrubber":      func(g *gappy) { scrub(g.store) },
		} {
			t.Run(fmt.Sprint(m, how), func(t *testing.T) {
				g := newGappy(t)
				require.Empty(t, g.unreadable())
				g.move(m[0], m[1])
				var found []Range
				_, err := Verify(g.disk, "/data", func(int64, int64) {}, func(f Finding) { found = append(found, f.Range) })
				require.NoError(t, err)
				find(g)
				require.Equal(t, m[:1], g.unreadable())
				require.Equal(t, found, g.l.CorruptRanges())
				p, ok := g.l.Salvage(found[0])
				require.True(t, ok)
				require.NoError(t, errors.Join(g.store.Repair(g.l, []Patch{p}), g.store.Settle(g.l)))
				g.restart(true)
				scrub(g.store)
				require.Empty(t, g.unreadable())
			})
		}
	}
}

func TestTheCleanerDoesNotCopyABatchThatHasMoved(t *testing.T) {
	g := newGappy(t)
	require.Empty(t, g.unreadable())
	g.move(9, 11)
	require.False(t, g.store.CleanOne(t.Context(), DefaultCleanerConfig()))
	require.Equal(t, []int64{9}, g.unreadable())
}

func TestGapsAreStillCheckedAfterTheSegmentChanges(t *testing.T) {
	for name, change := range map[string]func(*gappy){
		"compaction": func(g *gappy) { require.True(t, g.store.CleanOne(t.Context(), DefaultCleanerConfig())) },
		"truncation": func(g *gappy) { require.NoError(t, g.l.TruncateTo(20)); g.batches = g.batches[:4] },
		"recovery":   func(g *gappy) { g.restart(false) },
		"a manifest without gaps, and the scrubber": func(g *gappy) {
			require.NoError(t, g.store.Close())
			b, err := vfs.ReadFile(g.disk, manifestPath, maxManifest)
			require.NoError(t, err)
			m, _ := parseManifest(b, testTopicID, 0)
			for i := range m.segments {
				m.segments[i].Gaps = segment.Gaps{}
			}
			b = m.encode(testTopicID, 0)
			require.Len(t, b, 48+2*32+4, "version 0")
			require.NoError(t, vfs.WriteFile(g.disk, manifestPath, b, true))
			g.restart(false)
			require.True(t, g.l.manifest.exists)
			scrub(g.store)
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGappy(t)
			change(g)
			require.NoError(t, g.store.FlushDirty())
			require.Empty(t, g.unreadable())
			g.move(1, 3)
			g.restart(false)
			require.Equal(t, []int64{1}, g.unreadable())
		})
	}
}

func TestAMismatchOfTheGapsThatNoSingleBitExplainsCoversTheSegment(t *testing.T) {
	g := newGappy(t)
	g.move(9, 15)
	g.restart(true)
	require.Equal(t, []int64{0, 1, 8, 9, 20}, g.unreadable())
	_, ok := g.l.Salvage(g.l.CorruptRanges()[0])
	require.False(t, ok)
}

func TestABatchThatMovesOntoTheRecoveryPointIsACorruptRangeAfterACrash(t *testing.T) {
	g := &gappy{disk: vfs.NewMem()}
	g.testStore = newTestStore(t, g.disk)
	g.l = g.open().log()
	for _, n := range []int{1, 2} {
		g.batches = append(g.batches, batchOf(n, 1, 10))
		mustAppend(t, g.l, g.batches[n-1])
	}
	require.NoError(t, g.store.FlushDirty())
	g.move(0, 2)
	g.restart(false)
	require.EqualValues(t, 3, g.l.LogEndOffset())
	require.Equal(t, []int64{0}, g.unreadable())
}

func TestAMovedBatchIsNoticedWhenTheSegmentAfterItIsMissing(t *testing.T) {
	g := newGappy(t)
	require.NoError(t, g.l.Roll())
	g.move(40, 44)
	_, err := g.l.AppendAsLeader(batchOf(1, 1, 10), 0, AppendOptions{Origin: record.Coordinator})
	require.NoError(t, errors.Join(err, g.store.Close()))
	require.NoError(t, g.disk.Remove(filesWith(t, g.disk, ".log")[2]))
	g.restart(false)
	g.l.VerifyEnd()
	require.NoError(t, g.store.Reload(g.l))
	g.l = g.log()
	require.Equal(t, []int64{40}, g.unreadable())
}

// Batch 22 to 23 at offset 20 would give the same digest as batch 21 does there.
func TestOnlyABatchThatFitsBetweenItsNeighborsCountsAsMoved(t *testing.T) {
	g := &gappy{disk: vfs.NewMem()}
	g.testStore = newTestStore(t, g.disk)
	g.cfg.Compact, g.cfg.RetentionMs = true, -1
	g.l = g.open().log()
	for _, span := range [][2]int{{0, 1}, {21, 1}, {22, 2}} {
		w := record.NewBuilder(record.NewOptions())
		for range span[1] {
			w.Add(10, []byte("k"), []byte("v"))
		}
		b, err := w.Build()
		require.NoError(t, err)
		b.SetBaseOffset(int64(span[0]))
		b.SetPartitionLeaderEpoch(0)
		_, err = g.l.AppendAsFollower(b)
		require.NoError(t, err)
		g.batches = append(g.batches, b)
	}
	require.NoError(t, errors.Join(g.l.Roll(), g.store.FlushDirty()))
	g.move(21, 20)
	g.restart(true)
	require.Equal(t, []int64{21}, g.unreadable())
}
