package election

import (
	"strings"
)

// founding is the state of a node without a record.
type founding struct {
	// probeAt is the time of the next probe, probedAt that of the last one.
	probeAt, probedAt Instant
	// newCluster is the identity of the cluster that this node would found.
	newCluster ClusterID
	// mustRelease reports that the saved state contains a mastership or candidacy of this node that has ended.
	mustRelease bool
}

// foundCluster founds a cluster with this node as its only voter. All listed nodes must have reported to
// this process that they know no term and have the same table. Otherwise a node with a replaced disk could
// found a second cluster.
func (m *Machine) foundCluster() {
	if !m.isFounder() || len(m.missingFounders()) > 0 {
		return
	}
	if m.state.Term > 0 && len(m.config.Nodes) > 1 {
		return // its state file comes from a cluster
	}
	if m.absence.AwaitsRemoved() {
		return // as a new voter, it can follow a removed node that has taken over
	}
	m.found("all nodes have answered, and none has seen a master", m.state.Term)
}

// isFounder reports whether this node founds the cluster if there is none.
func (m *Machine) isFounder() bool {
	return m.phase() == PhaseForming && m.config.founder() == m.config.Self
}

// missingFounders returns the nodes whose report is missing. A node without a vote in the table may have one in a record,
// and may even be the master by an older table, so all nodes count.
func (m *Machine) missingFounders() []string {
	var missing []string
	m.eachNode(anyNode, func(id NodeID) {
		p := m.peers[id]
		knowsCluster := p.hasRecord || p.term > 0 // a founding would make a second one
		if !m.hasReported(id) || knowsCluster || p.hash != m.config.Hash {
			missing = append(missing, string(id))
		}
	})

	return missing
}

// found creates a record with this node as its only voter.
func (m *Machine) found(why string, term Term) {
	if m.state.Cluster == 0 {
		m.state.Cluster = m.newCluster
	}
	m.state.Record = Record{
		RecordNumber: RecordNumber{Term: term, Version: 1},
		Voters:       []Voter{{ID: m.state.Voter, Node: m.config.Self, Votes: 1}},
	}
	m.state.Term, m.state.Vote, m.state.Master = max(m.state.Term, term), Identity{}, Identity{}
	m.freeSince, m.dirty = m.now, true
	m.absence.Found()
	m.saveMarks()
	m.note(TopicVoters, "this node founds a cluster: %s", why)
}

// becomeSoleVoter founds the cluster again, because no other node is or becomes master.
func (m *Machine) becomeSoleVoter(why string, term Term) {
	m.forgetPromise()
	m.found(why, term)
	m.vacancy.allowCampaign(m.now.Add(m.config.Lease))
	m.eachNode(anyNode, func(id NodeID) { m.raiseViceBound(m.peers[id].viceBound) }) // no vote reports it
	m.forgetMaster("founded again")
	m.resetBackoff()
}

// forgetCluster makes this node a new voter, which may join another cluster.
func (m *Machine) forgetCluster(voter VoterID, cluster ClusterID) error {
	const operation = "forget the cluster"
	switch {
	case m.isMaster() || m.serving:
		return requestError(operation, ErrServing, "this node is the master")
	case m.knowsMaster():
		return requestError(operation, ErrNotNeeded, "it follows %s", m.masterID)
	}
	m.absence.Forget()
	m.becomeNewVoter(voter, cluster, "this node has forgotten its cluster")
	m.note(TopicVoters, "this node has forgotten its cluster and waits for a master of the node table")

	return nil
}

// becomeNewVoter discards the state of a node that is not master.
func (m *Machine) becomeNewVoter(voter VoterID, cluster ClusterID, why string) {
	m.abandonBallot(why)
	m.state = State{Voter: voter}
	m.promise, m.newCluster, m.released, m.held = promise{}, cluster, 0, nil
	m.forgetRegister()
	m.forgetRetirements()
	m.repeatReports()
	m.dirty = true
	m.forgetMaster(why)
}

// hasReported reports whether the node has recently answered a probe of this process.
func (m *Machine) hasReported(id NodeID) bool {
	p := m.peers[id]

	return p != nil && p.reportedAt != 0 && m.now.Sub(p.reportedAt) <= 2*m.probeEvery()
}

// repeatReports discards the reports that were for the previous voter or node table.
func (m *Machine) repeatReports() {
	for _, p := range m.peers {
		p.reportedAt, p.askedAt = 0, 0
	}
	m.firstRound = m.round
	if !m.hasRecord() {
		m.probeAt = m.now
	}
}

func joinNodes(ids []NodeID, separator string) string {
	text := make([]string, len(ids))
	for i, id := range ids {
		text[i] = string(id)
	}

	return strings.Join(text, separator)
}

// releaseOldTerms releases the terms of this node from before a boot, because none of its old services runs
// any more.
func (m *Machine) releaseOldTerms() {
	m.mustRelease = false
	m.sendReleases(anyNode)
	m.endOwnPromise()
}

// sendReleases releases the terms in which this node was master or candidate. It never acts in them again.
func (m *Machine) sendReleases(passes func(Node) bool) {
	if m.isMaster() || m.serving || m.phase() == PhaseCampaigning {
		return
	}
	if led := m.state.Record.Term; led > 0 && m.state.Master.is(m.me()) {
		successor := NodeID("")
		if led == m.released {
			successor = m.handoverTarget
		}
		m.sendRelease(led, successor, passes)
	}
	if m.state.Vote.is(m.me()) && m.state.Term != m.state.Record.Term {
		m.sendRelease(m.state.Term, "", passes)
	}
}

// sendRelease releases one term. The successor may be empty.
func (m *Machine) sendRelease(term Term, successor NodeID, passes func(Node) bool) {
	m.eachNode(passes, func(id NodeID) {
		m.send(Message{Kind: KindRelease, To: id, Term: term, Target: successor, Master: m.config.Self})
	})
}
