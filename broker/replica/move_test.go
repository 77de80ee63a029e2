package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/stall"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
	"github.com/dohle-io/dohle/storage/logdir"
)

// newMovingRig has a metadata.version that knows directories, and topic a on /d0.
func newMovingRig(t testing.TB, fs vfs.FS, replicas ...int32) (*rig, *Partition) {
	r := newRig(t, fs)
	r.apply(&metadata.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: int16(metadata.LatestLevel)})
	r.apply(topicOf("a", idOf("a"), dirIDs[0], replicas...)...)
	p, err := r.m.ByID(idOf("a"), 0)
	require.NoError(t, err)
	return r, p
}

// assign does what the broker does with AssignReplicasToDirs, and the controller: the image gets the directories that the
// broker has to say.
func (r *rig) assign(p *Partition) {
	is := r.m.AssignedDir(p).ID()
	dirs := append([]protocol.UUID(nil), r.img.Topics.ByID(p.TopicID()).Partition(0).Directories...)
	if dirs[0] != is {
		dirs[0] = is
		r.change(p.TopicID(), func(c *metadata.PartitionChangeRecord) { c.Directories = dirs })
	}
}

// copyAll advances a move until nothing is left to copy.
func copyAll(t *testing.T, mv *Move, img *metadata.Image) (over bool) {
	for {
		copied, over, err := mv.Advance(img)
		require.NoError(t, err)
		if copied == 0 {
			return over
		}
	}
}

func TestACorruptFutureLogIsCopiedAgain(t *testing.T) {
	r, p := newMovingRig(t, vfs.NewMem(), 1)
	for range 3 {
		_, err := r.append(p, AcksAll)
		require.NoError(t, err)
	}
	const first = "/00000000000000000000.log"
	want, err := vfs.ReadFile(r.fs, "/d0/a-0"+first, 1<<20)
	require.NoError(t, err)
	require.NoError(t, r.m.MoveTo(p.tp, "/d1"))
	mv := r.m.NextMove()
	_, _, err = mv.Advance(r.img)
	require.NoError(t, err)
	f, err := r.fs.OpenFile(mv.future.Path()+first, os.O_RDWR, 0)
	require.NoError(t, err)
	at := 2*len(want)/3 - 2
	_, err = f.WriteAt([]byte{want[at] ^ 1}, int64(at))
	require.NoError(t, errors.Join(err, f.Close()))

	_, _, err = mv.Advance(r.img)
	require.ErrorContains(t, err, "are copied again")
	require.False(t, copyAll(t, mv, r.img))
	r.assign(p)
	require.True(t, copyAll(t, mv, r.img))
	got, err := vfs.ReadFile(r.fs, "/d1/a-0"+first, 1<<20)
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Empty(t, p.Log().CorruptRanges())
}

func TestNoMoveBeginsWhileALogDirectoryIsStalled(t *testing.T) {
	r, p := newMovingRig(t, vfs.NewMem(), 1)
	r.store.Dirs()[1].SetStall(stall.Stalled)
	require.ErrorIs(t, r.m.MoveTo(p.tp, "/d1"), kerr.KafkaStorageError)
	r.store.Dirs()[1].SetStall(stall.Responsive)
	require.NoError(t, r.m.MoveTo(p.tp, "/d1"))
}

func TestAFollowerGetsTheFetcherOfItsNewLogDirectory(t *testing.T) {
	r, p := newMovingRig(t, vfs.NewMem(), 1, 2)
	p.becomeFollower(registration{replicas: []int32{1, 2}, leader: 2, leaderEpoch: 5, partitionEpoch: 5})
	var dir string
	r.m.o.Follow = func(p *Partition) { dir = p.Log().Dir().Path() }
	require.NoError(t, r.m.MoveTo(p.tp, "/d1"))
	mv := r.m.NextMove()
	require.False(t, copyAll(t, mv, r.img))
	r.assign(p)
	require.True(t, copyAll(t, mv, r.img))
	require.Equal(t, "/d1", dir)
}

