// Package task has the tasks of a streams group, and the assignor that distributes them over its members.
//
// A task is one partition of one subtopology. One member runs it (active); members of other processes may keep a copy
// of its state (standby, warm-up). The members of a process are its threads: they share a state directory, so a process
// has a task in one role at most.
//
// Everything here is a pure function of its arguments, and the order of a map affects no result.
package task
