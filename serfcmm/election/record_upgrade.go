package election

import "slices"

// Nodes of release 1 count votes by their own node table and know no records. While one of them is left,
// the table counts as version 0 of every term. Requests and replies then use version 1 of the message
// format. Once in a lease, the master also sends a renewal in version 2. When all listed nodes have
// answered it with the same table, the master writes the first record. It has one vote for each listed
// voter, so both have the same quorums.

// Versions of the message format.
const (
	Wire1 uint8 = 1 // release 1
	Wire2 uint8 = 2
)

// tableUpgrade is the master's state until all nodes are upgraded.
type tableUpgrade struct {
	askAt Instant
	round Round // of the newest renewal in version 2
}

// followsTable reports whether votes are counted by the node table.
func (m *Machine) followsTable() bool { return m.hasRecord() && m.state.Record.Version == 0 }

// votesOf returns the votes of an entry. By the node table, the master of two voters has two votes, so that
// it can continue alone.
func (m *Machine) votesOf(v Voter) int {
	isHoldingPair := m.followsTable() && m.config.TwoNodeHold && len(m.state.Record.Voters) == 2
	if isHoldingPair && m.isMaster() && v.Node == m.config.Self {
		return 2
	}

	return v.Votes
}

// byName returns the voters without their IDs, as in version 0.
func (r Record) byName() []Voter {
	voters := slices.Clone(r.Voters)
	for i, v := range voters {
		if v.Node != "" {
			voters[i].ID = 0
		}
	}

	return voters
}

// wire returns the version of this node's requests.
func (m *Machine) wire() uint8 {
	if m.followsTable() {
		return Wire1
	}

	return Wire2
}

// askForUpgrade sends a renewal in version 2 to all nodes. It is newer than the one in version 1 of the
// same step, so a node answers it in either order of arrival.
func (m *Machine) askForUpgrade() {
	if !m.followsTable() || m.now < m.upgrade.askAt {
		return
	}
	m.upgrade.askAt = m.now.Add(m.config.Lease)
	m.upgrade.round = m.sendRenewal(m.config.Lease, Wire2, anyNode)
}

// replaceTable writes the first record when all nodes have answered, unless the table has too many voters.
// The answers must be recent: with two voters and TwoNodeHold, the master has a lease without an end until then.
// It does not wait for removed nodes or silent ones without a vote. A voter that has lost its state gets an
// unused ID, so that the next changes replace it.
func (m *Machine) replaceTable() {
	hasAskedLately := m.upgrade.round != 0 && m.upgrade.askAt.Sub(m.now) >= m.config.Lease/2
	if !hasAskedLately || len(m.oldNodes()) > 0 || len(m.state.Record.Voters) > MaxVoters {
		return
	}
	voters := make([]Voter, len(m.state.Record.Voters))
	for i, v := range m.state.Record.Voters {
		voters[i] = Voter{ID: m.state.Voter, Node: v.Node, Votes: 1}
		if v.Node == m.config.Self {
			continue
		}
		if p := m.peers[v.Node]; p != nil && p.hasRecord && p.upgradeRound == m.upgrade.round {
			voters[i].ID = p.voter
		} else {
			voters[i].ID = VoterID(m.newCluster) + VoterID(i) + 1
		}
	}
	if m.state.Cluster == 0 {
		m.state.Cluster = m.newCluster
	}
	m.note(TopicVoters, "all nodes are upgraded and save a record of the voters: %v", m.state.Record)
	m.write(draft{voters: voters})
}

// oldNodes returns the nodes that have not answered in version 2 or have another table.
func (m *Machine) oldNodes() []NodeID {
	var missing []NodeID
	m.eachNode(anyNode, func(id NodeID) {
		p := m.peers[id]
		node, _ := m.config.node(id)
		gone := p.removed || !m.votesOrEligible(node) && !m.alive(id, 3*m.config.Lease)
		if !gone && (p.upgradeRound != m.upgrade.round || p.hash != m.config.Hash) {
			missing = append(missing, id)
		}
	})

	return missing
}

// dropOldWire drops a message of version 1, which a node with a record does not answer.
func (m *Machine) dropOldWire(message Message, sender *peer) {
	if sender.voter != 0 && m.now.Sub(sender.lastMessageAt) <= 2*m.config.Lease {
		m.stale++ // a late message of an upgraded node

		return
	}
	m.dropMessage(message, "the node runs release 1, which has no record of the voters: upgrade it")
}

// byTable adapts a message of version 1, whose sender counts votes by the node table.
func (m Message) byTable() Message {
	m.Voter, m.Cluster, m.Record, m.Votes = 0, 0, RecordNumber{}, nil
	m.Resignation = ResignsNot
	m.ViceBound, m.Echo, m.Features, m.Stamp, m.Committed, m.Caretaker = 0, 0, 0, Stamp{}, false, false
	m.PauseLeft, m.MasterIsOff = 0, false
	if m.Kind == KindRenew || m.Kind == KindPromise {
		m.Record.Term = m.Term
	}

	return m
}
