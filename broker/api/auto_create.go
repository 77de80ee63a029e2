package api

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

// autoCreate holds the topics to create on demand because Metadata or a topology named them. Metadata waits up to
// createWait for them and then returns UNKNOWN_TOPIC_OR_PARTITION, as Kafka does without waiting; the client retries.
type autoCreate struct {
	wake chan struct{} // capacity 1: signals Run that creations are waiting

	mu       sync.Mutex
	running  bool
	creating map[string]bool // topics that are waiting or being created
	waiting  []creation
	bytes    int // sum of the sizes of creations that are waiting or in progress
	failed   map[string]failure
}

// failure says why a topic could not be created, and when that may be tried again.
type failure struct {
	why   string
	help  string // advice for the operator; may be empty
	until time.Time

	brokers int // if too few brokers were active: how many the topic needs; otherwise 0
}

// failureOf returns a failure with a copy of the beginning of an error message, which may repeat a client's input.
func failureOf(message *string) failure {
	return failure{why: strings.Clone(protocol.Cut(*message, protocol.CutMessageBytes))}
}

func newAutoCreate() autoCreate {
	return autoCreate{wake: make(chan struct{}, 1), creating: map[string]bool{}, failed: map[string]failure{}}
}

// creation is a request to create the unknown topics of one client request, and the caller on whose behalf they are created.
type creation struct {
	ctx   *server.Ctx // a copy that outlives the request; nil: create as this broker, regardless of the client's ACLs
	names []string

	given map[string]kmsg.CreateTopicsRequestTopic // how to create them; nil: see topicToCreate
	pause time.Duration                            // for how long failures are remembered
	bytes int                                      // memory of this creation; set by add
}

const (
	maxCreating         = 10_000           // topics being created at a time; clients request the rest again when they retry
	maxCreatedAtOnce    = 1_000            // topics in one request, so that its response is within the limit of a small controller
	maxCreatingBytes    = 4 << 20          // their memory, with their configs and the ids of the clients
	maxFailed           = 1_000            // failures that are remembered
	createTimeout       = 30 * time.Second // request.timeout.ms of Kafka's own client
	failureReportPeriod = 10 * time.Minute // how long a failure to create a coordinator's topic is reported to the operator

	// createWait is how long Metadata waits for the topics that it auto-creates. Creation takes a few milliseconds,
	// whereas a client that gets UNKNOWN_TOPIC_OR_PARTITION retries after 100 ms (Java), 250 ms or 5 s (franz-go).
	createWait = 200 * time.Millisecond
)

