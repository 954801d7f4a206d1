// Package behavior plays kinds of service against single events on real nodes, and says in plain words what has happened.
// docs/internals/behavior.md describes the cells and the words.
//
// [Cells] lists the cells. [Play] sets up a cluster for one, lets its event happen on the master, and returns a [Result].
// A [Table] has the results of a run.
package behavior
