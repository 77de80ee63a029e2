package registration

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

// State is the state of a broker's registration (KIP-631).
//
//	Starting    --registered-->                         Recovering
//	Recovering  --caught up, directories assigned-->    Fenced
//	Fenced      --a response says unfenced-->           Running
//	Running     --a response says fenced-->             Recovering
//	Fenced | Running  --its metadata is stalled-->      Recovering
//	Recovering | Fenced | Running  --BeginShutdown-->   Stopping  --the controller agrees-->  Stopped
//	Recovering | Fenced | Running  --epoch rejected-->  Starting  --BeginShutdown-->          Stopped
type State int8

// The states, in the order in which a broker normally passes through them.
const (
	Starting   State = iota // not registered
	Recovering              // registered; asks to stay fenced
	Fenced                  // asks to be unfenced
	Running                 // unfenced
	Stopping                // in controlled shutdown
	Stopped                 // sends nothing any more
)

func (s State) String() string {
	return [...]string{"starting", "recovering", "fenced", "running", "stopping", "stopped"}[s]
}

// Dirs has the ids of a broker's log directories.
type Dirs struct {
	Online   []protocol.UUID
	Offline  []protocol.UUID // excludes directories whose id is unknown
	Cordoned []protocol.UUID // online, but closed to new replicas (KIP-1066)
}

// Replicas is what a Machine reads of the broker's replicas; *replica.Manager implements it. It must have applied an image before
// Machine.Next gets that image.
type Replicas interface {
	Assignments() *kmsg.AssignReplicasToDirsRequest
	LogReports() []metadata.LogReport
}

// Options describe one process of a broker.
type Options struct {
	NodeID        int32
	ClusterID     string
	Incarnation   protocol.UUID     // new with each start
	PreviousEpoch int64             // broker epoch at the last clean shutdown; -1 after an unclean one (KIP-966)
	Listeners     []config.Listener // as advertised
	Rack          *string
	Interval      time.Duration // broker.heartbeat.interval.ms
	// IdleInterval replaces Interval while this is the only node of the cluster and nothing changes. 0 = never.
	IdleInterval time.Duration

	Dirs     func() Dirs
	Replicas Replicas
	// MetadataStalled reports whether the broker cannot apply new metadata. The broker then asks to be fenced, while other
	// replicas are still in sync. nil = never.
	MetadataStalled func() bool
}

// Machine decides which request a broker sends to the active controller, and when. Its driver calls Next, sends the request and
// passes the outcome to Handle before it calls Next again. It is not safe for concurrent use.
type Machine struct {
	o Options

	state     State
	epoch     int64 // of the registration; -1 without one
	previous  int64 // Options.PreviousEpoch, then the epoch of the last registration
	failures  int   // consecutive failed registrations and heartbeats
	stalled   bool  // last result of Options.MetadataStalled
	rejection error // of the last registration

	sent        kmsg.Request    // in flight
	due         time.Time       // of the next registration or heartbeat; zero = now
	heartbeatOf *metadata.Image // the image at the time of the last heartbeat

	local    local
	assignAt time.Time // earliest time to resend local.assignments
}

// local is the directory and replica state that the broker must report, and the metadata from which it was computed.
type local struct {
	valid       bool
	topics      metadata.TopicsImage
	brokers     metadata.BrokersImage
	dirs        Dirs
	outdated    bool                              // see lacksDirs
	assignments *kmsg.AssignReplicasToDirsRequest // nil once acknowledged
	reports     []metadata.LogReport
}

// Pauses between requests.
const (
	firstRetry        = time.Millisecond // if no controller is active; short, because at startup the election is nearly over
	lastRetry         = 50 * time.Millisecond
	registrationRetry = 100 * time.Millisecond // the session of an earlier incarnation may end at any moment
	recoveryPoll      = 25 * time.Millisecond
	shutdownPoll      = 50 * time.Millisecond
	never             = time.Hour
)

