package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dohle-io/dohle/controller"
	"github.com/dohle-io/dohle/coordinator/transaction"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
)

const (
	accounts        = 2 // partitions of topic
	coordinatorLogs = 2 // partitions of __transaction_state
	names           = 3 // transactional ids
)

// transactions is the part of the world that only the simulation of transactions has.
type transactions struct {
	*world
	old     bool // the producers speak transactions v1
	timeout time.Duration
	pause   int // events between two transactions of a producer, at most
	running [names]int
	ids     producerIDs
	all     []*transfer // by number, from 1
	ledger
}

// TestTransactionsAreWhole runs transactional producers, their coordinators, and the partitions that they write to, through the
// same failures as TestReplicasKeepWhatIsAcknowledged. It runs an eighth of the seeds, because each takes longer.
func TestTransactionsAreWhole(t *testing.T) {
	n := max(1, *seeds/8)
	if testing.Short() {
		n = min(n, 20)
	}
	for seed := *first; seed < *first+uint64(n); seed++ {
		if err := runTransactions(t, seed, nil); err != nil {
			var trace []string
			err = runTransactions(t, seed, &trace)
			t.Fatalf("%s\nseed %d: %v\n(make sim SEED=%d SEEDS=1)", last(trace, *lines), seed, err, seed)
		}
	}
}

func runTransactions(t *testing.T, seed uint64, trace *[]string) (err error) {
	synctest.Test(t, func(*testing.T) { err = simulateTransactions(seed, trace) })
	return err
}

func simulateTransactions(seed uint64, trace *[]string) (err error) {
	rng := rand.New(rand.NewPCG(seed, 0x7a2))
	w := &world{rng: rng, clock: clock.Machine, trace: trace, builder: record.NewBuilder(record.NewOptions())}
	w.dials = dials{
		partitions: accounts + coordinatorLogs + 1, minISR: oneOf(rng, 2, 2, 3), eligible: true, syncs: rng.IntN(3) == 0,
		slowCommits: oneOf(rng, 0, 0.1), tick: oneOf[time.Duration](rng, 20, 60) * time.Millisecond, trouble: oneOf(rng, 2, 5, 10),
	}
	w.gentle = !w.syncs && rng.IntN(2) == 0
	w.noPowerLoss = !w.syncs && !w.gentle
	w.net.delay = oneOf(rng, 1, 1, 4)
	w.net.loss, w.net.late, w.net.twice = oneOf(rng, 0, 0.02, 0.1), oneOf(rng, 0, 0.02, 0.1), oneOf(rng, 0, 0.1, 0.3)
	w.pass = func(d time.Duration) {
		time.Sleep(d)
		w.takeTurns()
	}
	version := int16(oneOf(rng, 1, 2, 2))
	w.transactions = &transactions{world: w, old: version == 1 || rng.IntN(4) == 0, timeout: oneOf[time.Duration](rng, 3, 10) * time.Second, pause: oneOf(rng, 1, 30)}
	ctx, cancel := context.WithCancel(context.Background())
	defer func() {
		if p := recover(); p != nil && err == nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
		cancel()
		for _, n := range w.nodes {
			if n.up {
				n.cancel()
			}
		}
		synctest.Wait()
	}()
	w.logf("%+v %+v transaction.version %d, old %t", w.dials, w.net, version, w.transactions.old)
	if err := w.transactions.open(version); err != nil {
		return err
	}
	for w.events = 1; w.events <= 1500 && w.err == nil; w.events++ {
		w.step(func() { w.transactions.chaos(ctx) })
	}
	if w.err == nil {
		w.transactions.heal()
	}
	return w.err
}

// open starts the brokers and creates the topics.
func (x *transactions) open(version int16) error {
	bootstrap := controller.DefaultBootstrap(metadata.LatestLevel)
	for _, r := range bootstrap {
		if level := r.(*metadata.FeatureLevelRecord); level.Name == metadata.FeatureTransactionVersion {
			level.FeatureLevel = version
		}
	}
	if err := x.startBrokers(bootstrap); err != nil {
		return err
	}
	for _, t := range []protocol.TopicPartition{{Topic: topic, Partition: accounts}, {Topic: protocol.TransactionStateTopic, Partition: coordinatorLogs}, {Topic: protocol.ConsumerOffsetsTopic, Partition: 1}} {
		if err := x.createTopic(t.Topic, t.Partition); err != nil {
			return err
		}
	}
	for _, n := range x.nodes { // the partitions of a topic appear at once
		n.learnTo(x.meta.committed - 1)
	}
	return nil
}

