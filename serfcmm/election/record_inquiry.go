package election

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/absence"
)

// Package absence decides whether the cluster has gone on without this node. This file tells it what the election sees, and performs
// what follows. A voter that a newer record lacks saves that record, and elects nobody from then on.

// inquiry is the state of the questions for the records of the other nodes.
type inquiry struct {
	absence absence.Machine
	// inquiryRound precedes the probes whose answers count for a sole voter.
	inquiryRound Round
	// catchUpUntil ends the time in which a node without a record takes one from a report.
	catchUpUntil Instant
}

// Absence is for the agent of this module, which adds the answers of removed nodes between two steps, and reads the verdict.
func (m *Machine) Absence() *absence.Machine { return &m.absence }

func (m *Machine) absentee() absence.Self {
	return absence.Self{
		Now: absence.Instant(m.now), Lease: m.config.Lease, Record: m.state.Record.of(m.state.Cluster), Twin: string(m.Twin()),
		HasRecord: m.hasRecord(), HasOtherVoters: m.hasOtherVoters(), IsMaster: m.isMaster(), HasOtherMaster: m.hasOtherMaster(),
	}
}

func (n RecordNumber) of(cluster ClusterID) absence.Record {
	return absence.Record{Cluster: uint64(cluster), Term: uint64(n.Term), Version: n.Version}
}

// saveMarks follows each call that may change them. Nothing else writes them into the state.
func (m *Machine) saveMarks() (hasChanged bool) {
	replacedBy := NodeID(m.absence.Marks().ReplacedBy)
	outdatedBy := NodeID(m.absence.Marks().OutdatedBy)
	if hasChanged = replacedBy != m.state.ReplacedBy || outdatedBy != m.state.OutdatedBy; hasChanged {
		m.state.ReplacedBy = replacedBy
		m.state.OutdatedBy = outdatedBy
		m.dirty = true
	}

	return hasChanged
}

// inquire makes a sole voter wait for new reports of the other nodes.
func (m *Machine) inquire(timeout time.Duration) {
	if m.absence.Inquire(m.absentee(), timeout) {
		m.abandonBallot("another node may be the master")
		m.inquiryRound = m.round
	}
}

// isAwaited reports whether this node still needs an answer of the node.
func (m *Machine) isAwaited(node Node) bool {
	switch p := m.peers[node.ID]; {
	case p == nil || !m.votesOrEligible(node):
		return false
	case m.hasOtherVoters():
		return p.lastMessageAt == 0 || m.isAhead(node)
	default:
		return !m.absence.HasConfirmed(string(node.ID))
	}
}

// inquiryEnd returns the time until which this node waits for answers, or 0 if it does not.
func (m *Machine) inquiryEnd() Instant {
	if m.awaitsVacancy() {
		return Forever
	}
	if by, end := m.absence.Rejecter(absence.Instant(m.now), m.knowsMaster()); by != "" {
		return Instant(end)
	}
	end := Instant(m.absence.SilenceEnd(m.absentee()))
	if end == 0 || !slices.ContainsFunc(m.config.Nodes, m.isAwaited) {
		return 0
	}

	return end
}

// answerProbe sends the report, with the record if the sender has an older one or none.
func (m *Machine) answerProbe(probe Message) {
	report := Message{Kind: KindReport, Round: probe.Round, Remaining: m.masterHeardFor()}
	takesRecord := probe.Record.Version > 0 || probe.Unproven && probe.Features >= featureResignation
	if m.isOlder(probe) && takesRecord {
		report.Refusal = RefusalRecord
		report.Votes = m.state.Record.shares()
	} else if m.isFailing && !m.isStopping() && m.saved.isSameVoter(&m.state) {
		report.Refusal = RefusalUnsaved
	}
	m.resign(&report)
	m.sendState(report, probe.From)
}

