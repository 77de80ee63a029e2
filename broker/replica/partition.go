package replica

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
)

// Role is this broker's role for a partition.
type Role uint8

const (
	RoleFollower Role = iota
	RoleLeader
	RoleUnavailable // deleted, reassigned away, or its log directory is offline: State.Err says which
)

// State is a partition's role with everything that changes with it. It is immutable.
type State struct {
	Role           Role
	Leader         int32 // broker id, -1 = none
	LeaderEpoch    int32
	PartitionEpoch int32 // version of the partition state, for AlterPartition's compare-and-set
	EpochStart     int64 // first offset of LeaderEpoch; leaders only
	Replicas       []int32
	Dirs           []protocol.UUID // log directories of Replicas
	ISR            []int32         // committed
	MaximalISR     []int32         // ISR, and what a proposed change would add
	ELR            []int32         // eligible leader replicas (KIP-966); until the next image, also the previous ISR members
	Adding         []int32
	Removing       []int32
	Pending        bool   // the controller has not responded to an ISR change yet
	Term           uint64 // incremented when this replica stops leading; records appended in an older term may have been truncated
	Err            error  // RoleUnavailable: the error to return
}

// settings are the topic configs that a partition needs itself; the log has its own.
type settings struct {
	minISR      int
	compactOnly bool // cleanup.policy without delete: DeleteRecords is rejected

	leaderThrottled, followerThrottled *throttled
}

// Partition is one hosted replica. See the package comment for its locks.
type Partition struct {
	tp      protocol.TopicPartition
	topicID protocol.UUID
	log     *storage.Log // nil only in RoleUnavailable
	env     *environment

	state    atomic.Pointer[State]
	settings atomic.Pointer[settings]
	waiters  waiters
	traffic  Traffic
	behind   atomic.Int64 // records that a follower did not have yet after its last fetch
	compared atomic.Int32 // leader epoch in which a follower's log was last compared with its leader's, -1 = none

	// inherited is set if the high watermark of a follower was last raised by a leader that had not written the record below it.
	inherited atomic.Bool

	recovery      atomic.Pointer[recovery] // nil unless the replica is incomplete
	unreadableEnd int64                    // highest offset that any log of an unreadable replica is known to have reached
	unreadable    bool                     // the replica is offline, and its records must be considered lost

	suspended bool // its role change is postponed until its stalled disk responds; guarded by Manager.mu

	unrepairable atomic.Bool                  // see Manager.SetUnrepairable
	verification atomic.Pointer[verification] // nil unless a reassignment is waiting for this replica to be verified

	mu sync.RWMutex // guards changes of state: an append holds it for reading, a change for writing

	progressMu sync.Mutex
	followers  []Follower // of a leader, one per remote replica, in the order of Replicas
}

// environment is what all partitions of a broker share.
type environment struct {
	self       int32
	log        zerolog.Logger
	now        func() int64 // Real clock, milliseconds
	maxLag     int64        // replica.lag.time.max.ms
	brokers    func(id int32) BrokerState
	alter      AlterPartition // nil = ISR changes are not proposed yet
	alerts     *alert.Set
	anyStalled func() bool
	throttles

	traffic             Traffic      // of all partitions
	isrGrown, isrShrunk atomic.Int64 // changes of ISRs that the controller has committed
}

// BrokerState is what the image says about another broker.
type BrokerState struct {
	Known        bool // registered
	Fenced       bool
	ShuttingDown bool
	Epoch        int64
	LogDirs      []protocol.UUID // its online log directories
}

func newPartition(tp protocol.TopicPartition, topicID protocol.UUID, log *storage.Log, env *environment) *Partition {
	p := &Partition{tp: tp, topicID: topicID, log: log, env: env}
	p.state.Store(&unknownState)
	p.settings.Store(&defaultSettings)
	p.compared.Store(-1)
	return p
}

// The state and settings of a partition before the first image. They are never modified.
var (
	unknownState    = State{Role: RoleFollower, Leader: -1, LeaderEpoch: -1, PartitionEpoch: -1}
	defaultSettings = settings{minISR: 1}
)

// unavailablePartition returns a partition without a log, which fails every request with err.
func unavailablePartition(tp protocol.TopicPartition, topicID protocol.UUID, env *environment, err error) *Partition {
	p := newPartition(tp, topicID, nil, env)
	p.state.Store(&State{Role: RoleUnavailable, Leader: -1, LeaderEpoch: -1, PartitionEpoch: -1, Err: err})
	return p
}

// TopicPartition is the partition's name and index, TopicID its identity.
func (p *Partition) TopicPartition() protocol.TopicPartition { return p.tp }
func (p *Partition) TopicID() protocol.UUID                  { return p.topicID }

