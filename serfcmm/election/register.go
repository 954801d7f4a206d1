package election

import (
	"cmp"
	"slices"
	"time"
)

// The register is a replicated log of length one. Its rules are in docs/internals/state.md:
//
//   - Only the master writes, by compare-and-swap, one value at a time, and announces it only after it has saved it.
//   - A value is committed when a quorum has saved it with the master's term in its stamp.
//   - A voter refuses a candidate whose stamp is older than its own. The candidate then fetches the value.
//   - A new master gives its value its own term, which buries every write that it has not inherited.
//   - The record changes only after a quorum of it has saved the value, so the next record inherits what is committed.

// register is the state of this node's copy, beside State.Value.
type register struct {
	// committed is the newest write that is known to be committed. reported is that of the last ValueCommitted.
	committed, reported Stamp
	// confirmed is the stamp that this node, as the writer, has seen on a quorum.
	confirmed Stamp
	draft     draft
	// fetchUntil ends the wait for a FetchValue. nextSource has announced nextStamp meanwhile.
	fetchUntil Instant
	nextSource NodeID
	nextStamp  Stamp
}

// draft is a change of the record or of the value that the writer is saving. No other node learns of it before that, because a
// restarted master could otherwise make a different change under the same number. At most one of the fields is set.
type draft struct {
	voters []Voter
	value  Value
}

func (d draft) isSet() bool { return d.voters != nil || d.value.Serial != 0 }

// withDraft returns a copy of the state after the draft.
func (m *Machine) withDraft() State {
	next := m.state.clone()
	switch {
	case m.register.draft.voters != nil:
		next.Record.Version++
		next.Record.Voters = slices.Clone(m.register.draft.voters)
	case m.register.draft.value.Serial != 0:
		next.Value = m.register.draft.value
		next.Value.Term = next.Record.Term
	}

	return next
}

// write begins a change.
func (m *Machine) write(change draft) {
	m.register.draft = change
	m.dirty = true
}

// activateDraft makes the change visible. The lease then rests on the new record alone.
func (m *Machine) activateDraft() {
	before := m.state
	lease := m.lease
	changesVoters := m.register.draft.voters != nil
	m.state = m.withDraft()
	m.register.draft = draft{}
	m.startPause(MaxPause)
	if changesVoters {
		m.lease = m.promisedLease()
	}
	if changesVoters && m.now >= m.ceaseAt() { // the answers of the new quorum are too old
		m.state = before
		m.lease = lease
		m.dirty = true

		return
	}
	if m.isMaster() {
		m.renewNow()
	}
}

// isDraftSaved reports whether the disk holds the draft, and no save in progress replaces it.
func (m *Machine) isDraftSaved() bool {
	next := m.withDraft()
	has := func(s *State) bool {
		return s.Value.Stamp == next.Value.Stamp && s.Record.RecordNumber == next.Record.RecordNumber &&
			slices.Equal(s.Record.shares(), next.Record.shares())
	}

	return !m.isFailing && m.survivesRestart(has)
}

// dropDraft gives up a change that no other node knows.
func (m *Machine) dropDraft() {
	m.dirty = m.dirty || m.hasDraft()
	m.register.draft = draft{}
}

// hasDraft reports whether this node is saving a change that no other node knows yet.
func (m *Machine) hasDraft() bool { return m.register.draft.isSet() }

// forgetRegister discards what this node knows about the values of its former cluster.
func (m *Machine) forgetRegister() { m.register = register{} }

// isWriter reports whether this node may write.
func (m *Machine) isWriter() bool { return m.isMaster() && !m.demoteStarted || m.writesAlone() }

// writesAlone reports whether this node needs no election to write: it is the whole cluster, and no other node has written in the
// term of its record.
func (m *Machine) writesAlone() bool {
	ownsTerm := m.state.Record.Term == 0 || m.state.Master.is(m.me()) // else two values could get one stamp

	return m.isAlone() && m.hasRecord() && ownsTerm
}

