package group

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/coordinator/group/record"
	"github.com/dohle-io/dohle/protocol"
)

// hardConsumer returns the group's persisted state as text, to compare it with the state after a replay of the log.
func hardConsumer(g *consumerGroup) string {
	var b strings.Builder
	fmt.Fprintf(&b, "consumer epoch=%d hash=%d target=%d@%d old=%v state=%s\n", g.Epoch, g.MetadataHash, g.TargetEpoch, g.TargetAt, g.OldMetadata, g.StateName())
	for _, id := range sortedKeys(g.Members) {
		m := g.Members[id]
		fmt.Fprintf(&b, "  member %s %d/%d state=%d instance=%s rack=%s %dms %s%s topics=%q regex=%q assignor=%s has=%v revokes=%v classic=%+v\n", id, m.Epoch, m.Previous, m.State,
			text(m.Instance), text(m.Rack), m.RebalanceMs, m.Client, m.Host, m.Topics, m.Details.Pattern(), text(m.Details.Assignor), m.Assigned, m.Revoking, m.Details.Classic)
	}
	for _, id := range sortedKeys(g.Target) {
		fmt.Fprintf(&b, "  target %s %v\n", id, g.Target[id])
	}
	for _, p := range sortedKeys(g.Resolved) {
		fmt.Fprintf(&b, "  regex %s %+v\n", p, *g.Resolved[p])
	}
	fmt.Fprintf(&b, "  derived %v %v %v %v %d %v %v", g.Instances, g.Topics, g.Patterns, g.Assignors, g.Classics, g.Protocols, g.Owners)
	return b.String()
}

func text(s *string) string {
	if s == nil {
		return "-"
	}
	return *s
}

// consumerClient is a client of the consumer protocol with the state from its last responses.
type consumerClient struct {
	r                 *rig
	group, id         string
	instance          *string
	topics            []string
	regex             *string
	assignor          *string
	timeoutMs         int32
	epoch             int32
	version           int16
	has               map[partitionID]bool
	pendingAssignment bool // a response contained an assignment that is not applied yet
	next              []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic
	interval          int32
	by                Caller
}

func (r *rig) consumer(group, id string, topics ...string) *consumerClient {
	return &consumerClient{r: r, group: group, id: id, topics: topics, timeoutMs: 300_000, version: 1, has: map[partitionID]bool{},
		by: Caller{ClientID: "client", Host: "/127.0.0.1"}}
}

func (c *consumerClient) request() *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = c.version, c.group, c.id, c.epoch, c.instance
	req.RebalanceTimeoutMillis = -1
	if c.epoch == 0 {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.SubscribedTopicRegex, req.ServerAssignor = c.timeoutMs, c.topics, c.regex, c.assignor
		if c.topics == nil && c.regex == nil {
			req.SubscribedTopicNames = []string{}
		}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		return req
	}
	req.Topics = c.owned()
	return req
}

func (c *consumerClient) owned() []kmsg.ConsumerGroupHeartbeatRequestTopic {
	var parts []membership.CurrentTopic[protocol.UUID]
	for p := range c.has {
		parts = append(parts, membership.NewCurrentTopic(p.topic, []int32{p.partition}, nil, 0))
	}
	list := []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, t := range membership.NewCurrentAssignment(parts) {
		list = append(list, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.Topic, Partitions: t.Partitions})
	}
	return list
}

// beat sends a heartbeat, which must succeed, and applies the response. The client revokes partitions at once.
func (c *consumerClient) beat() *kmsg.ConsumerGroupHeartbeatResponse {
	c.r.t.Helper()
	resp := c.send(c.request())
	require.Zero(c.r.t, resp.ErrorCode, "%s: %s", c.id, text(resp.ErrorMessage))
	c.take(resp)
	c.adopt()
	return resp
}

// take stores a response; adopt applies its assignment.
func (c *consumerClient) take(resp *kmsg.ConsumerGroupHeartbeatResponse) {
	c.epoch, c.interval = resp.MemberEpoch, resp.HeartbeatIntervalMillis
	if resp.MemberID != nil {
		c.id = *resp.MemberID
	}
	if resp.Assignment != nil {
		c.pendingAssignment, c.next = true, resp.Assignment.Topics
	}
}

func (c *consumerClient) adopt() {
	if !c.pendingAssignment {
		return
	}
	c.pendingAssignment, c.has = false, map[partitionID]bool{}
	for _, t := range c.next {
		for _, p := range t.Partitions {
			c.has[partitionID{t.TopicID, p}] = true
		}
	}
}

func (c *consumerClient) send(req *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	c.r.t.Helper()
	return c.r.beat(c.by, req)
}

func (r *rig) beat(by Caller, req *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	r.t.Helper()
	if err := checkConsumerHeartbeat(req, []string{"uniform", "range"}); err != nil {
		return heartbeatErrorResponse(req, err)
	}
	c := r.ask(func(s *State, t coordinator.Turn) coordinator.Result {
		return s.consumerHeartbeat(t, by, req)
	})
	require.NotNil(r.t, c.resp, "a heartbeat waits")
	return c.resp.(*kmsg.ConsumerGroupHeartbeatResponse)
}

