package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	groupcoordinator "github.com/dohle-io/dohle/coordinator/group"
	"github.com/dohle-io/dohle/coordinator/group/streams/topology"
)

// Groups is `dohle groups`.
type Groups struct {
	List     listGroups     `cmd:"" help:"List the groups."`
	Describe describeGroups `cmd:"" help:"Show members, committed offsets and lag of groups."`
	Reset    resetGroup     `cmd:"" help:"Move the committed offsets of a group without members."`
	Delete   deleteGroups   `cmd:"" help:"Delete groups without members, and their offsets."`
}

// group is a group as JSON.
type group struct {
	Name    string         `json:"group"`
	Type    string         `json:"type"` // classic, consumer, ...
	State   string         `json:"state"`
	Reason  string         `json:"reason,omitempty"` // why a streams group is not ready
	Lag     *int64         `json:"lag,omitempty"`
	Members []member       `json:"members,omitempty"`
	Offsets []groupOffsets `json:"offsets,omitempty"`
}

type member struct {
	ID       string `json:"member"`
	ClientID string `json:"client_id"`
	Host     string `json:"host"`

	assigned kadm.TopicsSet
}

// groupOffsets is a group's committed offset and lag in one partition.
type groupOffsets struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed *int64 `json:"committed"` // nil if nothing is committed; for a share group, its start offset
	End       int64  `json:"end_offset"`
	Lag       int64  `json:"lag"`
	Member    string `json:"member,omitempty"` // the assigned member; in a share group, a comma-separated list
}

// groups connects and lists all groups. The caller closes the client.
func (s server) groups(term Terminal) (*kgo.Client, kadm.ListedGroups, error) {
	cl, err := s.connect(term)
	if err != nil {
		return nil, nil, err
	}
	listed, err := kadm.NewClient(cl).ListGroups(term.Ctx)
	if err != nil {
		cl.Close()
		return nil, nil, err
	}
	return cl, listed, nil
}

type listGroups struct {
	server
	JSON bool `help:"One JSON object a line."`
}

// Run lists the groups.
func (c listGroups) Run(term Terminal) error {
	cl, listed, err := c.groups(term)
	if err != nil {
		return err
	}
	defer cl.Close()
	var list []group
	lines := []string{"GROUP\tTYPE\tSTATE"}
	for _, g := range listed.Sorted() {
		list = append(list, group{Name: g.Group, Type: g.GroupType, State: g.State})
		lines = append(lines, fmt.Sprintf("%s\t%s\t%s", Printable(g.Group), Printable(g.GroupType), Printable(g.State)))
	}
	if c.JSON {
		return printJSON(term.Out, list)
	}
	return printTable(term.Out, lines)
}

type describeGroups struct {
	server
	Groups []string `arg:"" help:"Names of groups."`
	JSON   bool     `help:"One JSON object a line."`
}

// Run shows groups with members and lag.
func (c describeGroups) Run(term Terminal) error {
	cl, listed, err := c.groups(term)
	if err != nil {
		return err
	}
	defer cl.Close()
	var list []group
	for _, name := range c.Groups {
		l, there := listed[name]
		if !there {
			return explainError("group", name, kerr.GroupIDNotFound, "")
		}
		g := group{Name: name, Type: l.GroupType, State: l.State}
		if g.Type == "streams" {
			err = g.describeStreams(term.Ctx, cl, l.Coordinator)
		} else {
			g.Members, err = members(term.Ctx, cl, l)
		}
		if err != nil {
			return explainError("group", name, err, "")
		}
		if err := g.measure(term.Ctx, kadm.NewClient(cl)); err != nil {
			return err
		}
		list = append(list, g)
	}
	if c.JSON {
		return printJSON(term.Out, list)
	}
	for i, g := range list {
		if i > 0 {
			fmt.Fprintln(term.Out)
		}
		fmt.Fprintf(term.Out, "%s (%s, %s, lag %d)\n", Printable(g.Name), Printable(g.Type), Printable(g.State), *g.Lag)
		if g.Reason != "" {
			fmt.Fprintln(term.Out, " ", Printable(g.Reason))
		}
		position := "COMMITTED"
		if g.Type == "share" {
			position = "START"
		}
		lines := []string{"  TOPIC\tPARTITION\t" + position + "\tEND\tLAG\tMEMBER"}
		for _, o := range g.Offsets {
			committed := "-"
			if o.Committed != nil {
				committed = fmt.Sprint(*o.Committed)
			}
			lines = append(lines, fmt.Sprintf("  %s\t%d\t%s\t%d\t%d\t%s", Printable(o.Topic), o.Partition, committed, o.End, o.Lag, Printable(cmp.Or(o.Member, "-"))))
		}
		if err := printTable(term.Out, lines); err != nil {
			return err
		}
	}
	return nil
}

