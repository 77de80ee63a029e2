// Package regex compiles the regular expressions with which members of consumer groups subscribe to topics (KIP-848).
//
// Apache Kafka uses RE2J. Go's regexp gives the same result for the patterns that both accept. Where they accept different
// patterns, dialect.go converts them: names of Unicode classes, duplicate group names, a repeated "{", escapes of non-ASCII
// characters. Error messages are RE2J's. The remaining differences are in docs/divergence.md: Go limits nested repetitions to
// 1,000 in total, and the size of patterns is limited, so that none takes long or more than a few megabytes to compile.
//
// A topic matches if the pattern matches its whole name.
//
// Who calls it: coordinator/group/consumer (regex.go). It calls Compile when a heartbeat contains a new pattern, and a Matcher
// later for each topic, in several steps, because many topics or an expensive pattern take long. ListTransactions uses it too.
//
// Pure: no state, goroutines or locks. A Pattern is safe for concurrent use. The caller removes topics that the member may not
// describe.
package regex
