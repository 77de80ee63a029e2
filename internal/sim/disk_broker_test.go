package sim

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/registration"
	"github.com/dohle-io/dohle/broker/repair"
	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/controller"
	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/stall"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
)

// broker is a machine with drives, and the broker process on it. What package broker does in goroutines, it does in turns.
type broker struct {
	*node
	process
	x *disks

	drives  drives
	shelf   drives   // those that were taken out
	backups []drives // images of the whole machine
	faults  [len(mountPoints)]driveFault
	dropped []droppedWrite
	downFor int // turns until the process is started

	reliedOn bool // a fault was allowed because of its files while it was not active; it may have crashed before it synced them

	// By partition, for the fault plan:
	suspect   [maxPartitions]int    // life in which a small file was corrupted, until the replica is in sync in a later one; -1 after a reassignment has removed it
	corrupted [maxPartitions]bool   // a segment was corrupted at some time
	late      [maxPartitions]bool   // that was during a reassignment, perhaps after the verification
	moved     [maxPartitions]string // file name of the segment of a compacted log in which a base offset was flipped
	badTarget [maxPartitions]string // directory of a move that was corrupted; see affected
}

// process is the state that ends with a broker's process.
type process struct {
	fs             *vfs.Fault
	alerts         *alert.Set
	registration   *registration.Machine
	repairer       *repair.Repairer
	stalledUntil   [len(mountPoints)]int // event at which a stalled drive responds again
	request        int                   // number of the request to the controller that is in flight; 0 = none
	timeout        int                   // event at which it is given up
	caughtUp       bool
	serving        bool // the client listeners are open
	stopBy         int  // event at which a controlled shutdown is given up; 0 = none has begun
	powerFails     bool // when fs crashes
	unacknowledged []write
	tampered       bool                        // files have been removed while it runs
	fragile        [maxPartitions]bool         // unflushed records are corrupt: after a crash, recovery may take them for the torn end of the log
	unlinked       [maxPartitions]bool         // it may be writing to files that have been removed
	withoutDir     [maxPartitions]*storage.Log // the last log whose directory was removed; even an empty one has a file open
}

// boot starts the process. A start may fail only because of a drive that returns errors.
func (b *broker) boot() {
	b.life++
	b.count("starts")
	b.logf("broker %d starts with %v", b.id, b.drives.logDirs())
	for _, slot := range b.drives.used() { // the operator formats a drive that has lost its identity
		if _, err := b.drives.Stat(mountPoints[slot] + "/meta.properties"); err != nil {
			b.drives[slot] = newDrive(slot)
		}
	}
	log := b.logger()
	b.process = process{fs: vfs.NewFault(&b.drives), alerts: alert.NewSet(log)}
	b.injectErrors()
	if !b.quiet && b.x.enabled["crash"] && b.rng.IntN(8) == 0 {
		b.crashSoon()
	}
	b.fetches, b.newest, b.changes, b.asked, b.hangs, b.stalled, b.epoch, b.img = 0, map[[2]int32]int{}, nil, false, 0, 0, -1, metadata.Empty()
	clocks := clock.Clocks{Broker: b.x.timers, Real: b.x.timers}
	store, err := storage.Open(storage.Options{FS: b.fs, Clocks: clocks, Log: log, CleanerLog: log, Alerts: b.alerts, Codecs: codecs, Dirs: b.drives.logDirs(),
		NodeID: b.id, ClusterID: "c", Loaders: 1, Rand: rand.New(rand.NewPCG(uint64(b.id), uint64(b.life))), BrokerEpoch: func() int64 { return b.epoch },
		Reserve: func() int64 { return 0 }})
	if err != nil || b.fs.Crashed() {
		b.logf("broker %d can't start: %v", b.id, err)
		if !b.fs.Crashed() && b.faults == [len(mountPoints)]driveFault{} {
			b.fail("broker %d can't start: %v", b.id, err)
		}
		b.exit()
		return
	}
	b.store, b.up = store, true
	b.m = replica.NewManager(replica.Options{NodeID: b.id, Store: store, Clocks: clocks, Log: log, Alerts: b.alerts, Config: b.file, Alter: b.node})
	b.repairer = repair.New(repair.Options{NodeID: b.id, Store: store, Replicas: b.m, Alerts: b.alerts, Log: log})
	b.registration = registration.NewMachine(registration.Options{NodeID: b.id, ClusterID: "c", Incarnation: b.incarnation(), PreviousEpoch: store.PreviousBrokerEpoch(),
		Listeners: []config.Listener{{Name: "PLAINTEXT", Host: "h", Port: 9092}}, Interval: 2 * time.Second, Dirs: b.dirs, Replicas: b.m})
}

