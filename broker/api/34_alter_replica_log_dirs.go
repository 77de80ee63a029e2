package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/protocol"
)

// AlterReplicaLogDirs, v1-2. Moves replicas of this broker to other log directories (KIP-113). The response only
// confirms that a move has begun; DescribeLogDirs shows its progress.
//
// Versions:  2 flexible
// Errors:    INVALID_TOPIC_EXCEPTION, LOG_DIR_NOT_FOUND, KAFKA_STORAGE_ERROR, INVALID_REPLICA_ASSIGNMENT (cordoned),
// REPLICA_NOT_AVAILABLE and UNKNOWN_TOPIC_OR_PARTITION (if the replica is assigned to this broker later, it is created in that
// directory)
// Needs:     ALTER on CLUSTER
// Differs from Kafka: topics and partitions are returned in request order.
var alterReplicaLogDirs = define(1, 2, OnBroker, (*Handlers).alterReplicaLogDirs).needs(kmsg.ACLOperationAlter).writesLogs()

func (h *Handlers) alterReplicaLogDirs(_ *server.Ctx, req *kmsg.AlterReplicaLogDirsRequest) *kmsg.AlterReplicaLogDirsResponse {
	resp := req.ResponseKind().(*kmsg.AlterReplicaLogDirsResponse)
	dirs := map[protocol.TopicPartition]string{} // if a partition is listed twice, its last directory is used
	var order []protocol.TopicPartition
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			for _, i := range t.Partitions {
				tp := protocol.TopicPartition{Topic: t.Topic, Partition: i}
				if _, twice := dirs[tp]; !twice {
					order = append(order, tp)
				}
				dirs[tp] = d.Dir
			}
		}
	}
	indexes := map[string]int{}
	for _, tp := range order {
		at, ok := indexes[tp.Topic]
		if !ok {
			t := kmsg.NewAlterReplicaLogDirsResponseTopic()
			t.Topic = tp.Topic
			at = len(resp.Topics)
			indexes[tp.Topic], resp.Topics = at, append(resp.Topics, t)
		}
		p := kmsg.NewAlterReplicaLogDirsResponseTopicPartition()
		p.Partition = tp.Partition
		p.ErrorCode = replica.ErrorCode(&h.Log, h.Replicas.MoveTo(tp, dirs[tp]), "failed to move replica to another log directory", tp)
		resp.Topics[at].Partitions = append(resp.Topics[at].Partitions, p)
	}
	return resp
}