func TestAFutureLogWhoseFilesWereRemovedDoesNotReplaceTheReplica(t *testing.T) {
	r, p := newMovingRig(t, vfs.NewMem(), 1)
	_, err := r.append(p, AcksAll)
	require.NoError(t, err)
	require.NoError(t, r.m.MoveTo(p.tp, "/d1"))
	mv := r.m.NextMove()
	require.False(t, copyAll(t, mv, r.img))
	r.assign(p)
	require.NoError(t, r.store.FlushDirty())
	require.NoError(t, r.fs.RemoveAll(mv.future.Path()))
	_, _, err = mv.Advance(r.img)
	require.Error(t, err)
	require.Equal(t, "/d0/a-0", p.Log().Path())
	require.NoError(t, p.Log().Err())
}

func TestAReplicaMovesOnlyWhenTheControllerKnows(t *testing.T) {
	r, p := newMovingRig(t, vfs.NewMem(), 1)
	for range 5 {
		_, err := r.append(p, AcksAll)
		require.NoError(t, err)
	}
	from, to := r.store.Dirs()[0], r.store.Dirs()[1]
	require.Nil(t, r.m.NextMove())
	require.NoError(t, r.m.MoveTo(p.tp, to.Path()))
	require.NoError(t, r.m.MoveTo(p.tp, to.Path()), "asked again")
	mv := r.m.NextMove()
	require.NotNil(t, mv)
	require.Nil(t, r.m.NextMove(), "somebody works on it")
	require.Same(t, from, r.m.AssignedDir(p))
	require.False(t, copyAll(t, mv, r.img))
	require.Same(t, to, r.m.AssignedDir(p), "the copy has caught up")
	require.False(t, copyAll(t, mv, r.img), "the controller does not know")
	require.Same(t, from, p.Log().Dir())
	_, err := r.append(p, AcksAll)
	require.NoError(t, err)
	r.assign(p)
	require.True(t, copyAll(t, mv, r.img))
	mv.Release()
	require.Same(t, to, p.Log().Dir())
	require.EqualValues(t, 6, p.Log().HighWatermark())
	require.Nil(t, r.m.NextMove())

	// The way back is given up by asking for the directory in which the replica is.
	require.NoError(t, r.m.MoveTo(p.tp, from.Path()))
	mv = r.m.NextMove()
	require.False(t, copyAll(t, mv, r.img))
	r.assign(p)
	require.NoError(t, r.m.MoveTo(p.tp, to.Path()))
	require.Same(t, to, r.m.AssignedDir(p), "the assignment reported to the controller is unchanged")
	require.True(t, copyAll(t, mv, r.img))
	mv.Release()
	require.Same(t, to, p.Log().Dir())
	_, moving := r.store.Future(p.tp)
	require.False(t, moving)
}

func TestAFutureLogThatFallsBehindAgainDoesNotCountAsTheReplica(t *testing.T) {
	disk := vfs.NewFault(vfs.NewMem())
	r, p := newMovingRig(t, disk, 1)
	from, to := r.store.Dirs()[0], r.store.Dirs()[1]
	require.NoError(t, r.m.MoveTo(p.tp, to.Path()))
	mv := r.m.NextMove()
	require.False(t, copyAll(t, mv, r.img))
	<-r.m.AssignmentsChanged()
	r.assign(p)
	_, err := r.append(p, AcksAll)
	require.NoError(t, err)

	disk.Fail(vfs.Rule{Kinds: vfs.KindWrite, Nth: 1, Last: -1, Err: syscall.ENOSPC})
	_, _, err = mv.Advance(r.img)
	require.ErrorIs(t, err, syscall.ENOSPC)
	require.Len(t, r.m.AssignmentsChanged(), 1)
	require.Same(t, from, r.m.AssignedDir(p))

	disk.Heal()
	for _, over := range []bool{false, true} {
		r.assign(p)
		require.Equal(t, over, copyAll(t, mv, r.img))
	}
	require.Same(t, to, p.Log().Dir())
	require.EqualValues(t, 1, p.Log().LogEndOffset())
}

