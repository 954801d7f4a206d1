// Package compare plays scenarios on real nodes against cssc, its releases and its rivals. docs/internals/compare.md describes the
// scenarios and the measures.
//
// A [Row] is a [Scenario] on one kind of cluster. [Play] builds a lab for each system, starts the steps on all of them at the same
// moment, and returns what the clients have seen. [Losses] decides from those figures alone whether cssc has lost the row.
package compare
