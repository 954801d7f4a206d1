package config

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Problem is one mistake in the configuration.
type Problem struct {
	File string
	// Line and Column count from 1. They are 0 if the problem has no position.
	Line, Column int
	// Key is the dotted name of the setting, such as "sequence.init.level.3.timeout".
	Key string
	// Text describes the mistake and the allowed values.
	Text string
}

// String returns "file:line:column: key: text" without the unknown parts.
func (p Problem) String() string {
	var text strings.Builder
	if p.File != "" {
		text.WriteString(p.File)
		if p.Line > 0 {
			fmt.Fprintf(&text, ":%d:%d", p.Line, p.Column)
		}
		text.WriteString(": ")
	}
	if p.Key != "" {
		text.WriteString(p.Key + ": ")
	}
	text.WriteString(p.Text)

	return text.String()
}

// InvalidError says that the configuration cannot be used. The previous configuration stays active.
type InvalidError struct{ Problems []Problem }

// Error returns one line for each problem.
func (e *InvalidError) Error() string {
	return strings.Join(lists.Map(e.Problems, Problem.String), "\n")
}
