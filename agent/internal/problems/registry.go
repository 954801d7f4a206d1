// Package problems holds the standing warnings of a node, which its status shows until their causes are gone.
package problems

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Registry holds at most one problem for each topic. The topics determine the order; clients never see them.
type Registry struct{ byTopic map[string]levels.Problem }

// New returns an empty registry.
func New() *Registry { return &Registry{byTopic: map[string]levels.Problem{}} }

// Put sets the problem of a topic.
func (r *Registry) Put(topic string, problem levels.Problem) { r.byTopic[topic] = problem }

// Of returns a problem of the table of package advice.
func Of(format string, args ...any) levels.Problem {
	return advice.Problem(levels.NewProblem, format, args...)
}

// Advise puts the problem that a row of package advice describes.
func (r *Registry) Advise(topic, format string, args ...any) { r.Put(topic, Of(format, args...)) }

// Set sets a problem that names no command.
func (r *Registry) Set(topic string, kind levels.ProblemKind, text string) {
	r.Put(topic, levels.NewProblem(kind, text))
}

// PutIf sets the problem of a topic if it applies, and clears it otherwise.
func (r *Registry) PutIf(applies bool, topic string, problem levels.Problem) {
	r.Clear(topic)
	if applies {
		r.Put(topic, problem)
	}
}

// SetIf is PutIf for a problem that names no command.
func (r *Registry) SetIf(applies bool, topic string, kind levels.ProblemKind, text string) {
	r.PutIf(applies, topic, levels.NewProblem(kind, text))
}

// Check sets the problem of a topic to err, or clears it if err is nil.
func (r *Registry) Check(topic string, kind levels.ProblemKind, err error) {
	r.Clear(topic)
	if err != nil {
		r.Set(topic, kind, err.Error())
	}
}

// Clear clears the problem of a topic.
func (r *Registry) Clear(topic string) { delete(r.byTopic, topic) }

// ClearAll clears the topics with a prefix.
func (r *Registry) ClearAll(prefix string) {
	maps.DeleteFunc(r.byTopic, func(topic string, _ levels.Problem) bool { return strings.HasPrefix(topic, prefix) })
}

// Has reports whether the topic has a problem.
func (r *Registry) Has(topic string) bool { return r.byTopic[topic].Text != "" }

// List returns the problems in the order of their topics. Those that name no other node get this one.
func (r *Registry) List(self levels.NodeID) []levels.Problem {
	return lists.Map(slices.Sorted(maps.Keys(r.byTopic)), func(topic string) levels.Problem {
		return r.byTopic[topic].WithNode(cmp.Or(r.byTopic[topic].Node, self))
	})
}

// Clone returns a copy.
func (r *Registry) Clone() *Registry { return &Registry{byTopic: maps.Clone(r.byTopic)} }
