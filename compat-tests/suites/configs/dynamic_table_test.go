package configs

import (
	"slices"
	"strings"
	"time"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// dynamicConfigs are all keys that can change at run time.
func dynamicConfigs() []dynamicConfig {
	large, old, ahead := func() *harness.Batch { return harness.BatchOfSize(5000) }, func() *harness.Batch { return aged(time.Hour) }, func() *harness.Batch { return aged(-time.Minute) }
	keys := []dynamicConfig{
		// first, while there are few logs
		{broker: "num.recovery.threads.per.data.dir", value: "4", what: "how many logs of a directory are flushed concurrently at shutdown", see: closedAtOnce, want: "4 at a time"},

		// what is accepted and how it is stored
		{broker: "message.max.bytes", topic: "max.message.bytes", value: "2000", what: "a batch of 5,000 bytes", see: produced(large), want: "MESSAGE_TOO_LARGE"},
		{broker: "compression.type", topic: "compression.type", value: "gzip", what: "the codec of a stored batch", see: storedCodec, want: "gzip"},
		{broker: "compression.gzip.level", topic: "compression.gzip.level", value: "1", what: "the size of a stored batch", see: storedSize("gzip"), want: "another size"},
		{broker: "compression.lz4.level", topic: "compression.lz4.level", value: "1", what: "the size of a stored batch", see: storedSize("lz4"), want: "another size"},
		{broker: "compression.zstd.level", topic: "compression.zstd.level", value: "-1000", what: "the size of a stored batch", see: storedSize("zstd"), want: "another size"},
		{broker: "max.decompressed.message.bytes", value: "1000", what: "a record of 5,000 bytes, compressed", see: produced(func() *harness.Batch { b := harness.BatchOfSize(5000); b.Attributes = harness.GzipCodec; return b }, "compression.type", "lz4"), want: "INVALID_RECORD"},
		{broker: "log.message.timestamp.type", topic: "message.timestamp.type", value: "LogAppendTime", what: "the timestamp of a record", see: timestampType, want: "the broker's time"},
		{broker: "log.message.timestamp.before.max.ms", topic: "message.timestamp.before.max.ms", value: "1000", what: "a timestamp one hour in the past", see: produced(old), want: "INVALID_TIMESTAMP"},
		{broker: "log.message.timestamp.after.max.ms", topic: "message.timestamp.after.max.ms", value: "1000", what: "a timestamp one minute in the future", see: produced(ahead), want: "INVALID_TIMESTAMP"},

		// segments
		{broker: "log.segment.bytes", topic: "segment.bytes", value: "1048576", what: "two batches of 700 kB", see: segments(func() *harness.Batch { return harness.BatchOfSize(700_000) }, func() *harness.Batch { return harness.BatchOfSize(700_000) }), want: "a new segment"},
		{broker: "log.roll.ms", topic: "segment.ms", value: "60000", what: "a record an hour later", see: segments(old, large), want: "a new segment"},
		{broker: "log.roll.jitter.ms", topic: "segment.jitter.ms", value: "604800000", what: "a record almost segment.ms later", see: jittered, want: "a new segment"},
		{broker: "log.index.size.max.bytes", topic: "segment.index.bytes", value: "12", what: "batches with an index entry each", see: indexFull, want: "a new segment"},
		{broker: "log.index.interval.bytes", topic: "index.interval.bytes", value: "10", what: "the index of a segment of 2 kB", see: indexEntries, want: "entries"},
		{broker: "log.preallocate", topic: "preallocate", value: "true", what: "the size or disk space of a new segment of 1 MB", see: fileSize, want: "full size"},
		{broker: "log.flush.interval.messages", topic: "flush.messages", value: "1", what: "records when they are acknowledged", see: flushed(func(ok func() bool) bool { return ok() }), want: "flushed"},
		{broker: "log.flush.interval.ms", topic: "flush.ms", value: "100", what: "records a moment later", see: flushed(soon), want: "flushed"},

		// retention and compaction
		{broker: "log.retention.ms", topic: "retention.ms", value: "1000", what: "records from an hour ago", see: startMoves, want: "the log start moves"},
		{broker: "log.retention.bytes", topic: "retention.bytes", value: "100", what: "four segments", see: startMoves, want: "the log start moves"},
		{broker: "log.cleanup.policy", topic: "cleanup.policy", value: "compact", what: "a record without a key", see: produced(keyless), want: "INVALID_RECORD"},
		{broker: "log.segment.delete.delay.ms", topic: "file.delete.delay.ms", value: "0", what: "the files of deleted segments", see: deletedFiles, want: "gone"},
		{broker: "log.cleaner.min.cleanable.ratio", topic: "min.cleanable.dirty.ratio", value: "1.0", what: "four records with one key", see: compacted(), want: "not compacted"},
		{broker: "log.cleaner.min.compaction.lag.ms", topic: "min.compaction.lag.ms", value: "86400000", what: "four records with one key", see: compacted(), want: "not compacted"},
		{broker: "log.cleaner.max.compaction.lag.ms", topic: "max.compaction.lag.ms", value: "1000", what: "four records with one key, and a ratio of 1", see: compacted("min.cleanable.dirty.ratio", "1"), want: "compacted"},
		{broker: "log.cleaner.delete.retention.ms", topic: "delete.retention.ms", value: "0", what: "a tombstone", see: tombstones, want: "gone"},
		{broker: "log.cleaner.dedupe.buffer.size", value: "2000000", what: "one compaction of 200,000 keys", see: immediateConfigs, want: "a part of them"},
		{broker: "log.cleaner.io.buffer.load.factor", value: "0.3", what: "one compaction of 200,000 keys", see: immediateConfigs, want: "a part of them"},
		{broker: "log.cleaner.threads", value: "2", what: "one compaction of 200,000 keys, with the buffer divided among the threads", see: immediateConfigs, want: "a part of them"},
		{broker: "log.cleaner.io.buffer.size", value: "100000", what: "the largest read of a compaction", see: cleanerReads, want: "50000 bytes"},
		{broker: "log.cleaner.backoff.ms", value: "3600000", what: "four records with one key", see: compacted(), want: "not compacted"},
		{broker: "log.cleaner.io.max.bytes.per.second", value: "100", what: "four records with one key", see: compacted(), want: "not compacted"},
		{broker: "cordoned.log.dirs", scope: "per broker", value: "*", what: "a new topic", see: newTopic, want: "INVALID_REPLICATION_FACTOR"},
		{broker: "replica.alter.log.dirs.io.max.bytes.per.second", value: "1000", what: "a replica of 4 MB moves to another log directory", see: moveDir, want: "still moving"},

		// connections
		{broker: "max.connections.per.ip", value: "1", what: "the second connection from an IP address", see: connects(ofExtra), want: "closed"},
		{broker: "max.connections.per.ip.overrides", value: "127.0.0.2:1", what: "the second connection from an IP address", see: connects(ofExtra), want: "closed"},
		{broker: "max.connections", value: "20", what: "30 connections", see: crowd, want: "they wait"},
		{broker: "listener.name.extra.max.connections", value: "20", what: "30 connections", see: crowd, want: "they wait"},
		{broker: "max.connection.creation.rate", value: "1", what: "30 connections", see: crowd, want: "they wait"},
		{broker: "listener.name.extra.max.connection.creation.rate", value: "1", what: "30 connections", see: crowd, want: "they wait"},
		{broker: "listeners", scope: "per broker", value: "{listeners},MORE://{free}", what: "a connection to one more listener", see: connects(ofFree), want: "accepted"},
		{broker: "listener.security.protocol.map", scope: "per broker", value: "{map},ANOTHER:PLAINTEXT", with: harness.Props{"listeners": "{listeners},ANOTHER://{free}"}, what: "a connection to a listener with another name", see: connects(ofFree), want: "accepted"},

		// producers and transactions
		{broker: "producer.id.expiration.ms", value: "1", what: "the state of a producer", see: producersAfter, want: "forgotten"},
		{broker: "transaction.partition.verification.enable", value: "false", what: "a batch for a partition that was not added to its transaction", see: unverified, want: "NONE"},

		// metrics of clients
		{subscription: "metrics", value: "org.apache.kafka.consumer.", what: "a client's metrics subscription", see: subscribedTo("other"), want: "[org.apache.kafka.consumer. org.apache.kafka.producer.] every 300000 ms"},
		{subscription: "interval.ms", value: "1000", what: "a client's metrics subscription", see: subscribedTo("tried"), want: "[org.apache.kafka.producer.] every 1000 ms"},
		{subscription: "match", value: "client_id=another", what: "a client's metrics subscription", see: subscribedTo("tried"), want: "[] every 300000 ms"},

		// groups
		{group: "share.heartbeat.interval.ms", value: "300", what: "the interval that is sent to a member", see: shareHeartbeats, want: "300 ms"},
		{group: "share.session.timeout.ms", value: "1000", what: "a member that was silent for 1.5 s", see: silentShareMember, want: "UNKNOWN_MEMBER_ID"},
		{broker: "group.share.assignment.interval.ms", group: "share.assignment.interval.ms", value: "15000", what: "the second member of a group", see: secondShareMember, want: "assigned later"},
		{group: "streams.heartbeat.interval.ms", value: "300", what: "the interval that is sent to a member", see: reportedToThread("HeartbeatIntervalMillis"), want: "300"},
		{group: "streams.task.offset.interval.ms", value: "20000", what: "the interval that is sent to a member", see: reportedToThread("TaskOffsetIntervalMillis"), want: "20000"},
		{group: "streams.acceptable.recovery.lag", value: "100", what: "the lag that is sent to a member", see: reportedToThread("AcceptableRecoveryLag"), want: "100"},
		{group: "streams.session.timeout.ms", value: "1000", what: "a member that was silent for 1.5 s", see: silentThread, want: "UNKNOWN_MEMBER_ID"},
		{group: "streams.num.standby.replicas", value: "1", what: "the second member of a group with one task", see: secondThread, want: "a standby task"},
		{group: "streams.initial.rebalance.delay.ms", value: "60000", what: "the second member of a group with one task", see: secondThread, want: "Assignment delayed"},
		{group: "streams.rack.aware.assignment.tags", value: "zone", what: "the second member of a group with one task", see: secondThread, want: "Missing required client tags"},
		{broker: "group.streams.assignment.interval.ms", group: "streams.assignment.interval.ms", value: "15000", what: "the second member of a group with one task", see: secondThread, want: "Assignment delayed"},
		{group: "consumer.heartbeat.interval.ms", value: "300", what: "the interval that is sent to a member", see: heartbeats, want: "300 ms"},
		{group: "consumer.session.timeout.ms", value: "1000", what: "a member that was silent for 1.5 s", see: silentMember, want: "UNKNOWN_MEMBER_ID"},
		{broker: "group.consumer.assignment.interval.ms", group: "consumer.assignment.interval.ms", value: "15000", what: "the second member of a group", see: secondMember, want: "assigned later"},
	}
	return slices.Concat(securityConfigs(), keys, deliveryConfigs(), unseen())
}

// idleConfigs say, by a part of their names, where one would expect the effect of keys that have none on Apache Kafka either.
var idleConfigs = map[string]dynamicConfig{
	"local.retention":           {what: "four old segments, without tiered storage", see: startMoves},
	"consumer.assignor.offload": {what: "the second member of a group", see: secondMember},
	"share.assignor.offload":    {what: "the second member of a group", see: secondShareMember},
	"streams.assignor.offload":  {what: "a task with state that moves to a new member", see: movedTask},
	"warmup.replicas":           {what: "a task with state that moves to a new member", see: movedTask},
}

// unseen are the configs that have no effect on a running Dohle, with a value that is accepted and one that is rejected.
func unseen() (keys []dynamicConfig) {
	for line := range strings.Lines(`
broker background.threads 12 100
broker num.io.threads 10 100
broker num.network.threads 4 100
broker metric.reporters org.apache.kafka.common.metrics.JmxReporter
broker log.local.retention.bytes 99 -3
broker log.local.retention.ms 1000 -3
broker log.remote.copy.lag.bytes 1000 -2
broker log.remote.copy.lag.ms 1000 -2
broker follower.fetch.last.tiered.offset.enable true x
broker remote.fetch.max.wait.ms 1000 0
broker remote.list.offsets.request.timeout.ms 1000 0
broker remote.log.index.file.cache.total.size.bytes 1000000 0
broker remote.log.manager.copier.thread.pool.size 12 100
broker remote.log.manager.copy.max.bytes.per.second 1000000 0
broker remote.log.manager.expiration.thread.pool.size 12 100
broker remote.log.manager.fetch.max.bytes.per.second 1000000 0
broker remote.log.manager.follower.thread.pool.size 3 100
broker remote.log.reader.threads 12 100
broker group.coordinator.cached.buffer.max.bytes 600000 1
broker share.coordinator.cached.buffer.max.bytes 600000 1
broker group.consumer.assignor.offload.enable false x
broker group.share.assignor.offload.enable false x
broker group.streams.assignor.offload.enable false x
one principal.builder.class org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder com.example.Builder
one sasl.kerberos.kinit.cmd /bin/kinit
one ssl.engine.factory.class org.apache.kafka.common.security.ssl.DefaultSslEngineFactory
one ssl.keymanager.algorithm PKIX
one ssl.provider SunJSSE
one ssl.secure.random.implementation SHA1PRNG
one ssl.trustmanager.algorithm SunX509
topic local.retention.bytes 99 -3
topic local.retention.ms 1000 -3
topic remote.copy.lag.bytes 1000 -2
topic remote.copy.lag.ms 1000 -2
topic remote.log.copy.disable true x
topic remote.log.delete.on.disable true x
topic remote.storage.enable false true
group consumer.assignor.offload.enable false x
group share.assignor.offload.enable false x
group streams.assignor.name sticky x
group streams.assignor.offload.enable false x
group streams.num.warmup.replicas 0 -1
`) {
		f := append(strings.Fields(line), "", "")
		if f[0] == "" {
			continue
		}
		k := dynamicConfig{value: f[2], rejected: f[3], what: "values"}
		for part, check := range idleConfigs {
			if strings.Contains(f[1], part) {
				k.what, k.see = check.what+"; values", check.see
			}
		}
		switch f[0] {
		case "broker":
			k.broker = f[1]
		case "one":
			k.broker, k.scope = f[1], "per broker"
		case "topic":
			k.topic = f[1]
		case "group":
			k.group = f[1]
		}
		keys = append(keys, k)
	}
	return keys
}
