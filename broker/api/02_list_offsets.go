package api

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/protocol"
)

// ListOffsets, v1-11. Finds offsets by timestamp. Special negative timestamps select, for example, the earliest or latest
// offset.
//
// Versions:  2 isolation level · 4 leader epoch (KIP-320) · 5 OFFSET_NOT_AVAILABLE (KIP-207) · 6 flexible ·
// 7 MAX_TIMESTAMP (KIP-734) · 8 EARLIEST_LOCAL (KIP-405) · 9 LATEST_TIERED (KIP-1005) · 10 timeout ·
// 11 EARLIEST_PENDING_UPLOAD (KIP-1023)
// Errors:    UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH,
// OFFSET_NOT_AVAILABLE (LEADER_NOT_AVAILABLE below v5), UNSUPPORTED_VERSION, INVALID_REQUEST, KAFKA_STORAGE_ERROR
// Needs:     DESCRIBE on TOPIC
// Differs from Kafka: nothing known. There is no tiered storage: LATEST_TIERED and EARLIEST_PENDING_UPLOAD find no offset.
var listOffsets = define(1, 11, OnBroker, (*Handlers).listOffsets)

// timestampSince maps a negated special timestamp (1 for -1, and so on) to the first request version that supports it.
var timestampSince = [...]int16{1: 1, 2: 1, 3: 7, 4: 8, 5: 9, 6: 11}

// errIsolationLevel is the client's fault, and is not logged: there would be a line for each partition, with a name of any length.
var errIsolationLevel = errors.New("invalid isolation level")

func (h *Handlers) listOffsets(c *server.Ctx, req *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsResponse {
	resp := kmsg.NewPtrListOffsetsResponse()
	resp.Version = req.Version
	allowed, denied := split(req.Topics, func(t *kmsg.ListOffsetsRequestTopic) bool {
		return c.Authorized(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, t.Topic)
	})
	req.Topics = allowed
	view := h.Replicas.View()
	twice := listedTwice(req)
	done := map[protocol.TopicPartition]bool{}
	topicIndex := map[string]int{} // a topic named twice appears once in the response
	for i := range req.Topics {
		t := &req.Topics[i]
		out := kmsg.NewListOffsetsResponseTopic()
		out.Topic = t.Topic
		topic := view.ByName(t.Topic)
		for j := range t.Partitions {
			r := &t.Partitions[j]
			tp := protocol.TopicPartition{Topic: t.Topic, Partition: r.Partition}
			found, err := replica.NotFound, error(nil)
			switch {
			case !replica.ValidIsolationLevel(req.IsolationLevel):
				err = errIsolationLevel
			case twice[tp]:
				if done[tp] {
					continue // duplicate: appears once in the response
				}
				done[tp], err = true, kerr.InvalidRequest
			case unknownTimestamp(r.Timestamp, req.Version):
				err = kerr.UnsupportedVersion
			default:
				found, err = lookUp(topic, r, req)
			}
			out.Partitions = append(out.Partitions, h.listed(tp, found, err, req.Version))
		}
		at, again := topicIndex[t.Topic]
		switch {
		case !replica.ValidIsolationLevel(req.IsolationLevel): // the error response mirrors the topics of the request
			resp.Topics = append(resp.Topics, out)
		case len(out.Partitions) == 0: // a topic without partitions is omitted
		case again:
			resp.Topics[at].Partitions = append(resp.Topics[at].Partitions, out.Partitions...)
		default:
			topicIndex[t.Topic] = len(resp.Topics)
			resp.Topics = append(resp.Topics, out)
		}
	}
	for _, t := range denied {
		out := kmsg.NewListOffsetsResponseTopic()
		out.Topic = t.Topic
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, h.listed(protocol.TopicPartition{Topic: t.Topic, Partition: p.Partition}, replica.NotFound, kerr.TopicAuthorizationFailed, req.Version))
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// listedTwice returns the partitions that a request names more than once, or nil if there are none.
func listedTwice(req *kmsg.ListOffsetsRequest) map[protocol.TopicPartition]bool {
	var twice map[protocol.TopicPartition]bool
	seen := map[protocol.TopicPartition]bool{}
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			tp := protocol.TopicPartition{Topic: t.Topic, Partition: t.Partitions[j].Partition}
			if seen[tp] {
				if twice == nil {
					twice = map[protocol.TopicPartition]bool{}
				}
				twice[tp] = true
			}
			seen[tp] = true
		}
	}
	return twice
}

func unknownTimestamp(ts int64, version int16) bool {
	return ts < 0 && (ts <= -int64(len(timestampSince)) || version < timestampSince[-ts])
}

func lookUp(topic *replica.Topic, r *kmsg.ListOffsetsRequestTopicPartition, req *kmsg.ListOffsetsRequest) (replica.LookupResult, error) {
	p, err := topic.Partition(r.Partition)
	if err != nil {
		return replica.NotFound, err
	}
	l := replica.Lookup{Timestamp: r.Timestamp, LeaderEpoch: -1, NeedLeader: req.ReplicaID != replica.DebuggingID,
		Client: req.ReplicaID == replica.ConsumerID, Bound: replica.HighWatermark}
	if req.Version >= 4 {
		l.LeaderEpoch = r.CurrentLeaderEpoch
	}
	if req.IsolationLevel == 1 {
		l.Bound = replica.LastStable
	}
	return p.OffsetFor(l)
}

func (h *Handlers) listed(tp protocol.TopicPartition, found replica.LookupResult, err error, version int16) kmsg.ListOffsetsResponseTopicPartition {
	out := kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition = tp.Partition
	out.Timestamp, out.Offset, out.LeaderEpoch = found.Timestamp, found.Offset, found.Epoch
	if errors.Is(err, errIsolationLevel) {
		out.ErrorCode = kerr.UnknownServerError.Code
		return out
	}
	out.ErrorCode = replica.ErrorCode(&h.Log, err, "failed to list offsets", tp)
	if out.ErrorCode == kerr.OffsetNotAvailable.Code && version < 5 {
		out.ErrorCode = kerr.LeaderNotAvailable.Code
	}
	return out
}
