package compat

import (
	"fmt"
	"reflect"
	"regexp"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamsGroup makes a streams group with one stateful task. join adds a member, and returns its next heartbeat and its last answer.
func (b *dynamicBroker) streamsGroup() (r rpc, join func(member string) (*kmsg.StreamsGroupHeartbeatRequest, *kmsg.StreamsGroupHeartbeatResponse)) {
	s := subtopology{SourceTopics: []string{b.topicOf()}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: b.topicOf()}}}
	group := b.groupOf()
	r = streamsRPC(b.t, b.n, group)
	return r, func(member string) (*kmsg.StreamsGroupHeartbeatRequest, *kmsg.StreamsGroupHeartbeatResponse) {
		req := streamsJoin(group, member, member, s)
		return req, r.beatUntilCreated(req)
	}
}

// toldToThread shows a field of the answer to a new member.
func toldToThread(field string) func(*dynamicBroker) string {
	return func(b *dynamicBroker) string {
		_, join := b.streamsGroup()
		_, resp := join("a")
		return fmt.Sprint(reflect.ValueOf(*resp).FieldByName(field))
	}
}

func silentThread(b *dynamicBroker) string {
	r, join := b.streamsGroup()
	next, _ := join("a")
	time.Sleep(moment)
	return codeName(r.beatUntilCreated(next).ErrorCode)
}

// secondThread shows how the status of a group's second member begins, or else its tasks.
func secondThread(b *dynamicBroker) string {
	_, join := b.streamsGroup()
	join("a")
	_, resp := join("b")
	if len(resp.Status) > 0 {
		return regexp.MustCompile(` (due|for) .*`).ReplaceAllString(resp.Status[0].StatusDetail, "")
	}
	return either(len(resp.StandbyTasks) > 0, "a standby task", "no task")
}