// State returns a snapshot of the partition's state, which may be outdated at any time afterwards.
func (p *Partition) State() *State { return p.state.Load() }

// Log is the partition's log, nil when its directory is offline. Appending to it directly would bypass the
// partition's rules: coordinators and handlers use Append.
func (p *Partition) Log() *storage.Log { return p.log }

// MinISR is how many replicas must be in sync for a write with acks=all.
func (p *Partition) MinISR() int {
	return effectiveMinISR(p.settings.Load().minISR, len(p.state.Load().Replicas))
}

// Offset is the current value of a bound; -1 when the partition has no log.
func (p *Partition) Offset(b Bound) int64 {
	switch {
	case p.log == nil:
		return unknownOffset
	case b == HighWatermark:
		return p.log.HighWatermark()
	case b == LastStable:
		return p.log.LastStableOffset()
	case b == LowWatermark:
		return p.lowWatermark()
	}
	return p.log.LogEndOffset()
}

// LogStart is the log start offset; -1 when the partition has no log.
func (p *Partition) LogStart() int64 {
	if p.log == nil {
		return unknownOffset
	}
	return p.log.LogStartOffset()
}

// NewWatch makes a watch of this partition for wake. It fires only after Arm.
func (p *Partition) NewWatch(wake *Wake, bound Bound, owner any) *Watch {
	return &Watch{Owner: owner, wake: wake, list: &p.waiters, bound: bound}
}

// becomeLeader makes this broker the leader, or updates the ISR and replicas that it leads with. An older partition
// epoch than the known one is ignored: the response to an AlterPartition may be newer than the image. The same epoch
// brings nothing new, and must not end a pending ISR change.
func (p *Partition) becomeLeader(r registration) error {
	err := p.changeLocked(func() error {
		old := p.state.Load()
		if old.Role == RoleUnavailable || r.partitionEpoch < old.PartitionEpoch || r.partitionEpoch == old.PartitionEpoch && old.Role == RoleLeader {
			return nil
		}
		now := p.env.now()
		st := r.state(old)
		st.Role, st.EpochStart = RoleLeader, old.EpochStart
		newEpoch := r.leaderEpoch > old.LeaderEpoch
		// If an epoch was skipped, another broker may have led in it, and followers may have truncated records that they
		// fetched from this one.
		newLeader := old.Role != RoleLeader || r.leaderEpoch > old.LeaderEpoch+1
		if newEpoch || newLeader {
			st.EpochStart = p.log.LogEndOffset()
			if err := p.log.AssignEpochStart(r.leaderEpoch, st.EpochStart); err != nil {
				return err
			}
		}
		// This leader may commit records of earlier epochs without writing one of its own. In an election that compares
		// logs, only its epoch then shows that they supersede the longer log of an intermediate leader. The same
		// applies if the previous leader has committed such records: it drops its own epoch when it follows this one.
		if newLeader && len(r.replicas) > 1 && (p.log.HighWatermark() < st.EpochStart || p.inherited.Load()) {
			if err := p.log.SaveEpochs(); err != nil {
				return err
			}
		}
		p.progressMu.Lock()
		defer p.progressMu.Unlock()
		p.followers = keepFollowers(p.followers, r.replicas, p.env.self)
		if newEpoch || newLeader {
			for i, f := range p.followers {
				p.followers[i] = f.newEpoch(now, st.EpochStart, newLeader, slices.Contains(r.isr, f.ID))
			}
		}
		p.state.Store(st)
		p.advanceLocked(st)
		return nil
	})
	p.waiters.notify(everything)
	return err
}

// becomeFollower makes this broker a follower, or changes the leader or epoch that it follows.
func (p *Partition) becomeFollower(r registration) {
	_ = p.changeLocked(func() error {
		old := p.state.Load()
		if old.Role == RoleUnavailable || r.partitionEpoch < old.PartitionEpoch {
			return nil
		}
		st := r.state(old)
		if old.Role == RoleLeader {
			st.Term++
		}
		p.progressMu.Lock()
		p.followers = nil
		p.progressMu.Unlock()
		p.state.Store(st)
		return nil
	})
	p.waiters.notify(everything)
}

// stop takes the partition out of service. Requests that wait for it are woken and return err.
func (p *Partition) stop(err error) {
	_ = p.changeLocked(func() error {
		st := *p.state.Load()
		if st.Role == RoleUnavailable {
			return nil
		}
		st.Role, st.Err, st.Pending = RoleUnavailable, err, false
		st.Term++
		p.state.Store(&st)
		return nil
	})
	p.waiters.notify(everything)
}

