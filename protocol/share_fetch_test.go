package protocol

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestASplicedShareFetchResponseEqualsAnEncodedOne(t *testing.T) {
	records := slices.Repeat([]byte("records"), 50)
	for version := int16(1); version <= 2; version++ {
		resp := &kmsg.ShareFetchResponse{Version: version, ThrottleMillis: 1, ErrorCode: 2, ErrorMessage: new("a"), AcquisitionLockTimeoutMillis: 3,
			Topics: []kmsg.ShareFetchResponseTopic{{TopicID: [16]byte{4}, Partitions: []kmsg.ShareFetchResponseTopicPartition{
				{Partition: 5, ErrorCode: 6, AcknowledgeErrorCode: 7, AcknowledgeErrorMessage: new("b"), Records: []byte{},
					CurrentLeader: kmsg.ShareFetchResponseTopicPartitionCurrentLeader{LeaderID: 8, LeaderEpoch: 9}},
				{Partition: 10, Records: records, AcquiredRecords: []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{FirstOffset: 11, LastOffset: 12, DeliveryCount: 13}}},
			}}},
			NodeEndpoints: []kmsg.ShareFetchResponseNodeEndpoint{{NodeID: 8, Host: "c", Port: 14, Rack: new("d")}}}
		head, cuts := EncodeShareFetchHead(nil, 15, resp, []int{0, len(records)})
		frame := slices.Insert(head, cuts[1], records...)
		require.Equal(t, resp.AppendTo([]byte{0, 0, 0, 15, 0}), frame[4:])
		require.EqualValues(t, len(frame)-4, binary.BigEndian.Uint32(frame))
	}
}
