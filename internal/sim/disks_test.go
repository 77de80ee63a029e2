package sim

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/controller"
	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
)

var (
	only      = flag.String("faults", "", "the faults of the disk simulation, separated by commas; by default each seed chooses some")
	without   = flag.String("without", "", "faults that the disk simulation leaves out, separated by commas")
	keepGoing = flag.Bool("keep-going", false, "list all seeds of the disk simulation that fail, without traces")
)

// TestDisks runs brokers whose drives fail, lose data, are exchanged and come back with old contents (disk_faults_test.go),
// while one intact copy of every record is left (disk_plan_test.go). No committed record may be lost or change. When the faults
// have ended, all replicas must be in sync and complete, and no alert may be left (disk_invariants_test.go).
func TestDisks(t *testing.T) {
	n := *seeds
	if testing.Short() {
		n = min(n, 50)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the live heap is tiny
	counts := map[string]int{}
	for seed := *first; seed < *first+uint64(n); seed++ {
		err := runDisks(seed, nil, counts)
		if err != nil && *keepGoing {
			t.Errorf("seed %d: %v", seed, err)
		} else if err != nil {
			var trace []string
			again := runDisks(seed, &trace, map[string]int{})
			t.Fatalf("%s\nseed %d: %v\n(make disks SEED=%d SEEDS=1 gave: %v)", last(trace, *lines), seed, err, seed, again)
		}
	}
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%9d %s", counts[what], what)
	}
	if n < 400 || *only != "" {
		return
	}
	expected := []string{"acknowledged", "batches read", "clean stops", "crashes during I/O", "failed operations", "moves completed", "elections by log", "compactions", "requests for repairs", "reassignments completed",
		"reassignments cancelled", "flipped base offsets in compacted logs"}
	for _, f := range slices.Concat(faults, offlineFaults) {
		if !slices.Contains(strings.Split(*without, ","), f.name) {
			expected = append(expected, f.name)
		}
	}
	for _, what := range expected {
		require.Greater(t, counts[what], n/200, "too few of %q", what)
	}
	require.Greater(t, counts["seeds that recovered"], n*95/100, "too many seeds end outside the fault model")
}

// disks is the world of the disk simulation. Each of its topics has one partition. The metadata log is a model, as in the
// other simulations: controller/quorum has its own, with disk faults.
type disks struct {
	*world
	diskDials
	brokers   []*broker  // by id - 1
	histories []*history // by partition
	timers    timers
	value     uint32 // of the last record
	requests  int    // sent to the controller
	counts    map[string]int
}

type diskDials struct {
	enabled       map[string]bool // faults
	transactional bool
	lazyScrubber  bool // it runs only after the faults
	downtime      int  // turns that a broker stays down, less than this
}

func (x *disks) count(what string) { x.counts[what]++ }

// errOutsideFaultModel ends a seed in which faults that were allowed when they happened have destroyed the last copy of a record later.
var errOutsideFaultModel = errors.New("outside the fault model")

func (x *disks) leaveFaultModel(why string) {
	if x.err == nil {
		x.count("seeds ended because " + why)
		x.fail("%s: %w", why, errOutsideFaultModel)
	}
}

// timers is the clock of the brokers. They use a timer only to wait for disk space, and then somebody frees it.
type timers struct{ x *disks }

func (t timers) Now() time.Time { return t.x.now() }

func (t timers) NewTimer(time.Duration) clock.Timer {
	t.x.logf("a broker waits for disk space, and gets it")
	for _, b := range t.x.brokers {
		for slot, f := range b.faults {
			if f.err == syscall.ENOSPC {
				b.faults[slot].left = 0
			}
		}
	}
	fired := make(firedTimer, 1)
	fired <- t.Now()
	return fired
}

type firedTimer chan time.Time

func (t firedTimer) C() <-chan time.Time      { return t }
func (t firedTimer) Stop() bool               { return false }
func (t firedTimer) Reset(time.Duration) bool { panic("the simulation has no periodic timers") }

