package quorum

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/protocol"
)

var (
	simSeeds = flag.Int("seeds", 300, "seeds of the simulation")
	simFirst = flag.Uint64("seed", 1, "the first seed")
	simLines = flag.Int("lines", 80, "lines of the trace that are shown for a failure")
)

// TestSimulatedQuorumKeepsItsInvariants runs one to five voters and sometimes an observer. Messages are late or lost, links
// break in one direction, the network splits, nodes crash or are suspended for seconds, disks are slow, snapshots are written
// and the voters change. Then all that ends, and the quorum must make progress.
func TestSimulatedQuorumKeepsItsInvariants(t *testing.T) { simulateSeeds(t, false, *simSeeds) }

func simulateSeeds(t *testing.T, disks bool, n int) {
	if testing.Short() {
		n = min(n, 50)
	}
	for i := range uint64(n) {
		if err := simulate(*simFirst+i, disks, nil); err != nil {
			var trace []string
			err = simulate(*simFirst+i, disks, &trace)
			t.Fatalf("%s\nseed %d: %v\n(make sim SEED=%d SEEDS=1)", strings.Join(trace[max(0, len(trace)-*simLines):], "\n"), *simFirst+i, err, *simFirst+i)
		}
	}
}

// TestASeedReplaysExactly runs seeds twice. A failure can be studied only if it comes back.
func TestASeedReplaysExactly(t *testing.T) {
	for seed := range uint64(20) {
		var one, two []string
		require.NoError(t, simulate(seed+1, seed%2 == 1, &one))
		require.NoError(t, simulate(seed+1, seed%2 == 1, &two))
		require.Greater(t, len(one), 100)
		require.True(t, slices.Equal(one, two), "seed %d", seed+1)
	}
}

type sim struct {
	*cluster
	rng        *rand.Rand
	now        time.Time
	loss       float64
	delay      time.Duration
	cut        map[[2]int32]bool
	proposals  int
	faultKinds []int          // the disk faults that may happen, by index
	faults     map[string]int // disk faults that have happened, by name
	lines      *[]string      // what has happened; nil = nobody wants to know

	// How often something happens, between 0 and 1.
	crashRate, voteCrash, pauseRate, splitRate, snapshotRate, changeRate, diskRate float64
}

// simulate runs one seed, with or without disk faults, and adds what happens to trace if that is not nil.
func simulate(seed uint64, disks bool, trace *[]string) (err error) {
	rng := rand.New(rand.NewPCG(seed, 0xd0417))
	voters, observers, kraft := []int{3, 3, 3, 4, 5, 1, 2}[rng.IntN(7)], rng.IntN(2), int16(1)
	if rng.IntN(4) == 0 {
		kraft = 0
	}
	s := &sim{rng: rng, lines: trace, cluster: newCluster(seed, voters, observers, kraft), now: epochZero, cut: map[[2]int32]bool{}}
	if observers > 0 && rng.IntN(2) == 0 {
		s.members[voters].disk.snaps = nil // a broker is formatted without the voters
	}
	for range []int{0, 0, 1, 2}[rng.IntN(4)] {
		s.join(seed)
	}
	s.changeRate = []float64{0, 0.02, 0.1}[rng.IntN(3)]
	s.snapshotRate = []float64{0.005, 0.005, 0.05}[rng.IntN(3)]
	s.pauseRate = []float64{0, 0.002, 0.01}[rng.IntN(3)]
	s.splitRate = []float64{0, 0.005, 0.02}[rng.IntN(3)]
	if rng.IntN(3) == 0 {
		s.members[rng.IntN(len(s.members))].slow = []time.Duration{50 * time.Millisecond, time.Second}[rng.IntN(2)]
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
		if simDone != nil {
			simDone(s)
		}
	}()
	s.loss = []float64{0, 0.01, 0.1}[rng.IntN(3)]
	s.delay = []time.Duration{time.Millisecond, 20 * time.Millisecond, 300 * time.Millisecond}[rng.IntN(3)]
	s.crashRate = []float64{0, 0.001, 0.005}[rng.IntN(3)]
	s.voteCrash = []float64{0, 0.05, 0.3}[rng.IntN(3)]
	if rng.IntN(2) == 0 {
		s.fetch = 1 // one batch per fetch
	} else if rng.IntN(2) == 0 {
		s.fetch = 100 + rng.Int32N(200) // cuts the second or third batch
	}
	if disks {
		s.assess, s.diskRate, s.faults = true, []float64{0.01, 0.03, 0.1}[rng.IntN(3)], map[string]int{}
		s.faultKinds = rng.Perm(len(diskFaults))[:[]int{1, 1, 2, len(diskFaults)}[rng.IntN(4)]] // the frequent ones would prevent the others
		s.voteCrash /= 5                                                                        // or few clusters would see their first, unanimous election
		if s.autoJoin = rng.IntN(2) == 0 || diskFaults[s.faultKinds[0]].name == "format --standalone"; s.autoJoin {
			s.changeRate = 0
		}
	}
	s.written = func(m *member, out Output) bool {
		if m.slow > 0 && slices.ContainsFunc(out.Writes, func(w Write) bool { return w.Kind != SaveMarks }) {
			took := time.Duration(s.rng.Int64N(int64(m.slow)))
			m.core.Wrote(took)
			s.suspend(m, took)
		}
		for _, w := range out.Writes {
			if w.Kind == SaveState && s.rng.Float64() < s.voteCrash {
				return true
			}
		}
		return s.rng.Float64() < s.crashRate/10
	}
	for _, m := range s.members {
		s.start(m)
	}
	for step := 0; step < 1500 && len(s.broken) == 0; step++ {
		s.chaos()
		s.turn()
	}
	if len(s.broken) > 0 {
		return fmt.Errorf("%s", s.broken[0])
	}
	if err := s.heal(); err != nil || !disks {
		return err
	}
	return s.addTwin()
}

