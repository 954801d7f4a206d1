package eventlog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// OfAction returns the entry for an action of the levels on a node, without its time. Most actions have none.
func OfAction(node levels.NodeID, action machine.Action) (entry levels.LogEntry, exists bool) {
	entry = levels.LogEntry{Kind: levels.LogFailure, Node: node}
	switch a := action.(type) {
	case machine.ReportFailed:
		entry.Unit = a.Participant.Name
		entry.Text = fmt.Sprintf("%s has failed on %s: %s", a.Participant.Name, node, a.Participant.Reason)
	case machine.ReportRestart:
		entry.Kind = levels.LogRecovery
		entry.Unit = a.Unit
		entry.Text = fmt.Sprintf("%s restarts %s in place", node, a.Unit)
	case machine.ReportMissed:
		entry.Kind = levels.LogMissedCall
		entry.Unit = cmp.Or(a.Callback.Unit, a.Callback.Component)
		entry.Text = diagnose.MissedText(node, a.Callback)
	case machine.ReportSequenceFinished:
		if a.Record.LostLease {
			entry.Text = string(node) + " has lost its lease and given up the master role"
		}
	case machine.ReportOperationStarted:
		entry = OfOperation(node, a.Operation, a.Operation.By)
	case machine.ReportOperationFinished:
		if a.Operation.Result != levels.ResultDone {
			entry.Kind = levels.LogOperation
			entry.Text = operationText(node, a.Operation) + " has failed: " + advice.Fact(a.Operation.Error)
		}
	}

	return entry, entry.Text != ""
}

// OfOperation returns the entry for the start of an operation on a node, without its time.
func OfOperation(node levels.NodeID, operation levels.OperationView, by string) levels.LogEntry {
	entry := levels.LogEntry{Kind: levels.LogOperation, Node: node, By: by, Operation: operation.Kind.String()}
	entry.Text = operationText(node, operation)
	if by == levels.ByFailedMember {
		entry.By = "cssc"
	}
	if operation.Reason != "" {
		entry.Text += ": " + operation.Reason
	}

	return entry
}

func operationText(node levels.NodeID, operation levels.OperationView) string {
	text := fmt.Sprintf("%v of %s", operation.Kind, cmp.Or(operation.Node, node))
	switch operation.Kind { //nolint:exhaustive // the others have the name of their command
	case levels.OperationDisqualify:
		text = "lock of " + string(node)
	case levels.OperationQualify:
		text = "unlock of " + string(node)
	case levels.OperationSwitchover:
		text = "switchover from " + string(node)
	case levels.OperationClusterShutdown:
		text = "shutdown of all nodes"
	case levels.OperationRollingReboot:
		text = "reboot of all nodes in turn"
	}
	if operation.To != "" {
		text += " to " + string(operation.To)
	}
	if operation.Mode != levels.ModeNone {
		text += fmt.Sprintf(" (%v)", operation.Mode)
	}

	return text
}

// OfConfiguration returns the entry for an agreed configuration, without its time. It names no values, because every user may read it.
func OfConfiguration(generation uint64, by, reason string, changes []string) levels.LogEntry {
	const named = 2
	var subjects []string
	for _, change := range lists.Head(changes, named) {
		subject, _, _ := strings.Cut(change, ": ")
		subjects = append(subjects, subject)
	}
	if more := len(changes) - named; more > 0 {
		subjects = append(subjects, fmt.Sprintf("%d more", more))
	}
	text := fmt.Sprintf("configuration %d", generation)
	if reason != "" {
		text += ": " + reason
	}
	command, _, _ := strings.Cut(reason, " ") // the default reason of an edit is its command line, which names the subject
	if len(subjects) > 0 && !slices.Contains([]string{"service", "address", "node"}, command) {
		text += " (" + strings.Join(subjects, ", ") + ")"
	}

	return levels.LogEntry{Kind: levels.LogConfiguration, Generation: generation, By: by, Text: text}
}

// OfAdoption is OfConfiguration for one that nobody has applied, as in a new cluster.
func OfAdoption(generation uint64) levels.LogEntry {
	return OfConfiguration(generation, "", "taken from the files of the nodes", nil)
}

// OfStart returns the entry for the start of an agent, without its time. earlier has the entries of that node, the newest first.
func OfStart(node levels.NodeID, isSameBoot bool, earlier []levels.LogEntry) levels.LogEntry {
	entry := levels.LogEntry{Kind: levels.LogBoot, Node: node, Text: string(node) + " has booted"}
	last := slices.IndexFunc(earlier, func(e levels.LogEntry) bool {
		return e.Node == node && (e.Kind == levels.LogNodeLeft || e.Kind == levels.LogNodeBack || e.Kind == levels.LogBoot)
	})
	switch {
	case isSameBoot || len(earlier) == 0:
		entry.Text = "the agent of " + string(node) + " has started"
	case last < 0 || earlier[last].Kind != levels.LogNodeLeft:
		entry.Text += "; it had gone down without leaving the cluster, as in a power cut, a reset or a crash"
	}

	return entry
}
