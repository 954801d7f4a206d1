// Package importer has what the translations of other tools' configurations share: the configuration that they extend, a way
// to write entries, and the verdict. Its subpackages read one tool each.
package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

// Kind says how a part of the old configuration fares.
type Kind string

// The kinds of findings, in the order of the verdict.
const (
	// Same is translated, and has the same effect.
	Same Kind = "same"
	// Differs is translated or needs no translation, but an operator may notice a difference.
	Differs Kind = "differs"
	// Fault is a mistake in the old configuration.
	Fault Kind = "fault"
	// Lost is not translated. The text says what to do instead.
	Lost Kind = "lost"
	// Todo is what the operator must fill in or prepare, because the old configuration does not reveal it.
	Todo Kind = "todo"
)

// Usual is Differs for what holds for every configuration, or needs no attention. Notef turns it into a general finding of that kind.
const Usual Kind = "usual"

func kinds() []Kind { return []Kind{Same, Differs, Fault, Lost, Todo} }

// Place is a line of a file. Line is 0 for the whole file, and File is empty for the whole configuration.
type Place struct {
	File string `json:"file,omitempty"`
	Line int    `json:"line,omitempty"`
}

// String returns FILE:LINE, or the file alone.
func (p Place) String() string {
	if p.Line == 0 {
		return p.File
	}

	return fmt.Sprintf("%s:%d", p.File, p.Line)
}

// Errorf returns an error that begins with the place.
func (p Place) Errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %w", p, fmt.Errorf(format, args...))
}

// Finding is one line of the verdict.
type Finding struct {
	Kind Kind `json:"kind"`
	Place
	Text string `json:"text"`
	// IsGeneral is set for a finding that was noted as Usual.
	IsGeneral bool `json:"-"`
}

// String returns the finding without its kind, on one line that is safe for a terminal.
func (f Finding) String() string {
	if f.File == "" {
		return oneLine(f.Text)
	}

	return oneLine(f.Place.String() + ": " + f.Text)
}

func oneLine(text string) string { return plaintext.ForTerminal(plaintext.Line(text)) }

// Secret is a file that the configuration refers to, and that only root may read.
type Secret struct {
	Path, Text string
}

// Result is a translation.
type Result struct {
	// Text is a complete and valid cssc.toml.
	Text string
	// Secrets are never printed.
	Secrets  []Secret
	Findings []Finding
}

// Of returns the findings of one kind.
func (r Result) Of(kind Kind) []Finding {
	return lists.Without(r.Findings, func(f Finding) bool { return f.Kind != kind })
}

// IsComplete reports whether nothing is lost.
func (r Result) IsComplete() bool { return len(r.Of(Lost)) == 0 }

// Verdict returns one line for each finding, and a last one that counts them.
func (r Result) Verdict() string {
	var b strings.Builder
	for _, kind := range kinds() {
		for _, finding := range r.Of(kind) {
			fmt.Fprintf(&b, "%-8s %s\n", kind+":", finding)
		}
	}

	return b.String() + r.outcome()
}

// Brief is Verdict without the lines that need no attention. It prints a text once, because most are in the file of each node.
func (r Result) Brief() string {
	var (
		b      strings.Builder
		hidden = len(r.Findings)
	)
	for _, kind := range kinds() {
		shown := lists.Filter(r.Of(kind), func(f Finding) bool { return f.Kind != Same && !f.IsGeneral })
		repeats := map[string]int{}
		for _, finding := range shown {
			repeats[finding.Text]++
		}
		for _, finding := range shown {
			if count := repeats[finding.Text]; count == 1 {
				fmt.Fprintf(&b, "%-8s %s\n", kind+":", finding)
			} else if count > 1 {
				fmt.Fprintf(&b, "%-8s %s (in %d places)\n", kind+":", finding, count)
			}
			delete(repeats, finding.Text)
		}
		hidden -= len(shown)
	}
	if hidden > 0 {
		fmt.Fprintf(&b, "(%d more, which need no attention: see --all of cssc import)\n", hidden)
	}

	return b.String() + r.outcome()
}

func (r Result) outcome() string {
	var counts []string
	for _, kind := range kinds() {
		if count := len(r.Of(kind)); count > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", count, kind))
		}
	}
	outcome := "translated with losses"
	if r.IsComplete() {
		outcome = "translated completely"
	}

	return outcome + ": " + cmp.Or(strings.Join(counts, ", "), "nothing to translate") + "\n"
}

func compareFindings(a, b Finding) int {
	return cmp.Or(cmp.Compare(slices.Index(kinds(), a.Kind), slices.Index(kinds(), b.Kind)),
		cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line))
}
