package cli

import (
	"github.com/cssc-ha/cssc/levels"
)

// Painter adds colours to text if on is set.
type Painter struct{ On bool }

// Paint returns a Painter that is on if standard output shows colors.
func (a *App) Paint() Painter {
	return Painter{On: a.TerminalOut && a.Getenv("NO_COLOR") == "" && a.Getenv("TERM") != "dumb"}
}

// With applies an SGR code of ECMA-48.
func (p Painter) With(code, words string) string {
	if !p.On || words == "" {
		return words
	}

	return "\x1b[" + code + "m" + words + "\x1b[0m"
}

// Good is green.
func (p Painter) Good(words string) string { return p.With("32", words) }

// Bad is red and bold.
func (p Painter) Bad(words string) string { return p.With("1;31", words) }

// Warn is yellow.
func (p Painter) Warn(words string) string { return p.With("33", words) }

// Dim is faint.
func (p Painter) Dim(words string) string { return p.With("2", words) }

// Strong is bold.
func (p Painter) Strong(words string) string { return p.With("1", words) }

// Name formats the name of a node.
func (p Painter) Name(node levels.NodeID) string { return p.Strong(Printable(string(node))) }
