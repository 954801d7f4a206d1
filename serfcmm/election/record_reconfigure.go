package election

import "slices"

// The master changes the record one vote at a time, and only after a quorum has saved the current record and value.
// Safety depends only on that, not on the wanted votes. The master wants one vote for each voter, and a
// second for itself while the sum is even. Then it can continue when half of the others are lost. It takes
// its second vote first and gives it back last:
//
//	one becomes three  n1, n1:2, n1:2 n2, n1:2 n2 n3, n1 n2 n3

// updateRecord makes the next change towards the wanted record.
func (m *Machine) updateRecord() {
	isOnDisk := m.isRecordSaved() && !m.hasDraft() && !m.isFailing // else a restart could make another change under the same number
	if !isOnDisk || m.ceasing || m.now < m.restartUntil {
		return
	}
	next := nextVoters(m.state.Record.Voters, m.state.Voter, m.wishes())
	if slices.Equal(next, m.state.Record.Voters) || len(next) > MaxVoters || !m.isStoredByQuorum() {
		return
	}
	isResized := len(next) != len(m.state.Record.Voters)
	if isResized && m.successor().Node != "" { // rule 6: maintainRight ends its right first
		return
	}
	if m.awaitsNextRight() {
		return
	}
	if m.IsPaused() && m.shortenLease() != nil { // rule 24: the next process would keep a long lease that rests on the old voters
		return
	}
	if isResized {
		m.note(TopicVoters, "voters of record %d.%d: %v", m.state.Record.Term, m.state.Record.Version+1, Record{Voters: next})
	}
	m.write(draft{voters: next})
}

func (m *Machine) isStoredByQuorum() bool {
	return m.isQuorum(m.sumVotes(m.hasStored)) && m.isQuorum(m.sumVotes(m.hasValue))
}

// hasStored reports whether the node has recently made a promise with the current record on its disk.
func (m *Machine) hasStored(id NodeID) bool {
	return m.isAnswering(id) && m.answers[id].stored == m.state.Record.RecordNumber
}

// isAnswering reports whether the node has recently made a promise, for no less than the configured lease.
func (m *Machine) isAnswering(id NodeID) bool {
	answer, there := m.answers[id]

	return there && m.now.Sub(answer.from) <= 3*m.config.RenewEvery &&
		answer.until.Sub(answer.from) >= m.config.masterLease(m.config.Lease)
}

// wish says whether the master wants a voter and whether that voter answers.
type wish struct {
	Voter

	wanted, answers bool
}

// wishes returns the voters of the record, then the nodes that could become voters.
func (m *Machine) wishes() []wish {
	wishes := m.wishList[:0]
	for _, v := range m.state.Record.Voters {
		node, listed := m.config.node(v.Node)
		p := m.peers[v.Node]
		isUnlisted := !listed && !m.isNobody(v) && !slices.Contains(m.removedUnlisted, v.Node)
		w := wish{Voter: v, wanted: isUnlisted || node.Vote, answers: v.ID == m.state.Voter || m.isAnswering(v.Node)}
		if p != nil {
			replaced := p.voter != 0 && p.voter != v.ID // the node has a new state file
			isGone := replaced || p.removed || p.isOff
			mustReturnVote := p.leaving && !m.isElectorate(m.mayStay) // else the nodes that stay could elect no master
			w.wanted = w.wanted && !isGone && !mustReturnVote
			w.answers = w.answers && !replaced
		}
		wishes = append(wishes, w)
	}
	for _, node := range m.config.Nodes {
		p := m.peers[node.ID]
		me := node.ID == m.config.Self
		switch {
		case me && !m.isVoter(): // the master may need a vote to change those of the others
			wishes = append(wishes, wish{ID: m.state.Voter, Node: node.ID, wanted: node.Vote, answers: true})
		case !node.Vote || len(wishes) >= MaxVoters:
		case me || !m.mayGetVote(p):
		case p.voter != 0 && m.state.Record.find(Identity{node.ID, p.voter}) < 0 && m.isAnswering(node.ID):
			wishes = append(wishes, wish{ID: p.voter, Node: node.ID, wanted: true, answers: true})
		}
	}
	m.wishList = wishes

	return wishes
}