// members returns the members of a group, using the describe API for the group's type.
func members(ctx context.Context, cl *kgo.Client, g kadm.ListedGroup) (list []member, err error) {
	adm := kadm.NewClient(cl)
	switch g.GroupType {
	case "share":
		described, err := adm.DescribeShareGroups(ctx, g.Group)
		for _, m := range described[g.Group].Members {
			list = append(list, member{m.MemberID, m.ClientID, m.ClientHost, m.Assignment})
		}
		return list, errors.Join(err, described[g.Group].Err)
	case "consumer":
		described, err := adm.DescribeConsumerGroups(ctx, g.Group)
		for _, m := range described[g.Group].Members {
			list = append(list, member{m.MemberID, m.ClientID, m.ClientHost, m.Assignment})
		}
		return list, errors.Join(err, described[g.Group].Err)
	}
	described, err := adm.DescribeGroups(ctx, g.Group)
	for _, m := range described[g.Group].Members {
		assigned := kadm.TopicsSet{}
		if a, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range a.Topics {
				assigned.Add(t.Topic, t.Partitions...)
			}
		}
		list = append(list, member{m.MemberID, m.ClientID, m.ClientHost, assigned})
	}
	return list, errors.Join(err, described[g.Group].Err)
}

// describeStreams finds the members of a streams group, with the partitions that their active tasks read, and why it is not ready.
func (g *group) describeStreams(ctx context.Context, cl *kgo.Client, coordinator int32) error {
	resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{g.Name}}).RequestWith(ctx, cl.Broker(int(coordinator)))
	if err != nil || len(resp.Groups) == 0 {
		return err
	}
	d := resp.Groups[0]
	for _, m := range d.Members {
		assigned := kadm.TopicsSet{}
		for _, tp := range topology.ReadBy(d.Topology, m.Assignment.ActiveTasks) {
			assigned.Add(tp.Topic, tp.Partition)
		}
		g.Members = append(g.Members, member{m.MemberID, m.ClientID, m.ClientHost, assigned})
	}
	if g.State != "NotReady" || d.Topology == nil {
		return kerr.ErrorForCode(d.ErrorCode)
	}
	topics, err := kadm.NewClient(cl).ListTopicsWithInternal(ctx)
	g.Reason = topology.WhyNotReady(d.Topology, func(topic string) int { return len(topics[topic].Partitions) })
	return err
}

// committed returns the committed offsets of the group. For a share group those are its start offsets, and shared has its lags.
func (g *group) committed(ctx context.Context, adm *kadm.Client) (offsets kadm.Offsets, shared kadm.ShareOffsets, err error) {
	if g.Type != "share" {
		fetched, err := adm.FetchOffsets(ctx, g.Name)
		return fetched.Offsets(), nil, err
	}
	described, err := adm.DescribeShareGroupOffsets(ctx, g.Name)
	shared = described[g.Name].Offsets
	for topic, partitions := range shared {
		for p, o := range partitions {
			if o.Err == nil {
				offsets.Add(kadm.Offset{Topic: topic, Partition: p, At: o.StartOffset})
			}
		}
	}
	return offsets, shared, errors.Join(err, described[g.Name].Err)
}

// commit sets the committed offsets of the group, or the start offsets of a share group.
func (g *group) commit(ctx context.Context, adm *kadm.Client, offsets kadm.Offsets) error {
	if g.Type == "share" {
		done, err := adm.AlterShareGroupOffsets(ctx, g.Name, offsets)
		return cmp.Or(err, done.Error())
	}
	done, err := adm.CommitOffsets(ctx, g.Name, offsets)
	return cmp.Or(err, done.Error())
}

