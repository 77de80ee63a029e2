// Package storage keeps each partition's records in a directory of its own, in Kafka's own file formats. FORMAT.md
// describes every file, when it is written, what is assumed of disks, and what recovery may and must never discard.
//
// A Store holds the logs of a broker in its log directories. OpenLog opens a single partition directory, as the quorum
// does for __cluster_metadata-0.
//
// Where to find what a log does:
//
//	append.go       validate records, give them offsets, write them, roll to a new segment
//	read.go         find records by offset and by time
//	view.go         the offsets that readers see: log start, high watermark, last stable offset, log end
//	flush.go        make records durable; close
//	truncate.go     remove records at the end
//	retention.go    delete records at the beginning
//	recovery.go     open a directory after a clean stop or a crash; load_files.go, its small files
//	corrupt.go      track corrupt records; scrub.go and verify.go find them, repair.go replaces them
//	manifest.go     detect missing or replaced segment files
//	quarantine.go   keep corrupt and truncated bytes for a while
//	caught_up.go    remember when a compacted log last had all committed records
//	epochs.go       the leader epoch cache
//	producers.go    sequences and transactions
//	clean.go        choose logs to compact, and swap in the compacted segments
//	move.go         move to another log directory while the log is used
//	no_space.go     keep working when the disk is full
//	store*.go, maintenance.go, run.go   the list of logs, and background work
//
// The packages below do not depend on logs: logdir (a log directory with its checkpoints and free space), segment (batches in one file, with its indexes), producer (the state of
// idempotent and transactional producers, without I/O) and cleaner (makes compacted segments from sealed ones).
//
// Terms: an offset named End or Next is exclusive, one named Last is inclusive. The log end offset is the offset of the
// next record. The recovery point is the offset below which everything is on the disk.
//
// # Concurrency
//
// Readers take no lock. They load Log.view, one immutable value with offsets, leader epochs and segments that belong
// together. A change publishes the next value first and changes files afterwards, so a reader that does not find a file
// loads the current value and tries again.
//
// Three locks of a Log, taken in this order:
//
//	files     held to write, rename or remove files: flush, truncation, retention, the cleaner, deletion. It is held
//	          through an fsync. Appends do not take it.
//	mu        held to add or remove records: appends, truncation, dropping and replacing segments. An append
//	          holds it for its single write. It is never held during an fsync.
//	publish   held to build the next view, without I/O, so raising the high watermark never waits for the disk.
//
// Callers that wait for an fsync share the next flush (group commit). The locks of a logdir.Dir are taken after the
// log's; worker.flushMu, taken before all of them, serializes flushes of many logs;
// Store.cleanMu guards the set of logs that are being cleaned.
//
// Invariants: logStart ≤ highWatermark ≤ logEnd; recoveryPoint ≤ logEnd, in memory and in the checkpoint; bytes that
// readers see are whole batches; a rejected append has changed nothing; the first failed write or fsync takes the whole
// directory offline, and nothing is acknowledged from it again (KAFKA_STORAGE_ERROR). A write that only lacks free space
// does not count as failed.
//
// Goroutines, in run.go only: Store.Run starts, for each log directory, a flusher (real time: logs with unflushed records every 5 s or 256
// MiB, then the checkpoints), a maintenance loop (broker time: retention, delayed deletion, expiry of producers,
// flush.ms, quarantine), the scrubber (real time) and, with Options.Cleaner, the threads of the cleaner (broker time; the throttle uses real time). There is
// no goroutine per partition.
//
// Files are created late: a partition's directory is created at its first append. Log files are opened on use and
// closed when the limit of open files is reached; an idle partition has no goroutine, timer or open file.
//
// Not in this package: leadership, in-sync replicas and waiting (broker/replica); verification of transactions with
// their coordinator (KIP-890 part 2); tiered storage; messages from before magic 2 from producers: they are read where a log
// has them, and copied by followers.
//
// Differences from Kafka: reads are verified, and corrupt bytes below the recovery point become corrupt ranges instead of being truncated. A
// log that is missing or too short has a logdir.Loss. DeleteRecords is durable when it returns. Recovery
// treats a gap between two unflushed segments as lost bytes. Therefore a segment starts where the one before it ended, also
// when a follower's offsets have gaps. Below the cleaner's checkpoint, which Apache Kafka may have ahead of its recovery
// points, a gap is the result of compaction and is accepted. The cleaner flushes a log up to its high watermark
// before it removes anything, so that the newer records and the transaction markers are on the disk before the older
// records are removed. Index and snapshot files of the active segment are written by the flusher, not at the append;
// after a crash they are rebuilt.
//
// KIPs: 58 (minimum lag), 354 (maximum lag), 534 (delete horizon), 32 and 33 (timestamps), 98, 360, 447, 890 (producers),
// 101, 279, 320 (epochs), 405 (names only), 516 (topic ids), 734 (max timestamp), 858 (directory ids), 966 (broker epoch
// in the clean shutdown marker).
package storage
