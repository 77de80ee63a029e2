package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The response of OffsetFetch is encoded after the shard's lock was released, so a later commit must not change it.
func TestFetchedOffsetsAreNotChangedByALaterCommit(t *testing.T) {
	r := newRig(t, nil)
	commit := func(metadata string) {
		req := commitOf(9, "g", map[string]map[int32]int64{"a": {0: 1}})
		req.Topics[0].Partitions[0].Metadata = &metadata
		r.commit(req)
	}
	commit("first")
	g := kmsg.OffsetFetchRequestGroup{Group: "g", MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "a", Partitions: []int32{0}}}}
	result := r.fetchGroup(8, false, &g)
	commit("second")
	if got := *result.Topics[0].Partitions[0].Metadata; got != "first" {
		t.Fatalf("the response has become %q", got)
	}
}
