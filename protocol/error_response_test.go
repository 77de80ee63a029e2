package protocol

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRejectedElectLeadersListsALimitedNumberOfPartitions(t *testing.T) {
	topic := kmsg.ElectLeadersRequestTopic{Topic: "a", Partitions: make([]int32, maxRejectedElections-1)}
	req := &kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{topic, topic, topic}}
	resp := ErrorResponse(req, 31, nil).(*kmsg.ElectLeadersResponse)
	require.Equal(t, int16(31), resp.ErrorCode)
	for i, want := range []int{maxRejectedElections - 1, 1, 0} {
		require.Equal(t, want, len(resp.Topics[i].Partitions))
	}
}
