// Package witness has the protocol between the nodes and cssc-witness, and the decisions of both sides. It has no clock, goroutine or I/O.
//
// [Voter] is the witness of one cluster. It steps the machine of package election, as a voter that is not eligible. [Gate] stands between
// a node's election and its witness: it seals what the witness must not read, and admits only what such a voter may say.
// docs/internals/witness.md has the rules and their reasons.
package witness
