package replica

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

const (
	// handoverTimeout is how long a successor may need to replay the primary's log, or to confirm its last record, and the archiver to
	// finish its file.
	handoverTimeout = 5 * time.Second
	// holdTimeout ends the hold of the archive if no demote follows.
	holdTimeout = time.Minute
)

// handover is the state of a planned demote.
type handover struct {
	isInBarrier bool
	// barrierAt delays the next barrier after a failed one.
	barrierAt time.Duration
	// required is what the successor must replay before the primary stops, or 0 until the checkpoint has ended.
	required   LSN
	requiredAt time.Duration
	// successor is set once it has done so. confirmed is how far it has the log after the stop.
	successor string
	confirmed LSN
	stoppedAt time.Duration
	// holdUntil is the end of the hold of the archive. The files that are left are archived after the stop.
	holdUntil time.Duration
}

// prepareHandover refuses a successor that does not follow. A primary that has failed hands over in any case.
func (m *Machine) prepareHandover() {
	h, name := &m.handover, m.view.Successor
	p := m.leader.peer(name)
	if p == nil || !m.leads() || m.server == nil || !m.server.mayBePrimary || m.Problem() != "" {
		m.answer("")

		return
	}
	refuse := func(why string) {
		h.holdUntil = 0
		m.answer(fmt.Sprintf(advice.HandoverRefused, name, why))
	}
	isArchiving := m.server.sample != nil && m.server.sample.Archive.IsBusy
	switch {
	case !p.mayBeMember && h.required == 0: // the node shuts down without a successor
		m.answer("")
	case !p.mayBeMember || p.isLost:
		refuse(" does not receive the log")
	case m.server.isLocked: // only the demote can tell whether the successor has everything
		h.successor = name
		m.answer("")
	case h.required == 0:
		h.holdUntil = m.now + holdTimeout
	case isArchiving && !m.isDue(h.requiredAt+handoverTimeout):
	case p.isConnected && p.Replayed >= h.required:
		h.successor = name
		m.answer("")
	case m.isDue(h.requiredAt + handoverTimeout):
		refuse(" has not replayed the log within " + handoverTimeout.String())
	}
}

// finishHandover runs when no primary is left. In every mode, a session may have made commits that waited for no standby.
func (m *Machine) finishHandover() {
	h := &m.handover
	if h.stoppedAt == 0 {
		h.stoppedAt = m.now
	}
	switch {
	case h.successor == "" || m.server != nil:
		m.answer("")
	case m.data != nil && m.data.IsClean && h.confirmed > m.data.Position.LSN:
		m.answer("")
	case m.data != nil && !m.data.IsClean || m.isDue(h.stoppedAt+handoverTimeout):
		m.answer("the standby on " + h.successor + " may lack the last transactions, so the primary starts again")
	case !m.isDue(m.retryAt):
	case m.data == nil:
		m.run(Action{Kind: Inspect})
	default:
		m.retryAt = m.now + urgentInterval
		m.run(Action{Kind: Confirm, Node: h.successor})
	}
}
