package replica

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/pmap"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
)

// Apply makes img the current image: it removes replicas that were deleted or moved away, opens new ones, changes the
// roles of partitions, and applies changed configs. The metadata loader calls it with one image after the other.
//
// The new view is published before partitions change role, because they ask it about brokers; a partition that is not
// ready yet answers NOT_LEADER_OR_FOLLOWER meanwhile, which makes a client ask again.
func (m *Manager) Apply(img *metadata.Image, delta *metadata.Delta) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.View()
	v := &View{Image: img, Config: old.Config, byID: old.byID, byName: old.byName}
	brokerChanged, topics := m.configChanges(img, delta)
	if brokerChanged {
		v.Config = config.BrokerView(m.o.Config, img.Configs.Broker(""), img.Configs.Broker(strconv.Itoa(int(m.o.NodeID))))
	}
	if err := m.o.Store.SetAsideNamesakes(func(id protocol.UUID) bool { return img.Topics.ByID(id) != nil }); err != nil {
		m.o.Log.Error().Err(err).Msg("can't set the replica of an older topic aside")
	}
	changes := delta.Topics().Changes()
	byID, byName := v.byID.Edit(), v.byName.Edit()
	for _, c := range changes { // deleted topics come first
		if c.After == nil {
			m.drop(byID, byName, c.Before)
		}
	}
	var roles []func()
	for _, c := range changes {
		if c.After != nil {
			t, then := m.host(v, byID, c)
			byID.Set(t.ID, t)
			byName.Set(t.Name, t)
			roles = append(roles, then...)
		}
	}
	v.byID, v.byName = byID.Map(), byName.Map()
	m.view.Store(v)
	for _, f := range roles {
		f()
	}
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

// drop stops and deletes the replicas of a deleted topic. A topic of the same name may follow in the same
// delta, under its own id.
func (m *Manager) drop(byID *pmap.Builder[protocol.UUID, *Topic], byName *pmap.Builder[string, *Topic], gone *metadata.Topic) {
	t, ok := byID.Get(gone.ID)
	if !ok {
		return
	}
	for _, p := range t.hosted {
		m.remove(p, kerr.UnknownTopicOrPartition)
	}
	byID.Delete(t.ID)
	if named, ok := byName.Get(t.Name); ok && named.ID == t.ID {
		byName.Delete(t.Name)
	}
}

func (m *Manager) remove(p *Partition, answer error) {
	if p == nil {
		return
	}
	m.stop(p, answer)
	// Also without a log: the store must forget the partition, so that a new topic may have its name.
	if err := m.o.Store.Delete(p.tp); err != nil {
		m.o.Log.Error().Err(err).Stringer("partition", p.tp).Msg("can't delete a replica")
	}
}