// A replica is half copied from /d1 to /d0 when its broker stops, and the next start has only /d0.
func TestAnUnfinishedFutureLogNeverLeads(t *testing.T) {
	for _, assigned := range []protocol.UUID{dirIDs[1], metadata.DirectoryLost, metadata.DirectoryUnassigned, metadata.DirectoryMigrating} {
		for _, inSync := range []int32{1, 2} {
			disk := vfs.NewMem()
			r := newRig(t, disk)
			r.apply(topicOf("a", idOf("a"), dirIDs[1], 1)...)
			p, err := r.m.ByID(idOf("a"), 0)
			require.NoError(t, err)
			_, err = r.append(p, AcksAll)
			require.NoError(t, err)
			require.NoError(t, r.m.MoveTo(p.tp, "/d0"))
			copied, _, err := r.m.NextMove().Advance(r.img)
			require.NoError(t, err)
			require.Positive(t, copied)
			_, err = r.append(p, AcksAll)
			require.NoError(t, err)
			require.NoError(t, r.store.Close())

			r = newRigOn(t, disk, "/d0")
			r.apply(&metadata.TopicRecord{Name: "a", TopicId: idOf("a")}, &metadata.PartitionRecord{TopicId: idOf("a"), Replicas: []int32{1, 2},
				Isr: []int32{inSync}, Leader: inSync, Directories: []protocol.UUID{assigned, assigned}})
			p, err = r.m.ByID(idOf("a"), 0)
			require.NoError(t, err)
			require.True(t, p.Incomplete(), assigned)
			require.Equal(t, RoleFollower, p.State().Role, assigned)
			require.EqualValues(t, 1, p.Log().LogEndOffset(), "it keeps what it has")
		}
	}
}

func TestAMoveThatEndedBetweenItsRenamesIsCompletedWithoutDirectoryIDs(t *testing.T) {
	disk := vfs.NewMem()
	r := newRig(t, disk)
	r.apply(topicOf("a", idOf("a"), metadata.DirectoryMigrating, 1)...)
	p, err := r.m.ByID(idOf("a"), 0)
	require.NoError(t, err)
	_, err = r.append(p, AcksAll)
	require.NoError(t, err)
	require.NoError(t, r.m.MoveTo(p.tp, "/d1"))
	_, _, err = r.m.NextMove().Advance(r.img)
	require.NoError(t, err)
	r.store.Dirs()[1].SetLoss(p.tp, logdir.NoLoss) // as FinishMove does first
	require.NoError(t, r.store.Close())
	require.NoError(t, disk.Remove("/d0/"+logdir.CleanShutdownName))
	require.NoError(t, disk.Rename("/d0/a-0", "/d0/a-0."+strings.Repeat("0", 32)+"-delete"))

	r = newRig(t, disk)
	r.apply(topicOf("a", idOf("a"), metadata.DirectoryMigrating, 1)...)
	log, served := r.store.Log(p.tp)
	require.True(t, served)
	require.Equal(t, "/d1/a-0", log.Path())
	require.EqualValues(t, 1, log.LogEndOffset())
}

func TestMovesThatAreRejected(t *testing.T) {
	fault := vfs.NewFault(vfs.NewMem())
	r, p := newMovingRig(t, fault, 1)
	r.apply(topicOf("elsewhere", idOf("elsewhere"), dirIDs[0], 2)...)
	at := func(topic string) protocol.TopicPartition { return protocol.TopicPartition{Topic: topic} }
	require.ErrorIs(t, r.m.MoveTo(at(strings.Repeat("x", 214)), "/d1"), kerr.InvalidTopicException)
	require.ErrorIs(t, r.m.MoveTo(p.tp, "/d2"), kerr.LogDirNotFound)
	require.ErrorIs(t, r.m.MoveTo(at("elsewhere"), "/d1"), kerr.ReplicaNotAvailable)
	require.ErrorIs(t, r.m.MoveTo(at("later"), "/d1"), kerr.UnknownTopicOrPartition)

	// The directory is remembered, also against the one that the controller had in mind.
	r.apply(topicOf("later", idOf("later"), dirIDs[0], 1)...)
	later, err := r.m.Partition(at("later"))
	require.NoError(t, err)
	require.Equal(t, "/d1", later.Log().Dir().Path())

	cordon := func(dirs string, more ...metadata.Record) {
		r.apply(append(more, &metadata.ConfigRecord{ResourceType: metadata.ConfigBroker, ResourceName: "1", Name: "cordoned.log.dirs", Value: &dirs})...)
	}
	for i := range 4 { // a replica without a directory gets one that is not cordoned
		name := fmt.Sprint("new", i)
		cordon("/d1", topicOf(name, idOf(name), metadata.DirectoryUnassigned, 1)...)
		p, err := r.m.Partition(at(name))
		require.NoError(t, err)
		require.Equal(t, "/d0", p.Log().Dir().Path())
	}
	require.ErrorIs(t, r.m.MoveTo(p.tp, "/d1"), kerr.InvalidReplicaAssignment)
	cordon("")

	fault.Fail(vfs.Rule{Kinds: vfs.KindWrite, Pattern: "*.log", Nth: 1})
	_, err = r.append(later, AcksAll)
	require.ErrorIs(t, err, kerr.KafkaStorageError)
	r.m.DirsChanged()
	require.ErrorIs(t, r.m.MoveTo(p.tp, "/d1"), kerr.KafkaStorageError, "the target is offline")
	require.ErrorIs(t, r.m.MoveTo(later.tp, "/d0"), kerr.KafkaStorageError, "the replica is offline")
	require.NoError(t, r.m.MoveTo(p.tp, "/d0"), "it is there")
}

