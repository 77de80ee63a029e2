package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/rs/zerolog"

	"github.com/dohle-io/dohle/broker/api"
	"github.com/dohle-io/dohle/broker/fetch"
	"github.com/dohle-io/dohle/broker/listeners"
	"github.com/dohle-io/dohle/broker/peer"
	"github.com/dohle-io/dohle/broker/produce"
	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/controller/offline"
	"github.com/dohle-io/dohle/controller/quorum"
	"github.com/dohle-io/dohle/internal/budget"
	"github.com/dohle-io/dohle/internal/loggers"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/storage"
	"github.com/dohle-io/dohle/storage/logdir"
)

// checkDirs rejects a log directory that is the same as another one or inside it, because the broker treats directories
// in a log directory as partitions.
func (b *Broker) checkDirs() error {
	dirs := b.allDirs()
	for _, dir := range dirs {
		for at := path.Clean(dir); ; at = path.Dir(at) {
			for _, other := range dirs {
				switch {
				case other == dir || !vfs.Same(b.o.FS, at, other):
				case at == path.Clean(dir):
					return fmt.Errorf("log directories %s and %s are the same directory: list it once, and spell it the same way in "+
						"log.dirs and metadata.log.dir", other, dir)
				default:
					return fmt.Errorf("log directory %s is inside log directory %s: the directories in log.dirs and metadata.log.dir "+
						"must not be nested", dir, other)
				}
			}
			if at == path.Dir(at) {
				break
			}
		}
	}
	return nil
}

// formatEmpty formats the log directories if none of them is formatted. The new quorum consists of this node, or of all
// nodes that start together with it.
func (b *Broker) formatEmpty(ctx context.Context) error {
	for _, dir := range b.cfg.LogDirs() {
		if _, err := logdir.ReadMetaProperties(b.o.FS, dir); !errors.Is(err, logdir.ErrNotFormatted) {
			return err
		}
	}
	rng := b.o.rng(rngFormat)
	id := b.o.ClusterID
	if id == "" {
		id = protocol.RandomUUID(rng).String()
	}
	endpoints, err := b.advertisedControllers()
	if err != nil {
		return err
	}
	format := offline.FormatOptions{FS: b.o.FS, Rand: rng, Clock: b.o.Clocks.Real, Config: b.cfg, ClusterID: id, Scram: b.o.Scram,
		Standalone: true, Endpoints: quorumEndpoints(endpoints)}
	if len(b.cfg.QuorumVoters()) > 0 { // a static quorum
		format.Standalone, format.Endpoints = false, nil
	}
	if b.o.formation != nil {
		format.Standalone, format.Endpoints = false, nil
		format.ClusterID, format.InitialControllers, err = b.o.formation.join(ctx, id, voterText(b.cfg.NodeID(), endpoints[0], protocol.RandomUUID(rng)))
		if err != nil {
			return err
		}
	}
	return offline.Format(format)
}

// formatAdvice says what to do about an unformatted metadata log directory. It offers --standalone only if nothing shows that
// the node has run before: a node of an existing cluster would lead a quorum of its own, with the same cluster id, and serve
// an empty cluster.
func (b *Broker) formatAdvice() string {
	id := "CLUSTER_ID"
	entries, _ := b.o.FS.ReadDir(b.cfg.MetadataDir()) // it may not exist
	used := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" && e.Name()[0] != '.' })
	for _, dir := range b.cfg.LogDirs() {
		if meta, err := logdir.ReadMetaProperties(b.o.FS, dir); err == nil {
			id, used = meta.ClusterID, true
		}
	}
	advice, flags := "Format it first: dohle format -t CLUSTER_ID -c FILE", " --standalone; or, to join an existing cluster, with "+
		"--no-initial-controllers and that cluster's id"
	if used {
		advice, flags = "Mount its disk, or restore the file; if the disk is new, run: dohle format -t "+id+" -c FILE --ignore-formatted",
			" --no-initial-controllers"
	}
	if b.cfg.Roles().Controller && len(b.cfg.QuorumVoters()) == 0 {
		return advice + flags
	}
	return advice
}

