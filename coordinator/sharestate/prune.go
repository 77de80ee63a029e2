package sharestate

import (
	"context"
	"slices"
	"time"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/internal/clock"
)

// prune deletes the records of a partition of __share_group_state that committed snapshots have replaced.
func (c *Coordinator) prune(ctx context.Context, partition int32) {
	var needed int64
	resp := c.shards.Handle(ctx, partition, reject, func(s *state, t coordinator.Turn) coordinator.Result {
		needed = s.last
		for _, p := range s.partitions {
			needed = min(needed, p.offset)
		}
		return t.Respond(committed{})
	})
	if resp != (committed{}) || needed == 0 {
		return
	}
	if err := c.o.Prune(partition, needed); err != nil {
		c.o.Log.Warn().Err(err).Int32("partition", partition).
			Msg("failed to prune old records of __share_group_state; they use disk space until a retry succeeds")
	}
}

// refresh rewrites the old snapshots in a partition of __share_group_state, so that prune can delete their records. It also
// deletes the state of partitions that no longer exist.
func (c *Coordinator) refresh(_ context.Context, partition int32) {
	c.shards.Update(partition, (*state).forgetDeleted) // a topic may have been deleted while there was no coordinator
	c.shards.Update(partition, func(s *state, t coordinator.Turn) coordinator.Result {
		return s.snapshotCold(t, config.ShareCoordinatorColdPartitionSnapshotIntervalMs.Get(c.o.Config))
	})
}

// forgetDeleted deletes the state of partitions that do not exist any more.
func (s *state) forgetDeleted(coordinator.Turn) coordinator.Result {
	r, img := coordinator.Result{Split: true}, s.image()
	for _, k := range s.keys(func(k Key, _ *stored) bool { return !exists(img, k) }) {
		r.Records = append(r.Records, tombstone(k))
	}
	return r
}

// snapshotCold rewrites the snapshots whose age is at least age. It writes nothing if every snapshot is already a rewritten
// one, so that the log does not grow while all groups are idle.
func (s *state) snapshotCold(t coordinator.Turn, age time.Duration) coordinator.Result {
	r, now := coordinator.Result{Split: true}, clock.Millis(t.Now)
	if len(s.keys(func(_ Key, p *stored) bool { return p.created == p.written })) == 0 {
		return r
	}
	for _, k := range s.keys(func(_ Key, p *stored) bool { return now-p.written >= age.Milliseconds() }) {
		next := *s.partitions[k]
		next.snapshotEpoch, next.written = next.snapshotEpoch+1, now
		r.Records = append(r.Records, next.snapshot(k))
	}
	return r
}

// keys returns the sorted keys of the partitions that match.
func (s *state) keys(match func(Key, *stored) bool) []Key {
	var keys []Key
	for k, p := range s.partitions {
		if match(k, p) {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, compareKeys)
	return keys
}
