package storage

import (
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/storage/logdir"
)

// smallDisk is a file system of a given size.
type smallDisk struct {
	vfs.FS
	size int64
	free *atomic.Int64
}

func (d smallDisk) Usage(string) (size, free int64, err error) { return d.size, d.free.Load(), nil }

func openSmallDisk(t *testing.T, size, free, reserve int64, set ...func(*testStore)) (*testStore, *Log, *atomic.Int64) {
	disk := smallDisk{vfs.NewMem(), size, &atomic.Int64{}}
	disk.free.Store(free)
	b := newTestStore(t, disk)
	for _, f := range set {
		f(b)
	}
	o := b.options()
	o.Reserve = func() int64 { return reserve }
	var err error
	b.store, err = Open(o)
	require.NoError(t, err)
	return b, b.log(), disk.free
}

func TestClientsCannotTakeTheReserveAndWriteAgainWhenThereIsSpace(t *testing.T) {
	const reserve = 1 << 30
	b, l, free := openSmallDisk(t, 1<<40, reserve+1000, reserve)
	dir := b.store.Dirs()[0]
	require.NoError(t, l.Admit(100))
	free.Store(reserve - 1) // another program wrote
	require.ErrorIs(t, l.Admit(1000), kerr.KafkaStorageError)
	require.True(t, dir.Full())
	require.True(t, dir.Online())
	_, err := l.AppendAsLeader(batchOf(1, 10, 1), 0, AppendOptions{})
	require.NoError(t, err, "what the broker writes itself has the reserve")

	free.Store(reserve + reserve/100)
	b.clock.now = b.clock.now.Add(100 * time.Millisecond)
	require.Error(t, l.Admit(1), "not for a little space")
	free.Store(2 * reserve)
	require.Error(t, l.Admit(1), "it has just looked")
	b.clock.now = b.clock.now.Add(100 * time.Millisecond)
	require.NoError(t, l.Admit(1))
	require.False(t, dir.Full())
}

func TestASmallDiskReservesAFiftieth(t *testing.T) {
	_, l, free := openSmallDisk(t, 100<<20, 3<<20, 1<<30)
	require.NoError(t, l.Admit(10<<10))
	free.Store(2 << 20)
	require.Error(t, l.Admit(1<<20))
	_, l, _ = openSmallDisk(t, 100<<20, 0, 0)
	require.NoError(t, l.Admit(1), "nothing is reserved")
}

func TestManyClientsTogetherStopBeforeTheReserve(t *testing.T) {
	const reserve, batch, clients = 1 << 30, 1000, 8
	_, l, free := openSmallDisk(t, 1<<40, reserve+10<<20, reserve)
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for l.Admit(batch) == nil {
				free.Add(-batch)
			}
		})
	}
	done := make(chan struct{})
	go func() { all.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Fatal("they write for ever")
	}
	require.Greater(t, free.Load(), int64(reserve-clients*batch))
	require.Less(t, free.Load(), int64(reserve+100*batch))
}

func TestAFullDirectoryRemovesDeletedFilesWithoutDelay(t *testing.T) {
	b, l, free := openSmallDisk(t, 1<<40, 1<<39, 1<<30)
	removedOnceFull := func(name string) {
		free.Store(1 << 39)
		b.store.RemoveDue()
		_, err := b.fs.Stat(name)
		require.NoError(t, err)
		free.Store(1 << 20)
		b.store.RemoveDue()
		_, err = b.fs.Stat(name)
		require.True(t, isNotExist(err), name)
	}
	_, err := l.AppendAsLeader(batchOf(1, 10, 1), 0, AppendOptions{})
	require.NoError(t, err)
	l.UpdateHighWatermark(1)
	_, err = l.DeleteOldSegments()
	require.NoError(t, err)
	removedOnceFull(l.file("00000000000000000000.log.deleted"))
	require.NoError(t, b.delete())
	removedOnceFull(l.home().Dir())
}

func TestDeletedSegmentsStayWhileTheLogStartCannotBeStored(t *testing.T) {
	b, l, _ := openSmallDisk(t, 1<<40, 1<<39, 1<<30)
	_, err := l.AppendAsLeader(batchOf(1, 10, 1), 0, AppendOptions{})
	require.NoError(t, err)
	l.UpdateHighWatermark(1)
	_, err = l.DeleteOldSegments()
	require.NoError(t, err)
	l.Dir().Fail(syscall.EIO)
	b.clock.now = b.clock.now.Add(time.Hour)
	b.store.RemoveDue()
	_, err = b.fs.Stat(l.file("00000000000000000000.log.deleted"))
	require.NoError(t, err, "without this file the next start takes the segment for a missing one")
}

func TestALackOfSpaceIsLoggedOnceAndSoIsItsEnd(t *testing.T) {
	var lines strings.Builder
	b, l, free := openSmallDisk(t, 1<<40, 0, 1<<30, func(b *testStore) { b.logs = &lines })
	for range 2 {
		l.Dir().WriteFailed(syscall.ENOSPC)
		b.clock.now = b.clock.now.Add(logdir.FullDuration)
		require.True(t, l.Dir().Full())
	}
	require.Equal(t, 1, strings.Count(lines.String(), "\n"), lines.String())
	free.Store(1 << 20)
	require.True(t, l.Dir().Full())
	require.Contains(t, lines.String(), "no write has failed for lack of space")
}

func TestTheLogOfACancelledReassignmentIsKeptUntilItExpiresOrTheDiskIsFull(t *testing.T) {
	const week = 7 * 24 * time.Hour
	for _, full := range []bool{false, true} {
		b, l, free := openSmallDisk(t, 1<<30, 1<<29, 1<<20)
		mustAppend(t, l, batchOf(1, 1, 1))
		require.NoError(t, b.store.QuarantineCancelled(l))
		keptAfter := func(d time.Duration) bool {
			b.clock.now = b.clock.now.Add(d)
			b.store.ExpireQuarantine()
			b.store.RemoveDue()
			_, err := b.fs.Stat(l.file("00000000000000000000.log"))
			return err == nil
		}
		require.True(t, keptAfter(week-time.Hour))
		if full {
			free.Store(0)
			require.False(t, keptAfter(time.Minute))
			continue
		}
		require.NoError(t, b.store.Close())
		require.Empty(t, b.open().store.Partitions())
		require.True(t, keptAfter(time.Minute))
		require.False(t, keptAfter(time.Hour))
	}
}