func (b *broker) count(what string) { b.x.count(what) }

func (b *broker) incarnation() protocol.UUID {
	return protocol.UUID{byte(b.id), 2, byte(b.life), byte(b.life >> 8)}
}

// logger returns a logger that writes to the trace.
func (b *broker) logger() zerolog.Logger {
	if b.trace == nil {
		return zerolog.Nop()
	}
	return zerolog.New(traceWriter{b.world, fmt.Sprint("broker ", b.id)}).Level(zerolog.InfoLevel)
}

type traceWriter struct {
	w   *world
	who string
}

func (t traceWriter) Write(line []byte) (int, error) {
	t.w.logf("    %s: %s", t.who, strings.NewReplacer(`"`, "", "\n", "", "{", "", "}", "", `,"`, " ").Replace(string(line)))
	return len(line), nil
}

func (b *broker) dirs() (ids registration.Dirs) {
	for _, d := range b.store.Dirs() {
		if d.Online() {
			ids.Online = append(ids.Online, d.ID())
		} else if !d.ID().IsZero() {
			ids.Offline = append(ids.Offline, d.ID())
		}
	}
	return ids
}

// exit ends the process without another write.
func (b *broker) exit() {
	b.up, b.m, b.store, b.downFor = false, nil, nil, b.rng.IntN(b.x.downtime)
	power := b.powerFails && b.fs.Crashed()
	b.process = process{}
	if power {
		b.cutPower()
	}
	if b.life > 0 && b.rng.IntN(2) == 0 && b.meta.state.Image.Brokers.Get(b.id) != nil { // the controller's connection is refused
		b.fence(b.id)
	}
}

// shutDown closes the logs and ends the process.
func (b *broker) shutDown() {
	err := b.store.Close()
	b.logf("broker %d has stopped: %v", b.id, err)
	if err == nil {
		b.count("clean stops")
	}
	b.exit()
}

// replica returns the broker's replica of partition i if it is in service and belongs to the present topic, otherwise nil.
func (b *broker) replica(i int32) *replica.Partition {
	if !b.up {
		return nil
	}
	p, _ := b.m.View().ByID(b.x.histories[i].topicID).Partition(0)
	if p == nil || p.Log() == nil || p.State().Role == replica.RoleUnavailable {
		return nil
	}
	return p
}

// alive must follow everything that the process does: it ends the process if that has crashed meanwhile, and otherwise checks it.
func (b *broker) alive() bool {
	if b.up && b.fs.Crashed() {
		b.logf("broker %d crashes in the middle of that", b.id)
		b.count("crashes during I/O")
		b.exit()
	}
	if b.up {
		b.watch()
	}
	return b.up && b.err == nil
}

// turn lets each goroutine of the broker run with some probability.
func (b *broker) turn() {
	if !b.up {
		if b.downFor--; b.downFor < 0 || b.quiet {
			b.boot()
		}
		return
	}
	if b.hangs > b.events {
		return
	}
	stalled := b.watchStalls()
	for _, job := range jobs {
		if b.rng.IntN(100) < job.percent && !(stalled && job.anyDrive) {
			if job.do(b); !b.alive() {
				return
			}
		}
	}
}

var jobs = []struct {
	percent  int
	anyDrive bool // it waits while a drive is stalled
	do       func(*broker)
}{
	{80, false, (*broker).loadMetadata},
	{80, false, (*broker).watchDirs},
	{90, false, (*broker).contactController},
	{70, false, func(b *broker) { b.produce(b.rng.Int32N(b.partitions)) }},
	{70, false, func(b *broker) { b.produce(b.rng.Int32N(b.partitions)) }},
	{90, false, (*broker).fetchAll},
	{20, false, func(b *broker) { b.m.ShrinkISRs() }},
	{80, false, (*broker).propose},
	{15, true, func(b *broker) { b.consume(b.rng.Int32N(b.partitions)) }},
	{60, true, (*broker).advanceMove},
	{60, true, (*broker).repair},
	{3, true, (*broker).scrub},
	{10, true, (*broker).flush},
	{3, true, func(b *broker) { _ = b.store.WriteCheckpoints() }},
	{5, true, func(b *broker) { b.store.DeleteOldSegments(); b.store.RemoveDue() }},
	{5, true, (*broker).compact},
}

