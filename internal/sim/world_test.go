package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/controller"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
)

const (
	brokers       = 4
	replicas      = 3
	maxPartitions = 2 // of topic
	maxLogs       = 5 // partitions of all topics
	topic         = "t"
)

// world is everything in the simulation. Its dials are chosen once per seed.
type world struct {
	dials
	rng    *rand.Rand
	clock  clock.Clock
	pass   func(time.Duration) // lets time pass
	events int
	err    error
	trace  *[]string

	nodes     []*node // broker id - 1
	ids       []int32 // of them, in any order
	meta      metadataLog
	net       network
	producers []*producer
	builder   *record.Builder
	writes    []write
	quiet     bool // producers only finish what they have begun
	acks      int
	committed [maxPartitions]committed

	parts        []protocol.TopicPartition // all partitions; elsewhere they are named by their index here
	transactions *transactions             // nil except in the simulation of transactions
	disks        *disks                    // nil except in the simulation of disks
	turns        turns
}

type dials struct {
	partitions  int32
	minISR      int
	unclean     bool // unclean.leader.election.enable
	eligible    bool // eligible leader replicas (KIP-966)
	syncs       bool // flush.messages=1
	gentle      bool // no broker ends before all others are well
	noPowerLoss bool // the processes of brokers end, but their machines go on
	slowCommits float64
	tick        time.Duration // between two events, at most
	trouble     int           // how often brokers die, hang, …
}

func oneOf[T any](rng *rand.Rand, values ...T) T { return values[rng.IntN(len(values))] }

// handClock moves only between events.
type handClock struct{ now time.Time }

func (c *handClock) Now() time.Time                       { return c.now }
func (c *handClock) NewTimer(d time.Duration) clock.Timer { panic("the simulation has no timers") }

func (w *world) now() time.Time { return w.clock.Now() }

// logf adds a line to the trace, if there is one.
func (w *world) logf(format string, args ...any) {
	if w.trace != nil {
		*w.trace = append(*w.trace, strconv.Itoa(w.events)+" "+fmt.Sprintf(format, args...))
	}
}

// fail ends the simulation. The first reason counts.
func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf(format, args...)
		w.logf("%v", w.err)
	}
}

