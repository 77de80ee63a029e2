// Package server accepts connections, reads requests, calls their handlers and writes the responses, within a memory
// budget.
//
// Package broker builds a Server with the table of package api as its Dispatcher, calls Listen to bind, and Run to
// serve. A handler gets a Ctx and returns a Response.
//
// Invariants. Requests of one connection are handled one at a time and responded to in the order they arrived
// (KAFKA-7639). Before a request is decoded, package protocol checks it and computes its memory cost, and that is taken
// from the budget. A buffer grows with the bytes that arrived, never from a length prefix. The frame and its share of
// the budget are released when the handler calls ReleaseFrame or returns; nothing holds budget while it waits. Responses
// that may be much larger than their requests take budget as they grow (Ctx.Grow), until the client has read them. A
// Body is released exactly once, written or not.
//
// Other memory that a client can make a connection hold indefinitely is charged to the client's principal (memory.go): its
// buffers, a waiting request, deferred and unread responses. A connection that would exceed the principal's share is closed.
//
// Goroutines and locks. One goroutine per listener accepts; one per connection reads, handles and writes. While a
// connection has deferred responses (Later), one more goroutine owns its write side; the reader continues with pipelined
// requests (Produce) only and holds any other request until that queue is empty. All of them start in run.go. Locks:
// Server.mu (the listeners; taken before admission.mu), admission.mu (the set of connections), connectionRates.mu (their
// rates), Budget.mu, conn.mu (the queue of deferred responses). None is held across I/O or a handler.
//
// A panic in the goroutines of a connection closes that connection; see package panics for the exceptions.
//
// It counts requests, their latencies and errors (times.go, errors.go), connections and authentications, for package metrics.
//
// What it does not do: it authorizes nothing, and never looks into records. Like Kafka, it does not read from the socket
// while a request waits: a wait ends by its own time-out, after IdleTimeout, or when a periodic check finds that the client has
// disconnected (run.go).
//
// Package throttle measures a request's usage and determines how long its client must pause (quotas.go). The response is
// then sent immediately, and the connection's goroutine waits before it resumes reading. While no quota is configured,
// this costs one atomic load.
//
// KIPs: 219 (throttled responses are sent first), 402 and 612 (number and rate of connections), 511 (ApiVersions fallback).
package server
