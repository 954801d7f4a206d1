package election

import (
	"errors"
	"fmt"
)

// These invariants concern masterships. Package sim checks those of several nodes after every event.
//
//	I1  at most one node acts as master at any time
//	I2  a term has one master, and the terms of masterships rise
//	I6  a node acts as master only while a quorum has promised to support no other node
//	I8  promise, vote and term are on disk before the message that depends on them

// Check returns an error that names every violated invariant, or nil.
//
//	term-order      the own term is not below the term of the record
//	lease-led       a master is the known one and has a lease for the term of its record
//	lease-order     a lease ends after its start
//	free-ballot     only a candidate has a ballot: no master, and no node that has no record or has left
//	vote-self       a candidate has voted for itself in its term
//	promise-disk    (I8) an unexpired promise is on disk, or in the next Persist
//	hold-disk       an unexpired promise is not longer than the saved one
//	restore-serves  a node is only restoring after its mastership and while services run
//	free-candidate  a candidate is not bound to another node by a promise
//	knows-term      the known master is that of the record's term
//	away-quiet      a node that has left is no master and knows none
//	record-valid    a record has 1 to MaxVoters different voters with 1 or 2 votes each, and belongs to a cluster
//	record-quorum   only a master that is a quorum by itself has a lease without an end
//	value-term      the term of the value is not above that of the record
//	caretaker-idle  a caretaker knows no master and names no vice
//	pause-counted   the count of a pause is that of the pause in the value
//	vice-stays      the vice is stable: selecting it again gives the same node
func (m *Machine) Check() error {
	var broken []error
	test := func(name string, holds bool) {
		if !holds {
			broken = append(broken, fmt.Errorf("invariant %s does not hold", name))
		}
	}
	m.checkRecord(test)
	m.checkPromise(test)
	b := m.ballot
	test("term-order", m.state.Term >= m.state.Record.Term || m.isMaster())
	test("lease-led", (m.isMaster() && !m.isCaretaker) == (m.masterID == m.config.Self) &&
		(!m.isMaster() || m.lease.Term == m.state.Record.Term && m.state.Master.is(m.me())))
	test("lease-order", !m.isMaster() || m.lease.Until > m.lease.From)
	test("free-ballot", b == nil || m.phase() == PhasePreVoting || m.phase() == PhaseCampaigning)
	test("vote-self", b == nil || b.isPreVote || m.state.Term == b.term && m.state.Vote.is(m.me()))
	test("restore-serves", !m.restoring || m.serving && !m.isMaster())
	test("knows-term", !m.knowsMaster() || m.masterID == m.state.Master.Node)
	test("away-quiet", !m.away || !m.isMaster() && !m.knowsMaster())
	test("value-term", m.state.Value.Term <= m.state.Record.Term)
	test("pause-counted", m.state.Pause.ID == m.clauses().Pause.ID)
	test("caretaker-idle", !m.isCaretaker || !m.knowsMaster() && m.vice == "" && !m.ceasing)
	test("vice-stays", !m.isMaster() || m.isCaretaker || m.demoteStarted || m.selectVice() == m.vice)

	return errors.Join(broken...)
}

func (m *Machine) checkRecord(test func(name string, holds bool)) {
	test("record-valid", m.state.Voter != 0 && (!m.hasRecord() || m.state.Cluster != 0 && m.state.Record.isValid()))
	test("record-quorum", !m.isMaster() || m.lease.Until != Forever || m.isQuorum(m.ownVotes()))
}

// checkPromise checks the invariants of the promise.
func (m *Machine) checkPromise(test func(string, bool)) {
	running := m.promise.to.Node != "" && m.promise.until > m.now
	test("promise-disk", !running || m.state.Promised == m.promise.to && m.state.PromisedTerm == m.promise.term)
	test("hold-disk", !running || m.state.PromiseLength == Endless ||
		m.promise.until != Forever && m.promise.until.Sub(m.now) <= m.state.PromiseLength)
	test("free-candidate", m.ballot == nil || m.isUnpromised())
}