// checkDataDirs rejects an unformatted log directory, unless FormatEmpty is set: its disk may not be mounted. It also
// rejects one that holds a metadata log of this node that would not be used, for example after log.dirs was reordered.
func (b *Broker) checkDataDirs(node logdir.MetaProperties) error {
	const metadataLog = quorum.TopicName + "-0"
	for _, dir := range b.cfg.LogDirs() {
		meta, err := logdir.ReadMetaProperties(b.o.FS, dir)
		if errors.Is(err, logdir.ErrNotFormatted) && !b.o.FormatEmpty {
			return fmt.Errorf("%w. Mount its disk; if the disk is new, repeat this node's dohle format -t %s with --ignore-formatted", err, node.ClusterID)
		}
		if dir == b.cfg.MetadataDir() || meta.ClusterID != node.ClusterID || meta.NodeID != node.NodeID || meta == node && !meta.DirectoryID.IsZero() {
			continue // storage.Open rejects another node's directory, and a copy of a directory
		}
		if _, err := b.o.FS.Stat(path.Join(dir, metadataLog)); err == nil {
			return fmt.Errorf("%s has a metadata log, but this node would use %s: set metadata.log.dir to the directory that was used "+
				"before; the other must not contain %s",
				dir, b.cfg.MetadataDir(), metadataLog)
		}
	}
	return nil
}

// openStore opens the log directories. The cluster id is that of the metadata log's directory.
func (b *Broker) openStore(codecs *compress.Codecs) error {
	dir := b.cfg.MetadataDir()
	meta, err := logdir.ReadMetaProperties(b.o.FS, dir)
	if errors.Is(err, logdir.ErrNotFormatted) {
		return fmt.Errorf("%w. %s", err, b.formatAdvice())
	}
	if err != nil {
		return err
	}
	if err := b.checkDataDirs(meta); err != nil {
		return err
	}
	if !slices.Contains(b.cfg.LogDirs(), dir) {
		if b.metadataLock, err = b.o.FS.Lock(path.Join(dir, ".lock")); err != nil {
			return fmt.Errorf("metadata.log.dir %s: %w", dir, err)
		}
		if meta.DirectoryID.IsZero() {
			if meta, err = logdir.AssignDirectoryID(b.o.FS, dir, meta, b.o.rng(rngFormat), b.o.Clocks.Broker.Now()); err != nil {
				return fmt.Errorf("metadata.log.dir %s: %w", dir, err)
			}
		}
	}
	b.clusterID, b.directoryID = meta.ClusterID, meta.DirectoryID
	durability := "page-cache" // acknowledged records survive a process crash, but not a power failure
	if config.LogFlushIntervalMessages.Get(b.cfg) == 1 {
		durability = "fsync"
	}
	b.log.Info().Str("cluster", meta.ClusterID).Strs("log.dirs", b.cfg.LogDirs()).Str("durability", durability).Msg("opening log directories")
	defaults := replica.LogConfig(config.TopicView(b.cfg, nil))
	b.store, err = storage.Open(storage.Options{
		FS: b.o.FS, Clocks: b.o.Clocks, Log: b.logs.Of(loggers.Storage, nil), CleanerLog: b.logs.Of(loggers.Cleaner, nil), Codecs: codecs, Rand: b.o.rng(rngStorage),
		Dirs: b.cfg.LogDirs(), NodeID: b.cfg.NodeID(), ClusterID: b.clusterID, Alerts: b.alerts,
		DefaultConfig:            func(string) storage.LogConfig { return defaults },
		Stopping:                 b.done,
		BrokerEpoch:              func() int64 { return b.registration.ShutdownEpoch() },
		Cleaner:                  b.cleanerConfig,
		MaxOpenFiles:             listeners.ShareFiles(vfs.OpenFileLimit()).Segments,
		CacheWindow:              cacheWindow(),
		Loaders:                  max(4, int(config.NumRecoveryThreadsPerDataDir.Get(b.cfg))*len(b.cfg.LogDirs())),
		Closers:                  func() int { return int(config.NumRecoveryThreadsPerDataDir.Get(b.configNow())) },
		Reserve:                  func() int64 { return config.DohleDiskReserveBytes.Get(b.configNow()) },
		QuarantineRetention:      func() time.Duration { return config.DohleQuarantineRetentionMs.Get(b.configNow()) },
		Scrub:                    b.scrubConfig,
		RetentionCheckInterval:   config.LogRetentionCheckIntervalMs.Get(b.cfg),
		Producers:                b.budgets.Of(budget.Producers),
		ProducerExpiration:       func() time.Duration { return config.ProducerIDExpirationMs.Get(b.configNow()) },
		ProducerExpirationChecks: config.ProducerIDExpirationCheckIntervalMs.Get(b.cfg),
	})
	if err != nil {
		return err
	}
	if i := slices.Index(b.cfg.LogDirs(), dir); i >= 0 {
		b.directoryID = b.store.Dirs()[i].ID() // opening the store may have generated the id
	}
	return nil
}

