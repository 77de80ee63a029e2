package kafkatools

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/dohle-io/dohle/cmd/dohle/client"
)

// layout returns the reader or formatter properties given with option or --property. It rejects any that is not in supported, a
// space-separated list.
func (c *call) layout(option, supported string) (map[string]string, error) {
	given, err := c.pairs(option, "property")
	for name := range given {
		if !slices.Contains(strings.Fields(supported), name) {
			return nil, usagef("the property %s is not supported, only: %s", name, supported)
		}
	}
	return given, err
}

// produce writes each line as a record, with acks=all. Unlike Kafka's tool it fails if a record is rejected.
func produce(c *call) error {
	layout, err := c.layout("reader-property", "parse.key key.separator ignore.error null.marker")
	if err != nil {
		return err
	}
	if c.get("topic") == "" {
		return usagef("--topic is missing")
	}
	properties, err := c.properties("producer.config")
	if err != nil {
		return err
	}
	if err := c.connect(properties, kgo.DefaultProduceTopic(c.get("topic")), kgo.AllowAutoTopicCreation(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordDeliveryTimeout(2*time.Minute)); err != nil {
		return err
	}
	failed, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	number := 0
	for text, err := range client.Lines(c.Ctx, c.In) {
		number++
		r := &kgo.Record{Value: text}
		if strings.EqualFold(layout["parse.key"], "true") {
			if key, value, found := bytes.Cut(text, []byte(cmp.Or(layout["key.separator"], "\t"))); found {
				r.Key, r.Value = key, value
			} else if err == nil && !strings.EqualFold(layout["ignore.error"], "true") {
				err = fmt.Errorf("No key separator found on line number %d", number)
			}
		}
		if err != nil || failed.Err() != nil {
			return errors.Join(err, context.Cause(failed), c.client.Flush(c.Ctx))
		}
		for _, field := range []*[]byte{&r.Key, &r.Value} {
			if marker, set := layout["null.marker"]; set && string(*field) == marker {
				*field = nil
			}
		}
		c.client.Produce(failed, r, func(_ *kgo.Record, err error) {
			if err != nil {
				fail(denied(err, c.get("topic"), ""))
			}
		})
	}
	_ = c.client.Flush(failed) // errors are reported through the context failed
	return context.Cause(failed)
}

// consume prints records until --max-messages or --timeout-ms is reached, or the process is asked to stop.
func consume(c *call) error {
	layout, err1 := c.layout("formatter-property", "print.timestamp print.partition print.offset print.headers print.key print.value key.separator null.literal")
	most, err2 := c.number("max-messages", 32)
	timeout, err3 := c.number("timeout-ms", 32)
	properties, err4 := c.properties("consumer.config")
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return err
	}
	group := cmp.Or(c.get("group"), properties.Given["group.id"])
	joined := cmp.Or(group, fmt.Sprint("console-consumer-", rand.IntN(100000)))
	opts, err := consumerOptions(c, properties.Given, joined)
	if err != nil {
		return err
	}
	if err := c.connect(properties, opts...); err != nil {
		return err
	}
	out, count := bufio.NewWriter(c.Out), int64(0)
	defer func() { fmt.Fprintf(c.Err, "Processed a total of %d messages\n", count) }()
	for most < 0 || count < most {
		ctx, cancel := c.Ctx, func() {}
		if timeout >= 0 {
			ctx, cancel = context.WithTimeout(ctx, time.Duration(timeout)*time.Millisecond)
		}
		fetches := c.client.PollRecords(ctx, int(most-count))
		over := ctx.Err() != nil
		cancel()
		records := fetches.Records()
		if len(records) == 0 && over {
			return nil
		}
		for _, r := range records {
			fmt.Fprintln(out, formatRecord(r, layout))
		}
		count += int64(len(records))
		if err := out.Flush(); err != nil {
			return err
		}
		if failed := fetches.Errors(); len(failed) > 0 {
			return denied(failed[0].Err, cmp.Or(failed[0].Topic, c.get("topic", "include")), joined)
		}
		if group != "" && !c.has("partition") && properties.Given["enable.auto.commit"] != "false" {
			if err := c.client.CommitRecords(context.WithoutCancel(c.Ctx), records...); err != nil {
				return denied(err, c.get("topic", "include"), group)
			}
		}
	}
	return nil
}

// denied returns an authorization error in the words of Kafka's client, which name the topic or the group. Other errors are unchanged.
func denied(err error, topic, group string) error {
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("Not authorized to access topics: [%s]", topic)
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return fmt.Errorf("Not authorized to access group: %s", group)
	}
	return err
}

func consumerOptions(c *call, properties map[string]string, group string) ([]kgo.Opt, error) {
	partition, err1 := c.number("partition", 32)
	_, err2 := c.action("topic", "include")
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	from := kgo.NewOffset().AtEnd()
	if n, err := strconv.ParseInt(c.get("offset"), 10, 64); err == nil && n >= 0 {
		from = kgo.NewOffset().At(n)
	} else if c.has("from-beginning") || cmp.Or(c.get("offset"), properties["auto.offset.reset"]) == "earliest" {
		from = kgo.NewOffset().AtStart()
	} else if cmp.Or(c.get("offset"), "latest") != "latest" {
		return nil, usagef("--offset must be earliest, latest or a number")
	}
	opts := []kgo.Opt{kgo.FetchMaxWait(500 * time.Millisecond), kgo.ConsumeResetOffset(from)}
	switch cmp.Or(c.get("isolation-level"), properties["isolation.level"], "read_uncommitted") {
	case "read_committed":
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	case "read_uncommitted":
	default:
		return nil, usagef("--isolation-level must be read_committed or read_uncommitted")
	}
	switch {
	case partition >= 0 && c.has("topic"):
		return append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.get("topic"): {int32(partition): from}})), nil
	case c.has("partition", "offset"):
		return nil, usagef("--offset needs --partition, and --partition needs --topic")
	case c.has("include"):
		opts = append(opts, kgo.ConsumeRegex(), kgo.ConsumeTopics("^(?:"+c.get("include")+")$"), kgo.MetadataMaxAge(5*time.Second))
	default:
		opts = append(opts, kgo.ConsumeTopics(c.get("topic")), kgo.AllowAutoTopicCreation())
	}
	return append(opts, kgo.ConsumerGroup(group), kgo.DisableAutoCommit(),
		kgo.Balancers(kgo.RangeBalancer())), nil
}

func formatRecord(r *kgo.Record, layout map[string]string) string {
	text := func(b []byte) string {
		if b == nil {
			return cmp.Or(layout["null.literal"], "null")
		}
		return string(b)
	}
	var fields, headers []string
	add := func(name, otherwise, field string) {
		if strings.EqualFold(cmp.Or(layout["print."+name], otherwise), "true") {
			fields = append(fields, field)
		}
	}
	for _, h := range r.Headers {
		headers = append(headers, h.Key+":"+text(h.Value))
	}
	kind := "CreateTime:"
	if r.Attrs.TimestampType() == 1 {
		kind = "LogAppendTime:"
	}
	add("timestamp", "", fmt.Sprint(kind, r.Timestamp.UnixMilli()))
	add("partition", "", fmt.Sprint("Partition:", r.Partition))
	add("offset", "", fmt.Sprint("Offset:", r.Offset))
	add("headers", "", cmp.Or(strings.Join(headers, ","), "NO_HEADERS"))
	add("key", "", text(r.Key))
	add("value", "true", text(r.Value))
	return strings.Join(fields, cmp.Or(layout["key.separator"], "\t"))
}