// While a replica moves from one directory to the other and back, it is written to as a leader and as a follower,
// truncated, its records are deleted by request and by retention, and it is read. It always has the records that it
// would have without moving.
func TestAReplicaMovesWhileEverythingElseHappens(t *testing.T) {
	r, p := newMovingRig(t, vfs.NewMem(), 1, 2)
	r.config("a", "internal.segment.bytes", "3000")
	r.config("a", "retention.ms", "-1")
	r.config("a", "retention.bytes", "30000")
	r.config("a", "file.delete.delay.ms", "0")
	var stop, moved atomic.Int32
	done := make(chan struct{}, 3)
	go func() { // the mover
		defer func() { done <- struct{}{} }()
		for i := 1; stop.Load() == 0; i++ {
			if err := r.m.MoveTo(p.tp, r.store.Dirs()[i%2].Path()); err != nil {
				t.Error(err)
				return
			}
			mv := r.m.NextMove()
			for over := mv == nil; !over && stop.Load() == 0; {
				var err error
				if _, over, err = mv.Advance(r.m.View().Image); err != nil {
					t.Error(err)
					return
				}
			}
			if mv != nil {
				mv.Release()
				moved.Add(1)
			}
		}
	}()
	go func() { // a reader; every record says at which offset it is
		defer func() { done <- struct{}{} }()
		for stop.Load() == 0 {
			at := p.Log().Offsets()
			b, err := p.Log().ReadBytes(at.Start+(at.End-at.Start)/2, 5000, at.End)
			if err == nil {
				err = checkOffsets(b, nil)
			} else if errors.Is(err, kerr.OffsetOutOfRange) || strings.Contains(err.Error(), "truncated during the read") {
				err = nil
			}
			if err != nil {
				t.Error(err)
				return
			}
		}
	}()
	go func() { // the store's own work
		defer func() { done <- struct{}{} }()
		for stop.Load() == 0 {
			r.store.DeleteOldSegments()
			if err := r.store.FlushDirty(); err != nil {
				t.Error(err)
				return
			}
			r.store.RemoveDue()
		}
	}()
	rng := rand.New(rand.NewPCG(7, 7))
	want := map[int64]string{}
	round := 0
	batch := func() record.Batch {
		end := p.Log().LogEndOffset()
		w := record.NewBuilder(record.NewOptions())
		for i := range int64(1 + rng.IntN(4)) {
			want[end+i] = fmt.Sprintf("%d/%d/%s", end+i, round, strings.Repeat("x", rng.IntN(200)))
			w.Add(1, nil, []byte(want[end+i]))
		}
		b, err := w.Build()
		require.NoError(t, err)
		return b
	}
	for ; round < 60 || moved.Load() < 8 && round < 3000; round++ {
		r.change(p.TopicID(), func(c *metadata.PartitionChangeRecord) { c.Leader, c.Isr = 1, []int32{1} })
		for range 30 {
			_, err := p.Append(batch(), AcksAll, storage.AppendOptions{Origin: record.Client})
			require.NoError(t, err)
			r.assign(p)
		}
		if round%3 == 0 {
			_, err := p.DeleteRecords(min(p.Log().LogStartOffset()+int64(rng.IntN(20)), p.Log().HighWatermark()))
			require.NoError(t, err)
		}
		r.change(p.TopicID(), func(c *metadata.PartitionChangeRecord) { c.Leader, c.Isr = 2, []int32{1, 2} })
		_, at, ok := p.Following()
		require.True(t, ok)
		cut := at.Offset - int64(rng.IntN(15))
		require.NoError(t, p.AppendFetched(at, Fetched{Diverging: EpochEnd{Epoch: at.LastEpoch, End: cut}}))
		for offset := p.Log().LogEndOffset(); offset < at.Offset; offset++ {
			delete(want, offset)
		}
		for range 10 {
			_, at, _ := p.Following()
			b := batch()
			b.SetBaseOffset(at.Offset)
			b.SetPartitionLeaderEpoch(at.LeaderEpoch)
			require.NoError(t, p.AppendFetched(at, Fetched{Records: b, HighWatermark: b.NextOffset(), Diverging: EpochEnd{Epoch: -1}}))
			r.assign(p)
		}
	}
	stop.Store(1)
	for range 3 {
		<-done
	}
	t.Logf("%d rounds, %d moves, offsets %+v", round, moved.Load(), p.Log().Offsets())
	require.GreaterOrEqual(t, moved.Load(), int32(8))
	at := p.Log().Offsets()
	require.Positive(t, at.Start)
	for offset := at.Start; offset < at.End; {
		b, err := p.Log().ReadBytes(offset, 1<<20, at.End)
		require.NoError(t, err)
		require.NoError(t, checkOffsets(b, func(at int64, value string) error {
			if at >= offset && (at != offset || value != want[at]) {
				return fmt.Errorf("offset %d has %q, not %q of offset %d", at, value, want[offset], offset)
			} else if at == offset {
				offset++
			}
			return nil
		}))
	}
	require.NoError(t, r.store.Close())
}

