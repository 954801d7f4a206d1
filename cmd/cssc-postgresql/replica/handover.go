package replica

import (
	"fmt"
	"slices"
	"strings"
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
	// After hasReplayed, the successor is asked as it will be after the stop. A question to a lost one would hold up its removal.
	hasReplayed, hasContacted bool
	contactFailure            string
	// successor is set once it has passed both tests.
	successor string
	// isFinal means that a healthy primary stops and cannot start again, so that only the set can keep a standby from taking over.
	isFinal, hasTriedRemoval bool
	// confirmed is how far each standby that was asked has the log after the stop. lastAsked is one of them.
	confirmed map[string]LSN
	lastAsked string
	stoppedAt time.Duration
	// holdUntil is the end of the hold of the archive. The files that are left are archived after the stop.
	holdUntil time.Duration
}

// prepareHandover refuses a successor that does not follow. A primary that has failed hands over in any case.
func (m *Machine) prepareHandover() {
	h := &m.handover
	name := m.view.Successor
	p := m.leader.peer(name)
	isHealthy := m.leads() && m.server != nil && m.server.mayBePrimary && m.Problem() == ""
	h.isFinal = isHealthy && m.view.IsShutdown
	if p == nil || !isHealthy {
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
	case h.contactFailure != "":
		refuse(" admits no new connection: " + h.contactFailure)
	case h.required == 0:
		h.holdUntil = m.now + holdTimeout
	case isArchiving && !m.isDue(h.requiredAt+handoverTimeout):
	case p.isConnected && p.Replayed >= h.required && !h.hasContacted:
		h.hasReplayed = true
	case p.isConnected && p.Replayed >= h.required:
		h.successor = name
		m.answer("")
	case m.isDue(h.requiredAt + handoverTimeout):
		refuse(" has not replayed the log within " + handoverTimeout.String())
	}
}

// terminated begins the last demote. Somebody else may have stopped the primary already.
func (m *Machine) terminated() {
	hasServed := m.leads() && m.leader.term == m.view.Term && m.leader.position != 0
	m.handover = handover{isFinal: m.handover.isFinal && m.call == CallDemote || hasServed && m.Problem() == ""}
	m.task = Action{}
	m.call = CallDemote
	m.retryAt = 0
	m.permit = max(m.permit, m.view.Term)
	m.resigned = m.permit
}

// finishHandover runs when no primary is left. In every mode, a session may have made commits that waited for no standby.
func (m *Machine) finishHandover() {
	h := &m.handover
	if h.stoppedAt == 0 {
		h.stoppedAt = m.now
	}
	unconfirmed := m.leader.names(func(p *peer) bool {
		hasAll := m.endOfLog() != 0 && h.confirmed[p.name] >= m.endOfLog()

		return !hasAll && (h.isFinal && p.mayBeMember || !h.isFinal && p.name == h.successor)
	})
	switch {
	case len(unconfirmed) == 0 || m.server != nil:
		m.answer("")
	case !m.isDue(m.retryAt):
	case m.data == nil && m.now < h.stoppedAt+handoverTimeout:
		m.run(Action{Kind: Inspect, Fork: Position{LSN: m.leader.position}})
	case h.isFinal && m.config.Mode != Asynchronous && (m.data == nil || !m.data.IsClean): // after a crash they have what the mode promises
		m.answer("")
	case m.endOfLog() != 0 && m.confirm(unconfirmed):
	case !h.isFinal:
		m.answer("the standby on " + h.successor + " may lack the last transactions, so the primary starts again")
	case h.hasTriedRemoval && m.now >= h.stoppedAt+2*handoverTimeout:
		m.answer("the standby on " + strings.Join(unconfirmed, ", ") + " may lack the last transactions, and cannot leave the in-sync set")
	default:
		h.hasTriedRemoval = true
		m.remove(unconfirmed, "the primary has stopped, and the end of its log is not confirmed")
	}
}

// endOfLog returns how far a standby must have the log of the stopped primary, or 0 if that is unknown.
func (m *Machine) endOfLog() LSN {
	switch {
	case m.data == nil:
		return 0
	case m.data.IsClean:
		return m.data.Position.LSN + 1
	default:
		return m.data.End
	}
}

// confirm asks the standbys in turn until the time is up, but each at least once. It reports whether it has begun a question.
func (m *Machine) confirm(nodes []string) bool {
	h := &m.handover
	next := slices.IndexFunc(nodes, func(node string) bool { _, isAsked := h.confirmed[node]; return !isAsked })
	if next < 0 && m.now >= h.stoppedAt+handoverTimeout {
		return false
	}
	if next < 0 {
		next = (slices.Index(nodes, h.lastAsked) + 1) % len(nodes)
	}
	m.retryAt = m.now + urgentInterval
	m.run(Action{Kind: Confirm, Node: nodes[next]})

	return true
}

func (m *Machine) confirmed(node string, result *Finished) {
	if m.call == CallPrepare {
		m.handover.hasContacted = true
		if !result.IsTimeout { // a lock may hold up the login, and ends with the primary
			m.handover.contactFailure = result.Failure
		}

		return
	}
	if m.handover.confirmed == nil {
		m.handover.confirmed = map[string]LSN{}
	}
	m.handover.lastAsked = node
	m.handover.confirmed[node] = result.Position
}
