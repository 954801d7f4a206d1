package checks

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Verdict is the result of a check.
type Verdict string

// The verdicts.
const (
	Pass Verdict = "pass"
	Warn Verdict = "warn"
	Fail Verdict = "fail"
	Skip Verdict = "skip" // not checked
)

// Result is one finding of a check.
type Result struct {
	// Check is the name of the check.
	Check   string  `json:"check"`
	Verdict Verdict `json:"verdict"`
	// Kind is set if the result reports a problem that an agent can report, too.
	Kind levels.ProblemKind `json:"kind,omitempty"`
	// Text is one sentence without a full stop.
	Text string `json:"text"`
	// Do lists the steps to fix it, in order; empty for a pass.
	Do []string `json:"do"`
	// IsNote marks a pass that a terminal shows although it only counts the others.
	IsNote bool `json:"-"`
}

func (r Result) withKind(kind levels.ProblemKind) Result {
	r.Kind = kind

	return r
}

// Count returns the number of results with the verdict.
func Count(results []Result, verdict Verdict) int {
	return lists.Count(results, func(r Result) bool { return r.Verdict == verdict })
}

// WorstFirst returns the results in the order fail, warn, skip, pass, and otherwise as they are.
func WorstFirst(results []Result) []Result {
	order := []Verdict{Fail, Warn, Skip, Pass}
	sorted := slices.Clone(results)
	slices.SortStableFunc(sorted, func(a, b Result) int { return slices.Index(order, a.Verdict) - slices.Index(order, b.Verdict) })

	return sorted
}

func pass(format string, args ...any) Result {
	return Result{Verdict: Pass, Text: fmt.Sprintf(format, args...)}
}

// note is a pass that a terminal shows without --all.
func note(format string, args ...any) Result {
	return Result{Verdict: Pass, IsNote: true, Text: fmt.Sprintf(format, args...)}
}

func warn(text string, do ...string) Result { return Result{Verdict: Warn, Text: text, Do: do} }

func fail(text string, do ...string) Result { return Result{Verdict: Fail, Text: text, Do: do} }

// skip returns a result for something that could not be checked.
func skip(what, why string) Result {
	return Result{Verdict: Skip, Text: what + " not checked: " + why}
}
