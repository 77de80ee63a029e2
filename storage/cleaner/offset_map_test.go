package cleaner

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFullMapHasAFreeSlotWhateverItsLoadFactor(t *testing.T) {
	for _, load := range []float64{-1, 0, 0.9, 1, 5, math.Inf(1)} {
		for _, keys := range []int64{1, 99, 100, 300, 1000} {
			var m offsetMap
			m.reset(100, load, keys)
			for offset := int64(0); m.put(fmt.Append(nil, offset), offset); offset++ {
				require.Less(t, m.used, len(m.slots), "load %v, %d keys", load, keys)
			}
			if load >= 1 {
				require.EqualValues(t, min(keys, 95), m.used)
			}
			require.EqualValues(t, -1, m.get([]byte("missing")))
		}
	}
}
