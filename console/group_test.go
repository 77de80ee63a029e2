package console

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator/group"
	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/protocol"
)

func TestAGroupSaysWhatItWaitsForAndWhy(t *testing.T) {
	now := time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)
	g := &groupRow{Members: []member{{ID: "a-1111", ClientID: "biller", Host: "/10.0.0.1"}, {ID: "b-2222", ClientID: "biller", Host: "/10.0.0.2"}}}
	soon := now.Add(4 * time.Second)
	for _, c := range []struct {
		waits []group.Wait
		want  string
	}{
		{[]group.Wait{{For: membership.WaitRebalance, Until: soon}, {For: membership.WaitJoin, Member: "a-1111", Until: soon}},
			"The group is rebalancing, and biller …2222 at 10.0.0.2 has not rejoined. It rejoins at its next poll(); it may still be processing the records of the previous one. The group waits at most another 4 s."},
		{[]group.Wait{{For: membership.WaitRebalance}, {For: membership.WaitJoin, Member: "a-1111"}, {For: membership.WaitJoin, Member: "b-2222"}},
			"The group is rebalancing, and waits briefly for more members to join."},
		{[]group.Wait{{For: membership.WaitRevoke, Member: "a-1111", Until: soon}},
			"biller …1111 at 10.0.0.1 must revoke partitions so that other members can take them. It does so at its next poll(). The group waits at most another 4 s."},
	} {
		require.Equal(t, []string{c.want}, g.explain(c.waits, now))
	}
	require.Empty(t, g.explain(nil, now))
}

func TestThePageNamesTheMemberThatKeepsTheOthersWaiting(t *testing.T) {
	r := start(t, 1)
	r.topic("orders", 2, 1)
	r.write(r.client(), recordOf("orders", 0, "", "x"))
	join := func(name string) *kgo.Client {
		return r.client(kgo.ClientID(name), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.BlockRebalanceOnPoll(), kgo.HeartbeatInterval(100*time.Millisecond),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Balancers(kgo.RangeBalancer()))
	}
	busy := join("busy")
	require.NoError(t, busy.PollFetches(t.Context()).Err()) // it works on the record now, and allows no rebalance meanwhile
	join("second")
	r.until(func() bool {
		waits := r.brokers[0].Groups().Waits()
		return len(waits) > 1 && waits[0].For == membership.WaitRebalance
	})
	require.Contains(t, r.read("/group?id=billing"), "The group is rebalancing, and busy at 127.0.0.1 has not rejoined.")
	busy.AllowRebalance()
}

func TestGroupsOfTheConsumerProtocolAreShownToo(t *testing.T) {
	r := start(t, 1)
	r.topic("orders", 2, 1)
	client := r.client(kgo.ClientID("biller"))
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group, join.MemberID, join.RebalanceTimeoutMillis = "billing", "a-member", 30_000
	join.SubscribedTopicNames, join.Topics = []string{"orders"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for len(r.brokers[0].Groups().Claims("billing")) == 0 || len(r.brokers[0].Groups().Claims("billing")[0].Partitions) == 0 {
		resp, err := join.RequestWith(t.Context(), client)
		require.NoError(t, err)
		if kerr.IsRetriable(kerr.ErrorForCode(resp.ErrorCode)) { // the coordinator is still loading
			continue
		}
		require.Zero(t, resp.ErrorCode)
		join.MemberEpoch = resp.MemberEpoch
		join.SubscribedTopicNames, join.Topics = nil, nil
	}
	page := r.read("/group?id=billing")
	require.Contains(t, page, "Stable, 1 member")
	require.Contains(t, page, "orders-0 0 none 0 biller orders-1 0 none 0 biller")
	require.Contains(t, page, "biller 127.0.0.1 2 a-member")
}

func TestAShareGroupShowsItsStartOffsetsAndAllReaders(t *testing.T) {
	r := start(t, 1)
	r.topic("orders", 1, 1)
	r.write(r.client(), recordOf("orders", 0, "", "x"), recordOf("orders", 0, "", "y"), recordOf("orders", 0, "", "z"))
	alter := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "billing", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "orders", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 1}}}}}
	client := r.client()
	r.until(func() bool {
		resp, err := alter.RequestWith(t.Context(), client)
		return err == nil && resp.ErrorCode == 0
	})
	for _, name := range []string{"one", "two"} {
		join := &kmsg.ShareGroupHeartbeatRequest{GroupID: "billing", MemberID: name, SubscribedTopicNames: []string{"orders"}}
		_, err := join.RequestWith(t.Context(), r.client(kgo.ClientID(name)))
		require.NoError(t, err)
	}
	page := r.read("/group?id=billing")
	require.Contains(t, page, "Stable, 2 members, lag 2")
	require.Contains(t, page, "Start offset End offset Assigned to orders-0 2 1 3 one, two")

	require.NotContains(t, r.read("/"), "dead letters")
	_, err := client.Request(t.Context(), &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "billing",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "errors.deadletterqueue.topic.name", Value: new("dlq.orders")}}}}})
	require.NoError(t, err)
	require.Contains(t, r.read("/"), "To get them, create topic dlq.orders")
}

func TestAStreamsGroupShowsWhatItsTasksRead(t *testing.T) {
	r := start(t, 1)
	r.topic("orders", 2, 1)
	client, none := r.client(kgo.ClientID("biller")), []kmsg.TaskIDs{}
	join := &kmsg.StreamsGroupHeartbeatRequest{Group: "billing", MemberID: "a-member", RebalanceTimeoutMillis: 30_000, ProcessID: new("p"),
		ActiveTasks: none, StandbyTasks: none, WarmupTasks: none, Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"orders"}}}}}
	r.until(func() bool {
		client.Request(t.Context(), &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"billing"}})
		resp, err := join.RequestWith(t.Context(), client.SeedBrokers()[0]) // franz-go cannot route it
		return err == nil && len(resp.ActiveTasks) > 0
	})
	require.Contains(t, r.read("/group?id=billing"), "orders-0 0 none 0 biller orders-1 0 none 0 biller")
	require.NotContains(t, r.read("/"), "gets no tasks")

	join.Group, join.Topology.Subtopologies[0].SourceTopics = "lacking", []string{"missing"}
	r.until(func() bool {
		resp, err := join.RequestWith(t.Context(), client.SeedBrokers()[0])
		return err == nil && resp.ErrorCode == 0
	})
	require.Contains(t, r.read("/"), "Streams group lacking gets no tasks")
}

func TestManyGroupsOfALargeTopicCostBoundedMemory(t *testing.T) {
	r := start(t, 1)
	r.topic("orders", 10, 1)
	g := &groupRow{Offsets: []progress{{TopicPartition: protocol.TopicPartition{Topic: "orders", Partition: 3}, Committed: 5}}}
	require.Equal(t, 4, g.addUncommitted(r.brokers[0].Image(), 4))
	require.Len(t, g.Offsets, 5)
	require.Equal(t, 1, g.Unknown, "the lag is shown as a part")
	g = &groupRow{Offsets: g.Offsets[3:4]}
	require.Equal(t, 9, g.addUncommitted(r.brokers[0].Image(), 9))
	require.Zero(t, g.Unknown)
}
