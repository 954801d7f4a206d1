package election

import (
	"slices"
	"time"
)

// An expired lease proves that a master has stopped acting. It proves nothing about a lease without an end, a pause, a right to fence, or
// a service that does not stop. All of those end by one decision, that their voter is retired. It concerns a state file and the terms
// up to a given one, so the node may return and be elected again.

// Evidence is the reason why a voter is retired. The zero value means that it is not.
type Evidence uint8

// The kinds of evidence.
const (
	EvidenceNone        Evidence = iota
	EvidenceRelease              // ends only the term: the master of a pause may reboot
	EvidenceResignation          //
	EvidencePowerOff             //
	EvidenceWatchdog             //
	EvidenceReplacement          // ends only a right to fence: the former machine may still run
	EvidenceOperator             //
	EvidenceReport               //
	EvidenceVacancy              // false while the network of the clients is split
)

// String returns a sentence about the voter.
func (e Evidence) String() string {
	return enumText(e, []string{
		"", "it has released its term, or answered that nothing of the role runs", "it has resigned", "its power-off is confirmed",
		"the time of its watchdog has passed", "its node has a new state file", "an operator has confirmed that it is off",
		"another member reports that it is retired", "it is silent, and nobody answers for the master's addresses",
	})
}

// Suspect is a voter on whose machine the role of an earlier term may still run. Without a Voter it is whoever has had the name.
type Suspect struct {
	Identity

	Term Term
	// Watchdog is the time after the election by which its watchdog has reset it, or 0.
	Watchdog time.Duration
	// IsReplaced reports that its name now belongs to another machine.
	IsReplaced bool
}

// retirement is the newest evidence of one kind about a node.
type retirement struct {
	voter    Identity
	term     Term
	evidence Evidence
}

// retirements is what this process has concluded. The record of the voters is what lasts.
type retirements struct {
	retired []retirement
	// retiredTerm is the newest term whose master is retired by more than its release, or 0.
	retiredTerm Term
}

// Retirement returns why nothing of the role runs on a voter in the terms up to the given one, or EvidenceNone.
func (m *Machine) Retirement(voter Identity, term Term) Evidence {
	for _, r := range m.retirements.retired {
		if r.voter.is(voter) && r.term >= term {
			return r.evidence
		}
	}

	return EvidenceNone
}

// retire ends what the voter has been granted in the terms up to the given one.
func (m *Machine) retire(voter Identity, term Term, evidence Evidence) {
	if evidence != EvidenceRelease && m.successor().is(voter) && m.mayHaveRight() {
		m.rightGrant.until = 0
		m.note(TopicFencing, "the right of %s has ended: %v", voter.Node, evidence)
	}
	if evidence == EvidenceReplacement {
		return
	}
	m.remember(retirement{voter, term, evidence})
	if evidence == EvidenceRelease {
		return
	}
	if m.promise.to.is(voter) {
		m.forgetPromise()
	}
	if m.state.Master.is(voter) || m.clauses().Pause.Master.is(voter) && m.IsPaused() {
		m.retireMastership(term, string(voter.Node)+" is retired: "+evidence.String())
	}
}

func (m *Machine) remember(next retirement) {
	isSame := func(r retirement) bool { return r.voter.Node == next.voter.Node && r.evidence == next.evidence }
	at := slices.IndexFunc(m.retirements.retired, isSame)
	switch {
	case at < 0:
		m.retirements.retired = append(slices.Clip(m.retirements.retired), next)
	case m.retirements.retired[at].term <= next.term && m.retirements.retired[at] != next:
		m.retirements.retired = slices.Clone(m.retirements.retired)
		m.retirements.retired[at] = next
	default:
		return
	}
	if next.evidence != EvidenceRelease {
		m.note(TopicFencing, "%s is retired up to term %d: %v", next.voter.Node, next.term, next.evidence)
	}
}

// retireMastership ends the waits for the master of a term. This node's messages pass that on. Rule 22.
func (m *Machine) retireMastership(term Term, why string) {
	m.retirements.retiredTerm = max(m.retirements.retiredTerm, term)
	m.stoppingUntil = min(m.stoppingUntil, m.now)
	m.endPause(why)
}

// forgetRetirements discards the evidence about the voters of a former cluster.
func (m *Machine) forgetRetirements() { m.retirements = retirements{} }

func (m *Machine) isMasterRetired() bool {
	return m.retirements.retiredTerm != 0 && m.retirements.retiredTerm >= m.state.Record.Term
}

