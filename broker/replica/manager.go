package replica

import (
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/pmap"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
	"github.com/dohle-io/dohle/storage/logdir"
)

// Options of a Manager.
type Options struct {
	NodeID int32
	Store  *storage.Store
	Clocks clock.Clocks
	Log    zerolog.Logger
	Alerts *alert.Set     // nil: none are raised
	Config *config.File   // the broker's own file; dynamic values come with the image
	Alter  AlterPartition // nil = ISR changes are not proposed
	// Follow is called when a partition's role, leader, leader epoch or configuration has changed. It must not block. If it
	// is nil, nothing is replicated.
	Follow func(*Partition)
}

// Manager has the partitions that this broker hosts. Lookups take no lock; Apply and DirsChanged run one at a time.
type Manager struct {
	o    Options
	env  *environment
	view atomic.Pointer[View]

	mu        sync.Mutex                              // serializes updates of view
	preferred map[protocol.TopicPartition]*logdir.Dir // log directories requested for replicas that do not exist here yet
	caughtUp  bool                                    // see CaughtUp

	moves         moves
	verifications verifications
}

// View is a metadata image together with the replicas that this broker hosts. A View is immutable, but the state of its
// partitions changes.
type View struct {
	Image  *metadata.Image
	Config config.View // of this broker, with dynamic values
	byID   pmap.Map[protocol.UUID, *Topic]
	byName pmap.Map[string, *Topic]
}

// Topic is a topic of the image with this broker's replicas of it.
type Topic struct {
	*metadata.Topic
	hosted []*Partition // by index, nil where this broker has no replica
}

// NewManager returns a manager that hosts nothing yet.
func NewManager(o Options) *Manager {
	m := &Manager{o: o}
	m.env = &environment{
		self:       o.NodeID,
		log:        o.Log,
		now:        func() int64 { return clock.Millis(o.Clocks.Real.Now()) },
		maxLag:     millis(config.ReplicaLagTimeMaxMs.Get(o.Config)), // read-only
		brokers:    m.broker,
		anyStalled: m.anyStalled,
		alter:      o.Alter,
		alerts:     o.Alerts,

		throttles: newThrottles(o.Clocks.Real, o.Config),
	}
	m.preferred = map[protocol.TopicPartition]*logdir.Dir{}
	m.moves.init()
	m.view.Store(&View{Image: metadata.Empty(), Config: config.BrokerView(o.Config, nil, nil)})
	return m
}

// View returns the current view. Handlers take it once per request.
func (m *Manager) View() *View { return m.view.Load() }

// Partition returns this broker's replica of a partition. The error is UNKNOWN_TOPIC_OR_PARTITION if the partition does not
// exist, or NOT_LEADER_OR_FOLLOWER if it is not on this broker. A partition in an offline directory is returned; its methods
// fail with KAFKA_STORAGE_ERROR.
func (m *Manager) Partition(tp protocol.TopicPartition) (*Partition, error) {
	return m.View().ByName(tp.Topic).Partition(tp.Partition)
}

// ByID is like Partition, but takes a topic id. It returns UNKNOWN_TOPIC_ID for an id that is not in the image.
func (m *Manager) ByID(id protocol.UUID, partition int32) (*Partition, error) {
	t := m.View().ByID(id)
	if t == nil {
		return nil, kerr.UnknownTopicID
	}
	return t.Partition(partition)
}

// ByName returns the topic with the given name, or nil. ByID does the same for a topic id.
func (v *View) ByName(name string) *Topic {
	t, _ := v.byName.Get(name)
	return t
}

func (v *View) ByID(id protocol.UUID) *Topic {
	t, _ := v.byID.Get(id)
	return t
}

// Hosted yields the partitions that this broker hosts, in no particular order.
func (v *View) Hosted(yield func(*Partition) bool) {
	for _, t := range v.byID.All() {
		for _, p := range t.hosted {
			if p != nil && !yield(p) {
				return
			}
		}
	}
}

// Partition finds this broker's replica of a partition. A nil topic has none.
func (t *Topic) Partition(i int32) (*Partition, error) {
	switch {
	case t == nil || t.Topic.Partition(i) == nil:
		return nil, kerr.UnknownTopicOrPartition
	case int(i) >= len(t.hosted) || t.hosted[i] == nil:
		return nil, kerr.NotLeaderForPartition
	}
	return t.hosted[i], nil
}

// Exists reports whether the topic has partition i, here or elsewhere.
func (t *Topic) Exists(i int32) bool { return t != nil && t.Topic.Partition(i) != nil }

func (m *Manager) broker(id int32) BrokerState {
	b := m.View().Image.Brokers.Get(id)
	if b == nil {
		return BrokerState{}
	}
	return BrokerState{Known: true, Fenced: b.Fenced, ShuttingDown: b.InControlledShutdown, Epoch: b.Epoch, LogDirs: b.LogDirs}
}

// ShrinkISRs looks for followers that lag, on every partition led here. The broker calls it every half
// replica.lag.time.max.ms.
func (m *Manager) ShrinkISRs() {
	for p := range m.View().Hosted {
		p.MaybeShrink()
	}
}