func (p *Partition) changeLocked(change func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return change()
}

// registration is what the image says about a partition.
type registration struct {
	replicas, isr, elr, adding, removing []int32
	leader, leaderEpoch, partitionEpoch  int32
	dirs                                 []protocol.UUID
}

// state returns the new state after old. It has no pending ISR change: the image has the committed ISR.
func (r registration) state(old *State) *State {
	return &State{Role: RoleFollower, Leader: r.leader, LeaderEpoch: r.leaderEpoch, PartitionEpoch: r.partitionEpoch,
		Replicas: r.replicas, Dirs: r.dirs, ISR: r.isr, MaximalISR: r.isr, ELR: r.elr, Adding: r.adding, Removing: r.removing, Term: old.Term}
}

// keepFollowers returns the followers for a new assignment: known ones unchanged, new ones without progress.
func keepFollowers(known []Follower, replicas []int32, self int32) []Follower {
	if len(replicas) == 1 && replicas[0] == self {
		return nil
	}
	out := make([]Follower, 0, len(replicas))
	for _, id := range replicas {
		if id == self {
			continue
		}
		if i := slices.IndexFunc(known, func(f Follower) bool { return f.ID == id }); i >= 0 {
			out = append(out, known[i])
		} else {
			out = append(out, newFollower(id))
		}
	}
	return out
}

// check compares the client's leader epoch (-1 = none) with the partition's (KIP-320). With needLeader it also rejects a
// partition that this broker does not lead.
func (p *Partition) check(st *State, leaderEpoch int32, needLeader bool) error {
	switch {
	case st.Role == RoleUnavailable:
		return st.Err
	case leaderEpoch != -1 && leaderEpoch < st.LeaderEpoch:
		return fmt.Errorf("%s is at leader epoch %d, not %d: %w", p.tp, st.LeaderEpoch, leaderEpoch, kerr.FencedLeaderEpoch)
	case leaderEpoch > st.LeaderEpoch:
		return fmt.Errorf("%s is at leader epoch %d, not %d: %w", p.tp, st.LeaderEpoch, leaderEpoch, kerr.UnknownLeaderEpoch)
	case needLeader && st.Role != RoleLeader:
		return kerr.NotLeaderForPartition
	}
	return nil
}

// logError returns the error to respond with when a log operation fails. If the partition was deleted or moved away
// meanwhile, that is the reason why it is no longer served, rather than that its files are closed.
func (p *Partition) logError(err error) error {
	if st := p.state.Load(); st.Role == RoleUnavailable {
		return st.Err
	}
	return err
}

// advanceLocked moves the high watermark as far as the followers allow, and reports whether it moved. The caller holds
// progressMu, and mu for reading or writing.
func (p *Partition) advanceLocked(st *State) bool {
	if st.Role != RoleLeader || len(st.ISR) < effectiveMinISR(p.settings.Load().minISR, len(st.Replicas)) {
		return false
	}
	var now int64
	if len(p.followers) > 0 {
		now = p.env.now()
	}
	moved := p.log.UpdateHighWatermark(highWatermark(p.log.LogEndOffset(), p.followers, st.MaximalISR, now, p.env.maxLag, p.eligible))
	if moved && len(p.followers) > 0 { // an append would prove nothing: this leader may have been replaced
		p.log.MarkCaughtUp(0)
	}
	return moved
}

// wake wakes the waiting requests whose offsets have been reached.
func (p *Partition) wake() {
	if p.waiters.count.Load() == 0 {
		return
	}
	at := p.log.Offsets()
	p.waiters.notify(bounds{LogEnd: at.End, HighWatermark: at.HighWatermark, LastStable: at.LastStable, LowWatermark: p.lowWatermark()})
}

func (p *Partition) lowWatermark() int64 {
	p.progressMu.Lock()
	defer p.progressMu.Unlock()
	return lowWatermark(p.log.LogStartOffset(), p.followers, func(id int32) bool {
		b := p.env.brokers(id)
		return b.Known && !b.Fenced
	})
}

// configure takes changed settings; a lowered min.insync.replicas may let the high watermark move.
func (p *Partition) configure(s *settings) {
	p.settings.Store(s)
	p.recheck()
}

// recheck moves the high watermark after a change that is neither an append nor a fetch.
func (p *Partition) recheck() {
	if p.recheckLocked() {
		p.wake()
	}
}

func (p *Partition) recheckLocked() bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	st := p.state.Load()
	if st.Role != RoleLeader {
		return false
	}
	p.progressMu.Lock()
	defer p.progressMu.Unlock()
	p.advanceLocked(st)
	return true
}
