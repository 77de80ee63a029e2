// Package panics decides what a panic ends: one request, or the process.
//
// A bug that a request triggers must not take the node away from all other clients, so the code that runs requests defers Recover.
// Code that changes partition logs defers Fatal instead: a change that stopped halfway may leave locks held, or memory and disk in
// disagreement, and only the recovery at startup repairs that.
//
// Pure: no state, goroutines or locks.
package panics