// runDisks runs one seed and adds what has happened to counts. It writes to trace if that is not nil.
func runDisks(seed uint64, trace *[]string, counts map[string]int) (err error) {
	rng := rand.New(rand.NewPCG(seed, 0xd15c))
	hand := &handClock{time.Unix(1_700_000_000, 0)}
	w := &world{rng: rng, clock: hand, pass: func(d time.Duration) { hand.now = hand.now.Add(d) }, trace: trace, builder: record.NewBuilder(record.NewOptions())}
	x := &disks{world: w, counts: counts}
	w.disks, x.timers = x, timers{x}
	w.dials = dials{partitions: 1 + rng.Int32N(maxPartitions), minISR: oneOf(rng, 1, 2), eligible: rng.IntN(4) > 0, syncs: rng.IntN(8) == 0,
		slowCommits: oneOf(rng, 0, 0, 0.3), tick: oneOf[time.Duration](rng, 100, 200) * time.Millisecond, trouble: oneOf(rng, 50, 90, 150)}
	w.net.delay, w.net.loss, w.net.late, w.net.twice = 3, oneOf(rng, 0, 0, 0.05), oneOf(rng, 0, 0, 0.03), oneOf(rng, 0, 0.05)
	x.diskDials = diskDials{enabled: chooseFaults(rng), transactional: rng.IntN(2) == 0, lazyScrubber: rng.IntN(2) == 0, downtime: oneOf(rng, 3, 10, 25)}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	w.logf("%+v %+v %+v", w.dials, w.net, x.diskDials)
	x.begin()
	for range 300 {
		x.step(x.chaos)
	}
	x.heal()
	switch dice := rng.IntN(8); {
	case x.err != nil:
	case dice < 3: // what is wrong in a file may show only at the next start
		for _, b := range x.brokers {
			b.shutDown()
		}
		x.heal()
	case dice == 3 && x.enabled["stall"]:
		x.stalledLeaderFailsOver()
		x.heal()
	}
	if x.err == nil {
		x.count("seeds that recovered")
	}
	if errors.Is(x.err, errOutsideFaultModel) {
		return nil
	}
	return x.err
}

func chooseFaults(rng *rand.Rand) map[string]bool {
	enabled, percent := map[string]bool{}, oneOf(rng, 25, 50, 90)
	for _, f := range slices.Concat(faults, offlineFaults, []fault{{name: "flip-all-replicas"}}) {
		chosen := rng.IntN(100) < percent || f.name == "stop" || f.name == "backup"
		if *only != "" {
			chosen = slices.Contains(strings.Split(*only, ","), f.name)
		}
		if chosen && !slices.Contains(strings.Split(*without, ","), f.name) {
			enabled[f.name] = true
		}
	}
	return enabled
}

// begin starts the brokers and creates the topics.
func (x *disks) begin() {
	bootstrap := slices.DeleteFunc(controller.DefaultBootstrap(metadata.LatestLevel), func(r metadata.Record) bool {
		f, ok := r.(*metadata.FeatureLevelRecord)
		return ok && f.Name == metadata.FeatureELRVersion && !x.eligible
	})
	x.startController(bootstrap)
	for id := range int32(brokers) {
		b := &broker{node: &node{world: x.world, id: id + 1, file: brokerConfigs()[id]}, x: x}
		for slot := range oneOf(x.rng, 1, 2, 2, 2) {
			b.drives[slot] = newDrive(slot)
		}
		x.brokers, x.nodes, x.ids = append(x.brokers, b), append(x.nodes, b.node), append(x.ids, b.id)
	}
	x.quiet = true
	for _, b := range x.brokers {
		b.boot()
	}
	for x.err == nil && slices.ContainsFunc(x.brokers, func(b *broker) bool { return !b.serving }) {
		x.step(func() {
			for _, b := range x.brokers {
				b.loadMetadata()
				b.contactController()
			}
		})
	}
	x.quiet = false
	for i := range x.partitions {
		x.parts = append(x.parts, protocol.TopicPartition{Topic: "t" + strconv.Itoa(int(i))})
		x.createTopic(i, x.someBrokers(oneOf(x.rng, 1, 2, 2, 3, 3, 3)))
	}
}