// measure finds the offsets and the lag in each partition of the topics that the group is assigned or has committed offsets for.
// A topic that has been deleted is left out.
func (g *group) measure(ctx context.Context, adm *kadm.Client) error {
	g.Lag = new(int64)
	committed, shared, err := g.committed(ctx, adm)
	if err != nil {
		return explainError("group", g.Name, err, "")
	}
	read := kadm.TopicsSet{}
	committed.KeepFunc(func(o kadm.Offset) bool { return o.At >= 0 || g.Type == "share" })
	read.Merge(committed.TopicsSet())
	reader := map[string]map[int32]string{}
	for _, m := range g.Members {
		read.Merge(m.assigned)
		m.assigned.Each(func(t string, p int32) {
			if reader[t] == nil {
				reader[t] = map[int32]string{}
			}
			reader[t][p] = strings.TrimPrefix(reader[t][p]+","+m.ID, ",")
		})
	}
	if len(read) == 0 {
		return nil
	}
	first, err := adm.ListStartOffsets(ctx, read.Topics()...)
	if err != nil {
		return err
	}
	last, err := adm.ListEndOffsets(ctx, read.Topics()...)
	if err != nil {
		return err
	}
	for _, t := range read.Sorted() {
		for _, p := range slices.Sorted(maps.Keys(last[t.Topic])) {
			stop := last[t.Topic][p]
			if stop.Err != nil {
				continue
			}
			start, _ := first.Lookup(t.Topic, p)
			o := groupOffsets{Topic: t.Topic, Partition: p, End: stop.Offset, Member: reader[t.Topic][p]}
			at := int64(-1)
			if c, there := committed.Lookup(t.Topic, p); there && c.At >= 0 {
				at, o.Committed = c.At, &c.At
			}
			o.Lag = groupcoordinator.Lag(at, start.Offset, stop.Offset)
			if g.Type == "share" {
				o.Lag = max(shared[t.Topic][p].Lag, 0) // excludes records after the start offset that the group has already completed
			}
			*g.Lag += o.Lag
			g.Offsets = append(g.Offsets, o)
		}
	}
	return nil
}

type resetGroup struct {
	server
	Group  string   `arg:"" help:"Name of the group."`
	To     position `required:"" placeholder:"POSITION" help:"Where the group goes on: ${position}."`
	Topic  []string `short:"t" help:"Only in this topic. Default: all topics in which the group has committed offsets."`
	Create bool     `help:"Create the group if it does not exist, to choose where its first consumer starts."`
}

// Run commits the offsets.
func (c resetGroup) Run(term Terminal) error {
	adm, err := c.admin(term)
	if err != nil {
		return err
	}
	defer adm.Close()
	listed, err := adm.ListGroups(term.Ctx)
	if _, exists := listed[c.Group]; !exists && !c.Create {
		// A broker that does not respond matters only if it may have this group.
		return cmp.Or(err, fmt.Errorf("group %s does not exist: `dohle groups list` shows those that do; add --create to create it", c.Group))
	}
	g := group{Name: c.Group, Type: listed[c.Group].GroupType}
	topics := slices.Clone(c.Topic)
	if len(topics) == 0 {
		committed, _, err := g.committed(term.Ctx, adm)
		if err != nil {
			return explainError("group", c.Group, err, "")
		}
		if topics = committed.TopicsSet().Topics(); len(topics) == 0 {
			return fmt.Errorf("group %s has committed no offsets: name the topic with --topic", c.Group)
		}
	}
	at, _, _, err := c.To.find(term.Ctx, adm, topics...)
	if err != nil {
		return err
	}
	return explainError("group", c.Group, g.commit(term.Ctx, adm, at.Offsets()), "")
}

type deleteGroups struct {
	server
	Groups []string `arg:"" help:"Names of groups."`
}

// Run deletes all groups that can be deleted.
func (c deleteGroups) Run(term Terminal) error {
	adm, err := c.admin(term)
	if err != nil {
		return err
	}
	defer adm.Close()
	deleted, err := adm.DeleteGroups(term.Ctx, c.Groups...)
	if err != nil {
		return err
	}
	var failed error
	for _, r := range deleted.Sorted() {
		failed = errors.Join(failed, explainError("group", r.Group, r.Err, r.ErrMessage))
	}
	return failed
}
