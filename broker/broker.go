package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/dohle-io/dohle/broker/api"
	"github.com/dohle-io/dohle/broker/follower"
	"github.com/dohle-io/dohle/broker/listeners"
	"github.com/dohle-io/dohle/broker/peer"
	"github.com/dohle-io/dohle/broker/registration"
	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/broker/share"
	"github.com/dohle-io/dohle/broker/telemetry"
	"github.com/dohle-io/dohle/broker/throttle"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/controller"
	"github.com/dohle-io/dohle/controller/quorum"
	"github.com/dohle-io/dohle/coordinator/group"
	"github.com/dohle-io/dohle/coordinator/sharestate"
	"github.com/dohle-io/dohle/coordinator/transaction"
	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/budget"
	"github.com/dohle-io/dohle/internal/loggers"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/security/acl"
	"github.com/dohle-io/dohle/storage"
)

// Broker is one running node: a broker, a controller, or both in one process.
type Broker struct {
	o       Options
	cfg     *config.File
	roles   config.Roles
	log     zerolog.Logger // the logger named loggers.Node
	logs    *loggers.Loggers
	alerts  *alert.Set
	budgets *budget.Set
	rng     *rand.Rand // for incarnation ids

	clusterID   string
	directoryID protocol.UUID // of the metadata log's directory
	store       *storage.Store
	quorum      *quorum.Node
	images      *api.Images
	clients     *throttle.Clients // client quotas and their usage
	telemetry   *telemetry.Receiver
	requests    server.Requests
	peers       *peer.Client
	channel     *peer.ControllerChannel
	gossip      func(context.Context) error // runs controller discovery by gossip; nil if no seeds are configured
	authorizer  *acl.Authorizer             // nil if no authorizer is configured: every operation is allowed
	shares      *share.Manager
	started     atomic.Bool // see Starting
	stalls      stalls
	publishing  atomic.Pointer[time.Time] // start time of the running publish call; nil if none is running
	toBrokers   *peer.Client
	listeners   *listeners.Set
	handlers    *api.Handlers
	dispatcher  *api.Dispatcher

	controller *controller.Controller // nil without the controller role
	// controllerEndpoints are this node's advertised controller listeners.
	controllerEndpoints []config.Listener
	replicas            *replica.Manager // nil without the broker role, like the fields below
	isrChanges          *isrChanges
	followers           *follower.Manager
	groups              *group.Coordinator
	transactions        *transaction.Coordinator
	shareState          *sharestate.Router
	coordinators        []*internalTopic // the share, group and transaction coordinators
	producerIDs         *api.IDBlocks
	registration        *registration.Client
	suspension          suspension

	changed      atomic.Pointer[config.Layers] // dynamic broker configs (see configNow); nil until the metadata has any for this node
	metadataLock io.Closer                     // lock on metadata.log.dir; nil if that is one of the log directories

	tasks tasks

	mu       sync.Mutex
	err      error // the first failure
	stopping bool  // shutdown has begun, so a goroutine that returns is not a failure

	done    chan struct{} // closed at the first failure, or when stopped
	once    sync.Once     // closes done
	stopped sync.Once
	stopErr error // result of the first Stop
}

// Start starts a node and returns when it is ready: a broker is unfenced and its client listeners accept connections; a
// controller's listener accepts connections. After an error nothing is left running.
func Start(ctx context.Context, o Options) (*Broker, error) {
	o.defaults()
	logs := loggers.New(o.Log)
	b := &Broker{o: o, cfg: o.Config, roles: o.Config.Roles(), log: logs.Of(loggers.Node, nil), logs: logs, done: make(chan struct{})}
	b.alerts = alert.NewSet(b.log)
	b.openBudgets()
	b.listeners = listeners.New(listeners.Options{Config: b.cfg, Current: b.configNow, Strict: o.Strict, FS: o.FS, Clock: o.Clocks.Real, Log: b.log,
		Image: b.Image, ClusterID: func() string { return b.clusterID }, Kerberos: o.Extensions.Kerberos, OAuth: o.Extensions.OAuth, KeyStores: o.Extensions.KeyStores})
	if err := b.open(ctx); err != nil {
		b.abandon()
		return nil, err
	}
	if o.Starts != nil {
		o.Starts(b)
	}
	if err := b.bringUp(ctx); err != nil {
		b.abandon()
		if failed := b.Err(); failed != nil {
			err = failed
		}
		return nil, err
	}
	b.started.Store(true)
	return b, nil
}

