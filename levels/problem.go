package levels

import (
	"errors"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Severity says how urgent a problem is.
type Severity string

// The severities.
const (
	// SeverityWarning means that services run, but something needs attention.
	SeverityWarning Severity = "warning"
	// SeverityError means that services or a takeover are affected now.
	SeverityError Severity = "error"
)

// Problem is something that needs an operator, or an obstacle to an operation. Programs decide by Kind and never by Text,
// which may be reworded. The zero value means that there is no problem.
type Problem struct {
	Kind     ProblemKind `json:"kind"`
	Severity Severity    `json:"severity"`
	// Node and Unit are empty unless the problem concerns exactly one.
	Node NodeID `json:"node,omitempty"`
	Unit string `json:"unit,omitempty"`
	// Text describes the problem and its remedy to an operator.
	Text string `json:"text"`
	// Commands are the shell commands that help. They run on Node, unless Text names another node.
	Commands []string `json:"commands,omitempty"`
	// Forceable means that this is an obstacle that the option force overrides.
	Forceable bool `json:"forceable,omitempty"`
}

// NewProblem returns a problem with the severity of its kind.
func NewProblem(kind ProblemKind, text string, commands ...string) Problem {
	return Problem{Kind: kind, Severity: kind.Severity(), Text: text, Commands: commands}
}

func advise(format string, args ...any) Problem { return advice.Problem(NewProblem, format, args...) }

// WithNode returns the problem as one of a node.
func (p Problem) WithNode(node NodeID) Problem {
	p.Node = node

	return p
}

// WithUnit returns the problem as one of a unit.
func (p Problem) WithUnit(unit string) Problem {
	p.Unit = unit

	return p
}

// ProblemTexts returns the text of each problem, or nil if there are none.
func ProblemTexts(problems []Problem) []string {
	var texts []string
	for i := range problems {
		texts = append(texts, problems[i].Text)
	}

	return texts
}

// RefusalError is an ErrRefused with its obstacles.
type RefusalError struct {
	// Reason describes all obstacles to an operator.
	Reason    string
	Obstacles []Problem
}

// Refuse returns the error for a single obstacle.
func Refuse(obstacle Problem) error {
	return &RefusalError{Reason: obstacle.Text, Obstacles: []Problem{obstacle}}
}

// Error returns the text of ErrRefused and the reason.
func (e *RefusalError) Error() string { return ErrRefused.Error() + ": " + e.Reason }

// Unwrap returns ErrRefused.
func (e *RefusalError) Unwrap() error { return ErrRefused }

// ObstaclesOf returns at least one obstacle for an ErrRefused, and nil for any other error.
func ObstaclesOf(err error) []Problem {
	if refusal, ok := errors.AsType[*RefusalError](err); ok && len(refusal.Obstacles) > 0 {
		return refusal.Obstacles
	}
	if errors.Is(err, ErrRefused) {
		return []Problem{plainObstacle(err.Error())}
	}

	return nil
}

// plainObstacle describes a refusal that has only a text, with the remedies that the text names.
func plainObstacle(text string) Problem {
	obstacle := NewProblem(ProblemOther, text)
	obstacle.Forceable = strings.Contains(text, "--force")
	obstacle.Commands = lists.Filter(advice.PlainRemedies(), func(command string) bool { return strings.Contains(text, command) })

	return obstacle
}