// mayGetVote reports whether a vote for the node would count towards a quorum for long. Otherwise it would only raise the quorum.
func (m *Machine) mayGetVote(p *peer) bool {
	return !p.leaving && !p.removed && !m.isOutdated(p)
}

// isNobody reports whether the voter belongs to no listed node, because its state file was replaced under
// an earlier master. All nodes must have reported their voter.
func (m *Machine) isNobody(v Voter) bool {
	return v.Node == "" && !slices.ContainsFunc(m.config.Nodes, func(node Node) bool {
		return node.ID != m.config.Self && m.peers[node.ID].voter == 0
	})
}

// stays reports whether the node answers and is not about to leave.
func (m *Machine) stays(id NodeID) bool { return m.isAnswering(id) && !m.peers[id].leaving }

// mayStay is stays, except that a new master gives each voter the time for its first answer. Otherwise the last master would lose its
// vote for a whole reboot because a witness is slow, and the loss of the new master would leave no quorum.
func (m *Machine) mayStay(id NodeID) bool {
	return m.stays(id) || !m.peers[id].leaving && m.now < m.since.Add(m.config.CeaseAfter)
}

// mayLeave reports whether a node that is about to leave may do so. The remaining nodes must be able to
// elect a master.
func (m *Machine) mayLeave(id NodeID) bool {
	if !m.peers[id].leaving {
		return false
	}

	return m.isElectorate(m.stays) && m.isQuorum(m.sumVotes(m.hasStored))
}

// nextVoters returns the voters after the next change, or the current ones if none is possible. The goal is
// one vote for each wanted voter. After every change, the answering voters must be a quorum.
func nextVoters(now []Voter, master VoterID, wishes []wish) []Voter {
	mine := slices.IndexFunc(wishes, func(w wish) bool { return w.ID == master })
	goal := wantedVotes(wishes, mine)
	if wishes[mine].Votes < goal[mine] {
		return withVotes(wishes, mine, 1)
	}
	for _, by := range []int{-1, 1} { // remove votes first
		for i, w := range wishes {
			if (goal[i]-w.Votes)*by <= 0 {
				continue
			}
			if next := withVotes(wishes, i, by); answersAreQuorum(next, wishes) {
				return next
			}
		}
	}

	return now
}

// wantedVotes returns one vote for each wanted voter. The master has two while the sum is even or the votes of
// others must change.
func wantedVotes(wishes []wish, mine int) []int {
	goal := make([]int, len(wishes))
	sum := 0
	change := false
	for i, w := range wishes {
		if w.wanted {
			goal[i] = 1
			sum++
		}
		change = change || i != mine && w.Votes != goal[i]
	}
	switch {
	case change:
		goal[mine] = 2
	case sum%2 == 0:
		goal[mine]++
	}

	return goal
}

// withVotes returns the voters after a change of one voter's votes.
func withVotes(wishes []wish, i, by int) []Voter {
	var next []Voter
	for j, w := range wishes {
		if j == i {
			w.Votes += by
		}
		if w.Votes > 0 {
			next = append(next, w.Voter)
		}
	}

	return next
}

func answersAreQuorum(voters []Voter, wishes []wish) bool {
	sum := 0
	all := 0
	for _, v := range voters {
		all += v.Votes
		if slices.ContainsFunc(wishes, func(w wish) bool { return w.ID == v.ID && w.answers }) {
			sum += v.Votes
		}
	}

	return 2*sum > all
}

// removeVoters removes the votes of nodes that are no longer members. The master gives them no vote until
// they have a new state file.
func (m *Machine) removeVoters(nodes []NodeID) error {
	const operation = "remove voters"
	if !m.isMaster() {
		return requestError(operation, ErrNotMaster, "run the command on the master")
	}
	for _, id := range nodes {
		isVoter := slices.ContainsFunc(m.state.Record.Voters, func(v Voter) bool { return v.Node == id })
		isOtherVoter := isVoter && id != m.config.Self && id != ""
		if m.peers[id] == nil && !isOtherVoter {
			return requestError(operation, ErrUnknownNode, "%q is not another node of the cluster", id)
		}
	}
	for _, id := range nodes {
		if p := m.peers[id]; p != nil {
			p.removed = true
		} else if !slices.Contains(m.removedUnlisted, id) {
			m.removedUnlisted = append(slices.Clip(m.removedUnlisted), id)
		}
	}

	return nil
}
