// Package repair replaces corrupt offset ranges in this broker's replicas with records fetched from other replicas.
//
// Package storage finds the ranges, in reads and with its scrubber. A replica with a corrupt range is impaired: the broker
// asks the controller to move the leadership away and to take it out of the ISR (broker/replica). Its intact records remain
// valid, and other replicas can be repaired from them.
//
// A repair works in rounds. A round fetches each range from the other replicas, leader or not, using the debugging replica
// id, which Apache Kafka also supports. Parts of a range may come from different replicas. A batch is accepted if its CRC
// matches and either it has the leader epoch that this replica has for its offset, which identifies the record (KIP-101), or
// it comes from the leader against which this log has been checked for divergence. If that epoch is lost too, committed
// records are accepted from the ISR. A gap in the offsets is attributed to
// compaction only if the log is compacted, or if every replica, fenced or not, has responded without records there. The
// collected records are then written with storage.Store.Repair.
//
// If every active replica has responded and none has a range, an alert reports the range, and the replica stops being
// impaired, since no other replica would be a better leader. Rounds continue until a replica that has the range comes back,
// or until an operator accepts the loss (storage.AcceptLoss).
//
// round.go has the decisions, without I/O. Repairer applies them to the logs and starts no goroutine; Run, in run.go, is the loop that
// sends its requests. Nothing runs while no log is corrupt.
package repair
