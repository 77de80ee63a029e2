// Package transaction is the transaction coordinator (KIP-98): the state of transactional ids, kept in the partitions of
// __transaction_state.
//
// Package broker/api calls a Coordinator, one method per request; package broker notifies it of the partitions that this
// node leads, and sends its markers. State implements coordinator.Machine. The hard state of a transactional id is its
// newest record; it changes only in Replay.
//
// A transaction goes through these steps:
//
//	init_producer_id.go   the producer gets its id and epoch; its predecessor's open transaction is aborted
//	add_partitions.go     the first partition begins the transaction: Ongoing
//	end.go                the decision is written: PrepareCommit or PrepareAbort. It can't change any more
//	markers.go, run.go    every partition gets a marker, however often its leader changes meanwhile
//	complete.go           CompleteCommit or CompleteAbort; the producer may begin the next one
//
// expire.go aborts timed-out transactions and deletes unused transactional ids; describe.go and list.go report transactional
// ids.
//
// Invariants.
//   - No marker is sent before the decision is committed. A new leader sends them again.
//   - A marker is given up only when its topic is deleted, or the partition has seen a newer epoch of the producer.
//   - The response to EndTxn waits briefly for the markers, so that a consumer sees the committed records, and the
//     producer's next transaction is not rejected.
//
// Goroutines and locks: Coordinator.Run has one loop that sends markers and one goroutine for each request in flight.
//
// KIPs: 98, 360 (resuming with an epoch), 447, 588, 664 (tools), 890 (transactions version 2), 939 (two-phase commit: Enable2Pc,
// but not KeepPreparedTxn), 1152 (patterns), 1228 (version in markers).
package transaction