// open creates all parts of the node. None of them runs yet.
func (b *Broker) open(ctx context.Context) error {
	requests := server.NewBudget(requestMemory(config.QueuedMaxRequestBytes.Get(b.cfg)))
	codecs := compress.NewCodecs()
	if err := b.openAuthorizer(); err != nil {
		return err
	}
	b.clients = throttle.NewClients(b.o.Clocks.Real, listeners.QuotaWindows(b.cfg, config.QuotaWindowNum, config.QuotaWindowSizeSeconds),
		listeners.QuotaWindows(b.cfg, config.ControllerQuotaWindowNum, config.ControllerQuotaWindowSizeSeconds))
	b.clients.Budget = b.budgets.Of(budget.Quotas)
	b.telemetry = telemetry.NewReceiver(b.o.Clocks.Real, codecs, int(config.TelemetryMaxBytes.Get(b.cfg)))
	b.telemetry.Budget = b.budgets.Of(budget.ClientMetrics)
	if err := b.bind(requests); err != nil {
		return err
	}
	if err := b.checkDirs(); err != nil {
		return err
	}
	if b.o.FormatEmpty {
		if err := b.formatEmpty(ctx); err != nil {
			return err
		}
	}
	b.watchDisks()
	b.waitForDescriptors()
	if err := b.openStore(codecs); err != nil {
		return err
	}
	if err := b.openPeers(); err != nil {
		return err
	}
	if err := b.openQuorum(codecs); err != nil {
		return err
	}
	life := b.quorum.LogEndOffset()
	b.rng = b.o.rngFrom(life, rngNode)
	b.channel = peer.NewControllerChannel(b.peers, b.quorum, 0)
	if err := b.openGossip(); err != nil {
		return err
	}
	if b.roles.Controller {
		b.controller = controller.New(controller.Options{NodeID: b.cfg.NodeID(), ClusterID: b.clusterID, Quorum: b.quorum,
			Clocks: b.o.Clocks, Net: b.o.Net, Rand: b.o.rngFrom(life, rngController), Log: b.logs.Of(loggers.Controller, nil), Alerts: b.alerts, Budgets: b.budgets, Config: b.cfg})
	}
	if b.roles.Broker {
		b.isrChanges = newISRChanges()
		if err := b.openFollowers(); err != nil {
			return err
		}
		b.replicas = replica.NewManager(replica.Options{NodeID: b.cfg.NodeID(), Store: b.store, Clocks: b.o.Clocks, Log: b.logs.Of(loggers.Replica, nil), Config: b.cfg,
			Alerts: b.alerts, Alter: b.isrChanges, Follow: b.followers.Follow})
		b.openCoordinators(life, codecs)
	}
	b.images = api.NewImages()
	if err := b.handle(life); err != nil {
		return err
	}
	l := newLoader(b.images, b.hasThisRegistration, b.publish, b.o.Changed, func(err error) {
		b.fail(fmt.Errorf("metadata in %s: %w", b.cfg.MetadataDir(), err))
	})
	l.authorizer = b.authorizer
	b.quorum.Subscribe(l)
	return nil
}

// openPeers creates the clients for requests to controllers and to other brokers.
func (b *Broker) openPeers() error {
	client := func(c *peer.Credentials, response time.Duration) *peer.Client {
		return peer.New(peer.Options{RequestTimeout: response, DialTimeout: config.SocketConnectionSetupTimeoutMs.Get(b.cfg), Net: b.o.Net, Clock: b.o.Clocks.Real, Log: b.logs.Of(loggers.Peer, nil), ClientID: fmt.Sprintf("dohle-%d", b.cfg.NodeID()), Credentials: c})
	}
	credentials, err := b.listeners.ControllerCredentials()
	if err != nil {
		return err
	}
	b.peers = client(credentials, config.ControllerSocketTimeoutMs.Get(b.cfg))
	if !b.roles.Broker {
		return nil
	}
	if credentials, err = b.listeners.BrokerCredentials(); err == nil {
		b.toBrokers = client(credentials, 0)
	}
	return err
}

// hasThisRegistration reports whether the image has the registration that this process sent, which means that the image is
// not older than the start of the node. A node that is only a controller needs no such check.
func (b *Broker) hasThisRegistration(img *metadata.Image) bool {
	if b.registration == nil {
		return true
	}
	self := img.Brokers.Get(b.cfg.NodeID())
	return self != nil && self.IncarnationID == b.registration.Incarnation()
}

