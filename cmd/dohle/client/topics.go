package client

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Topics is `dohle topics`.
type Topics struct {
	List     listTopics     `cmd:"" help:"List the topics."`
	Describe describeTopics `cmd:"" help:"Show partitions, offsets and configs of topics."`
	Create   createTopics   `cmd:"" help:"Create topics."`
	Alter    alterTopics    `cmd:"" help:"Change the configs of topics, or add partitions."`
	Delete   deleteTopics   `cmd:"" help:"Delete topics and their records."`
}

// topic is a topic as JSON.
type topic struct {
	Name       string            `json:"topic"`
	ID         string            `json:"id"`
	Partitions int               `json:"partitions"`
	Replicas   int               `json:"replicas"`
	Internal   bool              `json:"internal,omitempty"`
	Configs    map[string]string `json:"configs,omitempty"`
	Detail     []partition       `json:"partition_details,omitempty"`
}

type partition struct {
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"` // -1: none
	Replicas  []int32 `json:"replicas"`
	ISR       []int32 `json:"isr"`
	Start     int64   `json:"start_offset"`
	End       int64   `json:"end_offset"`
}

func newTopic(t kadm.TopicDetail) topic {
	return topic{Name: t.Topic, ID: base64.RawURLEncoding.EncodeToString(t.ID[:]), Partitions: len(t.Partitions), Replicas: t.Partitions.NumReplicas(), Internal: t.IsInternal}
}

type listTopics struct {
	server
	Internal bool `help:"List internal topics too, such as __consumer_offsets."`
	JSON     bool `help:"One JSON object a line."`
}

// Run lists the topics.
func (c listTopics) Run(term Terminal) error {
	adm, err := c.admin(term)
	if err != nil {
		return err
	}
	defer adm.Close()
	details, err := adm.ListTopicsWithInternal(term.Ctx)
	if err != nil {
		return err
	}
	var list []topic
	for _, t := range details.Sorted() {
		if c.Internal || !t.IsInternal {
			list = append(list, newTopic(t))
		}
	}
	if c.JSON {
		return printJSON(term.Out, list)
	}
	lines := []string{"TOPIC\tPARTITIONS\tREPLICAS"}
	for _, t := range list {
		lines = append(lines, fmt.Sprintf("%s\t%d\t%d", t.Name, t.Partitions, t.Replicas))
	}
	return printTable(term.Out, lines)
}

type describeTopics struct {
	server
	Topics []string `arg:"" help:"Names of topics."`
	JSON   bool     `help:"One JSON object a line."`
}

// Run shows topics with their partitions and the configs that are not defaults.
func (c describeTopics) Run(term Terminal) error {
	cl, err := c.connect(term)
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	details, err := adm.ListTopicsWithInternal(term.Ctx, c.Topics...)
	if err != nil {
		return err
	}
	for _, t := range details.Sorted() {
		if err := explainError("topic", t.Topic, t.Err, ""); err != nil {
			return err
		}
	}
	first, errFirst := knownOffsets(term.Ctx, cl, details, beginning)
	last, errLast := knownOffsets(term.Ctx, cl, details, end)
	if err := cmp.Or(offline(details), errFirst, errLast); err != nil {
		fmt.Fprintf(term.Err, "dohle: %v; unknown offsets are shown as -1\n", err)
	}
	configs, err := adm.DescribeTopicConfigs(term.Ctx, c.Topics...)
	if err != nil {
		return err
	}
	var list []topic
	for _, d := range details.Sorted() {
		t := newTopic(d)
		own, err := configs.On(t.Name, nil)
		if err := errors.Join(err, explainError("topic", t.Name, own.Err, own.ErrMessage)); err != nil {
			return err
		}
		t.Configs = map[string]string{}
		for _, c := range own.Configs {
			if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				t.Configs[c.Key] = c.MaybeValue()
			}
		}
		for _, p := range d.Partitions.Sorted() {
			offset := func(all kadm.Offsets) int64 {
				if o, ok := all.Lookup(t.Name, p.Partition); ok {
					return o.At
				}
				return -1
			}
			t.Detail = append(t.Detail, partition{p.Partition, p.Leader, p.Replicas, p.ISR, offset(first), offset(last)})
		}
		list = append(list, t)
	}
	if c.JSON {
		return printJSON(term.Out, list)
	}
	for i, t := range list {
		if i > 0 {
			fmt.Fprintln(term.Out)
		}
		fmt.Fprintf(term.Out, "%s (id %s)\n", t.Name, t.ID)
		for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
			fmt.Fprintf(term.Out, "  %s=%s\n", Printable(key), Printable(t.Configs[key]))
		}
		lines := []string{"  PARTITION\tLEADER\tREPLICAS\tISR\tSTART\tEND"}
		for _, p := range t.Detail {
			lines = append(lines, fmt.Sprintf("  %d\t%d\t%s\t%s\t%d\t%d", p.Partition, p.Leader, ids(p.Replicas), ids(p.ISR), p.Start, p.End))
		}
		if err := printTable(term.Out, lines); err != nil {
			return err
		}
	}
	return nil
}

