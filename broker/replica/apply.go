package replica

import (
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/broker/replica/lifecycle"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/pmap"
	"github.com/dohle-io/dohle/internal/stall"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
	"github.com/dohle-io/dohle/storage/logdir"
)

// Apply makes img the current image: it removes replicas that were deleted or moved away, opens new ones, changes the
// roles of partitions, and applies changed configs. The metadata loader calls it with one image after the other.
//
// The new view is published before partitions change role, because they look up brokers in it. Meanwhile a partition
// that is not ready yet returns NOT_LEADER_OR_FOLLOWER, which makes a client retry.
func (m *Manager) Apply(img *metadata.Image, delta *metadata.Delta) {
	m.mu.Lock()
	defer m.mu.Unlock()
	u := m.newUpdate(img)
	v := u.view
	brokerChanged, topics := m.configChanges(img, delta)
	if brokerChanged {
		v.Config = config.BrokerView(m.o.Config, img.Configs.Broker(""), img.Configs.Broker(strconv.Itoa(int(m.o.NodeID))))
	}
	changes := delta.Topics().Changes()
	for _, c := range changes { // deleted topics come first
		if c.After == nil {
			u.drop(c.Before)
		}
	}
	for _, c := range changes {
		if c.After != nil {
			u.host(c.After, c.Partitions())
		}
	}
	u.publish()
	if brokerChanged {
		m.env.throttles.configure(v.Config)
	}
	m.reconfigure(v, brokerChanged, topics)
	if brokerChanged {
		m.o.Store.Reconfigured()
	}
	if !delta.Brokers().Empty() {
		m.brokersChanged(v)
	}
}

// configChanges returns the topics whose configs changed, and whether one of this broker changed.
func (m *Manager) configChanges(img *metadata.Image, delta *metadata.Delta) (broker bool, topics []string) {
	self := strconv.Itoa(int(m.o.NodeID))
	for _, r := range delta.Configs().Changed() {
		switch {
		case r.Type == metadata.ConfigBroker && (r.Name == "" || r.Name == self):
			broker = true
		case r.Type == metadata.ConfigTopic:
			topics = append(topics, r.Name)
		}
	}
	return broker, topics
}

// CaughtUp notifies the manager that its image is not older than the start of the broker. From then on, logs that the image
// does not assign to this broker are quarantined, as in Apache Kafka. With an older image, that could quarantine logs that
// are still needed.
func (m *Manager) CaughtUp() {
	m.mu.Lock()
	m.caughtUp = true
	m.mu.Unlock()
	m.DirsChanged()
}