// watchStalls stands in for the watchdog, and reports whether a drive is stalled. No call hangs in this simulation: the work that would
// is left out.
func (b *broker) watchStalls() (stalled bool) {
	for _, d := range b.store.Dirs() {
		state := stall.Responsive
		if until := b.stalledUntil[slotOf(d.Path())]; b.events < until {
			state, stalled = stall.Stalled, true
		} else if until > 0 && b.events < until+20 {
			state = stall.Probation
		}
		if d.Stall() != state {
			d.SetStall(state)
			b.registration.Changed()
		}
	}
	return stalled
}

// loadMetadata applies some or all of the committed records. The first image is one that has this process's registration.
func (b *broker) loadMetadata() {
	last := b.meta.committed - 1
	defer b.keepsCancelled()()
	switch self := b.image().Brokers.Get(b.id); {
	case b.stalled > b.events || int(b.img.Offset) == last:
	case b.img.Offset >= 0 && b.rng.IntN(4) == 0:
		b.learn()
	case b.img.Offset >= 0:
		b.learnTo(last)
	case self != nil && self.IncarnationID == b.incarnation():
		b.img = b.image()
		b.m.Apply(b.img, metadata.NewWholeDelta(b.img))
	}
}

// watchDirs reacts to a failed directory or log. A broker without a directory exits.
func (b *broker) watchDirs() {
	if !b.serving {
		return
	}
	select {
	case <-b.store.OfflineDirs():
	default:
		return
	}
	b.m.DirsChanged()
	if len(b.dirs().Online) == 0 {
		b.shutDown()
	}
}

// contactController drives the registration, with one request in flight.
func (b *broker) contactController() {
	m := b.registration
	if m.State() == registration.Stopped || b.stopBy > 0 && b.events > b.stopBy {
		b.shutDown()
		return
	}
	if b.request != 0 && b.events < b.timeout {
		return
	}
	if b.request != 0 {
		b.request = 0
		must(m.Handle(b.now(), nil))
	}
	select {
	case <-b.m.AssignmentsChanged():
		m.Changed()
	default:
	}
	if b.stopBy > 0 && m.State() < registration.Stopping {
		m.BeginShutdown()
	}
	req, _ := m.Next(b.now(), b.img)
	if !b.caughtUp && m.State() == registration.Fenced {
		b.caughtUp = true
		b.m.CaughtUp()
	}
	b.serving = b.serving || m.State() == registration.Running && !b.img.Brokers.Get(b.id).Fenced
	if req == nil || b.fs.Crashed() {
		return
	}
	if len(b.dirs().Online) == 0 { // the controller would reject its registration
		b.shutDown()
		return
	}
	req.SetVersion(req.MaxVersion())
	b.x.requests++
	number, life := b.x.requests, b.life
	b.request, b.timeout = number, b.events+20
	b.post(b.id, theController, func() {
		if _, registers := req.(*kmsg.BrokerRegistrationRequest); registers && b.life != life {
			return
		}
		b.decide(b.x.handle(b, req), func(resp kmsg.Response) {
			b.post(theController, b.id, func() {
				if b.request != number {
					return
				}
				b.request = 0
				if err := m.Handle(b.now(), resp); err != nil {
					b.fail("the controller rejects broker %d: %v", b.id, err)
				}
				b.epoch = m.Epoch()
			})
		})
	})
}

// handle is the controller's decision on a request of a broker's registration.
func (x *disks) handle(from *broker, req kmsg.Request) controller.Decision {
	s := &x.meta.state
	switch req := req.(type) {
	case *kmsg.BrokerRegistrationRequest:
		x.logf("controller: broker %d registers with %d directories, its last clean epoch is %d", from.id, len(req.LogDirs), req.PreviousBrokerEpoch)
		x.meta.heard[from.id] = x.now()
		return controller.RegisterBroker(s, controller.Call{}, req)
	case *kmsg.BrokerHeartbeatRequest:
		x.meta.heard[from.id] = x.now()
		return controller.Heartbeat(s, controller.Call{}, req)
	}
	assign := req.(*kmsg.AssignReplicasToDirsRequest)
	for _, d := range assign.Directories {
		for _, t := range d.Topics {
			x.logf("controller: broker %d has partition %d in %v", from.id, x.indexOf(t.TopicID), protocol.UUID(d.ID))
		}
	}
	return controller.AssignReplicasToDirs(s, assign)
}

