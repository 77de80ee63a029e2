package share

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/protocol"
)

// Members and partitions come and go. After each change every partition has as many readers as in Apache Kafka, members
// have equally many partitions, and computing the assignment again moves nothing.
func TestSpreadIsEvenAndSticky(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var seats []*seat
	for range 2000 {
		var units []unit
		for topic := range byte(1 + rng.IntN(3)) {
			for p := range 1 + rng.Int32N(7) {
				units = append(units, unit{Topic: protocol.UUID{topic}, Partition: p})
			}
		}
		seats = slices.DeleteFunc(seats, func(*seat) bool { return rng.IntN(5) == 0 })
		for range 1 + rng.IntN(4) {
			seats = slices.Insert(seats, rng.IntN(len(seats)+1), &seat{})
		}
		spreadAgain(units, seats)

		readers, sizes := make([]int, len(units)), []int{}
		spreadAgain(units, seats)
		for _, s := range seats {
			require.Equal(t, s.previous, s.target)
			places := slices.Compact(s.had(units))
			require.Len(t, places, s.target.Size(), "a partition twice, or one that does not exist")
			for _, place := range places {
				readers[place]++
			}
			sizes = append(sizes, len(places))
		}
		require.Equal(t, []int{int(math.Ceil(float64(len(seats)) / float64(len(units))))}, slices.Compact(readers))
		require.Positive(t, slices.Min(sizes))
		require.LessOrEqual(t, slices.Max(sizes)-slices.Min(sizes), 1)
	}
}

func TestOnlyANewMemberGetsPartitionsWhenItJoins(t *testing.T) {
	units := make([]unit, 24)
	for i := range units {
		units[i].Partition = int32(i)
	}
	var seats []*seat
	for range units {
		seats = slices.Insert(seats, 0, &seat{})
		spreadAgain(units, seats)
		for _, s := range seats[1:] {
			require.Subset(t, s.previous[0].Partitions, s.target[0].Partitions)
		}
	}
}

func spreadAgain(units []unit, seats []*seat) {
	for _, s := range seats {
		*s = seat{previous: s.target}
	}
	spread(units, seats)
}