// offline returns an error that names the partitions without a leader, or nil if there are none.
func offline(details kadm.TopicDetails) error {
	var names []string
	details.EachPartition(func(p kadm.PartitionDetail) {
		if p.Leader < 0 {
			names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
		}
	})
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("%s: %s", partitionList(names), cause(kerr.LeaderNotAvailable))
}

// knownOffsets returns the start or end offsets (at is beginning or end) of the partitions that have a leader. If some lookups
// fail, it also returns one of their errors. Unlike kadm, it does not wait for the other partitions to get a leader.
func knownOffsets(ctx context.Context, cl *kgo.Client, details kadm.TopicDetails, at int64) (offsets kadm.Offsets, failed error) {
	req := kmsg.NewPtrListOffsetsRequest()
	for _, t := range details {
		asked := kmsg.ListOffsetsRequestTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			if p.Leader >= 0 {
				asked.Partitions = append(asked.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p.Partition, CurrentLeaderEpoch: -1, Timestamp: at})
			}
		}
		req.Topics = append(req.Topics, asked)
	}
	for _, shard := range cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			failed = Explain(&kadm.ShardErrors{Errs: []kadm.ShardError{{Req: shard.Req, Err: shard.Err, Broker: shard.Meta}}})
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					failed = fmt.Errorf("partition %s-%d: %s", t.Topic, p.Partition, cause(err))
					continue
				}
				offsets.AddOffset(t.Topic, p.Partition, p.Offset, p.LeaderEpoch)
			}
		}
	}
	return offsets, failed
}

func ids(list []int32) string {
	var b []string
	for _, id := range list {
		b = append(b, strconv.Itoa(int(id)))
	}
	return strings.Join(b, ",")
}

type createTopics struct {
	server
	Topics      []namedTopic      `arg:"" help:"Names of topics, each with its number of partitions if it needs its own: orders:3."`
	Partitions  int32             `short:"p" default:"-1" help:"Number of partitions of each topic. Default: the cluster's num.partitions."`
	Replicas    int16             `short:"r" default:"-1" help:"Number of replicas of each partition. Default: the cluster's default.replication.factor."`
	Config      map[string]string `short:"c" mapsep:"none" placeholder:"KEY=VALUE" help:"A config of the topics, such as cleanup.policy=compact."`
	IfNotExists bool              `help:"Leave a topic as it is if it exists."`
}

// namedTopic is a topic to create, as NAME or NAME:PARTITIONS.
type namedTopic struct {
	name       string
	partitions int32 // 0 = not specified
}

// UnmarshalText reads NAME or NAME:PARTITIONS.
func (n *namedTopic) UnmarshalText(b []byte) error {
	name, partitions, counted := strings.Cut(string(b), ":")
	n.name = name
	if !counted {
		return nil
	}
	count, err := strconv.ParseInt(partitions, 10, 32)
	if err != nil || count < 1 {
		return fmt.Errorf("topic %s: %q is no number of partitions", name, partitions)
	}
	n.partitions = int32(count)
	return nil
}

// Run creates all topics that can be created.
func (c createTopics) Run(term Terminal) error {
	adm, err := c.admin(term)
	if err != nil {
		return err
	}
	defer adm.Close()
	configs := map[string]*string{}
	for k, v := range c.Config {
		configs[k] = &v
	}
	var failed error
	for _, t := range c.Topics {
		partitions := c.Partitions
		if t.partitions > 0 {
			partitions = t.partitions
		}
		resp, err := adm.CreateTopic(term.Ctx, partitions, c.Replicas, configs, t.name)
		if c.IfNotExists && errors.Is(err, kerr.TopicAlreadyExists) {
			continue
		}
		failed = errors.Join(failed, explainError("topic", t.name, err, resp.ErrMessage))
	}
	return failed
}