// noteEvidence takes the evidence from a message. A node releases a term or grants a vote only while nothing of the role runs. Rule 10.
func (m *Machine) noteEvidence(message Message, sender *peer) {
	switch {
	case message.Kind == KindRelease:
		m.retire(message.sender(), message.Term, EvidenceRelease)
	case message.grantsVote() && message.Term > 0:
		m.retire(message.sender(), message.Term-1, EvidenceRelease)
	}
	if term := message.Record.Term; message.MasterIsOff && term >= m.state.Record.Term && !m.knowsMaster() {
		if term == m.state.Record.Term && m.state.Master.Node != "" {
			m.remember(retirement{m.state.Master, term, EvidenceReport})
		}
		m.retireMastership(term, string(message.From)+" reports that its master is retired")
	}
	m.noteResignation(message, sender)
}

// noteReplacement retires a successor whose node has a new state file. A late message of an earlier one must not count.
func (m *Machine) noteReplacement(message *Message, sender *peer) {
	if message.Voter == 0 || message.Voter == sender.voter || message.Serial <= sender.serial {
		return
	}
	if s := m.successor(); s.Node == message.From && s.Voter != message.Voter {
		m.retire(s.Identity, m.state.Record.Term, EvidenceReplacement)
	}
}

// refute drops what a renewal has proven wrong or outdated.
func (m *Machine) refute(renewal Message) {
	isWrong := func(r retirement) bool { return r.voter.is(renewal.sender()) && r.term >= renewal.Term }
	m.retirements.retiredTerm = 0
	if slices.ContainsFunc(m.retirements.retired, isWrong) {
		m.retirements.retired = slices.DeleteFunc(slices.Clone(m.retirements.retired), isWrong)
	}
}

// watchdogEnd returns when the watchdog of a suspect has reset it, or Forever. Rule 13.
func (m *Machine) watchdogEnd(s Suspect) Instant {
	if s.Watchdog <= 0 || m.Retirement(s.Identity, s.Term) != EvidenceNone {
		return Forever
	}

	return m.since.Add(s.Watchdog)
}

// maintainRetirements does what the time or new evidence allows.
func (m *Machine) maintainRetirements() {
	for _, s := range m.suspects {
		if m.now >= m.watchdogEnd(s) {
			m.retire(s.Identity, s.Term, EvidenceWatchdog)
		}
	}
	m.maintainFallback()
	m.maintainTakeover()
	m.maintainPowerOff()
	m.maintainVacancy()
	other := m.otherVoter()
	hasResigned := !m.knowsMaster() && m.resignationOf(other.Node) == ResignsUnsaved
	if hasResigned && m.mayInherit() && m.proveDisk() {
		m.inherit(other, EvidenceResignation, leap{})
	}
}

// mayInherit reports whether this one of two voters can go on alone once the other voter is retired. This node must have every committed
// value, or a change would be lost. The other voter must need this node's vote even after a boot, or it could return as a second master.
// Rule 21.
func (m *Machine) mayInherit() bool {
	other := m.otherVoter()
	isBusy := m.isMaster() || m.isAttempting() || m.serving
	couldLead := !m.isUnsaved() && m.inquiryEnd() == 0 // else it would take the other one's vote away, and leave no master
	switch {
	case other.Node == "" || isBusy || !couldLead:
		return false
	case m.fencingObstacle() != "" && !m.mayTakeCare():
		return false
	case m.mayTakeOver():
		return true
	}

	return m.resignationOf(other.Node) != ResignsNot && m.peers[other.Node].stamp.Compare(m.state.Value.Stamp) <= 0 && m.isPairWith(other.Node)
}

// isPairWith reports whether no third node could take part in an election, by the tables of both nodes.
func (m *Machine) isPairWith(other NodeID) bool {
	return m.peers[other].hash == m.config.Hash && !slices.ContainsFunc(m.config.Nodes, func(node Node) bool {
		return node.ID != m.config.Self && node.ID != other && m.votesOrEligible(node)
	})
}

// inherit makes this node the only voter. The term needs a leap only if the other node can be in a later one without this one's vote.
// Rule 21.
func (m *Machine) inherit(other Identity, evidence Evidence, by leap) {
	m.abandonBallot(string(other.Node) + " is retired")
	m.right = fenceRight{}
	m.becomeSoleVoter(string(other.Node)+" is retired: "+evidence.String(), m.leapTerm(by))
	m.retire(other, m.state.Record.Term, evidence)
}
