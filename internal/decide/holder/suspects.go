package holder

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Answer is what a node says when a new master asks it.
type Answer struct {
	Identity

	// HasStopped reports that the node is not master, and that systemd has stopped all units of the role there.
	HasStopped bool `json:"stopped"`
}

// Observe follows an event that the election has just accepted.
func (m *Machine) Observe(event election.Event, e *election.Machine) {
	switch event.(type) {
	case election.FencingConfirmed, election.ResetRequested:
		if state := e.State(); len(state.Record.Voters) == 1 && state.Master.Node == "" {
			m.foundedIn = state.Record.Term
		}
	case election.ForgetRequested: // the terms of the next cluster are unrelated
		m.foundedIn = 0
	default:
	}
}

// NoteAnswer records the answer to a question that this node has sent as the master of the term. It reports whether that proves that
// the machine has stopped, which the owner must tell the election.
func (m *Machine) NoteAnswer(term election.Term, wait Wait, answer Answer) bool {
	if term != m.term || term == 0 {
		return false
	}
	m.answers[wait.Node] = answer

	return answer.HasStopped && (!wait.HasEntry() || answer.Is(wait.machine))
}

// entries returns the machines on which the role may still run. One that no entry names has no identity.
func (m *Machine) entries(s *Situation) []Entry {
	var list []Entry
	if s.Stored.Node != "" {
		list = append(list, s.Stored)
	}
	isTrusted := s.Stored.Node == "" && s.TrustsMissingEntry
	if s.IsRequired && (s.Stored.Node == "" || s.Stored.Term <= m.foundedIn) && !isTrusted {
		term := cmp.Or(m.foundedIn, s.Self.Term-1)
		for _, node := range s.Eligible {
			if node != s.Self.Node && node != s.Stored.Node {
				list = append(list, Entry{Node: node, Term: term})
			}
		}
	}

	return list
}

// collectWaits adds to the plan which machines are retired, and which are not.
func (m *Machine) collectWaits(s *Situation, plan *Plan) {
	for _, entry := range m.entries(s) {
		isSelf := entry.Node == s.Self.Node && entry.Is(s.Self.Identity) // a node is no candidate while the role runs on it
		if isSelf || m.proven[entry.Node] {
			continue
		}
		voter := election.Identity{Node: entry.Node, Voter: entry.Voter}
		if evidence := s.Retirement(voter, entry.Term); evidence != election.EvidenceNone {
			plan.Proven = append(plan.Proven, Proven{entry.Node, evidence})
			m.proven[entry.Node] = true

			continue
		}
		_, hasAnswered := m.answers[entry.Node]
		suspect := election.Suspect{
			Identity: voter, Term: entry.Term, Watchdog: WatchdogWait(entry.Watchdog, s.DriftPermille), IsReplaced: m.isReplaced(s, entry),
		}
		plan.Waits = append(plan.Waits, Wait{Suspect: suspect, StillRuns: hasAnswered && !suspect.IsReplaced, machine: entry.Identity})
	}
}

// isReplaced reports whether the name in the entry now belongs to another machine, or to the same one after a new installation.
func (m *Machine) isReplaced(s *Situation, entry Entry) bool {
	if entry.Identity == (Identity{}) {
		return false
	}
	if answer, hasAnswered := m.answers[entry.Node]; hasAnswered {
		return !answer.Is(entry.Identity)
	}

	return entry.Node == s.Self.Node || slices.ContainsFunc(s.Voters, func(v election.Voter) bool {
		return v.Node == entry.Node && v.ID != entry.Voter
	})
}
