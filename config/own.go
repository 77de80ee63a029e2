package config

import "slices"

// Configuration keys that Apache Kafka does not have. Each has a row in docs/divergence.md and can be turned off, and
// DescribeConfigs lists it only if it is requested by name or set.

// ownRows declares them, sorted by name. Everything else about them is derived as for Kafka's keys.
var ownRows = []Row{
	{Name: "dohle.budget.overrides", Ident: "DohleBudgetOverrides", Type: List, Internal: true, Mode: ClusterWide, Check: CheckList},
	{Name: "dohle.console", Ident: "DohleConsole", Type: String, Default: "auto", Internal: true, Check: CheckIn, Valid: []string{"auto", "records", "state", "off"}},
	{Name: "dohle.discovery.key", Ident: "DohleDiscoveryKey", Type: Password, Null: true, Internal: true},
	{Name: "dohle.discovery.listener", Ident: "DohleDiscoveryListener", Type: String, Default: ":7946", Internal: true, Check: CheckNonNull},
	{Name: "dohle.discovery.seeds", Ident: "DohleDiscoverySeeds", Type: List, Internal: true, Check: CheckList},
	{Name: "dohle.disk.reserve.bytes", Ident: "DohleDiskReserveBytes", Type: Long, Default: "1073741824", Internal: true, Mode: ClusterWide, Check: CheckRange, Min: "0"},
	{Name: "dohle.disk.stall.timeout.ms", Ident: "DohleDiskStallTimeoutMs", Type: Int, Default: "10000", Internal: true, Check: CheckRange, Min: "0"},
	{Name: "dohle.group.consumer.unsettled.heartbeat.ms", Ident: "DohleGroupConsumerUnsettledHeartbeatMs", Type: Int, Default: "200", Internal: true, Mode: ClusterWide, Check: CheckRange, Min: "0"},
	{Name: "dohle.metrics.address", Ident: "DohleMetricsAddress", Type: String, Null: true, Internal: true},
	{Name: "dohle.metrics.hosts", Ident: "DohleMetricsHosts", Type: List, Internal: true, Check: CheckList},
	{Name: "dohle.metrics.profiling", Ident: "DohleMetricsProfiling", Type: Bool, Default: "false", Internal: true},
	{Name: "dohle.quarantine.retention.ms", Ident: "DohleQuarantineRetentionMs", Type: Long, Default: "604800000", Internal: true, Mode: ClusterWide, Check: CheckRange, Min: "0"},
	{Name: "dohle.scrub.bytes.per.second", Ident: "DohleScrubBytesPerSecond", Type: Long, Default: "8388608", Internal: true, Mode: ClusterWide, Check: CheckRange, Min: "0"},
	{Name: "dohle.scrub.interval.ms", Ident: "DohleScrubIntervalMs", Type: Long, Default: "3600000", Internal: true, Mode: ClusterWide, Check: CheckRange, Min: "0"},
	{Name: "dohle.unclean.recovery.timeout.ms", Ident: "DohleUncleanRecoveryTimeoutMs", Type: Long, Default: "300000", Internal: true, Mode: ClusterWide, Check: CheckRange, Min: "0"},
}

func ownRow(name string) *Row {
	return &ownRows[slices.IndexFunc(ownRows, func(r Row) bool { return r.Name == name })]
}

