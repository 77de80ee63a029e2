package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/protocol"
)

func topics(c *call) error {
	action, err := c.action("list", "describe", "create", "alter", "delete")
	if err != nil {
		return err
	}
	partitions, err := c.number("partitions", 32)
	switch {
	case err != nil:
		return err
	case c.get("topic") == "" && action != "list" && action != "describe":
		return usagef("--%s needs --topic", action)
	case action != "create" && c.has("config", "replication-factor"):
		return usagef("--config and --replication-factor need --create; kafka-configs changes the configs of a topic")
	case action == "alter" && partitions < 0:
		return usagef("--alter needs --partitions")
	}
	if err := c.connectAdmin(); err != nil {
		return err
	}
	if action == "create" {
		return createTopic(c, int32(partitions))
	}
	found, err := matchingTopics(c)
	if err != nil {
		return err
	}
	if action == "list" {
		fmt.Fprintln(c.Out, strings.Join(found.Names(), "\n")) // names of topics have no control characters
		return nil
	}
	if len(found) == 0 && c.has("topic") && !c.has("if-exists") {
		return fmt.Errorf("Topic '%s' does not exist as expected", c.get("topic"))
	}
	admin := kadm.NewClient(c.client)
	for _, t := range found.Sorted() {
		switch action {
		case "describe":
			err = describeTopic(c, t)
		case "delete":
			_, err = admin.DeleteTopic(c.Ctx, t.Topic)
		case "alter":
			var resp kadm.CreatePartitionsResponses
			if resp, err = admin.UpdatePartitions(c.Ctx, int(partitions), t.Topic); err == nil && resp[t.Topic].Err != nil {
				err = errors.New(cmp.Or(resp[t.Topic].ErrMessage, resp[t.Topic].Err.Error()))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// matchingTopics returns the topics that match --topic, or all.
func matchingTopics(c *call) (kadm.TopicDetails, error) {
	pattern, err := wholeName(c.get("topic"))
	if err != nil {
		return nil, err
	}
	all, err := kadm.NewClient(c.client).ListTopicsWithInternal(c.Ctx)
	for name, t := range all {
		if !pattern.MatchString(name) || t.IsInternal && c.has("exclude-internal", "exclude-internal-topics") {
			delete(all, name)
		}
	}
	return all, err
}

func createTopic(c *call, partitions int32) error {
	replicas, err1 := c.number("replication-factor", 16)
	configs, err2 := c.pairs("config")
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	t := kmsg.CreateTopicsRequestTopic{Topic: c.get("topic"), NumPartitions: partitions, ReplicationFactor: int16(replicas)}
	for name, value := range configs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	if strings.ContainsAny(t.Topic, "._") {
		c.printf("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. " +
			"To avoid issues it is best to use either, but not both.\n")
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(c.Ctx, c.client)
	if err != nil {
		return err
	}
	for _, r := range resp.Topics {
		if r.ErrorCode == 0 {
			c.printf("Created topic %s.\n", r.Topic)
			c.awaitTopic(r.Topic)
		} else if r.ErrorCode != kerr.TopicAlreadyExists.Code || !c.has("if-not-exists") {
			return rejected(r.ErrorCode, r.ErrorMessage)
		}
	}
	return nil
}

// awaitTopic waits up to two seconds until a new topic is in every broker's metadata. Scripts use the topic in their next
// command, which works with Kafka's tools only because a JVM takes seconds to start.
func (c *call) awaitTopic(name string) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	_ = c.retry(2*time.Second, func(ctx context.Context) error { // a timeout is harmless: the topic has been created
		for _, b := range c.client.DiscoveredBrokers() {
			if resp, err := req.RequestWith(ctx, b); err == nil && len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code {
				return kerr.UnknownTopicOrPartition
			}
		}
		return nil
	})
}

func describeTopic(c *call, t kadm.TopicDetail) error {
	byMinISR := c.has("under-min-isr-partitions", "at-min-isr-partitions")
	filtered := byMinISR || c.has("under-replicated-partitions", "unavailable-partitions")
	var set []string
	var minISR int
	if !filtered || byMinISR {
		configs, err := describeConfigs(c, kmsg.ConfigResourceTypeTopic, t.Topic)
		if err != nil {
			return err
		}
		for _, e := range configs {
			if e.Source != kmsg.ConfigSourceDefaultConfig {
				set = append(set, e.Name+"="+orNull(e.Value))
			}
			if e.Name == "min.insync.replicas" {
				if minISR, err = strconv.Atoi(orNull(e.Value)); err != nil {
					return fmt.Errorf("min.insync.replicas of %s: %w", t.Topic, err)
				}
			}
		}
	}
	if !filtered && (len(set) > 0 || !c.has("topics-with-overrides")) {
		c.printf("Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
			t.Topic, protocol.UUID(t.ID), len(t.Partitions), t.Partitions.NumReplicas(), strings.Join(set, ","))
	}
	if c.has("topics-with-overrides") {
		return nil
	}
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: t.Topic}}
	for {
		resp, err := req.RequestWith(c.Ctx, c.client)
		if err != nil {
			return err
		}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if !filtered ||
					c.has("under-replicated-partitions") && len(p.ISR) < len(p.Replicas) ||
					c.has("unavailable-partitions") && p.LeaderID < 0 ||
					c.has("under-min-isr-partitions") && (p.LeaderID < 0 || len(p.ISR) < minISR) ||
					c.has("at-min-isr-partitions") && len(p.ISR) == minISR {
					c.printf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s\tElr: %s\tLastKnownElr: %s\n", t.Topic, p.Partition,
						strings.Replace(fmt.Sprint(p.LeaderID), "-1", "none", 1), ids(p.Replicas), ids(p.ISR), ids(p.EligibleLeaderReplicas), ids(p.LastKnownELR))
				}
			}
		}
		if resp.NextCursor == nil {
			return nil
		}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: resp.NextCursor.Topic, Partition: resp.NextCursor.Partition}
	}
}

func ids(list []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(list), "[]"), " ", ",")
}

func getOffsets(c *call) error {
	when := cmp.Or(c.get("time"), "latest")
	timestamp, err := strconv.ParseInt(when, 10, 64)
	if i := slices.Index([]string{"latest", "earliest", "max-timestamp"}, when); i >= 0 {
		timestamp = int64(-1 - i)
	} else if err != nil || timestamp < -3 {
		return usagef("--time %s: specify latest, earliest, max-timestamp or milliseconds since 1970", when)
	}
	if err := c.connectAdmin(); err != nil {
		return err
	}
	found, err := matchingTopics(c)
	if err != nil || len(found) == 0 {
		return cmp.Or(err, errors.New("Could not match any topic-partitions with the specified filters"))
	}
	offsets, err := kadm.NewClient(c.client).ListOffsetsAfterMilli(c.Ctx, timestamp, found.Names()...)
	if err = cmp.Or(err, offsets.Error()); err != nil {
		return err
	}
	for _, t := range found.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			if o := offsets[t.Topic][p.Partition]; o.Offset >= 0 && (timestamp == -1 || timestamp == -2 || o.Timestamp >= 0) {
				c.printf("%s:%d:%d\n", t.Topic, p.Partition, o.Offset)
			}
		}
	}
	return nil
}