// A topic is deleted at any moment of a move, or created again with the same name. Nothing is left of it, and no directory
// goes offline.
func TestATopicIsDeletedWhileItMoves(t *testing.T) {
	fs := vfs.NewMem()
	r, _ := newMovingRig(t, fs, 1)
	rng := rand.New(rand.NewPCG(3, 3))
	var moved atomic.Int32
	for round := range 200 {
		id := protocol.UUID{9, byte(round)}
		r.apply(topicOf("b", id, dirIDs[round%2], 1)...)
		r.config("b", "file.delete.delay.ms", "0")
		p, err := r.m.ByID(id, 0)
		require.NoError(t, err)
		for range rng.IntN(4) {
			_, err := r.append(p, AcksAll)
			require.NoError(t, err)
		}
		require.NoError(t, r.m.MoveTo(p.tp, r.store.Dirs()[1-round%2].Path()))
		done := make(chan struct{})
		go func() {
			defer close(done)
			mv := r.m.NextMove()
			if mv == nil {
				return
			}
			defer mv.Release()
			for {
				_, over, err := mv.Advance(r.m.View().Image)
				if over && p.Log().Err() == nil {
					moved.Add(1)
				}
				if err != nil && !errors.Is(err, kerr.KafkaStorageError) {
					t.Error(err)
				}
				if over || err != nil {
					return
				}
			}
		}()
		for range rng.IntN(50) {
			r.assign(p)
			runtime.Gosched()
		}
		r.apply(&metadata.RemoveTopicRecord{TopicId: id})
		<-done
		_, moving := r.store.Future(p.tp)
		require.False(t, moving)
		require.Error(t, p.Log().Err())
		r.store.RemoveDue()
		for _, d := range r.store.Dirs() {
			require.NoError(t, d.Err())
			entries, err := fs.ReadDir(d.Path())
			require.NoError(t, err)
			for _, e := range entries {
				require.False(t, strings.HasPrefix(e.Name(), "b-0"), "round %d: %s/%s", round, d.Path(), e.Name())
			}
		}
	}
	require.Positive(t, moved.Load())
}

// checkOffsets checks that every record begins with its offset, and passes it to visit.
func checkOffsets(b []byte, visit func(offset int64, value string) error) error {
	for len(b) > 0 {
		batch, rest, err := record.Next(b)
		if err != nil || !batch.VerifyCRC() {
			return fmt.Errorf("a bad batch: %w", err)
		}
		b = rest
		for rec, err := range batch.Records(compress.NewCodecs(), 1<<20) {
			if err != nil {
				return err
			}
			offset := rec.Offset
			if !strings.HasPrefix(string(rec.Value), fmt.Sprintf("%d/", offset)) {
				return fmt.Errorf("offset %d has %q", offset, rec.Value)
			}
			if visit != nil {
				if err := visit(offset, string(rec.Value)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