// chaos is one thing that a broker or a producer does, or that happens to it.
func (x *transactions) chaos(ctx context.Context) {
	x.expireSessions()
	n := x.nodes[x.rng.IntN(brokers)]
	if x.rng.IntN(1000) < x.trouble {
		x.misfortune(n, x.rng.Int32N(x.partitions))
		return
	}
	switch dice := x.rng.IntN(100); {
	case dice < 10:
		x.startProducer(ctx, x.rng.IntN(names))
	case !n.up:
		if dice < 40 {
			if err := n.start(); err != nil {
				x.fail("broker %d can't start: %v", n.id, err)
			}
		} else if !x.meta.state.Image.Brokers.Get(n.id).Fenced {
			x.fence(n.id) // connections to it get "connection refused"
		}
	case n.hangs > x.events:
	case dice < 12:
		n.m.ShrinkISRs()
	default:
		x.busy(n)
	}
}

// busy is what a broker does all the time.
func (x *transactions) busy(n *node) {
	if x.rng.IntN(8) == 0 {
		n.beat()
	}
	n.learn()
	n.propose()
	n.coordinate()
	for i := range x.partitions {
		if n.hasNews(i) || x.rng.IntN(8) == 0 { // otherwise its last Fetch waits at the leader
			n.fetch(i)
		}
	}
	x.read(n, x.rng.Int32N(accounts))
}

// hasNews reports whether the leader of a partition has something that this follower does not know, or waits for its next Fetch.
func (n *node) hasNews(i int32) bool {
	p := n.partition(i)
	if p == nil || p.Log() == nil {
		return false
	}
	leader, _, ok := p.Following()
	if !ok {
		return false
	}
	to := n.nodes[leader-1].partition(i)
	if to == nil || to.Log() == nil {
		return false
	}
	at := to.Log().Offsets()
	return at != p.Log().Offsets() || at.HighWatermark < at.End
}

// startProducer starts a producer, sometimes although there is another one with its transactional id.
func (x *transactions) startProducer(ctx context.Context, k int) {
	if x.running[k] > 2 || x.running[k] > 0 && x.rng.IntN(15) > 0 {
		return
	}
	x.running[k]++
	c := &transactional{transactions: x, ctx: ctx, name: fmt.Sprint("p", k)}
	x.spawn(ctx, func(ctx context.Context) {
		defer x.atTurn(ctx, func() { x.running[k]-- })
		c.ctx = ctx
		c.run()
	})
}

func (x *transactions) newTransfer(name string) *transfer {
	t := &transfer{number: uint32(len(x.all) + 1), id: name}
	x.all = append(x.all, t)
	return t
}

// heal ends all failures. Every transaction must end within its timeout.
func (x *transactions) heal() {
	x.logf("all is well again")
	x.net.loss, x.net.late, x.net.twice, x.net.cut, x.slowCommits, x.tick = 0, 0, 0, [addresses][addresses]bool{}, 0, 100*time.Millisecond
	x.quiet = true
	deadline := x.now().Add(x.timeout + 30*time.Second)
	for x.err == nil {
		for _, n := range x.nodes {
			x.events++
			x.step(func() {
				x.work(n)
				n.coordinate()
				for i := range int32(accounts) {
					x.read(n, i)
				}
			})
		}
		open := x.unfinished()
		if open == "" {
			x.balance()
			return
		}
		if x.now().After(deadline) {
			x.fail("%s", open)
		}
	}
}

// unfinished says what is not done yet; "" = nothing.
func (x *transactions) unfinished() string {
	for k, n := range x.running {
		if n > 0 {
			return fmt.Sprintf("a producer of p%d waits for a response", k)
		}
	}
	for _, n := range x.nodes {
		for _, s := range n.txns.Snapshots() {
			if s.Status != transaction.Empty && s.Status != transaction.CompleteCommit && s.Status != transaction.CompleteAbort {
				return fmt.Sprintf("the transaction of %s on broker %d is still %s, %s after it began", s.ID, n.id, s.Status, x.now().Sub(s.Started))
			}
		}
	}
	for i := range x.partitions {
		leader := x.registration(x.image(), i).Leader
		if leader < 0 {
			return fmt.Sprintf("partition %d has no leader", i)
		}
		p := x.nodes[leader-1].partition(i)
		if p == nil || p.Log() == nil {
			return fmt.Sprintf("partition %d is not there", i)
		}
		if at := p.Log().Offsets(); at.LastStable != at.End || i < accounts && x.readers[i].at != at.End {
			return fmt.Sprintf("partition %d: the last stable offset is %d, the high watermark %d, the log end %d", i, at.LastStable, at.HighWatermark, at.End)
		}
	}
	return ""
}