func (x *disks) someBrokers(n int) []int32 {
	x.rng.Shuffle(brokers, func(a, b int) { x.ids[a], x.ids[b] = x.ids[b], x.ids[a] })
	return slices.Clone(x.ids[:n])
}

func (x *disks) createTopic(i int32, replicas []int32) {
	h := &history{compacted: x.rng.IntN(3) == 0, written: map[position]written{}, decided: map[int64]bool{}, epochStarts: map[int32]int64{}}
	t := kmsg.CreateTopicsRequestTopic{Topic: x.parts[i].Topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}}
	set := func(name, value string) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	set("min.insync.replicas", strconv.Itoa(x.minISR))
	set("internal.segment.bytes", "1024")
	set("index.interval.bytes", "200")
	set("segment.index.bytes", "240")
	set("file.delete.delay.ms", "2000")
	if h.compacted {
		set("cleanup.policy", "compact")
		set("min.cleanable.dirty.ratio", "0.1")
	}
	if x.syncs {
		set("flush.messages", "1")
	}
	d := controller.CreateTopics(&x.meta.state, controller.Call{}, &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{t}})
	created := d.Reply.(*kmsg.CreateTopicsResponse).Topics[0]
	if created.ErrorCode != 0 {
		panic(*created.ErrorMessage)
	}
	h.topicID = created.TopicID
	if int(i) == len(x.histories) {
		x.histories = append(x.histories, h)
	}
	x.histories[i] = h
	x.logf("partition %d is created on %v with topic id %v, compacted %t", i, replicas, h.topicID, h.compacted)
	x.decide(d, nil)
	x.commit(len(x.meta.batches))
}

// recreateTopic deletes a topic and creates another one of that name, mostly on the same brokers.
func (x *disks) recreateTopic(i int32) bool {
	x.commit(len(x.meta.batches))
	p := x.registration(x.image(), i)
	replicas := p.Replicas
	if p.Reassigning() || x.rng.IntN(4) == 0 {
		replicas = x.someBrokers(oneOf(x.rng, 2, 3))
	}
	if first := x.image().Brokers.Get(replicas[0]); first.Fenced || first.InControlledShutdown {
		return false
	}
	x.decide(controller.DeleteTopics(&x.meta.state, controller.Call{}, &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{x.parts[i].Topic}}), nil)
	x.createTopic(i, replicas)
	return true
}

// step delivers the messages that are due, and then does one thing more.
func (x *disks) step(do func()) {
	if x.err != nil {
		return
	}
	x.events++
	x.pass(time.Duration(x.rng.Int64N(int64(x.tick))))
	x.meta.state.Now = x.now()
	for x.err == nil {
		to, ok := x.arrive()
		if !ok {
			break
		}
		if to != theController {
			x.brokers[to-1].alive()
		}
	}
	x.expireSessions()
	x.commit(x.rng.IntN(len(x.meta.batches) + 1))
	do()
	for i := range x.histories {
		x.candidatesAreComplete(int32(i))
		x.noteDeletion(int32(i))
	}
}

// chaos gives a broker its turn, after a fault perhaps. Faults prefer the replicas of a partition, and its leader most.
func (x *disks) chaos() {
	if x.rng.IntN(1000) < x.trouble {
		i := x.rng.Int32N(x.partitions)
		b := x.brokers[oneOf(x.rng, x.registration(x.image(), i).Replicas...)-1]
		x.inject(faults, oneOf(x.rng, b, b, x.leaderOf(i, b), oneOf(x.rng, x.brokers...)), i)
	}
	b := oneOf(x.rng, x.brokers...)
	if !b.up && b.downFor <= 1 && x.rng.IntN(3) > 0 {
		x.inject(offlineFaults, b, x.rng.Int32N(x.partitions))
	}
	b.turn()
}

