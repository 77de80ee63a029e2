package api

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/coordinator/sharestate"
	"github.com/dohle-io/dohle/protocol"
)

// stateTopic is a topic in a request to the share coordinator, or in its response.
type stateTopic struct {
	id         protocol.UUID
	partitions []sharestate.Partition
}

// A request to the share coordinator may cost as much memory and log as a response. Each partition that it names counts as
// statePartitionBytes and the group id, which is in the key of its record.
const statePartitionBytes = 256

// checkShareState returns an error if the client lacks CLUSTER_ACTION on the cluster, or if the request names more
// partitions than fit into the largest response that the client may get.
func checkShareState(c *server.Ctx, group string, topics []stateTopic) error {
	if !c.AuthorizedOnCluster(kmsg.ACLOperationClusterAction) {
		return kerr.ClusterAuthorizationFailed
	}
	maxPartitions := c.MaxResponseBytes() / (statePartitionBytes + len(group))
	for _, t := range topics {
		if maxPartitions -= len(t.partitions); maxPartitions < 0 {
			return protocol.Errorf(kerr.InvalidRequest, "Too many partitions.")
		}
	}
	return nil
}

// askShareState executes a request to the share coordinator and returns the topics of the response. As in Kafka, there
// are none if the request has no group or an empty topic, and a partition that is named twice appears once.
func (h *Handlers) askShareState(c *server.Ctx, op *sharestate.Operation, group string, topics []stateTopic) []stateTopic {
	if err := checkShareState(c, group, topics); err != nil {
		for _, t := range topics {
			for i := range t.partitions {
				t.partitions[i].Err = err
			}
		}
		return topics
	}
	var all []sharestate.Partition
	for _, t := range topics {
		if group == "" || len(t.partitions) == 0 && op != sharestate.Initialize {
			return nil
		}
		all = append(all, t.partitions...)
	}
	h.ShareCoordinator.Do(c.Park(), op, group, all)

	order := func(a, b sharestate.Partition) int {
		return cmp.Or(a.Topic.Compare(b.Topic), cmp.Compare(a.Index, b.Index))
	}
	slices.Reverse(all) // so that the last result of a duplicate partition is kept
	slices.SortStableFunc(all, order)
	all = slices.CompactFunc(all, func(a, b sharestate.Partition) bool { return order(a, b) == 0 })
	topics = topics[:0]
	for id, partitions := range sharestate.ByTopic(all) {
		topics = append(topics, stateTopic{id, partitions})
	}
	return topics
}