var (
	// DohleBudgetOverrides is read by budget.ParseOverrides.
	DohleBudgetOverrides = listKey(ownRow("dohle.budget.overrides"))

	// DohleConsole selects how much the web console shows; see console.Visibility.
	DohleConsole = stringKey(ownRow("dohle.console"))

	// DohleDiscoveryKey, DohleDiscoveryListener and DohleDiscoverySeeds are read by File.Discovery.
	DohleDiscoveryKey      = stringKey(ownRow("dohle.discovery.key"))
	DohleDiscoveryListener = stringKey(ownRow("dohle.discovery.listener"))
	DohleDiscoverySeeds    = listKey(ownRow("dohle.discovery.seeds"))

	// DohleDiskReserveBytes is storage.Options.Reserve.
	DohleDiskReserveBytes = longKey(ownRow("dohle.disk.reserve.bytes"))

	// DohleDiskStallTimeoutMs is stall.Options.Timeout; 0 = no watchdog.
	DohleDiskStallTimeoutMs = durKey(ownRow("dohle.disk.stall.timeout.ms"))

	// DohleGroupConsumerUnsettledHeartbeatMs is the shortest heartbeat interval that the broker gives to members of a
	// consumer group while it rebalances, and for 10 s after: 4 ms for each member, but at least this value and at most
	// the group's usual interval. 0 = always the usual interval, as in Kafka.
	DohleGroupConsumerUnsettledHeartbeatMs = durKey(ownRow("dohle.group.consumer.unsettled.heartbeat.ms"))

	// DohleMetricsAddress, DohleMetricsHosts and DohleMetricsProfiling configure the metrics endpoint that cmd/dohle starts.
	DohleMetricsAddress   = stringKey(ownRow("dohle.metrics.address"))
	DohleMetricsHosts     = listKey(ownRow("dohle.metrics.hosts"))
	DohleMetricsProfiling = boolKey(ownRow("dohle.metrics.profiling"))

	// DohleQuarantineRetentionMs is storage.Options.QuarantineRetention.
	DohleQuarantineRetentionMs = durKey(ownRow("dohle.quarantine.retention.ms"))

	// DohleScrubBytesPerSecond and DohleScrubIntervalMs are storage.Options.Scrub.
	DohleScrubBytesPerSecond = longKey(ownRow("dohle.scrub.bytes.per.second"))
	DohleScrubIntervalMs     = durKey(ownRow("dohle.scrub.interval.ms"))

	// DohleUncleanRecoveryTimeoutMs is how long unclean recovery waits for the remaining replicas to report their logs before
	// it elects a leader.
	DohleUncleanRecoveryTimeoutMs = durKey(ownRow("dohle.unclean.recovery.timeout.ms"))
)

// ownEffects describes what these keys do, by name.
var ownEffects = map[string]string{
	"dohle.budget.overrides":                      "Limits of the memory budgets for client state, as `name:bytes`, for example `groups:2147483648`. Other budgets are fractions of the memory limit: docs/security.md.",
	"dohle.console":                               "What the console at dohle.metrics.address shows: `records` everything, `state` all but the content of records, `off` nothing. `auto` is `records` if the address is a loopback address and neither authentication nor authorization is enabled, otherwise `state`.",
	"dohle.discovery.key":                         "Encryption key for gossip: 16, 24 or 32 bytes in base64, the same on every node. In a comma-separated list, the first key encrypts and all decrypt. Required unless the listener is on a loopback address.",
	"dohle.discovery.listener":                    "Address for gossip with the other nodes, TCP and UDP. Nothing is bound without seeds.",
	"dohle.discovery.seeds":                       "Gossip addresses (host:port) of some nodes of the cluster. A node with seeds finds the controllers without controller.quorum.bootstrap.servers, also after their addresses have changed.",
	"dohle.disk.reserve.bytes":                    "Free space in each log directory that produced records cannot use, at most a fiftieth of the file system. When only the reserve is left, Produce returns KAFKA_STORAGE_ERROR; everything else keeps working. 0: nothing is reserved.",
	"dohle.disk.stall.timeout.ms":                 "How long a disk can be unresponsive before its partitions fail over to other in-sync replicas. A broker whose metadata log is on that disk asks to be fenced. Both end when the disk responds. 0: disks are not monitored.",
	"dohle.group.consumer.unsettled.heartbeat.ms": "Minimum heartbeat interval in consumer, share and streams groups during a rebalance; 0 keeps the usual interval.",
	"dohle.metrics.address":                       "Address, host:port, for Prometheus (/metrics) and for probes (/healthy, /ready): docs/metrics.md. Nothing is bound without it.",
	"dohle.metrics.hosts":                         "Public DNS names under which that address can be requested, besides its own host, the advertised hosts and the machine's name. Other names get 403, to prevent DNS rebinding; IP addresses and private names are always allowed. `*`: all names.",
	"dohle.metrics.profiling":                     "Serves Go's profiler at /debug/pprof/ on that address.",
	"dohle.quarantine.retention.ms":               "How long corrupt bytes that were repaired, and records that were truncated below the high watermark, stay in `.quarantine` files in the partition's directory; also how long the added replicas of a cancelled reassignment stay. They are removed earlier when the disk is nearly full. 0: nothing is kept.",
	"dohle.scrub.bytes.per.second":                "Rate at which the scrubber reads the logs of a broker to find corruption. 0: no scrubbing; reads are still verified.",
	"dohle.scrub.interval.ms":                     "Minimum time between the starts of two scrubber passes. The first pass starts a minute after the broker. A controller verifies its metadata log at this interval, but at most once a minute.",
	"dohle.unclean.recovery.timeout.ms":           "How long the controller waits for the other replicas of a partition in which none is known to be complete, before it elects the replica with the most complete log among those that reported. Records that only the missing replicas have are lost then.",
}

// OwnRows returns the table of the keys that Kafka does not have. Read only.
func OwnRows() []Row { return ownRows }