// mustFail sends a request that must fail, and returns the error.
func (c *consumerClient) mustFail(change func(*kmsg.ConsumerGroupHeartbeatRequest)) (code int16, message string) {
	c.r.t.Helper()
	req := c.request()
	if change != nil {
		change(req)
	}
	before, records := c.r.state.hard(), len(c.r.log)
	resp := c.send(req)
	require.NotZero(c.r.t, resp.ErrorCode)
	require.Equal(c.r.t, before, c.r.state.hard(), "a rejected request changed something")
	require.Len(c.r.t, c.r.log, records)
	return resp.ErrorCode, text(resp.ErrorMessage)
}

func (c *consumerClient) leave() *kmsg.ConsumerGroupHeartbeatResponse {
	c.r.t.Helper()
	req := c.request()
	req.MemberEpoch, req.SubscribedTopicNames = epochLeave, nil
	resp := c.send(req)
	require.Zero(c.r.t, resp.ErrorCode, text(resp.ErrorMessage))
	c.has = map[partitionID]bool{}
	return resp
}

// holds returns a member's partitions as "a0 a1 b0".
func (c *consumerClient) holds() string {
	var list []string
	for p := range c.has {
		name, _, _ := strings.Cut(string(p.topic[:]), "\x00")
		list = append(list, fmt.Sprintf("%s%d", name, p.partition))
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

// settle848 sends heartbeats of all members in turn, one second apart, until nothing changes.
func (r *rig) settle848(members ...*consumerClient) {
	r.t.Helper()
	for range 50 {
		before := len(r.log)
		for _, m := range members {
			m.beat()
		}
		r.advance(time.Second)
		if len(r.log) == before {
			return
		}
	}
	r.t.Fatal("the group does not settle")
}

// trace returns the records written since an offset of the log.
func (r *rig) trace(from int) []string {
	r.t.Helper()
	var out []string
	for _, l := range r.log[from:] {
		rec, err := record.Decode(l.record.Key, l.record.Value)
		require.NoError(r.t, err)
		out = append(out, describeRecord(rec))
	}
	return out
}

func describeRecord(rec record.Record) string {
	kind := strings.ToLower(strings.TrimPrefix(record.TypeName(rec.Type), "CONSUMER_GROUP_"))
	who := ""
	switch k := rec.Key.(type) {
	case *record.ConsumerGroupMemberMetadataKey:
		who = " " + k.MemberId
	case *record.ConsumerGroupTargetAssignmentMemberKey:
		who = " " + k.MemberId
	case *record.ConsumerGroupCurrentMemberAssignmentKey:
		who = " " + k.MemberId
	case *record.ConsumerGroupRegularExpressionKey:
		who = " " + k.RegularExpression
	}
	what := " -"
	switch v := rec.Value.(type) {
	case *record.ConsumerGroupMetadataValue:
		what = fmt.Sprintf(" epoch %d", v.Epoch)
	case *record.ConsumerGroupTargetAssignmentMetadataValue:
		what = fmt.Sprintf(" epoch %d", v.AssignmentEpoch)
	case *record.ConsumerGroupMemberMetadataValue:
		what = fmt.Sprintf(" %v", v.SubscribedTopicNames)
		if v.SubscribedTopicRegex != nil && *v.SubscribedTopicRegex != "" {
			what += " /" + *v.SubscribedTopicRegex + "/"
		}
		if v.ClassicMemberMetadata != nil {
			what += " classic"
		}
	case *record.ConsumerGroupTargetAssignmentMemberValue:
		what = ""
		for _, t := range v.TopicPartitions {
			name, _, _ := strings.Cut(string(t.TopicId[:]), "\x00")
			what += fmt.Sprintf(" %s%v", name, t.Partitions)
		}
	case *record.ConsumerGroupCurrentMemberAssignmentValue:
		what = fmt.Sprintf(" %d/%d state %d", v.MemberEpoch, v.PreviousMemberEpoch, v.State)
		for i, list := range [][]record.ConsumerGroupCurrentMemberAssignmentValueTopicPartitions{v.AssignedPartitions, v.PartitionsPendingRevocation} {
			for _, t := range list {
				name, _, _ := strings.Cut(string(t.TopicId[:]), "\x00")
				what += fmt.Sprintf("%s%s%v@%v", []string{" ", " revoke "}[i], name, t.Partitions, t.AssignmentEpochs)
			}
		}
	case *record.ConsumerGroupRegularExpressionValue:
		what = fmt.Sprintf(" %v", v.Topics)
	}
	return kind + who + what
}

func newConsumerRig(t *testing.T, properties map[string]string) *rig {
	t.Helper()
	r := newRig(t, properties)
	r.topics(map[string]int32{"a": 4})
	return r
}

func resultOf(records ...coordinator.Record) coordinator.Result {
	return coordinator.Result{Records: records}
}
