package election

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/advice"
)

// While a node was off, an operator may have retired it, together with enough others to elect a master. So a node that has known no master
// since its start asks all listed nodes for their records, and neither votes nor is a candidate until all have answered or the time is up.
// A voter that a newer record lacks saves that record, and elects nobody from then on. rejection.go handles the nodes that run and do
// not admit this one.

const (
	// bootTimeout bounds the wait of a sole voter after the start of the agent. A switch port with classic spanning tree takes 30 s to
	// forward. inquiryLeases, times the lease, bounds it on a node whose network is up already.
	bootTimeout   = 35 * time.Second
	inquiryLeases = 3
	// contactTimeout, or a longer lease, bounds the wait of any other node, from its first contact with another one.
	contactTimeout = 2 * time.Second
)

// inquiry is the state of that wait.
type inquiry struct {
	// inquiryUntil ends the wait of a sole voter for answers to the probes after inquiryRound.
	inquiryUntil Instant
	inquiryRound Round
	// isInformed reports that this process has known a master. firstContact is the time of its first message from another node, or 0.
	isInformed   bool
	firstContact Instant
	// catchUpUntil ends the time in which a node without a record takes one from a report.
	catchUpUntil Instant
}

// inquire makes a sole voter wait for new reports of the other nodes, for the timeout or inquiryLeases, whichever is longer.
func (m *Machine) inquire(timeout time.Duration) {
	if !m.hasRecord() || m.hasOtherVoters() || m.isMaster() {
		return
	}
	m.abandonBallot("another node may be the master")
	m.inquiryUntil = max(m.inquiryUntil, m.now.Add(max(timeout, inquiryLeases*m.config.Lease)))
	m.inquiryRound = m.round
	m.eachNode(anyNode, func(id NodeID) { m.peers[id].hasNoNewerRecord = false })
}

// isAwaited reports whether this node still needs an answer of the node.
func (m *Machine) isAwaited(node Node) bool {
	switch p := m.peers[node.ID]; {
	case p == nil || !m.votesOrEligible(node):
		return false
	case m.hasOtherVoters():
		return p.lastMessageAt == 0 || m.isAhead(node)
	default:
		return !p.hasNoNewerRecord
	}
}

// inquiryEnd returns the time until which this node waits for answers, or 0 if it does not.
func (m *Machine) inquiryEnd() Instant {
	if m.awaitsVacancy() {
		return Forever
	}
	if end := m.rejectionEnd(); end != 0 {
		return end
	}
	end := m.inquiryUntil
	if m.hasOtherVoters() {
		if m.isInformed || m.firstContact == 0 || m.followsTable() {
			return 0
		}
		end = m.firstContact.Add(max(contactTimeout, m.config.Lease))
	}
	if m.now >= end || !slices.ContainsFunc(m.config.Nodes, m.isAwaited) {
		return 0
	}

	return end
}

// answerProbe sends the report, with the record if the sender has an older one or none.
func (m *Machine) answerProbe(probe Message) {
	report := Message{Kind: KindReport, Wire: probe.Wire, Round: probe.Round}
	takesRecord := probe.Record.Version > 0 || probe.Unproven && probe.Features >= featureResignation
	if m.isOlder(probe) && takesRecord && m.state.Record.Version > 0 {
		report.Refusal, report.Votes = RefusalRecord, m.state.Record.shares()
	} else if m.isFailing && !m.isStopping() && m.saved.isSameVoter(&m.state) {
		report.Refusal = RefusalUnsaved
	}
	m.resign(&report)
	m.sendState(report, probe.From)
}

// noteReport takes a newer record.
func (m *Machine) noteReport(report Message, sender *peer) {
	hasMaster := m.isMaster() || m.knowsMaster()
	isFree := m.ballot == nil && !hasMaster && m.isUnpromised() // else a record could void the promise on which a lease rests
	switch isNewer := m.hasNewerRecord(report); {
	case isNewer && isFree && m.needsRecord(report):
		m.storeRecord(report, Identity{})
	case isNewer: // the inquiry lasts until this node can take that
		m.firstContact = m.now
	case isFree && report.Round > m.inquiryRound && report.Round <= m.round:
		sender.hasNoNewerRecord = true
		m.endRejection(report.From)
		m.endRemoval(report)
	}
}

// needsRecord reports whether this node takes the record of a report, because no refusal of a ballot would deliver it. A node without one
// needs an operator's statement: it may have forgotten a promise, and with a record it could be the second node of an election.
func (m *Machine) needsRecord(report Message) bool {
	opensNoBallot := m.inquiryEnd() != 0 || !m.isPromotable() || m.IsPaused()
	wantsRecord := opensNoBallot || report.Resignation != ResignsNot // rule 20: a resignation counts only with the same record

	return m.now < m.catchUpUntil || m.hasRecord() && wantsRecord
}

// noteOtherCluster retires this node if an operator has founded the cluster of another one while this one was off.
func (m *Machine) noteOtherCluster(of NodeID, record RecordNumber) {
	mayHaveBeenOff := !m.isInformed && !m.isMaster() && m.hasRecord() // else a stray cluster could retire a sound node
	if !mayHaveBeenOff || m.state.ReplacedBy != "" || !m.isFoundedLater(record) {
		return
	}
	m.state.ReplacedBy, m.dirty = of, true
	m.abandonBallot(m.replacedText())
	m.endPause("an operator has founded a new cluster")
	m.note(TopicVoters, "%s", m.replacedText())
}

// isFoundedLater reports whether an operator has founded another cluster after this node's last term. Only such a cluster has a term
// from the wall clock.
func (m *Machine) isFoundedLater(record RecordNumber) bool {
	return record.Term >= max(leapEra, m.state.Record.Term+1)
}

func (m *Machine) replacedText() string {
	if by := m.state.ReplacedBy; by == m.Twin() && m.peers[by].cluster == 0 {
		return fmt.Sprintf(advice.RemovedByTwin, by, m.config.Self)
	}

	return fmt.Sprintf(advice.Refounded, m.state.ReplacedBy)
}

// noteNewerTerm ends the mastership if the message, of whatever kind, proves that a later term has begun. A sole voter does not
// elect itself while such messages arrive. Renewals and their answers have their own handlers.
func (m *Machine) noteNewerTerm(message Message) {
	provesLaterTerm := message.Record.Term > m.state.Record.Term && message.Record.Version > 0 && message.Cluster == m.state.Cluster
	if !provesLaterTerm || message.Kind == KindRenew || message.Kind == KindPromise {
		return
	}
	if m.isMaster() {
		m.loseMastership(string(message.From) + " reports that term " + termText(message.Record.Term) + " has begun")
	}
	m.inquire(0)
}

// inquiryText explains the wait.
func (m *Machine) inquiryText() string {
	if m.awaitsVacancy() {
		return m.vacancyText() + m.wayOutText()
	}
	var awaited []NodeID
	m.eachNode(m.isAwaited, func(id NodeID) { awaited = append(awaited, id) })
	if m.hasOtherVoters() {
		return fmt.Sprintf("this node waits up to %v for an answer from %s, in case another node has taken over",
			m.timeLeft(m.inquiryEnd()), joinNodes(awaited, ", "))
	}

	if !m.mayFoundWithData() {
		return fmt.Sprintf(advice.SoleVoterWithoutData, m.timeLeft(m.inquiryUntil), joinNodes(awaited, ", "), joinNodes(awaited, ","))
	}

	return fmt.Sprintf(advice.SoleVoter, m.timeLeft(m.inquiryUntil), joinNodes(awaited, ", "), joinNodes(awaited, ","))
}