// maintainRegister activates a saved draft, commits, fetches and reports.
func (m *Machine) maintainRegister() {
	if !m.isWriter() {
		m.dropDraft()
	}
	if m.hasDraft() && m.isDraftSaved() {
		m.activateDraft()
	}
	stamp := m.state.Value.Stamp
	if stamp != m.register.confirmed && m.isWriter() && m.isValueOnQuorum() {
		m.register.confirmed = stamp
		if !m.isCommitted() && m.isMaster() {
			m.sendUpdate()
		}
		m.register.committed = stamp
	}
	if m.isCommitted() && !m.register.reported.IsSameWrite(stamp) {
		m.register.reported = stamp
		m.emit(ValueCommitted{Value: m.state.Value})
	}
}

// isValueOnQuorum reports whether every later master will have the writer's value. The last one of a pair has only its memory.
func (m *Machine) isValueOnQuorum() bool {
	isOwnSaved := m.isRecordSaved() || m.leadsUnsaved()

	return isOwnSaved && m.isQuorum(m.sumVotes(m.hasValue)) && m.successorHasValue()
}

// hasValue reports whether the node has made a promise with the master's value on its disk. A master without a value cannot
// replace one that an earlier master has left uncommitted.
func (m *Machine) hasValue(id NodeID) bool {
	return m.state.Value.Serial == 0 || m.answers[id].stamp == m.state.Value.Stamp
}

// isCommitted reports whether this node has a value, and knows that it is committed.
func (m *Machine) isCommitted() bool { return m.isKnownCommitted(m.state.Value.Stamp) }

func (m *Machine) isKnownCommitted(stamp Stamp) bool {
	return stamp.Serial != 0 && m.register.committed.IsSameWrite(stamp)
}

// Value returns the newest value that this node has. It may be outdated, and it may never be committed.
func (m *Machine) Value() Value { return m.state.Value }

// IsCurrent reports whether this node's value is the newest one that it has heard of, and is committed or absent.
func (m *Machine) IsCurrent() bool {
	if p := m.peers[m.masterID]; p != nil && p.stamp.Compare(m.state.Value.Stamp) > 0 {
		return false
	}

	return m.state.Value.Serial == 0 || m.isCommitted()
}

// Read returns the newest committed value, as of the last step. That is the zero value before the first write. Only the master or a
// caretaker can tell; its errors are ErrNotMaster, ErrUnsaved, ErrPending, *SuccessorError and *OldNodesError.
func (m *Machine) Read() (Value, error) {
	const operation = "read the cluster state"
	switch value := m.state.Value; {
	case !m.isWriter():
		return Value{}, requestError(operation, ErrNotMaster, "ask the master")
	case value.Serial == 0:
		if old := m.nodesWithoutRegister(false); len(old) > 0 {
			return Value{}, &OldNodesError{Nodes: old}
		}
	case value.Stamp != m.register.confirmed && m.isFailing:
		return Value{}, requestError(operation, ErrUnsaved, "on %s", m.config.Self)
	case value.Stamp != m.register.confirmed:
		return Value{}, cmp.Or(m.awaitSuccessor(operation), requestError(operation, ErrPending, "version %d", value.Serial))
	}

	return m.state.Value, nil
}

// propose replaces the value if it still is that of base.
func (m *Machine) propose(base Stamp, data string) error {
	const operation = "change the cluster state"
	current, err := m.Read()
	switch {
	case err != nil:
		return err
	case len(data) > MaxValue:
		return requestError(operation, ErrTooLarge, "%d bytes, limit %d", len(data), MaxValue)
	case !current.IsSameWrite(base):
		return requestError(operation, ErrConflict, "the change is for version %d, the cluster has version %d", base.Serial, current.Serial)
	case m.isFailing:
		return requestError(operation, ErrUnsaved, "on %s", m.config.Self)
	case m.hasDraft() || m.ceasing:
		return requestError(operation, ErrPending, "version %d", current.Serial+1)
	}
	next := Value{Serial: current.Serial + 1, Digest: DigestOf(data), Data: data}
	if err := m.checkSuccessorOf(operation, next); err != nil {
		return err
	}
	if err := m.prepareProposal(next); err != nil {
		return err
	}
	m.write(draft{value: next})

	return nil
}