// DirsChanged runs lifecycle.Decide again for every partition that has a failed log, was suspended, or is no longer assigned
// to this broker. The broker calls it when the store's OfflineDirs receives a value.
func (m *Manager) DirsChanged() {
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.View()
	u, affected := m.newUpdate(old.Image), map[string][]int32{}
	for p := range old.Hosted {
		if m.needsPlan(p) || p.suspended {
			affected[p.tp.Topic] = append(affected[p.tp.Topic], p.tp.Partition)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(affected)) {
		u.host(old.ByName(name).Topic, affected[name])
	}
	for _, tp := range m.o.Store.Partitions() {
		if _, err := old.ByName(tp.Topic).Partition(tp.Partition); err != nil && m.caughtUp {
			u.unhost(tp, lifecycle.Assignment{State: lifecycle.Unknown})
		}
	}
	u.publish()
	notify(m.moves.assigned)
}

// needsPlan reports whether the replica is unavailable or any log of its partition has failed.
func (m *Manager) needsPlan(p *Partition) bool {
	return !p.works() || slices.ContainsFunc(m.o.Store.LogsOf(p.tp), func(l *storage.Log) bool { return l.Err() != nil })
}

// update builds the next view. Manager.mu is held while it exists.
type update struct {
	m      *Manager
	view   *View
	byID   *pmap.Builder[protocol.UUID, *Topic]
	byName *pmap.Builder[string, *Topic]
	roles  []func() // to run after the view is published

	configs map[*Topic]*topicConfig
	isFull  map[*logdir.Dir]bool
}

func (m *Manager) newUpdate(img *metadata.Image) *update {
	old := m.View()
	return &update{m: m, view: &View{Image: img, Config: old.Config}, byID: old.byID.Edit(), byName: old.byName.Edit(),
		configs: map[*Topic]*topicConfig{}, isFull: map[*logdir.Dir]bool{}}
}

// config returns a topic's configuration, cached for the duration of the update.
func (u *update) config(t *Topic) *topicConfig {
	if u.configs[t] == nil {
		u.configs[t] = u.m.resolve(u.view, t)
	}
	return u.configs[t]
}

// full reports whether a directory is full, cached for the duration of the update. A stalled directory counts as full, so
// that new replicas go elsewhere.
func (u *update) full(d *logdir.Dir) bool {
	if _, ok := u.isFull[d]; !ok {
		u.isFull[d] = d.Stall() != stall.Responsive || d.Full()
	}
	return u.isFull[d]
}

// publish persists which replicas are incomplete, then publishes the view and applies the role changes. Persisting comes
// first, so that it is durable before anything is reported to the controller.
func (u *update) publish() {
	for _, d := range u.m.o.Store.Dirs() {
		_ = d.WriteLosses() // a failure is logged, and the flusher tries again
	}
	u.view.byID, u.view.byName = u.byID.Map(), u.byName.Map()
	u.m.view.Store(u.view)
	for _, f := range u.roles {
		f()
	}
}

// drop stops and deletes the replicas of a deleted topic. A topic of the same name may follow in the same
// delta, under its own id.
func (u *update) drop(gone *metadata.Topic) {
	t, ok := u.byID.Get(gone.ID)
	if !ok {
		return
	}
	for _, p := range t.hosted {
		u.remove(p, lifecycle.Removed, kerr.UnknownTopicOrPartition)
	}
	u.byID.Delete(t.ID)
	if named, ok := u.byName.Get(t.Name); ok && named.ID == t.ID {
		u.byName.Delete(t.Name)
	}
}

// remove stops a replica, if there is one, and deletes or quarantines its logs. Requests to it get err.
func (u *update) remove(p *Partition, why lifecycle.State, err error) {
	if p != nil {
		u.m.stop(p, err)
		u.unhost(p.tp, lifecycle.Assignment{State: why, TopicID: p.topicID})
	}
}

func (u *update) unhost(tp protocol.TopicPartition, a lifecycle.Assignment) {
	u.m.clearAlerts(tp)
	if _, _, err := u.execute(tp, a, nil, nil); err != nil {
		u.m.o.Log.Error().Err(err).Stringer("partition", tp).
			Msg("failed to delete the log of a partition that is not assigned to this broker; its files may still use disk space")
	}
}

// host puts a topic into the view, and opens, removes or changes the replicas of the given partitions.
func (u *update) host(topic *metadata.Topic, partitions []int32) {
	m, t := u.m, &Topic{Topic: topic}
	before, known := u.byID.Get(t.ID)
	if known {
		t.hosted = slices.Clone(before.hosted)
	}
	for _, i := range partitions {
		reg := topic.Partition(i)
		var p *Partition
		if int(i) < len(t.hosted) {
			p = t.hosted[i]
		}
		if reg == nil || !reg.HasReplica(m.o.NodeID) {
			if p != nil {
				why := lifecycle.Removed
				if slices.Contains(before.Topic.Partition(i).AddingReplicas, m.o.NodeID) {
					why = lifecycle.Cancelled
				}
				u.remove(p, why, kerr.NotLeaderForPartition)
				t.hosted[i] = nil
			}
			continue
		}
		if p == nil || m.needsPlan(p) {
			p = u.open(t, i, p)
			for len(t.hosted) <= int(i) {
				t.hosted = append(t.hosted, nil)
			}
			t.hosted[i] = p
		}
		m.trackRecovery(p, reg)
		m.trackReassignment(p, reg)
		u.roles = append(u.roles, func() { m.applyRole(p, reg) })
	}
	u.byID.Set(t.ID, t)
	u.byName.Set(t.Name, t)
}

// topicConfig is a topic's configuration for its partitions, which share it.
type topicConfig struct {
	log storage.LogConfig
	own settings
}

func (m *Manager) resolve(v *View, t *Topic) *topicConfig {
	view := config.TopicView(v.Config, v.Image.Configs.Topic(t.Name))
	c := &topicConfig{log: LogConfig(view)}
	c.own = settingsOf(view, c.log, m.o.NodeID)
	return c
}

// applyRole gives a partition the role that it has in the image.
func (m *Manager) applyRole(p *Partition, reg *metadata.Partition) {
	r := registration{replicas: reg.Replicas, dirs: reg.Directories, isr: reg.ISR, elr: reg.ELR, adding: reg.AddingReplicas, removing: reg.RemovingReplicas,
		leader: reg.Leader, leaderEpoch: reg.LeaderEpoch, partitionEpoch: reg.PartitionEpoch}
	old := p.State()
	if r.leader == m.o.NodeID && p.Incomplete() {
		r.leader = metadata.NoLeader // an incomplete replica must not lead; the controller does not know of the loss yet
	}
	if p.suspended = r.leader != m.o.NodeID && p.stalled(); p.suspended {
		p.suspend() // DirsChanged applies the role when the disk responds
	} else if r.leader != m.o.NodeID {
		p.becomeFollower(r)
	} else if err := p.becomeLeader(r); err != nil {
		m.o.Log.Error().Err(err).Stringer("partition", p.tp).Msg("failed to become leader; requests for the partition get KAFKA_STORAGE_ERROR")
		p.stop(kerr.KafkaStorageError)
	}
	m.o.Log.Debug().Stringer("partition", p.tp).Int32("leader", reg.Leader).Int32("leader_epoch", reg.LeaderEpoch).Ints32("isr", reg.ISR).Msg("partition state changed")
	m.followed(p, old)
}

// stop takes a partition out of service.
func (m *Manager) stop(p *Partition, response error) {
	old := p.State()
	p.stop(response)
	m.followed(p, old)
}

// followed calls Options.Follow if the partition's role, leader or leader epoch has changed since old, or if an incomplete
// replica has just left the ISR and ELR. It skips partitions with a single replica.
func (m *Manager) followed(p *Partition, old *State) {
	now := p.State()
	electable := func(st *State) bool {
		return slices.Contains(st.ISR, m.o.NodeID) || slices.Contains(st.ELR, m.o.NodeID)
	}
	dropped := p.Incomplete() && electable(old) && !electable(now) // only a new fetch response can end its recovery
	if m.o.Follow != nil && max(len(now.Replicas), len(old.Replicas)) > 1 &&
		(dropped || now.Role != old.Role || now.Leader != old.Leader || now.LeaderEpoch != old.LeaderEpoch) {
		m.o.Follow(p)
	}
}

// reconfigure applies changed configs to the logs: of all topics when a config of the broker changed, else of those
// named.
func (m *Manager) reconfigure(v *View, all bool, names []string) {
	refresh := func(t *Topic) {
		if t.hosted == nil {
			return
		}
		cfg := m.resolve(v, t)
		for _, p := range t.hosted {
			if p != nil && p.log != nil {
				p.log.SetConfig(cfg.log)
				p.configure(&cfg.own)
				if _, _, follows := p.Following(); follows && m.o.Follow != nil {
					m.o.Follow(p)
				}
			}
		}
	}
	if all {
		for _, t := range v.byID.All() {
			refresh(t)
		}
		return
	}
	for _, name := range names {
		if t := v.ByName(name); t != nil {
			refresh(t)
		}
	}
}

// brokersChanged moves the high and low watermarks that were held back by a broker which is fenced now.
func (m *Manager) brokersChanged(v *View) {
	for p := range v.Hosted {
		if st := p.state.Load(); st.Role == RoleLeader && len(st.Replicas) > 1 {
			p.recheck()
		}
	}
}
