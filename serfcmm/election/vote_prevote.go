package election

import "slices"

// preVoted is the last pre-vote that this node has granted. It is reserved for a time, so that two candidates do not split the
// votes. Safety does not depend on it.
type preVoted struct {
	to    NodeID
	until Instant
	// isNewer reports that the candidate had a newer record or value than this node.
	isNewer bool
	// isContested reports that a rival was refused because of it.
	isContested bool
	// changes counts how often the pre-vote has gone to another candidate, or to the same one again although it was contested, since the
	// last vote or renewal.
	changes int
}

// maxPreVoteChanges is the number of changes after which the candidates evidently split the pre-votes.
const maxPreVoteChanges = 3

// handlePreVote answers whether this node would vote for the sender. It does not change the state on disk.
func (m *Machine) handlePreVote(message Message) {
	refusal, left := m.checkVote(message)
	if b := m.ballot; b != nil {
		b.hasRival = true
	}
	if refusal == RefusalNone && m.isPreVoting() && m.precedes(m.ballot, message) {
		refusal = RefusalPromised
		left = m.config.Stagger // this node is a preferred candidate itself
	}
	if refusal == RefusalNone && m.isReservedAgainst(message) {
		refusal = RefusalPromised
		left = m.preVoted.until.Sub(m.now)
		m.preVoted.isContested = true
	}
	if refusal == RefusalNone {
		m.reservePreVote(message)
		m.awaitSaveOf(message.sender())
	}
	m.reply(message, KindPreVoteReply, refusal, left)
}

func (m *Machine) reservePreVote(preVote Message) {
	last := &m.preVoted
	if last.to != preVote.From || last.isContested {
		last.changes++
	}
	last.isContested = false
	last.to = preVote.From
	last.until = m.now.Add(m.config.Stagger)
	last.isNewer = m.hasNewerState(preVote)
}

// isReservedAgainst reports whether another candidate has this node's pre-vote. Candidates can split the pre-votes again and
// again. The voters then apply an order that is the same on all of them: a newer state first, then the node table.
func (m *Machine) isReservedAgainst(preVote Message) bool {
	last := &m.preVoted
	switch {
	case last.to == preVote.From || m.now >= last.until:
		return false
	case last.changes < maxPreVoteChanges:
		return true
	case last.isNewer != m.hasNewerState(preVote):
		return last.isNewer
	}

	return m.position(last.to) < m.position(preVote.From)
}

// hasNewerState reports whether the sender has a newer record or value than this node.
func (m *Machine) hasNewerState(message Message) bool {
	return message.Record.Compare(m.state.Record.RecordNumber) > 0 || message.Stamp.Compare(m.state.Value.Stamp) > 0
}

// position returns the index of a node in the table, or -1.
func (m *Machine) position(id NodeID) int {
	return slices.IndexFunc(m.config.Nodes, func(node Node) bool { return node.ID == id })
}

// awaitSaveOf keeps the pre-vote for a candidate without a vote while that saves its term, which may take as long as a save of this
// node. A candidate with a vote refuses the pre-votes of its rivals meanwhile, but rivals do not need one without.
func (m *Machine) awaitSaveOf(candidate Identity) {
	if m.saveTime > m.config.Stagger/2 && m.state.Record.find(candidate) < 0 {
		m.preVoted.until = m.preVoted.until.Add(min(m.saveTime, m.config.CeaseAfter))
		m.waitUntil = max(m.waitUntil, m.preVoted.until)
	}
}

// mayHaveRival reports whether another node may have asked for pre-votes during this node's ballot. Only voters learn of that.
func (m *Machine) mayHaveRival() bool { return m.ballot.hasRival || m.state.Record.find(m.me()) < 0 }

// precedes reports whether this node's ballot goes before that of another candidate.
func (m *Machine) precedes(b *ballot, preVote Message) bool {
	switch {
	case b.answers[preVote.From].refusal == RefusalRecord, m.hasNewerState(preVote):
		return false
	case b.isCaretaker != preVote.Caretaker:
		return preVote.Caretaker
	case m.readiness.Faults != preVote.Readiness.Faults:
		return m.readiness.Faults < preVote.Readiness.Faults
	}

	return m.rank() < m.rankOf(preVote.From)
}
