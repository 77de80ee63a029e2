// Package quorum implements KRaft: the replicated metadata log with its elections, snapshots and voters. Dohle and Apache
// Kafka nodes can be in the same quorum and can open each other's directories.
//
// # What it owns
//
// The directory __cluster_metadata-0 in the metadata log dir, with the same files as Kafka: the log (a storage.Log), the
// snapshots <end offset>-<epoch>.checkpoint, and quorum-state. There are three files that Kafka does not have:
// quorum-marks (marks.go), quorum-state.spare and, while a fetched snapshot is installed, <id>.installing.
//
// Core is the algorithm: Step(now, event) returns what to write and what to send. It has no I/O, clock, goroutine,
// global random generator or dependence on map order, so that scripts and simulations are reproducible. Each role has its
// own file: unattached, prospective, candidate, leader, follower, resigned. An observer is a follower that never asks for
// votes. The voters change with AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter: voter_changes.go and the files named after
// them are the leader's part, own_voter.go is the follower's. Node executes what the Core returns, sends and receives the messages, and passes committed records to listeners.
//
// # Who calls it
//
// broker opens and runs a Node. The controller appends, waits for commits and writes snapshots. The broker's metadata loader
// and the controller are Listeners. broker/api passes the quorum's requests to Handle, and broker/peer is the Transport.
// controller/offline calls WriteBootstrap.
//
// # Rules
//
// Comments and tests refer to these by number.
//
//  1. Persist before replying: quorum-state and log are fsynced before a response or a Fetch is sent. A voter's Fetch at
//     offset N confirms that it has everything below N on disk. (An observer's log does not count for commits and is
//     fsynced only from time to time.)
//  2. A node that knows the leader of an epoch does not vote in that epoch, not even after a restart. A leader
//     that restarts resigns; it does not lead that epoch again.
//  3. The leader returns -1 as high watermark until a majority has the first batch of its epoch. From then on it is the
//     offset that a majority has. It never decreases while a node runs.
//  4. An epoch begins with LeaderChange. The same batch contains KRaftVersion and Voters if the voter set is only in
//     0-0.checkpoint or the leader's listeners have changed.
//  5. A diverging follower truncates its log to the offset up to which the epochs of both logs agree.
//  6. A response belongs to one request in flight. After a change of role or epoch the responses to older requests are
//     ignored.
//  7. The newest Voters record in the log is in effect, committed or not. If it is truncated, the previous one applies again.
//  8. A batch is never split. A snapshot ends at the end of a batch, at or below the high watermark.
//  9. A pending Fetch gets a response within half the fetch timeout. If a leader that had responded before no longer accepts
//     connections, its process has ended, and the fetch timeout ends early. A leader resigns if no majority has fetched for 1.5 fetch timeouts.
//  10. One voter is added or removed at a time, so that the majorities of the old and the new set overlap: a change begins
//     only when the last one, and a record of the leader's own epoch, are committed. A node must
//     have caught up before it can be added.
//  11. A leader that is removed leads until the new voter set is committed, without counting itself; then it resigns. A
//     removed voter may still be elected until it learns that: it can be the only one that has the record of the new set.
//  12. A node never removes records that it knows to be committed, even after a restart. It ignores every message from a node
//     whose log began with different records, and it distinguishes two epochs that merely have the same number (peers.go).
//  13. A controller that may have lost records or a vote is "recovering". Its vote counts only in a unanimous election, and it
//     never votes for a log that ends below the offset it knows to be committed. Its Fetch counts toward a majority only once
//     it knows the newest epoch (recovery.go).
//  14. The nodes remember how much of the committed log each voter has acknowledged. A voter that learns that it once
//     acknowledged more than it now has is recovering.
//  15. A node with a voter's id but a different directory id does not remove that voter while the voter is running, and its
//     fetches are not counted as the voter's.
//
// Rules 12 to 15 use a tagged field that Apache Kafka does not send; with its nodes only the local parts apply.
//
// injected_bugs_test.go injects bugs that break these rules, and checks that the simulation or the scripts (testdata) detect each one.
//
// # Corruption
//
// Every batch and snapshot is verified before a listener or another node gets it: checksum, base offset and epoch. If the log or a
// snapshot is corrupt or missing, at Open or later, and other controllers have the log, the directory is renamed to
// __cluster_metadata-0.<time>-stray and everything is fetched again (repair.go). A corrupt snapshot that an older one and the
// log can replace is only renamed. A voter whose quorum-state is corrupt or missing keeps
// its log and is recovering. The only controller returns an error with path and reason instead, and so does any node for a
// kraft.version above 1. A failed write or fsync ends Run; nothing is retried.
//
// Node.Scrub finds corruption while the state is still in memory, and has it replaced by a new snapshot (scrub.go). The same
// is tried first for corruption that is found by retention or by a read for another node.
//
// A snapshot with the content of another one is corrupt: its header repeats the file's name in a tagged field.
//
// # Goroutines and locks
//
// All goroutines are started in run.go and end with Run: the loop (which owns the Core and all writes), one per listener,
// and one per request to another node. Other goroutines read an immutable view through an atomic pointer. Three mutexes
// protect the inbox, the callers that wait for commits, and the list of snapshots. None is held during I/O or while another
// is taken. The loop waits for its writes; proposals that arrive meanwhile share the next write and fsync.
//
// # What it does not do
//
// The package does not parse metadata records.
//
// KIPs: 595 (KRaft), 630 (snapshots), 836 (DescribeQuorum times), 853 (directory ids, voters in the log), 903 (replica
// state in Fetch), 996 (pre-vote), 1166 (high watermark in Fetch), 1170 (bootstrap records in 0-0.checkpoint).
package quorum
