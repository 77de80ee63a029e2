package protocol

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// EncodeShareFetchHead is EncodeFetchHead for a ShareFetch response of version 1 or 2. It writes no tagged fields.
func EncodeShareFetchHead(dst []byte, correlationID int32, resp *kmsg.ShareFetchResponse, sizes []int) (head []byte, cuts []int) {
	const noTags = 0
	mark, records := len(dst), 0
	cuts = make([]int, 0, len(sizes))
	dst = append(AppendInt32(append(dst, 0, 0, 0, 0), correlationID), noTags)
	dst = AppendInt16(AppendInt32(dst, resp.ThrottleMillis), resp.ErrorCode)
	dst = AppendInt32(AppendNullableText(dst, fitting(resp.ErrorMessage), true), resp.AcquisitionLockTimeoutMillis)
	dst = AppendCount(dst, len(resp.Topics), true)
	for _, t := range resp.Topics {
		dst = AppendCount(append(dst, t.TopicID[:]...), len(t.Partitions), true)
		for i := range t.Partitions {
			p, size := &t.Partitions[i], sizes[len(cuts)]
			dst = AppendInt32(dst, p.Partition)
			dst = AppendNullableText(AppendInt16(dst, p.ErrorCode), fitting(p.ErrorMessage), true)
			dst = AppendNullableText(AppendInt16(dst, p.AcknowledgeErrorCode), fitting(p.AcknowledgeErrorMessage), true)
			dst = append(AppendInt32(AppendInt32(dst, p.CurrentLeader.LeaderID), p.CurrentLeader.LeaderEpoch), noTags)
			dst = AppendCount(dst, size, true)
			cuts, records = append(cuts, len(dst)), records+size
			dst = AppendCount(dst, len(p.AcquiredRecords), true)
			for _, r := range p.AcquiredRecords {
				dst = append(AppendInt16(AppendInt64(AppendInt64(dst, r.FirstOffset), r.LastOffset), r.DeliveryCount), noTags)
			}
			dst = append(dst, noTags)
		}
		dst = append(dst, noTags)
	}
	dst = AppendCount(dst, len(resp.NodeEndpoints), true)
	for _, e := range resp.NodeEndpoints {
		dst = AppendText(AppendInt32(dst, e.NodeID), e.Host, true)
		dst = append(AppendNullableText(AppendInt32(dst, e.Port), e.Rack, true), noTags)
	}
	dst = append(dst, noTags)
	binary.BigEndian.PutUint32(dst[mark:], uint32(len(dst)-mark-4+records))
	return dst, cuts
}
