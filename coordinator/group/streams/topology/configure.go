package topology

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/coordinator/group/streams/task"
)

// Configured is the result of applying a topology to the existing topics of a cluster. It is immutable.
type Configured struct {
	Problem       *Problem                        // nil: the group is ready
	Missing       []kmsg.CreateTopicsRequestTopic // internal topics to create
	Subtopologies map[string]task.Subtopology     // none while there is a problem

	decided map[string]int32 // the partition count that each internal topic should have
}

// Problem says why a valid topology can't run with the topics as they are. Members get it as a status.
type Problem struct {
	Status int8
	Detail string
}

// Statuses of a Problem, as they are on the wire.
const (
	MissingSourceTopics          int8 = 1
	IncorrectlyPartitionedTopics int8 = 2
	MissingInternalTopics        int8 = 3
)

func (p *Problem) Error() string { return p.Detail }

func partitioningError(format string, args ...any) error {
	return &Problem{IncorrectlyPartitionedTopics, fmt.Sprintf(format, args...)}
}

// Configure returns the tasks and the missing topics of a topology. The function partitions must return a topic's partition
// count, or 0 if the topic does not exist. An error means that the topology is invalid; it has a Kafka error code only where
// Apache Kafka returns one.
func (t *Topology) Configure(partitions func(topic string) int32) (*Configured, error) {
	c := configuration{Topology: t, existing: partitions, fixed: map[string]bool{}, Configured: &Configured{decided: map[string]int32{}}}
	for _, step := range []func() error{c.findJoined, c.findSources, c.sizeRepartitions, c.copartition, c.sizeChangelogs, c.findInternal, c.countTasks} {
		if err := step(); errors.As(err, &c.Problem) {
			break
		} else if err != nil {
			return nil, err
		}
	}
	return c.Configured, nil
}

// configuration holds the state that the steps of Configure share.
type configuration struct {
	*Topology
	*Configured
	existing func(topic string) int32
	joined   [][]string      // the topics of each copartition group, sorted
	fixed    map[string]bool // every repartition topic → whether the topology says how many partitions it has
}

// partitions returns the partition count of a topic or, if it does not exist yet, the count that it will be created with.
func (c *configuration) partitions(topic string) int32 {
	return cmp.Or(c.existing(topic), c.decided[topic])
}

