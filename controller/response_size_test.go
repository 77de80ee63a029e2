package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/cost"
)

func TestRequestsThatMultiplyNamesAreRejectedWhole(t *testing.T) {
	c := newCluster(t).brokers(1)
	c.createTopic("a", 1, 1)
	for i := range 100 {
		c.createACLs(entry(func(a *kmsg.CreateACLsRequestCreation) { a.ResourceName = fmt.Sprint(i) }))
	}
	ask := func(req kmsg.Request) (resp kmsg.Response) {
		cost.Bounded(t, 0, 4<<20, func() {
			d := decide(&c.state, Call{MaxResponseBytes: 100_000}, req)
			require.Empty(t, d.Records)
			resp = d.Reply
		})
		return resp
	}
	long := strings.Repeat("n", 32_000)
	elect := func(topic string, n int) kmsg.ElectLeadersResponseTopicPartition {
		req := &kmsg.ElectLeadersRequest{Topics: []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: make([]int32, n)}}}
		return ask(req).(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0]
	}
	require.Equal(t, "No such topic as "+long, *elect(long, 2).ErrorMessage)
	require.Equal(t, kerr.ElectionNotNeeded.Code, elect("a", 2000).ErrorCode)
	require.Equal(t, kerr.InvalidRequest.Code, elect(long, 2000).ErrorCode)

	reassign := &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: long, Partitions: make([]kmsg.AlterPartitionAssignmentsRequestTopicPartition, 2000)}}}
	require.Equal(t, kerr.InvalidRequest.Code, ask(reassign).(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode)

	create := &kmsg.CreateTopicsRequest{Version: 7, ValidateOnly: true}
	for i := range 100 {
		create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: strings.Repeat("t", i+1), NumPartitions: 1, ReplicationFactor: 1})
	}
	require.Equal(t, kerr.InvalidRequest.Code, ask(create).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
	create.Topics = create.Topics[:5]
	require.NotEmpty(t, ask(create).(*kmsg.CreateTopicsResponse).Topics[0].Configs)

	filters := slices.Repeat([]kmsg.DeleteACLsRequestFilter{anyACL(func(*kmsg.DeleteACLsRequestFilter) {})}, 1000)
	require.Equal(t, kerr.InvalidRequest.Code, ask(&kmsg.DeleteACLsRequest{Filters: filters}).(*kmsg.DeleteACLsResponse).Results[0].ErrorCode)
	require.Len(t, decide(&c.state, Call{MaxResponseBytes: 100_000}, &kmsg.DeleteACLsRequest{Filters: filters[:2]}).Records, 100)
}