// noteReport takes a newer record.
func (m *Machine) noteReport(report Message) {
	hasMaster := m.isMaster() || m.knowsMaster()
	isFree := m.ballot == nil && !hasMaster && m.isUnpromised() // else a record could void the promise on which a lease rests
	switch isNewer := m.hasNewerRecord(report); {
	case isNewer && isFree && m.needsRecord(report):
		m.storeRecord(report, Identity{})
	case isNewer: // the inquiry lasts until this node can take that
		m.absence.Prolong(absence.Instant(m.now))
	case isFree && report.Round > m.inquiryRound && report.Round <= m.round:
		m.absence.Confirm(m.absentee(), string(report.From), uint64(report.Cluster))
		m.saveMarks()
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
func (m *Machine) noteOtherCluster(of NodeID, record absence.Record) {
	if !m.absence.MeetCluster(m.absentee(), string(of), record) {
		return
	}
	m.saveMarks()
	m.abandonBallot(m.replacedText())
	m.endPause("an operator has founded a new cluster")
	m.note(TopicVoters, "%s", m.replacedText())
}

// noteRejection applies the answer of a node that does not admit this one.
func (m *Machine) noteRejection(ev Rejected) {
	p := m.peers[ev.By]
	if p == nil || !m.hasRecord() || m.away {
		return
	}
	answer := absence.Answer{
		By: string(ev.By), Record: ev.Record.of(ev.Cluster), HasNoRecord: ev.HasNoRecord, IsUnlisted: ev.IsUnlisted, IsUnknown: ev.IsUnknown,
		HasOtherKeys: ev.HasOtherKeys, WasHeard: p.lastMessageAt != 0,
	}
	if !ev.HasOtherKeys {
		m.takeRejectersRecord(ev)
	}
	if !ev.HasOtherKeys && m.absence.MeetTwin(m.absentee(), answer) {
		m.saveMarks()
		m.abandonBallot(m.replacedText())
		if m.isMaster() {
			m.loseMastership(m.replacedText())
		}
	}
	if !m.absence.Reject(m.absentee(), answer) {
		return
	}
	if m.isMaster() {
		m.loseMastership(string(ev.By) + " has other keys, and reports that term " + termText(ev.Record.Term) + " has begun")
	}
	m.abandonBallot(string(ev.By) + " rejects this node")
	if m.saveMarks() {
		m.note(TopicVoters, "%s", m.rejectionText())
	}
}

// takeRejectersRecord applies what a node with a common key has told.
func (m *Machine) takeRejectersRecord(ev Rejected) {
	told := Message{From: ev.By, Refusal: RefusalRecord, Cluster: ev.Cluster, Record: ev.Record, Votes: ev.Votes}
	switch {
	case ev.Cluster != m.state.Cluster:
		m.noteOtherCluster(ev.By, ev.Record.of(ev.Cluster))
	case m.hasNewerRecord(told) && !m.hasOtherMaster():
		if m.isMaster() {
			m.loseMastership(string(ev.By) + " reports that term " + termText(ev.Record.Term) + " has begun")
		}
		m.abandonBallot(string(ev.By) + " has a newer record of the voters")
		m.storeRecord(told, Identity{})
		m.note(TopicVoters, "%s no longer lists this node; voters of record %v: %v", ev.By, ev.Record, m.state.Record)
	}
}

// rejecter returns a node for whose rejection this one waits, or "".
func (m *Machine) rejecter() NodeID {
	by, _ := m.absence.Rejecter(absence.Instant(m.now), m.knowsMaster())

	return NodeID(by)
}

func (m *Machine) isRejectedBy(id NodeID) bool {
	return m.absence.IsRejectedBy(absence.Instant(m.now), string(id))
}

// rejectionText explains the wait.
func (m *Machine) rejectionText() string {
	by := m.rejecter()
	if by != m.state.OutdatedBy {
		return fmt.Sprintf(advice.Rejected, by)
	}
	wayOut := ""
	if !m.isRejectedBy(by) {
		wayOut = m.wayOutText()
	}

	return fmt.Sprintf(advice.OutdatedKeys, by, wayOut)
}

// presentReplacer returns a node that answers for the cluster which has replaced this one, or "". The node that has told of that cluster
// may have left it since. One that only votes counts only while a silent node may be its master.
func (m *Machine) presentReplacer() (found NodeID) {
	mayHaveMaster := len(m.SilentNodes()) > 0
	m.eachNode(func(node Node) bool { return m.isPresent(node.ID) && (node.Eligible || mayHaveMaster) }, func(id NodeID) {
		isMember := m.peers[id].cluster != 0 || id == m.Twin() && !m.peers[id].isUnproven
		if isMember && (found == "" || id == m.state.ReplacedBy) {
			found = id
		}
	})

	return found
}

func (m *Machine) replacedText() string {
	replacer, _ := m.config.node(cmp.Or(m.presentReplacer(), m.state.ReplacedBy))
	switch by := m.state.ReplacedBy; {
	case m.isPresent(replacer.ID) && !replacer.Eligible && m.peers[replacer.ID].cluster != 0:
		return fmt.Sprintf(advice.Refounded, "that master")
	case m.isPresent(by) && m.presentReplacer() == "":
		return fmt.Sprintf(advice.RefoundedAndLeft, by)
	case by == m.Twin() && m.peers[by].cluster == 0:
		return fmt.Sprintf(advice.RemovedByTwin, by, m.config.Self)
	default:
		return fmt.Sprintf(advice.Refounded, cmp.Or(m.presentReplacer(), by))
	}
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

	return fmt.Sprintf("this node is the only voter and waits up to %v for an answer from %s, in case another node has taken over%s",
		m.timeLeft(m.inquiryEnd()), joinNodes(awaited, ", "), m.wayOutText())
}
