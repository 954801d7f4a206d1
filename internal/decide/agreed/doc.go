// Package agreed defines the cluster state that the voters replicate, its encoding, and how a change is retried so that it takes effect
// at most once. Package election replicates the encoded state; docs/internals/state.md has the rules.
//
// The package is pure: it has no clock, no goroutine, no log and no I/O.
package agreed
