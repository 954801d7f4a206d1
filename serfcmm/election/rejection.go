package election

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/advice"
)

// A listed node that runs and does not admit this one may belong to a cluster that has continued without it. So a node that has known no
// master since its boot neither votes nor is a candidate while such a node may have a newer record, however many votes it could get.
//
// A node with other keys states only the number of its record, and nothing authenticates that. It can keep this node waiting, and changes
// no record. It ends a mastership only if this process has never heard that node, so that the election has merely come before the answer.

// noteRejection applies the answer of a node that does not admit this one.
func (m *Machine) noteRejection(ev Rejected) {
	p := m.peers[ev.By]
	if p == nil || !m.hasRecord() || m.away {
		return
	}
	if !ev.HasOtherKeys {
		m.takeRejectersRecord(ev)
		m.noteRemoval(ev)
	}
	p.rejectsUntil = 0
	knowsBetter := m.isMaster() || m.isInformed && m.hasOtherVoters() // else one node with wrong keys could stop a sound cluster
	if m.isStray(ev) || knowsBetter && !m.isLateNotice(ev) {
		return
	}
	if m.isMaster() {
		m.loseMastership(string(ev.By) + " has other keys, and reports that term " + termText(ev.Record.Term) + " has begun")
	}
	m.abandonBallot(string(ev.By) + " rejects this node")
	p.rejectsUntil = m.now.Add(max(bootTimeout, inquiryLeases*m.config.Lease))
	if ev.HasOtherKeys && m.hasContinued(ev) && m.state.OutdatedBy == "" {
		m.state.OutdatedBy, m.dirty = ev.By, true
		m.note(TopicVoters, "%s", m.rejectionText())
	}
}

// isLateNotice reports whether a node that has been silent since the start of this process states a later term of this cluster.
func (m *Machine) isLateNotice(ev Rejected) bool {
	couldNotTell := ev.HasOtherKeys && m.peers[ev.By].lastMessageAt == 0
	hasLaterTerm := ev.Cluster == m.state.Cluster && ev.Record.Term > m.state.Record.Term

	return couldNotTell && hasLaterTerm && !m.hasOtherMaster()
}

// takeRejectersRecord applies what a node with a common key has told.
func (m *Machine) takeRejectersRecord(ev Rejected) {
	told := Message{From: ev.By, Refusal: RefusalRecord, Cluster: ev.Cluster, Record: ev.Record, Votes: ev.Votes}
	switch {
	case ev.Cluster != m.state.Cluster:
		m.noteOtherCluster(ev.By, ev.Record)
	case ev.Record.Version > 0 && m.hasNewerRecord(told) && !m.hasOtherMaster():
		if m.isMaster() {
			m.loseMastership(string(ev.By) + " reports that term " + termText(ev.Record.Term) + " has begun")
		}
		m.abandonBallot(string(ev.By) + " has a newer record of the voters")
		m.storeRecord(told, Identity{})
		m.note(TopicVoters, "%s no longer lists this node; voters of record %v: %v", ev.By, ev.Record, m.state.Record)
	}
}

// hasContinued reports whether the rejecting node has a newer record of this cluster, or belongs to one that has replaced it.
func (m *Machine) hasContinued(ev Rejected) bool {
	if ev.Cluster != m.state.Cluster {
		return m.isFoundedLater(ev.Record)
	}

	return ev.Record.Compare(m.state.Record.RecordNumber) > 0
}

// isStray reports whether the rejecting node has shown that it knows no more than this one, so that it counts as silent. An unrelated
// cluster at a listed address may have been set up in place of this one. It takes a second voter to outweigh that.
func (m *Machine) isStray(ev Rejected) bool {
	knowsNoMore := ev.Record.Version > 0 && !m.hasContinued(ev)
	mayReplaceThisCluster := ev.Cluster != m.state.Cluster && !m.hasOtherVoters()

	return ev.HasNoRecord || knowsNoMore && !mayReplaceThisCluster
}

// rejecter returns a node for whose rejection this one waits, or "".
func (m *Machine) rejecter() NodeID {
	if m.peers[m.state.OutdatedBy] != nil {
		return m.state.OutdatedBy
	}
	if m.knowsMaster() {
		return ""
	}
	for _, node := range m.config.Nodes {
		if m.isRejectedBy(node.ID) {
			return node.ID
		}
	}

	return ""
}

// isRejectedBy reports whether a node has rejected this one so recently that it probably still runs.
func (m *Machine) isRejectedBy(id NodeID) bool {
	p := m.peers[id]

	return p != nil && m.now < p.rejectsUntil
}

// rejectionEnd returns the time until which this node waits because of a rejection, or 0 if it does not.
func (m *Machine) rejectionEnd() Instant {
	switch by := m.rejecter(); by {
	case "":
		return 0
	case m.state.OutdatedBy:
		return Forever
	default:
		return m.peers[by].rejectsUntil
	}
}

// endRejection ends the wait for a node that has answered a probe without a newer record.
func (m *Machine) endRejection(by NodeID) {
	m.peers[by].rejectsUntil = 0
	if m.state.OutdatedBy == by {
		m.state.OutdatedBy, m.dirty = "", true
	}
}

// endRejections ends all those waits, because this node knows a master or an operator has made it the only voter.
func (m *Machine) endRejections() {
	if m.state.OutdatedBy != "" {
		m.state.OutdatedBy, m.dirty = "", true
	}
	for by := m.rejecter(); by != ""; by = m.rejecter() {
		m.endRejection(by)
	}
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
