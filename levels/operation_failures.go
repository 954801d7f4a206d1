package levels

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

// maxFailuresLength bounds OperationView.Failures of one node.
const maxFailuresLength = 1024

// noteShutFailures records the participants that have failed at the level that a shut has just reached.
func (m *Machine) noteShutFailures() {
	for i := range m.state.Run.Participants {
		if participant := &m.state.Run.Participants[i]; participant.Broke() {
			m.noteShutFailure(failureText(participant))
		}
	}
}

func (m *Machine) noteShutFailure(text string) {
	op := m.operationOf(m.state.Run)
	if op == nil || m.state.Run.Sequence != Shut || text == "" {
		return
	}
	op.Failures = plaintext.Shorten(strings.TrimPrefix(op.Failures+"; "+text, "; "), maxFailuresLength, "...")
}

// ShutdownFailures returns OperationView.Failures of the shutdown by which the node has left, or "" if it has not left.
func (v *View) ShutdownFailures() string {
	for _, operation := range slices.Backward(v.Operations) {
		if v.State.HasLeft() && operation.Kind == OperationShutdown && operation.Node == v.Node {
			return operation.Failures
		}
	}

	return ""
}

// FailuresOn adds the name of a node to its OperationView.Failures.
func FailuresOn(node NodeID, failures string) string { return "on " + string(node) + ", " + failures }