func (b *Broker) cleanerConfig() storage.CleanerConfig {
	return replica.CleanerConfig(b.configNow())
}

func (b *Broker) openQuorum(codecs *compress.Codecs) error {
	var err error
	if b.controllerEndpoints, err = b.advertisedControllers(); err != nil {
		return err
	}
	o := quorum.Options{
		NodeID: b.cfg.NodeID(), DirectoryID: b.directoryID, ClusterID: b.clusterID,
		FS: b.o.FS, Dir: b.cfg.MetadataDir(), Clocks: b.o.Clocks, Rand: b.o.rng(rngQuorum), Log: b.logs.Of(loggers.Quorum, nil), Codecs: codecs,
		Observer: !b.roles.Controller, AutoJoin: config.ControllerQuorumAutoJoinEnable.Get(b.cfg), ListenerName: b.controllerListenerName(), Endpoints: quorumEndpoints(b.controllerEndpoints),
		Timeouts: quorum.Timeouts{
			Election:           config.ControllerQuorumElectionTimeoutMs.Get(b.cfg),
			Fetch:              config.ControllerQuorumFetchTimeoutMs.Get(b.cfg),
			ElectionBackoffMax: config.ControllerQuorumElectionBackoffMaxMs.Get(b.cfg),
			Request:            config.ControllerQuorumRequestTimeoutMs.Get(b.cfg),
			RetryBackoff:       config.ControllerQuorumRetryBackoffMs.Get(b.cfg),
		},
		Limits: quorum.Limits{
			FetchMaxBytes:         int32(config.ControllerQuorumFetchMaxBytes.Get(b.cfg)),
			FetchSnapshotMaxBytes: int32(config.ControllerQuorumFetchSnapshotMaxBytes.Get(b.cfg)),
			SegmentBytes:          int32(config.MetadataLogSegmentBytes.Get(b.cfg)),
			SegmentAge:            config.MetadataLogSegmentMs.Get(b.cfg),
			RetentionBytes:        config.MetadataMaxRetentionBytes.Get(b.cfg),
			RetentionAge:          config.MetadataMaxRetentionMs.Get(b.cfg),
			DeleteDelay:           config.InternalMetadataDeleteDelayMillis.Get(b.cfg),
		},
		LogDirs: b.cfg.LogDirs(),
		// A single bootstrap server is assumed to be this node under another name.
		AwaitBootstrap: b.o.AwaitControllers && len(b.cfg.BootstrapServers()) > 1,
		Alerts:         b.alerts,
		Stopping:       b.done,
		Transport:      peer.Transport{Client: b.peers},
	}
	if bytes, ok := config.InternalMetadataLogSegmentBytes.Find(b.cfg); ok {
		o.Limits.SegmentBytes = int32(bytes)
	}
	for _, v := range b.cfg.QuorumVoters() {
		o.StaticVoters = append(o.StaticVoters, quorum.Voter{ID: v.ID, Endpoints: []quorum.Endpoint{{Name: b.controllerListenerName(), Host: v.Host, Port: uint16(v.Port)}}})
	}
	for _, s := range b.cfg.BootstrapServers() {
		if s.Port != 0 {
			o.BootstrapServers = append(o.BootstrapServers, net.JoinHostPort(s.Host, strconv.Itoa(s.Port)))
		}
	}
	b.quorum, err = quorum.Open(o)
	return err
}

