package metrics

import (
	"context"
	"strconv"

	"github.com/dohle-io/dohle/broker"
	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/coordinator/transaction"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

func (p *page) quorum(b *broker.Broker) {
	q := b.Quorum()
	leader, epoch, _, known := q.Leader()
	if !known || q.Trouble() != nil {
		leader = -1
	}
	p.add(quorumLeader, float64(leader))
	p.add(quorumEpoch, float64(epoch))
	p.add(quorumHighWatermark, float64(q.HighWatermark()))
	p.add(quorumEnd, float64(q.LogEndOffset()))
}

func (p *page) controller(img *metadata.Image, active bool) {
	p.add(activeController, truth(active))
	var serving, fenced, topics, partitions, offline, elsewhere float64
	for b := range img.Brokers.All() {
		serving += truth(!b.Fenced)
		fenced += truth(b.Fenced)
	}
	for t := range img.Topics.All() {
		topics++
		for _, part := range t.Partitions {
			partitions++
			offline += truth(part.Leader < 0)
			elsewhere += truth(len(part.Replicas) > 0 && part.Leader != part.Replicas[0])
		}
	}
	p.add(activeBrokers, serving)
	p.add(fencedBrokers, fenced)
	p.add(topicCount, topics)
	p.add(globalPartitions, partitions)
	p.add(offlinePartitions, offline)
	p.add(preferredImbalance, elsewhere)
}

// transactions counts the transactional ids by what their last transaction does.
func (p *page) transactions(c *transaction.Coordinator) {
	for status, n := range c.Count() {
		p.add(transactions, float64(n), status.String())
	}
}

// groups needs the ends of the partitions that the groups read, which other brokers may lead.
func (p *page) groups(ctx context.Context, b *broker.Broker) {
	groups := b.Groups().Summaries()
	wanted := map[protocol.TopicPartition]bool{}
	for _, g := range groups {
		for tp := range g.Committed {
			wanted[tp] = true
		}
	}
	ends := b.EndOffsets(ctx, wanted)
	type class struct {
		kind  membership.Kind
		state string // "" = any
	}
	counts, offsets := map[class]int{}, 0
	for _, g := range groups {
		offsets += len(g.Committed)
		counts[class{g.Kind, g.State}]++
		counts[class{g.Kind, ""}]++
		p.add(groupMembers, float64(len(g.Members)), g.ID)
		if g.Kind == membership.KindShare && ctx.Err() == nil {
			p.backlog(ctx, b, g.ID)
		}
		for tp, committed := range g.Committed {
			number := strconv.Itoa(int(tp.Partition))
			p.add(groupOffset, float64(committed), g.ID, tp.Topic, number)
			if end, ok := ends[tp]; ok && committed >= 0 { // a negative offset says that there is none
				p.add(groupLag, float64(max(end-committed, 0)), g.ID, tp.Topic, number)
			}
		}
	}
	p.add(groupOffsets, float64(offsets))
	for _, m := range []struct {
		metric id
		state  string
	}{{classicGroups, ""}, {preparingGroups, "PreparingRebalance"}, {completingGroups, "CompletingRebalance"}, {stableGroups, "Stable"}, {emptyGroups, "Empty"}} {
		p.add(m.metric, float64(counts[class{membership.KindClassic, m.state}]))
	}
	byState := func(metric id, kind membership.Kind, states ...string) {
		for _, state := range states {
			p.add(metric, float64(counts[class{kind, state}]), state)
		}
	}
	byState(consumerGroups, membership.KindConsumer, "Empty", "Assigning", "Reconciling", "Stable")
	byState(shareGroups, membership.KindShare, "Empty", "Stable")
	byState(streamsGroups, membership.KindStreams, "Empty", "NotReady", "Assigning", "Reconciling", "Stable")
}
