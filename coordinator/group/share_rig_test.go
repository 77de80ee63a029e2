package group

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/coordinator/group/share"
	"github.com/dohle-io/dohle/coordinator/sharestate"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/protocol"
)

// hardShare returns the persisted state of a share group as text.
func hardShare(g *share.Group) string {
	text := fmt.Sprint("share ", g.Epoch, g.MetadataHash, g.TargetEpoch, g.TargetAt, g.Target, g.Topics, reflect.ValueOf(g).Elem().FieldByName("ledger"))
	for _, m := range g.MembersWith(nil) {
		text += fmt.Sprint("\n  ", m.ID, m.Epoch, m.Previous, m.Client, m.Topics, m.Assigned)
	}
	return text
}

// shareStates is a share coordinator in memory. Partitions are named "group topic-0".
type shareStates struct {
	sharestate.Persister
	before, after func(name string, p sharestate.Partition) error // may delay or fail a change, before or after it is stored
	summarized    atomic.Int32

	mu     sync.Mutex
	stored map[string]sharestate.Partition
}

func works(string, sharestate.Partition) error { return nil }

func shareName(group string, topic protocol.UUID, index int32) string {
	name, _, _ := strings.Cut(string(topic[:]), "\x00")
	return fmt.Sprintf("%s %s-%d", group, name, index)
}

func (s *shareStates) change(group string, list []sharestate.Partition, do func(name string, p sharestate.Partition)) {
	for i, p := range list {
		name := shareName(group, p.Topic, p.Index)
		if list[i].Err = s.before(name, p); list[i].Err == nil {
			s.mu.Lock()
			do(name, p)
			s.mu.Unlock()
			list[i].Err = s.after(name, p)
		}
	}
}

func (s *shareStates) Initialize(_ context.Context, group string, list []sharestate.Partition) {
	s.change(group, list, func(name string, p sharestate.Partition) { s.stored[name] = p })
}

func (s *shareStates) Delete(_ context.Context, group string, list []sharestate.Partition) {
	s.change(group, list, func(name string, _ sharestate.Partition) { delete(s.stored, name) })
}

func (s *shareStates) Summarize(_ context.Context, group string, list []sharestate.Partition) {
	for i, p := range list {
		list[i] = s.all()[shareName(group, p.Topic, p.Index)]
		s.summarized.Add(1)
	}
}

func (s *shareStates) all() map[string]sharestate.Partition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.stored)
}

// shareStorm is a storm whose coordinator has a share coordinator.
type shareStorm struct {
	*storm
	states *shareStates
}

// newShareStorm returns a running coordinator that knows topic t with two partitions, and leads nothing yet.
func newShareStorm(t *testing.T, seed uint64, properties map[string]string) shareStorm {
	s := shareStorm{newStorm(t, seed), &shareStates{before: works, after: works, stored: map[string]sharestate.Partition{}}}
	values := map[string]string{"offsets.topic.num.partitions": "1", "group.share.assignment.interval.ms": "0"}
	maps.Copy(values, properties)
	s.c = New(Options{Clocks: clock.System(), Environment: *newRig(t, values).env, Persister: s.states})
	var running sync.WaitGroup
	running.Go(func() { _ = s.c.Run(t.Context()) })
	t.Cleanup(running.Wait)
	s.publish(map[string]int32{"t": 2}, nil)
	return s
}

func (s shareStorm) alter(group string, start int64) *kmsg.AlterShareGroupOffsetsResponse {
	return s.c.Shares().AlterOffsets(s.t.Context(), Caller{}, &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: 0, StartOffset: start}, {Partition: 1, StartOffset: start}}}}})
}

func (s shareStorm) deleteOffsets(group string) *kmsg.DeleteShareGroupOffsetsResponse {
	return s.c.Shares().DeleteOffsets(s.t.Context(), Caller{}, &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "t"}}})
}

func (s shareStorm) deleteGroup(group string) error {
	return kerr.ErrorForCode(s.c.DeleteGroups(s.t.Context(), Caller{}, &kmsg.DeleteGroupsRequest{Groups: []string{group}}).Groups[0].ErrorCode)
}

// shareClient is a member of a share group.
type shareClient struct {
	s        shareStorm
	req      kmsg.ShareGroupHeartbeatRequest
	has      []string
	interval time.Duration
}

func (s shareStorm) client(group, id string, topics ...string) *shareClient {
	return &shareClient{s: s, req: kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: id, SubscribedTopicNames: topics}}
}

func (c *shareClient) beat() error {
	resp := c.s.c.Shares().Heartbeat(c.s.t.Context(), Caller{ClientID: "client"}, &c.req)
	if resp.Assignment != nil {
		c.req.MemberEpoch, c.interval, c.has = resp.MemberEpoch, membership.Millis(resp.HeartbeatIntervalMillis), nil
		for _, t := range resp.Assignment.TopicPartitions {
			for _, p := range t.Partitions {
				c.has = append(c.has, shareName(c.req.GroupID, t.TopicID, p))
			}
		}
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// gets sends a heartbeat, checks the member's partitions, and lets the background work go as far as it can.
func (c *shareClient) gets(partitions ...string) {
	c.s.t.Helper()
	require.NoError(c.s.t, c.beat())
	require.Equal(c.s.t, partitions, c.has)
	synctest.Wait()
}

func (c *shareClient) leave() error {
	c.req.MemberEpoch = epochLeave
	return c.beat()
}