type alterTopics struct {
	server
	Topics       []string          `arg:"" help:"Names of topics."`
	Config       map[string]string `short:"c" mapsep:"none" placeholder:"KEY=VALUE" help:"Set a config, such as retention.ms=60000."`
	DeleteConfig []string          `placeholder:"KEY" help:"Let a config have its default again."`
	Partitions   int               `short:"p" help:"Add partitions until there are this many."`
}

// Validate rejects a command that changes nothing.
func (c alterTopics) Validate() error {
	if c.Partitions < 0 {
		return fmt.Errorf("--partitions %d: give the total number of partitions; it can only grow", c.Partitions)
	}
	if len(c.Config)+len(c.DeleteConfig)+c.Partitions == 0 {
		return errors.New("say what to change: --config, --delete-config or --partitions")
	}
	return nil
}

// Run changes configs, then partitions.
func (c alterTopics) Run(term Terminal) error {
	adm, err := c.admin(term)
	if err != nil {
		return err
	}
	defer adm.Close()
	if err := c.checkDeleted(term.Ctx, adm); err != nil {
		return err
	}
	var changes []kadm.AlterConfig
	for k, v := range c.Config {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: k, Value: &v})
	}
	for _, k := range c.DeleteConfig {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: k})
	}
	var failed error
	if len(changes) > 0 {
		altered, err := adm.AlterTopicConfigs(term.Ctx, changes, c.Topics...)
		if err != nil {
			return err
		}
		for _, r := range altered {
			failed = errors.Join(failed, explainError("topic", r.Name, r.Err, r.ErrMessage))
		}
	}
	if c.Partitions > 0 && failed == nil {
		added, err := adm.UpdatePartitions(term.Ctx, c.Partitions, c.Topics...)
		if err != nil {
			return err
		}
		for _, r := range added.Sorted() {
			failed = errors.Join(failed, explainError("topic", r.Topic, r.Err, r.ErrMessage))
		}
	}
	return failed
}

// checkDeleted rejects a name in --delete-config that the topic does not have, which brokers silently ignore. It checks nothing
// if the configs cannot be described, for example without the ACL for that.
func (c alterTopics) checkDeleted(ctx context.Context, adm *kadm.Client) error {
	if len(c.DeleteConfig) == 0 {
		return nil
	}
	described, _ := adm.DescribeTopicConfigs(ctx, c.Topics...)
	for _, t := range described {
		for _, name := range c.DeleteConfig {
			if t.Err == nil && !slices.ContainsFunc(t.Configs, func(have kadm.Config) bool { return have.Key == name }) {
				return fmt.Errorf("topic %[1]s has no config %[2]s: `dohle topics describe %[1]s` shows those that are set", t.Name, name)
			}
		}
	}
	return nil
}

type deleteTopics struct {
	server
	Topics   []string `arg:"" help:"Names of topics."`
	IfExists bool     `help:"Say nothing about a topic that does not exist."`
}

// Run deletes all topics that can be deleted.
func (c deleteTopics) Run(term Terminal) error {
	adm, err := c.admin(term)
	if err != nil {
		return err
	}
	defer adm.Close()
	deleted, err := adm.DeleteTopics(term.Ctx, c.Topics...)
	if err != nil {
		return err
	}
	var failed error
	for _, r := range deleted.Sorted() {
		if !c.IfExists || !errors.Is(r.Err, kerr.UnknownTopicOrPartition) {
			failed = errors.Join(failed, explainError("topic", r.Topic, r.Err, r.ErrMessage))
		}
	}
	return failed
}

// partitionsOf returns the partitions of a topic, which must exist.
func partitionsOf(ctx context.Context, adm *kadm.Client, name string) (kadm.PartitionDetails, error) {
	details, err := adm.ListTopicsWithInternal(ctx, name)
	if err != nil {
		return nil, err
	}
	return details[name].Partitions, explainError("topic", name, details[name].Err, "")
}