// TestSimulationMakesProgress checks that the simulation elects leaders and commits records at all.
func TestSimulationMakesProgress(t *testing.T) {
	epochs, records, snapshots, sets := 0, 0, 0, 0
	simDone = func(s *sim) {
		epochs += len(s.leaders)
		records += len(s.committed)
		snapshots += len(s.cluster.snapshots) - 1
		sets += len(s.sets) - 1
	}
	defer func() { simDone = nil }()
	for seed := range uint64(30) {
		if err := simulate(seed+1, false, nil); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("30 seeds: %d epochs with a leader, %d batches committed, %d snapshots, %d voter sets", epochs, records, snapshots, sets)
	if epochs < 60 || records < 1000 || snapshots < 30 || sets < 50 {
		t.Fatalf("too little happened: %d epochs, %d batches, %d snapshots, %d voter sets", epochs, records, snapshots, sets)
	}
}

var simDone func(*sim)

// chaos injects a random failure now and then.
func (s *sim) chaos() {
	m := s.members[s.rng.IntN(len(s.members))]
	switch {
	case s.diskRate > 0 && s.rng.Float64() < s.diskRate:
		s.diskFault(m)
	case m.core == nil:
		if s.rng.Float64() < 0.05 {
			m.now = s.now
			s.start(m)
		}
	case s.rng.Float64() < s.crashRate:
		s.crash(m, s.rng.IntN(3))
		if s.diskRate > 0 && s.rng.IntN(2) == 0 {
			m.disk.marks = m.disk.durable // a power failure
		}
	case s.rng.Float64() < 0.01:
		a, b := s.members[s.rng.IntN(len(s.members))].id, m.id
		s.cut[[2]int32{a, b}] = !s.cut[[2]int32{a, b}]
	case s.rng.Float64() < 0.02:
		clear(s.cut)
	case s.rng.Float64() < s.splitRate:
		s.split()
	case s.rng.Float64() < s.pauseRate:
		s.suspend(m, time.Duration(s.rng.Int64N(int64(10*time.Second))))
	case s.rng.Float64() < s.snapshotRate:
		m.now = s.now
		s.snapshot(m, s.rng.IntN(2) == 0)
	case s.rng.Float64() < s.changeRate:
		m.now = s.now
		s.changeVoters(m)
	case s.rng.Float64() < 0.2:
		if _, leads := m.core.LeaderSince(); leads {
			m.now = s.now
			s.proposals++
			values := []string{fmt.Sprintf("r%d", s.proposals)}
			if s.rng.IntN(3) == 0 {
				values = append(values, fmt.Sprintf("r%d'", s.proposals))
			}
			s.propose(m, values...)
		}
	}
}

// split cuts all links between two halves of the network.
func (s *sim) split() {
	clear(s.cut)
	side := s.rng.IntN(1 << len(s.members))
	for a := range s.members {
		for b := range s.members {
			s.cut[[2]int32{s.members[a].id, s.members[b].id}] = side>>a&1 != side>>b&1
		}
	}
}

// suspend keeps a member from handling anything for a while, in which nobody can expect it to notice that others are silent.
func (s *sim) suspend(m *member, d time.Duration) {
	m.busy = s.free(m.id, s.now).Add(d)
	m.led = m.led.Add(d)
	for id, at := range m.fetched {
		m.fetched[id] = at.Add(d)
	}
}

// changeVoters asks a leader to add a controller that is no voter, or to remove one that is. A static quorum is upgraded
// first.
func (s *sim) changeVoters(m *member) {
	if _, leads := m.core.LeaderSince(); !leads {
		return
	}
	if m.core.history.version() == 0 {
		s.step(m, UpgradeKRaft{m.core.Election().Epoch, 1})
		return
	}
	x := s.members[s.rng.IntN(len(s.members))]
	if x.observer {
		return
	}
	self := &Core{cfg: Config{ClusterID: "cluster", Self: ReplicaKey{x.id, x.dir}, Endpoints: endpointOf(x.id)}}
	req := self.addVoterRequest()
	if m.core.voters().has(self.cfg.Self) {
		req = self.removeVoterRequest(self.cfg.Self)
	}
	m.tokens++
	s.step(m, Request{m.tokens, req})
}

// turn advances the time to the next event: a message arrives, or a member has to do something.
func (s *sim) turn() {
	defer s.keepTrace()
	kept := s.mail[:0]
	for _, l := range s.mail {
		if l.at.IsZero() {
			if s.rng.Float64() < s.loss && !l.failed {
				if s.rng.IntN(2) == 0 {
					l.failed, l.connRefused, l.resp = true, s.rng.IntN(2) == 0, nil
				} else {
					continue // the message is lost
				}
			}
			l.at = s.free(l.sender(), s.now).Add(time.Duration(s.rng.Int64N(int64(s.delay))) + 1)
		}
		kept = append(kept, l)
	}
	s.mail = kept
	var next *message
	var at time.Time
	for _, l := range s.mail {
		if due := s.free(l.receiver(), l.at); next == nil || due.Before(at) {
			next, at = l, due
		}
	}
	var wake *member
	for _, m := range s.members {
		if m.core == nil || m.wake.IsZero() {
			continue
		}
		if due := s.free(m.id, m.wake); wake == nil && next == nil || due.Before(at) {
			wake, at = m, due
		}
	}
	if at.After(s.now) {
		s.now = at
	}
	switch {
	case wake != nil:
		wake.now = s.now
		s.step(wake, Tick{})
	case next != nil:
		s.take(next)
		if s.lines != nil {
			s.note("%v %d to %d: %s, responded %t, failed %t", s.now.Sub(epochZero), next.sender(), next.receiver(), protocol.NameOf(next.req.Key()), next.resp != nil, next.failed)
		}
		if s.cut[[2]int32{next.sender(), next.receiver()}] && !next.failed {
			return
		}
		next.at = time.Time{}
		if m := s.member(next.receiver()); m.core != nil {
			m.now = s.now
		}
		s.deliver(next)
	default:
		s.now = s.now.Add(time.Millisecond)
	}
}

// keepTrace moves the notes of the last events to the lines.
func (s *sim) keepTrace() {
	if s.lines != nil {
		*s.lines = append(*s.lines, strings.Split(strings.TrimSuffix(s.trace.String(), "\n"), "\n")...)
	}
	s.trace.Reset()
}

// free returns when a member can do something that is due.
func (s *sim) free(id int32, due time.Time) time.Time {
	if m := s.member(id); m != nil && m.core != nil && m.busy.After(due) {
		return m.busy
	}
	return due
}

func (l *message) responded() bool { return l.resp != nil || l.failed }

func (l *message) sender() int32 {
	if l.responded() {
		return l.to
	}
	return l.from
}

func (l *message) receiver() int32 {
	if l.responded() {
		return l.from
	}
	return l.to
}

func (s *sim) take(l *message) {
	for i, x := range s.mail {
		if x == l {
			s.mail = append(s.mail[:i], s.mail[i+1:]...)
			return
		}
	}
}

// heal ends all failures. Within a minute there must be a leader, and a new record must reach every voter.
func (s *sim) heal() error {
	s.loss, s.delay, s.crashRate, s.voteCrash = 0, 5*time.Millisecond, 0, 0
	clear(s.cut)
	for _, m := range s.members {
		m.busy, m.slow = time.Time{}, 0
		if m.core == nil {
			m.now = s.now
			s.start(m)
		}
	}
	until := s.now.Add(time.Minute)
	var offset int64 = -1
	for s.now.Before(until) && len(s.broken) == 0 {
		s.turn()
		done := offset >= 0 && s.recovered()
		for _, m := range s.members {
			if m.core == nil { // it has stopped because it was displaced
				m.now = s.now
				s.start(m)
			}
			if _, leads := m.core.LeaderSince(); leads && !m.foreign && offset < 0 && s.now.After(until.Add(-30*time.Second)) {
				m.now = s.now
				if p := s.propose(m, "last"); p.Err == nil {
					offset = p.LastOffset
				}
			}
			done = done && m.core.HighWatermark() > offset
		}
		if done {
			return nil
		}
	}
	if len(s.broken) > 0 {
		return fmt.Errorf("%s", s.broken[0])
	}
	return fmt.Errorf("no progress after everything was mended (%s)", s.summary())
}

func (c *cluster) summary() string {
	text := ""
	for _, m := range c.members {
		if m.core != nil {
			text += fmt.Sprintf("%d %s epoch %d log [%d,%d) hw %d voters %v recovering %t needs %d; ", m.id, m.core.RoleName(), m.core.Election().Epoch, m.core.Log().Start, m.core.Log().End, m.core.HighWatermark(),
				m.core.voters().ids(), m.core.marks.Recovering, m.core.marks.Needed)
		}
	}
	return text
}
