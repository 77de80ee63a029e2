// Package controller contains the active controller, which manages the cluster metadata.
//
// # What it owns
//
// The package owns the decisions, which are functions (image, request, now, rng) -> (records, reply) without side effects,
// with one file per subject. It also owns the loop that calls them (run.go, loop.go), the latest metadata image, the replies
// that wait for a commit, and the broker sessions.
//
// # Who calls it
//
// broker/api calls it for all requests that the active controller handles.
//
// # How it works
//
//	request → decide(latest image) → quorum.Append → apply to the latest image → wait for the commit → reply
//
// Records are appended before the image changes, so nothing has to be undone when an append fails. When the node loses
// leadership, it drops the latest image and responds to every pending request with NOT_CONTROLLER. It continues with the
// committed image.
//
// A partition leader is elected from the ISR, otherwise from the eligible leader replicas (ELR), otherwise by comparing the
// logs of the replicas ("election by log", recovery.go).
//
// # Invariants
//
//   - The records of a decision are one atomic batch, unless Decision.Split is set. So every node sees the same images.
//   - A broker epoch is the offset of the broker's registration record. Requests with an older epoch are rejected.
//   - A request that needs too many records is rejected before anything is appended. No request can stop the controller.
//   - Controller and quorum resign together, so that a quorum with a leader always has an active controller.
//   - A replica that may have lost records leaves ISR and ELR: after an unclean restart, or when it is reported as incomplete.
//   - Requests with validate-only write nothing.
//   - If a committed record cannot be applied, Run ends with an error.
//
// # Goroutines and locks
//
// Run is the main goroutine. Others run while a snapshot is written or the log is scrubbed, and one probes each broker whose connection was
// closed. Handle, ConnectionClosed and the quorum.Listener methods send events to Run. The decisions have no state of their
// own.
//
// # What it does not do
//
// It does not replicate the log (quorum), and does not authenticate or listen (broker/server). Brokers apply the metadata.
//
// KIPs: 455, 497, 584, 631, 640, 704, 730, 841, 858, 903, 919, 966, 1022, 1066, 1073.
package controller
