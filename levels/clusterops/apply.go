package clusterops

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// maxApplyTime ends the permit of an apply whose end was not reported.
const maxApplyTime = time.Minute

// applying describes the replacement of the configuration that this master coordinates. since is 0
// if there is none.
type applying struct {
	by    string
	since levels.Instant
}

type (
	// ApplyRequested asks for the permit to replace the configuration of every node. It is rejected
	// while an operation or another apply is in progress.
	//
	// Deprecated: an apply is a change of the cluster state, and needs no permit.
	ApplyRequested struct{ By string }
	// ApplyEnded releases the permit.
	//
	// Deprecated: an apply is a change of the cluster state, and needs no permit.
	ApplyEnded struct{}
)

func (ApplyRequested) event() {}
func (ApplyEnded) event()     {}

// applyRequested grants the permit. Until its release, no operation gets a permit.
func (m *Machine) applyRequested(event ApplyRequested) {
	text := m.conflictText("")
	switch {
	case !m.cluster.IsMaster:
		m.result.Err = fmt.Errorf("apply: %w: this node is not the master", levels.ErrTryAgain)
	case text != "":
		m.result.Err = fmt.Errorf("apply: %w: %s; wait until it ends", levels.ErrOperationInProgress, text)
	default:
		m.apply = applying{by: event.By, since: m.now}
	}
}

// applyText describes the apply in progress, or is empty.
func (m *Machine) applyText() string {
	if m.apply.since == 0 || m.now >= m.apply.since.Add(maxApplyTime) {
		return ""
	}

	return fmt.Sprintf("apply of a configuration by %s, for %v", m.apply.by, m.now.Sub(m.apply.since).Round(time.Second))
}
