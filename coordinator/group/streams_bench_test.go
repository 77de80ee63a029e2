package group

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Two threads join a group with 100,000 tasks. During the longest heartbeat no other group of the partition is served.
func BenchmarkAHundredThousandTasks(b *testing.B) {
	best := time.Hour
	for b.Loop() {
		r := newRig(b, streamsAtOnce)
		r.topics(map[string]int32{"a": 1000})
		first, second := r.streamsThread("a", "a"), r.streamsThread("b", "b")
		topology := &kmsg.StreamsGroupHeartbeatRequestTopology{}
		for i := range 100 {
			topology.Subtopologies = append(topology.Subtopologies, kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: fmt.Sprint(i), SourceTopics: []string{"a"}})
		}
		first.next.Topology, second.next.Topology = topology, topology
		var longest time.Duration
		for _, s := range []*streamsThread{first, second, first, first, second} {
			began := time.Now()
			s.beat()
			longest = max(longest, time.Since(began))
		}
		require.Len(b, second.tasks()[0], 50_000)
		best = min(best, longest)
	}
	b.ReportMetric(float64(best.Milliseconds()), "ms/heartbeat")
}