// createMissing creates the topics that req names and img lacks, if the request and auto.create.topics.enable allow it.
// It returns the image for the response: one that has the topics, or the newest after createWait.
func (d *Dispatcher) createMissing(c *server.Ctx, req *kmsg.MetadataRequest, img *metadata.Image) *metadata.Image {
	if wanted := req.Version < 4 || req.AllowAutoTopicCreation; !wanted {
		return img
	}
	var missing []string
	for _, asked := range req.Topics {
		if asked.Topic == nil || asked.TopicID != [16]byte{} {
			return img // by topic id, or without a name
		}
		if name := *asked.Topic; img.Topics.ByName(name) == nil && protocol.CheckTopicName(name) == nil {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 || !config.AutoCreateTopicsEnable.Get(d.h.layers(img).View()) {
		return img
	}
	return d.createAndWait(c, c.Detached(), missing, img)
}

// createAndWait requests the creation of topics on behalf of the caller by (see creation.ctx), and waits up to createWait for
// them. It returns the newest image, or img if Run is not running.
func (d *Dispatcher) createAndWait(c, by *server.Ctx, missing []string, img *metadata.Image) *metadata.Image {
	if !d.creations.add(creation{ctx: by, names: missing}) {
		return img
	}
	d.h.awaitImage(c, c.Now.Add(createWait), func(now *metadata.Image) bool {
		img = now
		for len(missing) > 0 && now.Topics.ByName(missing[0]) != nil {
			missing = missing[1:]
		}
		return len(missing) == 0
	})
	return img
}

// CreateInternalTopic requests the creation of a coordinator's topic, and does not wait for it.
func (d *Dispatcher) CreateInternalTopic(name string) {
	d.creations.add(creation{names: []string{name}})
}

// add queues those topics of n that are not already being created, up to maxCreating and maxCreatingBytes. It reports
// whether Run is running.
func (a *autoCreate) add(n creation) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if n.ctx != nil && n.ctx.Header.ClientID != nil {
		n.bytes = len(*n.ctx.Header.ClientID)
	}
	var fresh []string
	given := map[string]kmsg.CreateTopicsRequestTopic{}
	for _, name := range n.names {
		full := len(a.creating) >= maxCreating || a.bytes+n.bytes >= maxCreatingBytes && !protocol.IsInternalTopic(name)
		if a.creating[name] || full {
			continue
		}
		a.creating[name] = true
		fresh, n.bytes = append(fresh, name), n.bytes+len(name)
		if t, ok := n.given[name]; ok {
			given[name], n.bytes = t, n.bytes+protocol.MemoryOf(&t)
		}
	}
	if len(fresh) == 0 {
		return a.running
	}
	n.names, n.given = fresh, given
	a.bytes += n.bytes
	a.waiting = append(a.waiting, n)
	select {
	case a.wake <- struct{}{}:
	default:
	}
	return a.running
}

// setRunning records whether Run is running. While it is not, requests do not wait for topics.
func (a *autoCreate) setRunning(on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running = on
}

// take returns the waiting creations and empties the list.
func (a *autoCreate) take() []creation {
	a.mu.Lock()
	defer a.mu.Unlock()
	waiting := a.waiting
	a.waiting = nil
	return waiting
}

// done marks a creation as finished and records its failures. failures has an entry for each topic that was not created.
func (a *autoCreate) done(n creation, failures map[string]failure, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.bytes -= n.bytes
	maps.DeleteFunc(a.failed, func(_ string, f failure) bool { return !now.Before(f.until) })
	for _, name := range n.names {
		delete(a.creating, name)
		pause := n.pause
		if protocol.IsInternalTopic(name) {
			pause = failureReportPeriod
		}
		if f, ok := failures[name]; ok && pause > 0 && len(a.failed) < maxFailed {
			f.until = now.Add(pause)
			a.failed[name] = f
		}
	}
}

// failure returns the recent failure to create a topic, or the zero value if there is none.
func (a *autoCreate) failure(name string, now time.Time) failure {
	a.mu.Lock()
	defer a.mu.Unlock()
	if f := a.failed[name]; now.Before(f.until) {
		return f
	}
	return failure{}
}

// TopicCreationFailure returns why the creation of an internal topic recently failed, or "", and advice for the operator if
// there is any. A failure for lack of brokers is no longer reported once enough brokers are active, because the next client
// that needs the topic will create it.
func (d *Dispatcher) TopicCreationFailure(name string) (why, help string) {
	f := d.creations.failure(name, d.h.Clock.Now())
	if f.brokers > 0 && activeBrokers(d.h.Images.Image()) >= f.brokers {
		return "", ""
	}
	return f.why, f.help
}

func activeBrokers(img *metadata.Image) (n int) {
	for b := range img.Brokers.All() {
		if b.Active() {
			n++
		}
	}
	return n
}

// create asks the controller for the topics of one creation, and returns why topics were not created.
func (h *Handlers) create(ctx context.Context, n creation) map[string]failure {
	failures := map[string]failure{}
	for names := range slices.Chunk(n.names, maxCreatedAtOnce) {
		n.names = names
		h.createAtOnce(ctx, n, failures)
	}
	return failures
}

// createAtOnce sends one CreateTopics request, and adds the topics that were not created to failures.
func (h *Handlers) createAtOnce(ctx context.Context, n creation, failures map[string]failure) {
	img := h.Images.Image()
	view := h.layers(img).View()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	req.TimeoutMillis = int32(createTimeout.Milliseconds())
	for _, name := range n.names {
		t, ok := n.given[name]
		if !ok {
			t = topicToCreate(view, name)
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := h.sendCreation(ctx, n.ctx, req)
	if err != nil {
		h.Log.Warn().Err(err).Strs("topics", n.names[:min(len(n.names), 10)]).Msg("failed to auto-create topics")
		for _, name := range n.names {
			failures[name] = failureOf(protocol.MessageOf(err))
		}
		return
	}
	for _, t := range resp.(*kmsg.CreateTopicsResponse).Topics {
		if t.ErrorCode != 0 && t.ErrorCode != kerr.TopicAlreadyExists.Code {
			f := failureOf(cmp.Or(t.ErrorMessage, protocol.MessageOf(kerr.ErrorForCode(t.ErrorCode))))
			line := h.Log.Warn().Err(kerr.ErrorForCode(t.ErrorCode)).Str("topic", t.Topic).Str("reason", f.why)
			if t.ErrorCode == kerr.InvalidReplicationFactor.Code && n.given[t.Topic].ReplicationFactor <= 0 {
				f.help = "start more brokers, or lower " + replicationFactorConfig(t.Topic)
				line.Str("help", f.help)
				if needed := int(topicToCreate(view, t.Topic).ReplicationFactor); needed > activeBrokers(img) {
					f.brokers = needed
				}
			}
			failures[t.Topic] = f
			line.Msg("failed to auto-create topic")
		}
	}
}

// replicationFactorConfig returns the name of the config that sets the replication factor of an auto-created topic.
func replicationFactorConfig(topic string) string {
	switch topic {
	case protocol.ConsumerOffsetsTopic:
		return config.OffsetsTopicReplicationFactor.Name()
	case protocol.TransactionStateTopic:
		return config.TransactionStateLogReplicationFactor.Name()
	case protocol.ShareGroupStateTopic:
		return config.ShareCoordinatorStateTopicReplicationFactor.Name()
	}
	return config.DefaultReplicationFactor.Name()
}

func (h *Handlers) sendCreation(ctx context.Context, by *server.Ctx, req *kmsg.CreateTopicsRequest) (kmsg.Response, error) {
	if by == nil {
		ctx, cancel := clock.WithTimeout(ctx, createTimeout)
		defer cancel()
		return h.Controllers.Send(ctx, req)
	}
	by.Header = protocol.RequestHeader{Key: req.Key(), Version: req.Version, ClientID: by.Header.ClientID}
	return h.envelope(ctx, by, req, createTimeout)
}

// topicToCreate returns the partition count, replication factor and configs of an auto-created topic. Ordinary topics use this
// broker's num.partitions and default.replication.factor if they are set, otherwise the controller's defaults. Each internal
// topic has its own broker configs.
func topicToCreate(view config.View, name string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic = name
	set := func(key, value string) {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = key, &value
		t.Configs = append(t.Configs, c)
	}
	number := func(v config.View, name string) string {
		s, _, _ := v.Lookup(name)
		return s
	}
	switch name {
	case protocol.ConsumerOffsetsTopic:
		t.NumPartitions, t.ReplicationFactor = config.OffsetsTopicNumPartitions.Get(view), config.OffsetsTopicReplicationFactor.Get(view)
		set("cleanup.policy", "compact")
		set("compression.type", "producer")
		set("segment.bytes", number(view, config.OffsetsTopicSegmentBytes.Name()))
	case protocol.TransactionStateTopic:
		t.NumPartitions, t.ReplicationFactor = config.TransactionStateLogNumPartitions.Get(view), config.TransactionStateLogReplicationFactor.Get(view)
		set("unclean.leader.election.enable", "false")
		set("compression.type", "uncompressed")
		set("cleanup.policy", "compact")
		set("min.insync.replicas", number(view, config.TransactionStateLogMinISR.Name()))
		set("segment.bytes", number(view, config.TransactionStateLogSegmentBytes.Name()))
	case protocol.ShareGroupStateTopic:
		t.NumPartitions, t.ReplicationFactor = config.ShareCoordinatorStateTopicNumPartitions.Get(view), config.ShareCoordinatorStateTopicReplicationFactor.Get(view)
		set("cleanup.policy", "delete")
		set("compression.type", "producer")
		set("segment.bytes", number(view, config.ShareCoordinatorStateTopicSegmentBytes.Name()))
		set("min.insync.replicas", number(view, config.ShareCoordinatorStateTopicMinISR.Name()))
		set("retention.ms", "-1")
	default:
		t.NumPartitions, t.ReplicationFactor = -1, -1
		if _, source, ok := view.Lookup(config.NumPartitions.Name()); ok && source != config.SourceDefault {
			t.NumPartitions = config.NumPartitions.Get(view)
		}
		if _, source, ok := view.Lookup(config.DefaultReplicationFactor.Name()); ok && source != config.SourceDefault {
			t.ReplicationFactor = int16(config.DefaultReplicationFactor.Get(view))
		}
	}
	return t
}
