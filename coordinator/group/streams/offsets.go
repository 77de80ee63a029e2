package streams

import (
	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/coordinator/group/streams/task"
	"github.com/dohle-io/dohle/protocol"
)

// SubscribedTo reports whether the group has members, and its topology reads the topic.
func (g *Group) SubscribedTo(topic string) bool {
	if g.Empty() || g.topology == nil {
		return false
	}
	_, ok := g.topology.Reader(topic)
	return ok
}

// CheckCommitPartition allows a member with an old epoch to commit for tasks that it has run since that epoch or longer.
func (g *Group) CheckCommitPartition(c membership.OffsetSender, topic string, _ protocol.UUID, partition int32) error {
	if !g.SubscribedTo(topic) {
		return g.CheckHeld(c, task.Key{}, -1) // no member has such a task
	}
	reader, _ := g.topology.Reader(topic)
	return g.CheckHeld(c, task.Active.Of(reader), partition)
}