// indexOf returns the partition of a topic, -1 for a deleted one.
func (x *disks) indexOf(topicID protocol.UUID) int {
	return slices.IndexFunc(x.histories, func(h *history) bool { return h.topicID == topicID })
}

func (b *broker) fetchAll() {
	for i := range b.partitions {
		if p := b.replica(i); p != nil && p.Log().Dir().Stall() != stall.Stalled {
			b.fetch(i)
		}
	}
}

// advanceMove does one step of a move between log directories, and of the verifications for reassignments.
func (b *broker) advanceMove() {
	if !b.serving {
		return
	}
	b.verify()
	if move := b.m.NextMove(); move != nil {
		defer move.Release()
		if _, over, err := move.Advance(b.img); err != nil {
			b.logf("broker %d: the move of %s is interrupted: %v", b.id, move.Partition().TopicPartition(), err)
		} else if over {
			b.count("moves completed")
		}
	}
}

func (b *broker) flush() {
	b.store.CheckPresence()
	for _, d := range b.store.Dirs() {
		d.Full() // notices that there is space again
	}
	if b.store.FlushDirty() == nil && len(b.dirs().Online) == len(b.store.Dirs()) {
		b.fragile, b.reliedOn = [maxPartitions]bool{}, false
	}
}

// atRisk reports whether records that only this replica has would not be intact.
func (b *broker) atRisk(i int32) bool { return b.unlinked[i] || b.fragile[i] }

// scrub does a whole pass of the scrubber. While there are faults, it leaves some corruption for others to find.
func (b *broker) scrub() {
	if b.quiet || !b.x.lazyScrubber {
		b.scrubAll()
	}
}

func (b *broker) scrubAll() {
	for pass, more := b.store.NewScrubber(), true; more; {
		_, more = pass.Step()
	}
}

// repair sends the requests for the records of corrupt ranges. A message that is lost ends as a timeout.
func (b *broker) repair() {
	if !b.serving {
		return
	}
	repairer := b.repairer
	requests, _ := repairer.Step(b.now())
	for _, req := range requests {
		b.count("requests for repairs")
		respond := func(records []byte, err error) {
			if b.repairer == repairer {
				repairer.ApplyRecords(req, records, err)
			}
		}
		b.after(25, b.id, func() { respond(nil, kerr.RequestTimedOut) })
		b.post(b.id, req.Broker, func() {
			if source := b.x.brokers[req.Broker-1]; source.serving {
				records, err := source.readForRepair(req.Fetch.Topics[0])
				b.post(req.Broker, b.id, func() { respond(records, err) })
			}
		})
	}
}

func (b *broker) readForRepair(t kmsg.FetchRequestTopic) ([]byte, error) {
	want := t.Partitions[0]
	p, err := b.m.ByID(t.TopicID, want.Partition)
	if err != nil {
		return nil, err
	}
	r, err := p.Read(&replica.Read{Offset: want.FetchOffset, MaxBytes: int(want.PartitionMaxBytes), WholeFirst: true, Bound: replica.LogEnd,
		LeaderEpoch: want.CurrentLeaderEpoch, LastFetchedEpoch: -1, ReplicaID: replica.DebuggingID})
	if err != nil {
		return nil, err
	}
	records, err := bytesOf(r.Slice)
	if err != nil {
		return nil, kerr.NetworkException // the broker closes the connection in the middle of the response
	}
	return records, nil
}

// bytesOf reads and releases a slice.
func bytesOf(s storage.Slice) ([]byte, error) {
	defer s.Release()
	b := make([]byte, s.Len())
	if _, err := s.ReadAt(b, 0); err != nil && len(b) > 0 {
		return nil, err
	}
	return b, nil
}

var cleanerConfig = storage.CleanerConfig{Enabled: true, Threads: 1, DedupeBytes: 2 << 10, LoadFactor: 0.9, MaxBytesPerSecond: math.MaxFloat64}

func (b *broker) compact() {
	if b.store.CleanOne(context.Background(), cleanerConfig) {
		b.count("compactions")
	}
}
