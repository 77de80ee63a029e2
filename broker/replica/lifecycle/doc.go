// Package lifecycle decides what becomes of the logs of one partition on one broker: which of them is the replica,
// whether the replica starts empty, whether it is complete, and what is reported to the controller. The decisions are
// pure functions; replica.Manager collects their input and executes the plans, at startup, for each metadata image and
// after each disk event. ARCHITECTURE.md has them as a table.
//
// Decide guarantees, and its test checks for every combination of inputs:
//
//   - A log is deleted only if its topic was deleted or reassigned, or if a complete replica that is at least as long remains.
//     A cancelled reassignment deletes nothing.
//   - A log of another topic is never served.
//   - A replica that may lack records which it once had is Incomplete or offline, unless the shutdown was unclean anyway.
//   - While the replica may be in an offline directory, nothing takes its place.
//
// KIPs: 113 (moves between log directories), 516 (topic ids), 858 (directory ids), 1066 (cordoned directories).
package lifecycle