// run runs one seed, and writes what happens to trace if that is not nil.
func run(seed uint64, trace *[]string) (err error) {
	rng := rand.New(rand.NewPCG(seed, 0x51b))
	hand := &handClock{time.Unix(1_700_000_000, 0)}
	w := &world{rng: rng, clock: hand, pass: func(d time.Duration) { hand.now = hand.now.Add(d) }, trace: trace, builder: record.NewBuilder(record.NewOptions())}
	w.dials = dials{
		partitions: 1 + rng.Int32N(maxPartitions), minISR: oneOf(rng, 1, 2, 2), unclean: rng.IntN(6) == 0, eligible: rng.IntN(4) > 0,
		syncs: rng.IntN(6) == 0, gentle: rng.IntN(4) == 0, slowCommits: oneOf(rng, 0, 0.1, 0.5),
		tick: oneOf[time.Duration](rng, 20, 100, 400) * time.Millisecond, trouble: oneOf(rng, 5, 15, 40),
	}
	w.net.delay = 6
	w.net.loss, w.net.late, w.net.twice = oneOf(rng, 0, 0.05, 0.3), oneOf(rng, 0, 0.05, 0.2), oneOf(rng, 0, 0.1)
	defer func() {
		if p := recover(); p != nil && err == nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	w.logf("%+v %+v", w.dials, w.net)
	if err := w.begin(); err != nil {
		return err
	}
	for w.events = 1; w.events <= 1500 && w.err == nil; w.events++ {
		w.step(w.chaos)
	}
	if w.err == nil {
		w.heal()
	}
	return w.err
}

// begin starts the brokers and creates the topic.
func (w *world) begin() error {
	level := metadata.LatestLevel
	if !w.eligible {
		level = metadata.Level4_0_IV3
	}
	if err := w.startBrokers(controller.DefaultBootstrap(level)); err != nil {
		return err
	}
	for i := range w.partitions {
		w.committed[i].leaders = map[int32]leadership{}
		w.producers = append(w.producers, &producer{world: w, partition: i, id: int64(i) + 1})
	}
	return w.createTopic(topic, w.partitions)
}

var controllerConfig = sync.OnceValue(func() *config.File {
	file, err := config.NewStatic(map[string]string{"process.roles": "controller", "node.id": "100", "listeners": "CONTROLLER://127.0.0.1:9093",
		"controller.listener.names": "CONTROLLER", "controller.quorum.bootstrap.servers": "127.0.0.1:9093", "log.dirs": "/data"})
	must(err)
	return file
})

// startController starts the controller with its first records.
func (w *world) startController(bootstrap []metadata.Record) {
	w.meta = metadataLog{epoch: 1, heard: map[int32]time.Time{},
		state: controller.State{Image: metadata.Empty(), Config: controllerConfig(), NodeID: 100, Cluster: "c", KRaft: 1, Now: w.now(), Rand: w.rng}}
	w.decide(controller.Decision{Records: bootstrap}, nil)
	w.meta.state.Sessions = controller.NewSessions(sessionTimeout, w.image(), w.now())
}

// startBrokers starts the controller and the brokers.
func (w *world) startBrokers(bootstrap []metadata.Record) error {
	w.startController(bootstrap)
	for id := range int32(brokers) {
		n, err := w.newNode(id + 1)
		if err != nil {
			return err
		}
		w.nodes, w.ids = append(w.nodes, n), append(w.ids, n.id)
		if err := n.start(); err != nil {
			return err
		}
		req := kmsg.NewPtrBrokerHeartbeatRequest()
		req.Version, req.BrokerID, req.BrokerEpoch, req.CurrentMetadataOffset = 2, n.id, n.epoch, n.img.Offset
		w.decide(controller.Heartbeat(&w.meta.state, controller.Call{}, req), nil)
	}
	return nil
}

func (w *world) createTopic(name string, partitions int32) error {
	for i := range partitions {
		w.parts = append(w.parts, protocol.TopicPartition{Topic: name, Partition: i})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, replicas
	set := func(name, value string) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	set("min.insync.replicas", strconv.Itoa(w.minISR))
	set("unclean.leader.election.enable", strconv.FormatBool(w.unclean))
	if w.syncs {
		set("flush.messages", "1")
	}
	req.Topics = append(req.Topics, t)
	d := controller.CreateTopics(&w.meta.state, controller.Call{}, req)
	w.decide(d, nil)
	w.commit(len(w.meta.batches))
	return kerr.ErrorForCode(d.Reply.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
}

// registration is what an image has of a partition.
func (w *world) registration(img *metadata.Image, i int32) *metadata.Partition {
	return img.Topics.ByName(w.parts[i].Topic).Partition(w.parts[i].Partition)
}

// step delivers what is due, and then does one thing more. The invariants are checked after each.
func (w *world) step(do func()) {
	w.pass(time.Duration(w.rng.Int64N(int64(w.tick))))
	w.meta.state.Now = w.now()
	for w.err == nil {
		if _, ok := w.arrive(); !ok {
			break
		}
		w.check()
	}
	do()
	w.check()
}

func (w *world) check() {
	if w.transactions != nil {
		w.takeTurns()
		w.transactions.checkLedger()
		return
	}
	for i := range w.partitions {
		for _, leaders := range []bool{true, false} {
			for _, n := range w.nodes {
				w.watch(n, i, leaders)
			}
		}
		w.candidatesAreComplete(i)
	}
	w.acknowledge()
}

// chaos is one thing that a broker does, or that happens to it.
func (w *world) chaos() {
	w.expireSessions()
	n := w.nodes[w.rng.IntN(brokers)]
	i := w.rng.Int32N(w.partitions)
	if w.rng.IntN(1000) < w.trouble {
		w.misfortune(n, i)
		return
	}
	switch dice := w.rng.IntN(100); {
	case !n.up:
		if dice < 10 {
			if err := n.start(); err != nil {
				w.fail("broker %d can't start: %v", n.id, err)
			}
		}
	case n.hangs > w.events:
	case dice < 10:
		n.beat()
	case dice < 30:
		n.learn()
	case dice < 45:
		w.producers[i].produce(n)
	case dice < 48:
		n.m.ShrinkISRs()
	case dice < 56:
		n.propose()
	case dice < 60:
		n.consume(i)
	case dice < 62:
		w.commit(w.rng.IntN(len(w.meta.batches) + 1))
	default:
		n.fetch(i)
	}
}

// misfortune is what an operator fears, or does.
func (w *world) misfortune(n *node, i int32) {
	switch w.rng.IntN(17) {
	case 0, 1:
		if n.up && w.mayEnd() {
			n.kill()
		}
	case 2:
		if n.up && w.mayEnd() {
			n.end(!w.noPowerLoss)
		}
	case 3:
		if n.up && w.mayEnd() {
			w.logf("broker %d begins to shut down", n.id)
			n.leaving = true
		}
	case 4:
		n.hangs = w.events + w.rng.IntN(200)
		w.logf("broker %d hangs until %d", n.id, n.hangs)
	case 5, 6:
		n.stalled = w.events + w.rng.IntN(300)
		w.logf("broker %d gets no images until %d", n.id, n.stalled)
	case 7:
		from, to := w.rng.IntN(brokers+1), w.rng.IntN(brokers+1)
		w.net.cut[from][to] = true
		w.logf("nothing gets from %d to %d", from, to)
	case 8:
		w.net.cut = [addresses][addresses]bool{}
	case 9:
		w.failover()
	case 10:
		w.fence(n.id)
	case 11:
		if w.rng.IntN(2) == 0 {
			d, _ := controller.PreferredElections(&w.meta.state)
			w.decide(d, nil)
		} else {
			w.rng.Shuffle(brokers, func(a, b int) { w.ids[a], w.ids[b] = w.ids[b], w.ids[a] })
			w.reassign(i, slices.Clone(w.ids[:replicas]))
		}
	case 12:
		if w.transactions == nil {
			n.deleteRecords(i)
		}
	case 13, 14, 15:
		w.moveLeader(i)
	case 16:
		w.allEnd()
	}
}

// allEnd ends all brokers at once: their processes, or the power of their building.
func (w *world) allEnd() {
	if w.gentle {
		return
	}
	power := w.rng.IntN(2) == 0 && !w.noPowerLoss
	for _, n := range w.nodes {
		if n.up {
			n.end(power)
		}
	}
}

// mayEnd reports whether a broker may end now. In a gentle world only when all others are well.
func (w *world) mayEnd() bool {
	if !w.gentle {
		return true
	}
	for i := range w.partitions {
		if p := w.registration(w.image(), i); len(p.ISR) < replicas {
			return false
		}
	}
	for _, n := range w.nodes {
		if !n.up {
			return false
		}
	}
	return true
}

// moveLeader prefers another replica, and elects it if it is in the ISR.
func (w *world) moveLeader(i int32) {
	p := w.registration(w.meta.state.Image, i)
	if p.Reassigning() {
		return
	}
	target := slices.Clone(p.Replicas)
	w.rng.Shuffle(len(target), func(a, b int) { target[a], target[b] = target[b], target[a] })
	w.reassign(i, target)
	d, _ := controller.PreferredElections(&w.meta.state)
	w.decide(d, nil)
}

// reassign moves a partition to other brokers.
func (w *world) reassign(i int32, target []int32) {
	p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	p.Partition, p.Replicas = w.parts[i].Partition, target
	w.logf("partition %d moves to %v", i, p.Replicas)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Version = 1
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: w.parts[i].Topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{p}}}
	w.decide(controller.AlterPartitionReassignments(&w.meta.state, req), nil)
}

// heal ends all failures. Within a minute all replicas must be in the ISR and equal, and every write acknowledged.
func (w *world) heal() {
	w.logf("all is well again")
	w.net.loss, w.net.late, w.net.twice, w.net.cut, w.slowCommits, w.tick = 0, 0, 0, [addresses][addresses]bool{}, 0, 50*time.Millisecond
	begin := w.events
	for w.events < begin+3000 && w.err == nil {
		w.quiet = w.events > begin+100
		for _, n := range w.nodes {
			w.events++
			w.step(func() { w.work(n) })
		}
		if w.err == nil && w.quiet && w.allAreEqual() {
			return
		}
	}
	if w.err == nil {
		for i := range w.partitions {
			p := w.registration(w.image(), i)
			w.fail("partition %d does not recover: leader %d, replicas %v, isr %v, elr %v, unacknowledged %d", i, p.Leader, p.Replicas, p.ISR, p.ELR, len(w.producers[i].pending))
		}
	}
}

// work is what a healthy broker does all the time.
func (w *world) work(n *node) {
	n.hangs, n.stalled = 0, 0
	w.commit(len(w.meta.batches))
	if !n.up {
		if err := n.start(); err != nil {
			w.fail("broker %d can't start: %v", n.id, err)
			return
		}
	}
	for int(n.img.Offset) < w.meta.committed-1 {
		n.learn()
		w.check()
	}
	n.beat()
	for i := range w.partitions {
		n.fetch(i)
		if w.transactions == nil {
			w.producers[i].produce(n)
		}
	}
	n.propose()
}