// host builds the topic's entry in the new view, and the role changes to make after the view is published.
func (m *Manager) host(v *View, byID *pmap.Builder[protocol.UUID, *Topic], c metadata.TopicChange) (*Topic, []func()) {
	t := &Topic{Topic: c.After}
	if before, ok := byID.Get(c.ID); ok {
		t.hosted = slices.Clone(before.hosted)
	}
	var roles []func()
	var resolved *topicConfig // once per topic, and only when a replica is new
	for _, i := range c.Partitions() {
		reg := c.After.Partition(i)
		var p *Partition
		if int(i) < len(t.hosted) {
			p = t.hosted[i]
		}
		if reg == nil || !reg.HasReplica(m.o.NodeID) {
			if p != nil {
				m.remove(p, kerr.NotLeaderForPartition)
				t.hosted[i] = nil
			}
			continue
		}
		if p == nil || p.log == nil && spare(reg, m.o.NodeID) { // it had vanished, and now others have the records
			if resolved == nil {
				resolved = m.resolve(v, t)
			}
			p = m.open(v, t, i, reg, resolved)
			for len(t.hosted) <= int(i) {
				t.hosted = append(t.hosted, nil)
			}
			t.hosted[i] = p
		}
		roles = append(roles, func() { m.applyRole(p, reg) })
	}
	return t, roles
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

// open finds or creates the log of a new replica. A log with another topic id belongs to a deleted topic of the same
// name, and is set aside.
func (m *Manager) open(v *View, t *Topic, i int32, reg *metadata.Partition, cfg *topicConfig) *Partition {
	tp := protocol.TopicPartition{Topic: t.Name, Partition: i}
	if err := m.recoverMove(tp, t.ID, reg); err != nil {
		m.o.Log.Error().Err(err).Stringer("partition", tp).Msg("can't go on with a replica that was moving between log directories")
		return unavailablePartition(tp, t.ID, m.env, kerr.KafkaStorageError)
	}
	log, ok := m.o.Store.Log(tp)
	if ok && !log.TopicID().IsZero() && log.TopicID() != t.ID {
		if err := m.o.Store.SetAside(tp); err != nil {
			m.o.Log.Error().Err(err).Stringer("partition", tp).Msg("can't set the replica of an older topic aside")
			return unavailablePartition(tp, t.ID, m.env, kerr.KafkaStorageError)
		}
		ok = false
	}
	if assigned, _ := reg.Directory(m.o.NodeID); ok && assigned != log.Dir().ID() && m.mayBeOffline(assigned) {
		m.o.Log.Error().Stringer("partition", tp).Str("old_copy", log.Path()).
			Msg("this replica has moved to a log directory that is offline: repair that one, or take it out of log.dirs to go on with the old copy")
		return unavailablePartition(tp, t.ID, m.env, kerr.KafkaStorageError)
	}
	if ok {
		log.SetConfig(cfg.log)
		if log.TopicID().IsZero() { // its partition.metadata was incomplete
			if err := log.SetTopicID(t.ID); err != nil {
				m.o.Log.Error().Err(err).Stringer("partition", tp).Msg("can't write a replica's topic id")
			}
		}
	} else if log = m.create(v, tp, t.ID, reg, cfg); log == nil {
		return unavailablePartition(tp, t.ID, m.env, kerr.KafkaStorageError)
	}
	p := newPartition(tp, t.ID, log, m.env)
	p.settings.Store(&cfg.own)
	if log.Err() != nil {
		p.stop(kerr.KafkaStorageError)
	}
	return p
}

// applyRole gives a partition the role that it has in the image.
func (m *Manager) applyRole(p *Partition, reg *metadata.Partition) {
	r := registration{replicas: reg.Replicas, isr: reg.ISR, elr: reg.ELR, adding: reg.AddingReplicas, removing: reg.RemovingReplicas,
		leader: reg.Leader, leaderEpoch: reg.LeaderEpoch, partitionEpoch: reg.PartitionEpoch}
	old := p.State()
	if reg.Leader != m.o.NodeID {
		p.becomeFollower(r)
	} else if err := p.becomeLeader(r); err != nil {
		m.o.Log.Error().Err(err).Stringer("partition", p.tp).Msg("can't become the leader")
		p.stop(kerr.KafkaStorageError)
	}
	m.o.Log.Debug().Stringer("partition", p.tp).Int32("leader", reg.Leader).Int32("leader_epoch", reg.LeaderEpoch).Ints32("isr", reg.ISR).Msg("partition changed")
	m.followed(p, old)
}

// stop takes a partition out of service.
func (m *Manager) stop(p *Partition, answer error) {
	old := p.State()
	p.stop(answer)
	m.followed(p, old)
}

// followed reports a changed role to whoever copies records from leaders. A partition with one replica has nobody to
// copy from.
func (m *Manager) followed(p *Partition, old *State) {
	now := p.State()
	if m.o.Follow != nil && max(len(now.Replicas), len(old.Replicas)) > 1 &&
		(now.Role != old.Role || now.Leader != old.Leader || now.LeaderEpoch != old.LeaderEpoch) {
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
