package absence

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// A removed node still lists this one, so an operator can truly state there that this one is off. The election does not hear such a
// node. The agent asks it, and the times in this file are those of the agent's clock.

type removedNodes struct {
	// open have not answered, or have taken over.
	open []string
	// since is the record of the start. A witness that both sides list may pass on a later one.
	since Record
	// waitUntil is 0 once silence no longer delays the candidacy. Most removed nodes are gone for good.
	waitUntil, askUntil time.Duration
	// answeredAt is the time of the last answer of a node that has taken over, or that of the start. heardAt counts only authentic ones.
	answeredAt, heardAt time.Duration
}

// Situation is what may end the wait for removed nodes.
type Situation struct {
	// Term is that of this node's record.
	Term                        uint64
	KnowsMaster, HasOtherMaster bool
	// ListsHeir reports that the configuration has Marks.TakenOverBy again. IsAvailable reports that the cluster serves if nobody answers.
	ListsHeir, IsAvailable bool
}

// AskRemoved begins to ask the nodes whether they have taken over since the record. heir and term are the saved mark.
func (m *Machine) AskRemoved(now time.Duration, nodes []string, since Record, heir string, term uint64) {
	m.marks.TakenOverBy = heir
	m.marks.TakeoverTerm = term
	m.removed = removedNodes{open: nodes, since: since, answeredAt: now, waitUntil: now + ContactTimeout, askUntil: now + BootTimeout}
}

// Removed returns the removed nodes that must be asked.
func (m *Machine) Removed() []string { return m.removed.open }

// RemovedWaitEnd returns the time until which their silence delays this node, or 0.
func (m *Machine) RemovedWaitEnd() time.Duration {
	if len(m.removed.open) == 0 {
		return 0
	}

	return m.removed.waitUntil
}

// AwaitsRemoved reports whether this node must neither stand nor found a cluster because of a removed node.
func (m *Machine) AwaitsRemoved() bool { return m.marks.TakenOverBy != "" || m.RemovedWaitEnd() != 0 }

// HearRemoved applies the answer of a removed node.
func (m *Machine) HearRemoved(now time.Duration, a Answer) {
	r := &m.removed
	isHeir := a.By == m.marks.TakenOverBy
	isOfCluster := a.IsVoter && a.Record.Cluster == r.since.Cluster
	switch {
	case !slices.Contains(r.open, a.By):
	case isOfCluster && (a.Record.Term > r.since.Term || isHeir):
		r.answeredAt = now
		if !a.HasOtherKeys {
			r.heardAt = now
		}
		if m.marks.TakenOverBy == "" {
			m.marks.TakenOverBy = a.By
			m.marks.TakeoverTerm = a.Record.Term
		}
	default:
		r.open = lists.Without(r.open, func(node string) bool { return node == a.By })
		if isHeir {
			m.marks.TakenOverBy = ""
			m.marks.TakeoverTerm = 0
		}
	}
}

// Advance ends the waits that are over. A takeover no longer counts if the election knows of it, if this side has a master all the
// same, as after a statement on that one, or if the cluster has chosen to serve when nobody answers.
func (m *Machine) Advance(now time.Duration, s Situation) {
	r := &m.removed
	isKnown := s.ListsHeir && s.Term >= m.marks.TakeoverTerm
	hasOtherMaster := s.HasOtherMaster && now >= r.askUntil // before that, it may not have heard the answer yet
	isVacant := s.IsAvailable && now >= r.answeredAt+BootTimeout
	isOver := isKnown || hasOtherMaster || isVacant
	if m.marks.TakenOverBy == "" {
		isOver = now >= r.askUntil
	}
	if isOver {
		m.endRemoved()
	}
	if now >= r.waitUntil || s.KnowsMaster {
		r.waitUntil = 0
	}
}

// DeclareHeirOff applies an operator's statement about the node that has taken over, unless a recent authentic answer refutes it.
func (m *Machine) DeclareHeirOff(now time.Duration) (isAccepted bool) {
	if at := m.removed.heardAt; at != 0 && now-at < ContactTimeout {
		return false
	}
	m.endRemoved()

	return true
}

func (m *Machine) endRemoved() {
	m.removed.open = nil
	m.marks.TakenOverBy = ""
	m.marks.TakeoverTerm = 0
}
