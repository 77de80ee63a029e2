package lifecycle

import "github.com/dohle-io/dohle/protocol"

// Inventory is what a broker's disks hold of one partition.
type Inventory struct {
	Dirs    []Dir // all of log.dirs
	Logs    []Log // at most one in each directory
	Clean   bool  // the broker's last shutdown was clean, so the controller still trusts its replicas
	Missing int64 // end offset of a log that is missing from its directory; -1 if the offset is unknown; 0 if no log is missing
}

// Dir is a log directory.
type Dir struct {
	ID       protocol.UUID // zero if it could not be read
	Online   bool
	Cordoned bool
	Full     bool
	Logs     int // number of logs in the directory, of all partitions
}

// Log is a log on disk that has the partition's name. It may belong to an earlier topic with the same name.
type Log struct {
	Dir       int           // index in Inventory.Dirs
	TopicID   protocol.UUID // zero if it is not known
	Future    bool          // it is, or was, the target of a move between directories
	Serving   bool          // it is the replica's current, working log
	Health    Health
	LastEpoch int32 // -1 if it has none
	End       int64
}

// Health is the state of a Log.
type Health uint8

const (
	Intact     Health = iota
	Partial           // it lacks records at its end: it has lost them, or a move has not copied them yet
	Unreadable        // it cannot be loaded
)

// Assignment is what the cluster metadata says about the replica.
type Assignment struct {
	State       State
	TopicID     protocol.UUID
	Dir         protocol.UUID // of this replica; may be a reserved id such as metadata.DirectoryLost
	Preferred   int           // index of the directory that an operator has chosen for a new replica; -1 if none
	OnlyReplica bool          // the partition has no other replica
	OtherLeads  bool          // another broker is the leader
}

// State says whether the broker has a replica of the partition.
type State uint8

const (
	Unknown   State = iota // no replica is assigned, and the reason is unknown
	Removed                // the replica was just removed: its topic was deleted, or it was reassigned
	Cancelled              // the replica was just removed, because the reassignment that was adding it was cancelled
	Added                  // the replica was just assigned, while the broker is running
	Hosted                 // the replica was already assigned to this broker
)

// Plan is what to do with an Inventory.
type Plan struct {
	Outcome Outcome
	Dir     int      // for Create, the index of the directory
	Reason  Reason   // why the replica is offline or incomplete; "" if it is neither
	Logs    []Action // for each Log
}

// Outcome is the state of the replica after a Plan.
type Outcome uint8

const (
	None    Outcome = iota // the broker has no replica
	Serve                  // the Log with the action Use is the replica
	Create                 // the replica starts empty
	Offline                // the replica is not served
)

// Action is what to do with a Log.
type Action uint8

const (
	Keep       Action = iota // leave it as it is
	Use                      // serve it; a future log is promoted
	Resume                   // continue moving the replica to this future log
	Quarantine               // rename it to -stray
	Expire                   // quarantine it for a limited time
	Delete
)

// Reason says why a replica is offline or incomplete.
type Reason string

// Reasons for Offline.
const (
	DirOffline    Reason = "its log is, or may be, in an offline log directory"
	LogUnreadable Reason = "its log cannot be loaded"
)

// Reasons for an incomplete replica.
const (
	DirMissing     Reason = "its log directory was replaced or removed"
	LogMissing     Reason = "its log is missing"
	LogShort       Reason = "its log is missing records"
	LogQuarantined Reason = "its log cannot be loaded, and was quarantined"
	MoveUnfinished Reason = "only the partial copy from an unfinished move between log directories is left"
)

// Incomplete reports whether the replica is served although it lacks records that it once had.
func (p Plan) Incomplete() bool { return p.Reason != "" && p.Outcome != Offline }