// counts returns the distinct partition counts of topics in ascending order. Unknown counts are omitted.
func counts(topics []string, partitions func(string) int32) (list []int32) {
	for _, topic := range topics {
		if n := partitions(topic); n != 0 {
			list = append(list, n)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// findJoined fills c.joined by converting the topic indexes of each copartition group to topic names.
func (c *configuration) findJoined() (err error) {
	pick := func(topics []string, indexes []int16) (picked []string) {
		for _, i := range slices.Compact(slices.Sorted(slices.Values(indexes))) {
			if i < 0 || int(i) >= len(topics) {
				err = fmt.Errorf("a copartition group names topic %d of %d", i, len(topics))
				return nil
			}
			picked = append(picked, topics[i])
		}
		return picked
	}
	for _, s := range c.subtopologies {
		repartitions := names(s.RepartitionSourceTopics)
		for _, g := range s.CopartitionGroups {
			if topics := append(pick(s.SourceTopics, g.SourceTopics), pick(repartitions, g.RepartitionSourceTopics)...); len(topics) > 0 {
				c.joined = append(c.joined, distinct(topics))
			}
		}
	}
	return err
}

func (c *configuration) findSources() error {
	var missing []string
	for _, s := range c.subtopologies {
		missing = append(missing, s.SourceTopics...)
	}
	if missing = slices.DeleteFunc(missing, func(topic string) bool { return c.existing(topic) > 0 }); len(missing) > 0 {
		return &Problem{MissingSourceTopics, "Source topics " + firstThree(distinct(missing)) + " are missing."}
	}
	return nil
}

// sizeRepartitions propagates partition counts from the inputs of each subtopology to the repartition topics that it writes.
func (c *configuration) sizeRepartitions() error {
	for _, s := range c.subtopologies {
		for _, topic := range s.RepartitionSourceTopics {
			c.decided[topic.Name] = cmp.Or(topic.Partitions, c.decided[topic.Name])
			c.fixed[topic.Name] = c.decided[topic.Name] != 0
		}
	}
	// A writer is a subtopology whose repartition sink topics do not all have a partition count yet. The loop below passes over the
	// writers up to once per subtopology. Each remembers its largest input, because rescanning its topics would take quadratic time.
	type writer struct {
		most  int32    // partitions of its largest input; 0 while none is known
		sinks []string // repartition topics that it writes and that are not processed yet
	}
	var waiting []*writer
	readers := map[string][]*writer{}
	for _, s := range c.subtopologies {
		w := &writer{sinks: s.RepartitionSinkTopics}
		waiting = append(waiting, w)
		for _, topic := range s.SourceTopics {
			w.most = larger(w.most, c.existing(topic))
		}
		for _, topic := range s.RepartitionSourceTopics {
			w.most = larger(w.most, c.decided[topic.Name])
			readers[topic.Name] = append(readers[topic.Name], w)
		}
	}
	passOn := func(w *writer) (done bool) {
		for ; len(w.sinks) > 0; w.sinks = w.sinks[1:] {
			if topic := w.sinks[0]; c.decided[topic] == 0 {
				if w.most == 0 {
					return false
				}
				c.decided[topic] = w.most
				for _, r := range readers[topic] {
					r.most = larger(r.most, w.most)
				}
			}
		}
		return true
	}
	for len(waiting) > 0 {
		before := len(waiting)
		if waiting = slices.DeleteFunc(waiting, passOn); len(waiting) == before {
			return invalid("Failed to compute number of partitions for all repartition topics. There may be loops in the topology that cannot be resolved.")
		}
	}
	for topic := range c.fixed {
		if c.decided[topic] == 0 {
			return invalid("Failed to compute number of partitions for all repartition topics, because a repartition source topic is never used as a sink topic.")
		}
	}
	return nil
}

// larger returns the larger of two partition counts. 0 means unknown, so any other count wins over it, even a negative one.
func larger(a, b int32) int32 { return cmp.Or(max(a, b), a, b) }

// copartition gives the repartition topics of each copartition group the partition count of the group's source topics. A group
// without source topics uses the count of the fixed-size repartition topics (as in Apache Kafka, those of the whole topology),
// or else the count of its largest topic.
func (c *configuration) copartition() error {
	isRepartition := func(topic string) bool { _, ok := c.fixed[topic]; return ok }
	ofFixed := counts(slices.DeleteFunc(slices.Collect(maps.Keys(c.fixed)), func(topic string) bool { return !c.fixed[topic] }), c.partitions)
	for _, topics := range c.joined {
		deciding := slices.DeleteFunc(slices.Clone(topics), isRepartition)
		wanted := counts(deciding, c.partitions)
		if len(deciding) == 0 {
			deciding, wanted = topics, ofFixed
		}
		if len(wanted) > 1 {
			var each []string
			for _, topic := range deciding {
				each = append(each, fmt.Sprint(topic, "=", c.partitions(topic)))
			}
			return partitioningError("Following topics do not have the same number of partitions: [{%s}]", strings.Join(each, ", "))
		}
		if len(wanted) == 0 {
			wanted = counts(topics, c.partitions)
		}
		n := slices.Max(wanted)
		for _, topic := range topics {
			if has := c.partitions(topic); c.fixed[topic] && has != n {
				return partitioningError("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] of the source topic.", has, topic, n)
			}
			c.decided[topic] = n
		}
	}
	return nil
}

// tasks returns the number of tasks of a subtopology that has an input.
func (c *configuration) tasks(s subtopology) int32 {
	return slices.Max(counts(c.inputs[s.SubtopologyId], c.partitions))
}

func (c *configuration) sizeChangelogs() error {
	for _, s := range c.subtopologies {
		if len(c.inputs[s.SubtopologyId]) == 0 {
			return invalid("No source topics found for subtopology %s", s.SubtopologyId)
		}
		tasks := c.tasks(s)
		for _, topic := range s.StateChangelogTopics {
			c.decided[topic.Name] = tasks
		}
	}
	return nil
}

// findInternal returns a Problem if internal topics are missing or have the wrong partition count, and lists missing ones in
// c.Missing.
func (c *configuration) findInternal() error {
	wanted := map[string]kmsg.CreateTopicsRequestTopic{}
	for _, s := range c.sorted() {
		for _, topics := range [][]internalTopic{s.RepartitionSourceTopics, s.StateChangelogTopics} {
			if len(distinct(names(topics))) < len(topics) {
				return fmt.Errorf("subtopology %s names an internal topic twice", s.SubtopologyId)
			}
			for _, topic := range topics {
				var err error
				if wanted[topic.Name], err = c.toCreate(topic); err != nil {
					return err
				}
			}
		}
	}
	var missing []string
	for _, name := range coordinator.JavaOrder(slices.Sorted(maps.Keys(wanted))) {
		if has, want := c.existing(name), wanted[name].NumPartitions; has == 0 {
			missing = append(missing, name)
		} else if has != want {
			return partitioningError("Existing topic %s has different number of partitions: expected %d, found %d", name, want, has)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	for _, name := range missing {
		c.Missing = append(c.Missing, wanted[name])
	}
	return &Problem{MissingInternalTopics, "Internal topics are missing: " + firstThree(missing)}
}

func (c *configuration) toCreate(topic internalTopic) (kmsg.CreateTopicsRequestTopic, error) {
	out := kmsg.CreateTopicsRequestTopic{Topic: topic.Name, NumPartitions: cmp.Or(topic.Partitions, c.decided[topic.Name]), ReplicationFactor: cmp.Or(topic.ReplicationFactor, -1)}
	keys := map[string]bool{}
	for _, config := range topic.TopicConfigs {
		keys[config.Key] = true
		out.Configs = append(out.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: config.Key, Value: &config.Value})
	}
	if out.NumPartitions < 0 || len(keys) < len(out.Configs) {
		return out, fmt.Errorf("internal topic %s has a negative number of partitions, or a config twice", topic.Name)
	}
	return out, nil
}

func (c *configuration) countTasks() error {
	c.Subtopologies = map[string]task.Subtopology{}
	read := 0
	for _, s := range c.subtopologies {
		c.Subtopologies[s.SubtopologyId] = task.Subtopology{Tasks: c.tasks(s), Stateful: len(s.StateChangelogTopics) > 0}
		for _, topic := range c.inputs[s.SubtopologyId] {
			read += int(c.existing(topic))
		}
	}
	if read > maxPartitions {
		return invalid("A topology can read %d partitions at most.", maxPartitions)
	}
	return nil
}

// firstThree formats a list of topics for a message: the first three names, and the number of remaining topics.
func firstThree(topics []string) string {
	if len(topics) <= 3 {
		return strings.Join(topics, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(topics[:3], ", "), len(topics)-3)
}
