// Package advice words what an operator should type. The table has one constant for each message, on one line so that grep finds it. A
// constant is a format of package fmt: a machine chooses it and supplies the arguments.
//
// A problem begins with its kind in brackets, which decides the severity. Braces mark its Commands, which a client may offer to run; their
// verbs need an index. What follows a line break is not shown.
package advice

import (
	"fmt"
	"strings"
)

// Problem passes the kind, the text and the commands of a problem to create, which is levels.NewProblem. It reads the marks before it
// inserts the arguments, so that a text from another node or a service cannot add a command.
func Problem[Kind ~string, P any](create func(Kind, string, ...string) P, format string, args ...any) P {
	fill := func(part string) string { return fmt.Sprintf(part+"%.0[1]T", append(args, "")...) } // with an index, arguments may stay unused
	kind, rest, _ := strings.Cut(format[1:], "] ")
	var commands []string
	for _, part := range strings.Split(rest, "{")[1:] {
		commands = append(commands, fill(part[:strings.Index(part, "}")]))
	}
	shown, _, _ := strings.Cut(rest, "\n")

	return create(Kind(kind), fill(strings.ReplaceAll(strings.ReplaceAll(shown, "{", ""), "}", "")), commands...)
}

// Failover returns the command that declares nodes off, or accepts a loss of data, or both. Commas separate the nodes.
func Failover(off string, acceptsLoss bool) string {
	switch {
	case !acceptsLoss:
		return fmt.Sprintf(failoverFenced, off)
	case off == "":
		return failoverLoss
	}

	return fmt.Sprintf(failoverBoth, off)
}

// Fact returns a message without its advice. Gossip and errors carry both as one text, in which a semicolon ends the fact.
func Fact(message string) string {
	fact, _, _ := strings.Cut(message, "; ")

	return fact
}

// PlainRemedies returns the commands that a client is offered if a refusal without a kind names them.
func PlainRemedies() []string {
	return []string{Start, Sync, "cssc reload", Retry + " promote", "cssc unlock"}
}