// nodesWithoutRegister returns the nodes that keep the master from writing the first value: voters that have not stated that they
// store one, and other nodes that have stated that they do not. With all, it also returns the silent nodes that may get a vote or a role.
func (m *Machine) nodesWithoutRegister(all bool) []NodeID {
	var old []NodeID
	m.eachNode(anyNode, func(id NodeID) {
		p := m.peers[id]
		node, _ := m.config.node(id)
		isVoter := slices.ContainsFunc(m.state.Record.Voters, func(v Voter) bool { return v.Node == id })
		mayBeOld := p.features == 0 && !p.removed // rule 1
		isKnown := isVoter || p.lastMessageAt != 0
		matters := isKnown || all && m.votesOrEligible(node)
		if mayBeOld && matters {
			old = append(old, id)
		}
	})

	return old
}

// isOutdated reports whether the node runs a release that cannot store the value, so that it must get no vote and no role.
func (m *Machine) isOutdated(p *peer) bool {
	return m.state.Value.Serial != 0 && p.lastMessageAt != 0 && p.features == 0
}

// noteStamp applies what a message says about the value of its sender. Any node of the cluster may deliver a newer one.
func (m *Machine) noteStamp(message Message) {
	if message.Cluster != m.state.Cluster {
		return
	}
	if message.Committed && message.Stamp.Compare(m.register.committed) > 0 {
		m.register.committed = message.Stamp
	}
	switch {
	case !m.mayAdopt(message.Stamp):
	case message.Stamp.IsSameWrite(m.state.Value.Stamp):
		m.state.Value.Stamp = message.Stamp
		m.dirty = true
	case m.now >= m.register.fetchUntil:
		m.fetch(message.From)
	case message.Stamp.Compare(m.register.nextStamp) > 0:
		m.register.nextSource = message.From
		m.register.nextStamp = message.Stamp
	}
}

// mayAdopt reports whether a value with the stamp would replace that of this node. The record comes first, so that this node is
// never elected in a term below that of its value.
func (m *Machine) mayAdopt(stamp Stamp) bool {
	isNewer := stamp.Serial != 0 && stamp.Compare(m.state.Value.Stamp) > 0
	hasItsRecord := stamp.Term <= m.state.Record.Term && m.hasRecord()

	return isNewer && hasItsRecord && !m.isMaster()
}

func (m *Machine) fetch(from NodeID) {
	m.register.fetchUntil = m.now.Add(m.fetchTimeout())
	m.register.nextSource = ""
	m.register.nextStamp = Stamp{}
	m.emit(FetchValue{From: from})
}

// fetchTimeout is the time after which this node asks again, or another node.
func (m *Machine) fetchTimeout() time.Duration { return m.config.Lease / 4 }

// fetched stores a value of another node.
func (m *Machine) fetched(ev ValueFetched) {
	isDamaged := !m.decoded.isSealed && !ev.Value.isValid()
	if m.away || ev.Cluster != m.state.Cluster || isDamaged {
		return
	}
	m.register.fetchUntil = 0
	if m.mayAdopt(ev.Value.Stamp) {
		if b := m.ballot; b != nil && !b.isPreVote {
			m.abandonBallot("another node has a newer cluster state") // a master must have its value on disk
		}
		m.state.Value = ev.Value
		m.dirty = true
		m.startPause(ev.PauseLeft)
		m.reportValue()
		m.reportOvertaken()
	}
	if m.mayAdopt(m.register.nextStamp) && m.peers[m.register.nextSource] != nil {
		m.fetch(m.register.nextSource)
	}
}

// reportOvertaken reports a fetched value whose master has already committed a later one, and so this one before. A node whose transfers
// take longer than the time between two writes never has the newest value, and would otherwise act on none.
func (m *Machine) reportOvertaken() {
	if stamp := m.state.Value.Stamp; stamp.Term == m.register.committed.Term && stamp.Serial < m.register.committed.Serial {
		m.register.reported = stamp
		m.emit(ValueCommitted{Value: m.state.Value})
	}
}

// reportValue answers the master's last renewal again, so that the commit does not wait for the next one.
func (m *Machine) reportValue() {
	p := m.promise
	isToMaster := p.term == m.state.Record.Term && p.to.Node == m.state.Master.Node && !p.to.is(m.me())
	if isToMaster && p.round != 0 && m.openRenewal.from == "" {
		m.openRenewal = request{from: p.to.Node, term: p.term, round: p.round}
	}
}