// publish passes a new image to the client quotas and client metrics subscriptions, then to the replicas, then to the
// coordinators.
func (b *Broker) publish(img *metadata.Image, delta *metadata.Delta) {
	b.publishing.Store(new(b.o.Clocks.Real.Now()))
	defer b.publishing.Store(nil)
	if len(delta.Quotas().Changed()) > 0 {
		b.clients.Set(img.Quotas)
	}
	if slices.ContainsFunc(delta.Configs().Changed(), func(r metadata.ConfigResource) bool { return r.Type == metadata.ConfigClientMetrics }) {
		b.telemetry.Set(img.Configs)
	}
	if slices.ContainsFunc(delta.Configs().Changed(), b.isOwnConfig) {
		layers := b.layers(img)
		b.changed.Store(&layers)
		b.auditDynamicConfig(layers)
		b.limitBudgets()
		defer b.listeners.Reconfigure(layers) // after the replicas have the image
	}
	if b.replicas != nil {
		b.listeners.ApplyStoredSecurity(func() config.Layers { return b.layers(img) })
		b.reportTieredTopics(img, delta.Configs().Changed())
		b.replicas.Apply(img, delta)
		b.shares.Publish()
		for _, t := range b.coordinators {
			t.publish(img, delta)
		}
	}
}

// Ready returns the node's identity and addresses.
func (b *Broker) Ready() Ready {
	r := Ready{ClusterID: b.clusterID, NodeID: b.cfg.NodeID(), PID: b.o.PID, Listeners: b.listeners.Addresses(), LogDirs: b.cfg.LogDirs(), role: "KafkaRaftServer"}
	if b.roles.Broker {
		r.Bootstrap = b.listeners.Bootstrap()
	}
	return r
}

// Image returns the latest committed cluster metadata that this node has applied.
func (b *Broker) Image() *metadata.Image { return b.images.Image() }

// ActiveController returns the id of the active controller and its epoch, as far as this node knows them.
func (b *Broker) ActiveController() (id, epoch int32, known bool) {
	id, epoch, _, known = b.quorum.Leader()
	return id, epoch, known
}

// Store returns the node's log directories.
func (b *Broker) Store() *storage.Store { return b.store }

// FetchSessionTopics lists the topics of an incremental fetch session of this broker.
func (b *Broker) FetchSessionTopics(id int32) []string { return b.handlers.Fetch.Sessions.Topics(id) }

// Done is closed when the node has failed or was stopped.
func (b *Broker) Done() <-chan struct{} { return b.done }

// Err returns the error that made the node fail, or nil while it is running and after a clean stop.
func (b *Broker) Err() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

func (b *Broker) isStopping() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.stopping
}

// fail marks the node as failed and closes Done. Only the first error is kept.
func (b *Broker) fail(err error) {
	b.mu.Lock()
	if b.err == nil {
		b.err = err
	}
	b.mu.Unlock()
	b.once.Do(func() { close(b.done) })
}

// Stop stops the node in order: partition leadership moves to other brokers, requests in progress finish, logs are flushed
// and marked as cleanly closed. ctx limits the waiting, not the flushing. A second call returns the result of the first.
func (b *Broker) Stop(ctx context.Context) error {
	b.stopped.Do(func() {
		b.leave(ctx)
		b.stopErr = b.takeDown(ctx)
	})
	return b.stopErr
}

// leave performs the controlled shutdown, which moves partition leadership to other brokers, unless
// controlled.shutdown.enable is false. A second call returns at once.
func (b *Broker) leave(ctx context.Context) {
	if b.registration != nil && b.Err() == nil && config.ControlledShutdownEnable.Get(b.cfg) {
		b.registration.Shutdown(ctx)
	}
}

// abandon stops the components that a failed Start left running.
func (b *Broker) abandon() {
	b.stopped.Do(func() { b.stopErr = b.takeDown(context.Background()) })
}

func (b *Broker) takeDown(ctx context.Context) error {
	b.mu.Lock()
	failed := b.err != nil
	b.stopping = true
	b.mu.Unlock()
	b.once.Do(func() { close(b.done) })
	if failed && b.peers != nil {
		b.peers.Close() // forwarded requests may never get a response now: do not wait for them
	}
	b.tasks.stop(clientPhase)
	var errs []error
	if b.quorum != nil && !failed && b.tasks.begun() {
		errs = append(errs, b.quorum.Shutdown(ctx))
	}
	b.tasks.stop(controlPhase)
	if b.quorum != nil {
		errs = append(errs, b.quorum.Close()) // needed if it never ran
	}
	for _, c := range []*peer.Client{b.peers, b.toBrokers} {
		if c != nil {
			c.Close()
		}
	}
	b.listeners.Close()
	if b.store != nil {
		errs = append(errs, b.store.Close())
	}
	if b.metadataLock != nil {
		errs = append(errs, b.metadataLock.Close())
	}
	return errors.Join(errs...)
}
