package sharestate

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// model has the state of each offset by itself.
type model map[int64]Batch

func (m model) write(batches []Batch) {
	for _, b := range batches {
		for o := b.First; o <= b.Last; o++ {
			if old, ok := m[o]; !ok || 10*int(b.Deliveries)+int(b.State) > 10*int(old.Deliveries)+int(old.State) {
				m[o] = Batch{State: b.State, Deliveries: b.Deliveries}
			}
		}
	}
}

// from returns the fewest batches that have the offsets from start on.
func (m model) from(start int64) (batches []Batch) {
	for _, o := range slices.Sorted(maps.Keys(m)) {
		if before, ok := m[o-1]; ok && o > start && before == m[o] {
			batches[len(batches)-1].Last = o
		} else if o >= start {
			batches = append(batches, Batch{o, o, m[o].State, m[o].Deliveries})
		}
	}
	return batches
}

// randomBatches overlap and have no order, and some end before they begin.
func randomBatches(rng *rand.Rand, from int64) (batches []Batch) {
	for range rng.IntN(6) {
		first := from + rng.Int64N(40)
		batches = append(batches, Batch{first, first - 2 + rng.Int64N(12), DeliveryState(rng.IntN(5)), int16(rng.IntN(3))})
	}
	return batches
}

func TestMergingAgreesWithAStatePerOffset(t *testing.T) {
	for seed := range uint64(500) {
		rng, m, start := rand.New(rand.NewPCG(seed, 0)), model{}, int64(noOffset)
		var merged []Batch
		for range 10 {
			batches := randomBatches(rng, 0)
			start += rng.Int64N(3)
			m.write(batches)
			merged = merge(merged, ordered(batches), start)
			require.Equal(t, m.from(start), merged, "seed %d", seed)
		}
	}
}

func TestBatchesMayReachTheLimitsOfOffsets(t *testing.T) {
	got := ordered([]Batch{{5, math.MaxInt64, Archived, 1}, {math.MinInt64, math.MaxInt64, Available, 1}})
	require.Equal(t, []Batch{{math.MinInt64, 4, Available, 1}, {5, math.MaxInt64, Archived, 1}}, got)
}
