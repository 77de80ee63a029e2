package quorum

import "iter"

// Entry is one committed data record of the metadata log. Control records are not delivered.
type Entry struct {
	Offset     int64
	Epoch      int32
	AppendTime int64  // of the batch, in ms
	Value      []byte // a metadata record in its binary form; valid until the call returns
	EndOfBatch bool   // the last data record of its batch
}

// SnapshotID identifies a snapshot. It contains everything below EndOffset; Epoch is the epoch of its last batch.
type SnapshotID struct {
	EndOffset int64
	Epoch     int32
}

// Snapshot replaces the whole state of a listener.
type Snapshot struct {
	ID         SnapshotID
	AppendTime int64 // ms; the last contained log timestamp of the header
	// Values yields the data records in order. A value is valid until the next iteration. An error means that the file is corrupt.
	Values iter.Seq2[[]byte, error]
}

// Listener gets the committed records and the leader. All calls come from one goroutine, in order.
type Listener interface {
	// Committed delivers complete batches below the high watermark. After a LoadSnapshot each offset comes once.
	Committed(entries []Entry)
	// LoadSnapshot is called first if the log does not contain the listener's next offset any more.
	LoadSnapshot(s Snapshot)
	// LeaderChanged reports the leader, or -1 if there is none. If it is this node, everything committed before the
	// start of the epoch has been delivered.
	LeaderChanged(leader int32, epoch int32)
}

// A CatchUpListener is a Listener that is notified when it has received everything that this node knows to be committed. On a
// follower, that may be less than the leader has committed.
type CatchUpListener interface {
	// CaughtUp may be called repeatedly, with or without new deliveries in between.
	CaughtUp()
}

// A RepairListener is a Listener that can write a snapshot of the state that it has in memory.
type RepairListener interface {
	// LogCorrupt asks for a snapshot that ends above the offset below, like the result of Node.Scrub. It is called by the
	// node's loop, concurrently with the other methods, and must not block.
	LogCorrupt(below int64)
}