// NewMachine returns a machine in the state Starting.
func NewMachine(o Options) *Machine { return &Machine{o: o, epoch: -1, previous: o.PreviousEpoch} }

// State returns the current state.
func (m *Machine) State() State { return m.state }

// Epoch returns the broker epoch, or -1 while the broker is not registered.
func (m *Machine) Epoch() int64 { return m.epoch }

// Changed makes Next read Options.Replicas again. Otherwise Next does so only when the topics or the broker's registration change.
func (m *Machine) Changed() { m.local.valid = false }

// BeginShutdown begins a controlled shutdown: the next heartbeat asks the controller to move the leaderships to other brokers.
// A broker that is not registered has nothing to wait for. Further calls do nothing.
func (m *Machine) BeginShutdown() {
	switch m.state {
	case Starting:
		m.state = Stopped
	case Recovering, Fenced, Running:
		m.state, m.due = Stopping, time.Time{}
	}
}

// Next returns the request to send now, given the broker's image. If there is none, it returns nil and a positive duration: call it
// again after that time, or earlier with a new image or after Changed or BeginShutdown.
func (m *Machine) Next(now time.Time, img *metadata.Image) (req kmsg.Request, wait time.Duration) {
	if m.state == Stopped {
		return nil, never
	}
	if m.o.MetadataStalled != nil {
		m.stalled = m.o.MetadataStalled()
	}
	if m.stalled && (m.state == Fenced || m.state == Running) {
		m.state, m.due = Recovering, time.Time{}
	}
	caughtUp := m.state != Starting && img.Offset >= m.epoch && !m.stalled
	if caughtUp && m.observe(img) || m.state == Stopping && img != m.heartbeatOf { // the image may say that all leaders have moved
		m.due = time.Time{}
	}
	if m.state == Recovering && caughtUp && m.local.assignments == nil {
		m.state, m.due = Fenced, time.Time{}
	}
	due := m.due
	if m.idle(img) {
		due = due.Add(m.o.IdleInterval - m.o.Interval)
	}
	assigning := caughtUp && m.local.assignments != nil
	_, afterHeartbeat := m.sent.(*kmsg.BrokerHeartbeatRequest)
	switch {
	case !now.Before(due) && (m.state == Starting || m.local.outdated):
		m.sent = m.registration()
	case assigning && !now.Before(m.assignAt) && (now.Before(due) || afterHeartbeat): // if both are due, they take turns
		m.sent = m.local.assignments
	case !now.Before(due):
		m.sent, m.heartbeatOf = m.heartbeat(img), img
	case assigning && m.assignAt.Before(due):
		return nil, m.assignAt.Sub(now)
	default:
		return nil, due.Sub(now)
	}
	return m.sent, 0
}

// observe updates m.local, and reports whether it has news that must not wait for the next regular heartbeat.
func (m *Machine) observe(img *metadata.Image) (urgent bool) {
	l, dirs := &m.local, m.o.Dirs()
	outdated := lacksDirs(img, m.o.NodeID)
	urgent = !slices.Equal(dirs.Offline, l.dirs.Offline) || !slices.Equal(dirs.Cordoned, l.dirs.Cordoned) || outdated && !l.outdated
	l.dirs, l.outdated = dirs, outdated
	if l.valid && l.topics == img.Topics && l.brokers == img.Brokers {
		return urgent
	}
	reports := m.o.Replicas.LogReports()
	// After another broker has registered, an election by log waits until the reports are repeated.
	urgent = urgent || !slices.Equal(reports, l.reports) || len(reports) > 0 && l.brokers != img.Brokers
	l.valid, l.topics, l.brokers, l.assignments, l.reports = true, img.Topics, img.Brokers, m.o.Replicas.Assignments(), reports
	return urgent
}