func (b *Broker) controllerListenerName() string {
	if names := config.ControllerListenerNames.Get(b.cfg); len(names) > 0 {
		return names[0]
	}
	return "CONTROLLER"
}

// advertisedControllers returns the advertised controller listeners, or nil without the controller role.
func (b *Broker) advertisedControllers() ([]config.Listener, error) {
	if !b.roles.Controller {
		return nil, nil
	}
	list, err := b.cfg.AdvertisedControllerListeners()
	if err != nil {
		return nil, err
	}
	return b.listeners.Advertised(list)
}

func quorumEndpoints(list []config.Listener) []quorum.Endpoint {
	var out []quorum.Endpoint
	for _, l := range list {
		out = append(out, quorum.Endpoint{Name: l.Name, Host: l.Host, Port: uint16(l.Port)})
	}
	return out
}

// handle fills in the API handlers and creates the broker's registration.
func (b *Broker) handle(life int64) error {
	// Requests must not be able to fill the log (KAFKA-14236): five lines a second.
	apiLog := b.logs.Of(loggers.API, &zerolog.BurstSampler{Burst: 50, Period: 10 * time.Second})
	clock := b.o.Clocks.Real
	*b.handlers = api.Handlers{
		NodeID: b.cfg.NodeID(), ClusterID: b.clusterID, Config: b.cfg, Clock: clock, Log: apiLog, Loggers: b.logs, Images: b.images, Clients: b.clients,
		Quorum: b.quorum, Rand: api.NewSharedRand(b.o.rngFrom(life, rngClients)), Authorizer: b.authorizer,
		Replicas: b.replicas, Store: b.store, Controllers: b.channel, Shares: b.shares,
		Fetch:       fetch.NewHandler(b.replicas, b.cfg, clock, b.o.rngFrom(life, rngSessions), apiLog),
		Produce:     produce.NewHandler(b.replicas, b, b.o.Clocks, apiLog),
		ProducerIDs: b.producerIDs, CheckCertificates: b.listeners.CheckCertificates,
		Telemetry: b.telemetry, ShowsClientMetrics: b.o.ShowsClientMetrics,
	}
	b.handlers.Fetch.Sessions.Budget = b.budgets.Of(budget.FetchSessions)
	if b.controller != nil {
		b.handlers.Controller = b.controller
	}
	if !b.roles.Broker {
		return nil
	}
	b.handlers.Groups, b.handlers.Transactions, b.handlers.Verifier = b.groups, b.transactions, b
	b.handlers.ShareGroups = b.groups.Shares()
	b.handlers.ShareCoordinator = b.shareState.Local
	list, err := b.cfg.AdvertisedListeners()
	if err == nil {
		list, err = b.listeners.Advertised(list)
	}
	if err != nil {
		return err
	}
	b.suspension.after = b.halfSession()
	b.registration = b.newRegistration(list)
	return nil
}

// scrubConfig returns the current rate limit and interval of the background scrub; see storage.Options.Scrub.
func (b *Broker) scrubConfig() (bytesPerSecond int64, interval time.Duration) {
	return config.DohleScrubBytesPerSecond.Get(b.configNow()), config.DohleScrubIntervalMs.Get(b.configNow())
}