// inject lets one of the enabled faults of a list happen.
func (x *disks) inject(list []fault, b *broker, i int32) {
	var chosen fault
	total := 0
	for _, f := range list {
		if x.enabled[f.name] {
			if total += f.weight; x.rng.IntN(total) < f.weight {
				chosen = f
			}
		}
	}
	if total > 0 && chosen.do(b, i) {
		x.logf("FAULT %s: broker %d, partition %d", chosen.name, b.id, i)
		x.count(chosen.name)
	}
	for _, b := range x.brokers {
		b.alive()
	}
}

// round gives every broker a turn.
func (x *disks) round() {
	for _, b := range x.brokers {
		x.step(b.turn)
	}
}

// heal ends all faults, and waits until the cluster is healthy. The operator restarts brokers: those that are down, and those with a
// directory that has gone offline, as in Apache Kafka. See also electIncomplete.
func (x *disks) heal() {
	if x.err != nil {
		return
	}
	x.logf("the faults end")
	x.quiet, x.slowCommits, x.net.loss, x.net.late, x.net.twice = true, 0, 0, 0, 0
	for _, b := range x.brokers {
		b.hangs, b.stalled, b.faults = 0, 0, [len(mountPoints)]driveFault{}
		if b.up {
			b.stalledUntil = [len(mountPoints)]int{}
			b.fs.CrashAfter(-1)
			b.fs.Heal()
		}
	}
	var problem error
	for round := range 300 {
		x.round()
		if problem = x.unhealthy(); problem == nil || x.err != nil {
			return
		}
		for _, b := range x.brokers {
			if b.up && round%16 == 15 { // not to wait for them
				b.flush()
				b.scrub()
			}
			if b.up && len(b.dirs().Online) < len(b.store.Dirs()) {
				b.beginShutdown()
			}
		}
		if round > 0 && round%40 == 0 {
			x.electIncomplete()
		}
		if round == 100 || round == 200 {
			x.giveUpUnneeded()
		}
	}
	x.fail("no recovery: %v", problem)
}

// electIncomplete follows the alert that the greatest log of a partition has lost records. The controller cannot know that these were
// not committed, or that the replica has fetched them again since.
func (x *disks) electIncomplete() {
	for _, tp := range x.parts {
		if slices.ContainsFunc(controller.RecoveryAlerts(&x.meta.state), func(a alert.Alert) bool {
			return a.Kind == alert.ElectionIncomplete && a.Subject == tp.String()
		}) {
			x.logf("the operator asks for an unclean election of %s", tp)
			x.count("elections that needed an operator")
			req := &kmsg.ElectLeadersRequest{Version: 2, ElectionType: 1, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: tp.Topic, Partitions: []int32{0}}}}
			x.decide(controller.ElectLeaders(&x.meta.state, req), nil)
		}
	}
}

// giveUpUnneeded deals with corrupt ranges of a leader that no replica had to preserve. For deleted records the client repeats its
// DeleteRecords request, which has not succeeded; if they keep the high watermark below them, the operator accepts their loss first, as
// the alert says. For records that were never committed the operator would have to accept the loss.
func (x *disks) giveUpUnneeded() {
	for i, h := range x.histories {
		p := x.leaderOf(int32(i), x.brokers[0]).leading(int32(i))
		if p == nil {
			continue
		}
		for _, r := range p.Log().CorruptRanges() {
			if r.End <= h.deleted && r.End > p.Offset(replica.HighWatermark) {
				x.logf("the loss of the deleted offsets %s of partition %d is accepted", r.Offsets(), i)
				h.givenUp = max(h.givenUp, r.End)
				must(storage.AcceptLoss(&x.leaderOf(int32(i), nil).drives, p.Log().Path(), r.First, r.End-1))
			} else if r.End <= h.deleted {
				x.logf("the deletion of partition %d up to %d is repeated", i, r.End)
				_, _ = p.DeleteRecords(min(h.deleted, p.Offset(replica.HighWatermark))) // the checks show a failure
			} else if r.End > h.end() {
				x.leaveFaultModel("the only copy of records that were never committed was corrupt")
			}
		}
	}
}