// idle reports whether the broker needs no regular heartbeats: its controller is in the same process and has no other node.
func (m *Machine) idle(img *metadata.Image) bool {
	return m.o.IdleInterval > m.o.Interval && m.state == Running && m.failures == 0 && img == m.heartbeatOf &&
		len(m.local.reports) == 0 && img.OnlyNode(m.o.NodeID)
}

// lacksDirs reports whether a broker must register again because its registration has no log directories: the cluster was
// upgraded since to a metadata.version that has them (KIP-858).
func lacksDirs(img *metadata.Image, id int32) bool {
	self := img.Brokers.Get(id)
	return self != nil && len(self.LogDirs) == 0 && img.Level().DirectoryAssignmentSupported()
}

// Handle processes the response to the request that Next returned last; nil means that none arrived. An error means that the
// controller will never accept this broker.
func (m *Machine) Handle(now time.Time, resp kmsg.Response) (err error) {
	if m.state == Stopped {
		return nil
	}
	if _, ok := m.sent.(*kmsg.AssignReplicasToDirsRequest); ok {
		if resp, ok := resp.(*kmsg.AssignReplicasToDirsResponse); ok && resp.ErrorCode == 0 {
			m.local.assignments = nil
		} else {
			m.assignAt = now.Add(lastRetry)
		}
		return nil
	}
	failures, wait := m.failures+1, min(firstRetry<<min(m.failures, 10), lastRetry)
	switch resp := resp.(type) {
	case *kmsg.BrokerRegistrationResponse:
		if resp.ErrorCode != kerr.NotController.Code {
			failures = 0
			wait, err = m.handleRegistration(resp)
		}
	case *kmsg.BrokerHeartbeatResponse:
		if resp.ErrorCode != kerr.NotController.Code {
			wait = m.handleHeartbeat(resp)
		}
		if resp.ErrorCode == 0 {
			failures = 0
		}
	}
	m.failures, m.due = failures, now.Add(wait)
	return err
}

func (m *Machine) handleRegistration(resp *kmsg.BrokerRegistrationResponse) (time.Duration, error) {
	if m.state != Starting { // registering the same incarnation again changes neither its epoch nor its fencing
		return m.o.Interval, nil
	}
	m.rejection = kerr.ErrorForCode(resp.ErrorCode)
	switch resp.ErrorCode {
	case 0:
		m.state, m.epoch, m.previous, m.local = Recovering, resp.BrokerEpoch, resp.BrokerEpoch, local{}
		return 0, nil
	case kerr.InconsistentClusterID.Code, kerr.UnsupportedVersion.Code:
		return 0, m.rejection
	case kerr.InvalidRegistration.Code: // the response has no message, and this is the only cause that an operator can bring about
		return 0, fmt.Errorf("%w Another broker is probably registered with the directory.id of one of this broker's log directories. "+
			"If disks were swapped, give each back to its broker, with its original node.id in meta.properties; if a disk was "+
			"cloned, replace the clone with an empty, newly formatted one", m.rejection)
	}
	return registrationRetry, nil
}

func (m *Machine) handleHeartbeat(resp *kmsg.BrokerHeartbeatResponse) time.Duration {
	unknown := resp.ErrorCode == kerr.StaleBrokerEpoch.Code || resp.ErrorCode == kerr.BrokerIDNotRegistered.Code
	switch {
	case m.state == Stopping && (unknown || resp.ErrorCode == 0 && resp.ShouldShutdown):
		m.state = Stopped
		return 0
	case unknown:
		m.state, m.epoch = Starting, -1
		return 0
	case resp.ErrorCode != 0:
		return m.o.Interval / 4
	case m.state == Stopping:
		return shutdownPoll
	case m.state == Running && resp.IsFenced: // the session has expired
		m.state = Recovering
		return 0
	case m.stalled:
		return m.o.Interval
	case m.state == Recovering || resp.IsFenced:
		return recoveryPoll
	}
	m.state = Running
	return m.o.Interval
}
