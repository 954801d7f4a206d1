package machine

import (
	"strings"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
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
	if op == nil || m.state.Run.Sequence != levels.Shut || text == "" {
		return
	}
	op.Failures = plaintext.Shorten(strings.TrimPrefix(op.Failures+"; "+text, "; "), maxFailuresLength, "...")
}
