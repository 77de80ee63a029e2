package testapi

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dohle-io/dohle/coordinator/group"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
)

// Group is the state of a group.
type Group struct {
	State   string   `json:"state" about:"Kafka's name, such as Stable or PreparingRebalance; Dead if the group does not exist"`
	Members []string `json:"members" about:"the member ids, sorted"`
	Waits   []string `json:"waits" about:"the group's pending timeouts, the earliest first; for error messages"`
}

type groupName struct {
	Group string `json:"group" required:"true" about:"group.id"`
}

func (c *Control) describeGroup(_ context.Context, p groupName) (Group, error) {
	return c.group(p.Group), nil
}

func (c *Control) group(name string) Group {
	if coordinator := c.groupsOf(name); coordinator != nil {
		if snap, ok := coordinator.Snapshot(name); ok {
			g := Group{State: snap.State, Members: snap.Members}
			for _, d := range snap.Deadlines {
				g.Waits = append(g.Waits, describe(d))
			}
			return g
		}
	}
	return Group{State: "Dead"}
}

// groupsOf returns the coordinator of a group; nil if there is none.
func (c *Control) groupsOf(name string) *group.Coordinator {
	brokers := c.running()
	if len(brokers) == 0 {
		return nil
	}
	leader := c.leader(protocol.TopicPartition{Topic: protocol.ConsumerOffsetsTopic, Partition: brokers[0].Groups().PartitionFor(name)})
	if leader == nil {
		return nil
	}
	return leader.Groups()
}

func describe(d group.Deadline) string {
	text := d.What + " at " + d.At.Format(time.RFC3339Nano)
	if d.Member != "" {
		text = d.Member + ": " + text
	}
	return text
}

type groupWait struct {
	Group   string `json:"group" required:"true" about:"group.id"`
	Members int    `json:"members,omitzero" default:"1" about:"number of members that it must have"`
	waitTimeout
}

type groupStable struct {
	Members []string `json:"members" about:"the member ids, sorted"`
}

func (c *Control) waitGroupStable(ctx context.Context, p groupWait) (r groupStable, err error) {
	err = c.within(ctx, p.waitTimeout, func() string {
		what, members := c.unstable(p.Group, p.Members)
		r.Members = members
		return what
	})
	return r, err
}

// unstable returns the reason why a group is not stable with the given number of members. If it is, it returns "" and the
// member ids.
func (c *Control) unstable(name string, members int) (why string, ids []string) {
	g := c.group(name)
	if g.State == "Stable" && len(g.Members) == members {
		return "", g.Members
	}
	if g.State == "Dead" {
		return fmt.Sprintf("group %s does not exist", name), nil
	}
	why = fmt.Sprintf("group %s is not stable with %d members: it is %s with %d", name, members, g.State, len(g.Members))
	if len(g.Waits) > 0 {
		why += " (" + strings.Join(g.Waits, ", ") + ")"
	}
	return why, nil
}

type lagWait struct {
	Group  string   `json:"group" required:"true" about:"group.id"`
	Topics []string `json:"topics,omitzero" about:"only these topics; default: all that the group reads"`
	waitTimeout
}

func (c *Control) waitGroupCaughtUp(ctx context.Context, p lagWait) (none, error) {
	return none{}, c.within(ctx, p.waitTimeout, func() string { return c.lag(p.Group, p.Topics) })
}

// lag describes a partition in which a group has lag; "" if there is none. Without topics it checks all that the group reads.
func (c *Control) lag(name string, topics []string) string {
	var committed map[protocol.TopicPartition]int64
	var claims []group.Claim
	state := c.group(name) // read before the claims, so that a member that joins in between is in claims
	if coordinator := c.groupsOf(name); coordinator != nil {
		claims, committed = coordinator.Claims(name), coordinator.Committed(name)
	}
	img := c.image()
	if len(topics) == 0 {
		unknown := func(c group.Claim) bool { return len(c.Topics)+len(c.Partitions) == 0 } // a regular expression, until it is resolved
		if state.State != "Stable" && (len(claims) < len(state.Members) || slices.ContainsFunc(claims, unknown)) {
			return fmt.Sprintf("group %s is %s, and its subscription is not known yet", name, state.State)
		}
		topics = slices.DeleteFunc(group.TopicsRead(committed, claims), func(topic string) bool { return img.Topics.ByName(topic) == nil })
	}
	if len(topics) == 0 {
		return fmt.Sprintf("group %s does not exist, or it subscribes to no existing topic and has committed no offset", name)
	}
	for _, topic := range topics {
		known := img.Topics.ByName(topic)
		if known == nil {
			return fmt.Sprintf("there is no topic %s", topic)
		}
		for i := range known.Partitions {
			tp := protocol.TopicPartition{Topic: topic, Partition: int32(i)}
			log := c.log(tp)
			if log == nil {
				return fmt.Sprintf("partition %s has no leader", tp)
			}
			at, ok := committed[tp]
			o := log.Offsets()
			if nothingToRead(log, o.HighWatermark-group.Lag(at, o.Start, o.HighWatermark), o.HighWatermark) {
				continue
			}
			if !ok {
				return fmt.Sprintf("group %s has committed no offset of %s, which ends at %d", name, tp, o.HighWatermark)
			}
			return fmt.Sprintf("group %s has committed offset %d of %s, which ends at %d", name, at, tp, o.HighWatermark)
		}
	}
	return ""
}

// log returns the log of a partition at its leader; nil if it has none.
func (c *Control) log(tp protocol.TopicPartition) *storage.Log {
	if leader := c.leader(tp); leader != nil {
		log, _ := leader.Store().Log(tp)
		return log
	}
	return nil
}

// nothingToRead reports whether the offsets [from, to) of a log hold only aborted batches and transaction markers. These do not
// count as lag: read_committed consumers never see them, and some commit only the offset of their last record plus one.
func nothingToRead(log *storage.Log, from, to int64) bool {
	aborted, err := log.AbortedTransactions(from, to)
	if err != nil {
		return false
	}
	for from < to {
		bytes, err := log.ReadBytes(from, 1, to)
		if err != nil {
			return false
		}
		batch, _, err := record.Next(bytes)
		if err != nil || !batch.IsControl() && !slices.ContainsFunc(aborted, func(a storage.AbortedTxn) bool {
			return batch.IsTransactional() && a.ProducerID == batch.ProducerID() && a.FirstOffset <= batch.BaseOffset() && batch.BaseOffset() <= a.LastOffset
		}) {
			return false
		}
		from = batch.LastOffset() + 1
	}
	return true
}

type memberExpiry struct {
	Group   string   `json:"group" required:"true" about:"group.id"`
	Members []string `json:"members,omitzero" about:"member ids; default: all members"`
}

type membersExpired struct {
	Members []string `json:"members" about:"the ids of the expired members"`
}

func (c *Control) expireMembers(_ context.Context, p memberExpiry) (membersExpired, error) {
	return membersExpired{c.expire(p.Group, p.Members...)}, nil
}

// expire ends the sessions of the given members of a group, or of all members if none is given, and returns their ids.
func (c *Control) expire(name string, members ...string) (expired []string) {
	if coordinator := c.groupsOf(name); coordinator != nil {
		return coordinator.ExpireMembers(name, members...)
	}
	return nil
}
