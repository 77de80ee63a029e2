package consumer

import (
	"maps"

	"github.com/dohle-io/dohle/coordinator/group/membership"
)

// subscribe increases the group epoch if bump is set or the metadata of the subscribed topics has changed. It returns
// the epoch, and whether members have different subscriptions.
func (g *Group) subscribe(d *membership.Decision, old, m *Member, bump bool) (epoch int32, isMixed bool) {
	epoch = g.Epoch
	if !bump && !g.MetadataStale(d.Now) {
		return epoch, mixed(g.Patterns, g.Topics, len(g.Members))
	}
	patterns, topics := g.subscriptionsWith(old, m)
	hash := g.Partition.MetadataHash(topics)
	members := len(g.Members)
	if g.Members[m.ID] == nil && g.Static(m.Instance) == nil {
		members++
	}
	if bump || hash != g.MetadataHash {
		epoch++
		d.Write(groupEpochRecord(g.ID(), epoch, hash))
	}
	g.MetadataChecked(d, epoch)
	if g.OldMetadata {
		d.Write(oldMetadataTombstone(g.ID()))
	}
	return epoch, mixed(patterns, topics, members)
}

// subscriptionsWith returns the subscriptions of the group with m instead of old.
func (g *Group) subscriptionsWith(old, m *Member) (patterns map[string]int, topics membership.Subscriptions) {
	patterns, topics = g.Patterns, g.TopicsWith(m, old)
	was, is := old.Details.Pattern(), m.Details.Pattern()
	if was == is {
		return patterns, topics
	}
	patterns = maps.Clone(patterns)
	if was != "" {
		if patterns[was] == 1 {
			g.uncount(topics, was)
		}
		if patterns[was] > 0 {
			membership.Count(patterns, &was, -1)
		}
	}
	if is != "" {
		membership.Count(patterns, &is, +1)
	}
	return patterns, topics
}

// uncount removes the topics of a regular expression from the counts.
func (g *Group) uncount(topics membership.Subscriptions, pattern string) {
	if r := g.Resolved[pattern]; r != nil {
		for _, name := range r.Topics {
			topics.Add(name, 0, -1)
		}
	}
}

// mixed reports whether members have different subscriptions.
func mixed(patterns map[string]int, topics membership.Subscriptions, members int) bool {
	if len(patterns) == 0 {
		return topics.Mixed(members)
	}
	for _, n := range patterns {
		if n != members {
			return true
		}
	}
	for _, c := range topics {
		if c.Indirect != 1 || c.Names > 0 {
			return true
		}
	}
	return false
}
