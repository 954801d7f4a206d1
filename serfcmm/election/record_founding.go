package election

import (
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/absence"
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
		Term: term, Version: 1,
		Voters: []Voter{{ID: m.state.Voter, Node: m.config.Self, Votes: 1}},
	}
	m.state.Term = max(m.state.Term, term)
	m.state.Vote = Identity{}
	m.state.Master = Identity{}
	m.freeSince = m.now
	m.dirty = true
	m.eachNode(anyNode, func(id NodeID) { m.raiseViceBound(m.peers[id].viceBound) }) // no vote reports it
	m.absence.Found()
	m.saveMarks()
	m.note(TopicVoters, "this node founds a cluster: %s", why)
}

// becomeSoleVoter founds the cluster again, because no other node is or becomes master.
func (m *Machine) becomeSoleVoter(why string, term Term) {
	m.forgetPromise()
	m.found(why, term)
	m.vacancy.allowCampaign(m.now.Add(m.config.Lease))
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
	m.promise = promise{}
	m.newCluster = cluster
	m.released = 0
	m.held = nil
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
		p.reportedAt = 0
		p.askedAt = 0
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

// A node that founds the cluster again does not know the terms of the nodes that are off, which may have done the same. The wall
// clock orders these leaps. Nothing else depends on it: with any clock the term rises above all that the node knows.
//
// Nodes of earlier releases drop a term that is more than 1<<32 above their own. The constants keep a leap below that.
const (
	// leapEpoch is the start of 2026 in Unix time. The clock is trusted for leapSeconds from then, until 2051.
	leapEpoch   = 1_767_225_600
	leapSeconds = 800_000_000
	// termsPerSecond lets the terms of the clock outrun those of elections, and gives nodes different terms in one second.
	termsPerSecond = 4
	// leapEra is the largest random leap of earlier releases.
	leapEra = Term(absence.ClockEra)
)

// leap holds the values of an operator's statement that choose the next term.
type leap struct {
	at     time.Time
	random Term
}

// term returns a term of at least lowest for the node with the given position among those that may leap. If the terms are ahead of
// the clock, after random leaps or a wrong clock, it adds whole eras. Nodes that start from the same term add the same number, so the
// clock still orders them.
func (l leap) term(lowest Term, position int) Term {
	seconds := l.at.Unix() - leapEpoch
	if seconds < 0 || seconds >= leapSeconds {
		return lowest + l.random
	}
	term := leapEra + Term(seconds)*termsPerSecond + Term(position%termsPerSecond)
	if term < lowest {
		term += (lowest - term + leapEra - 1) / leapEra * leapEra
	}

	return term
}

// leapTerm returns the term in which this node founds the cluster again.
func (m *Machine) leapTerm(l leap) Term {
	lowest := m.nextTerm()
	position := 0
	candidates := 0
	for _, node := range m.config.Nodes {
		if p := m.peers[node.ID]; p != nil {
			lowest = max(lowest, p.term+1)
		} else {
			position = candidates
		}
		if node.Vote && node.Eligible {
			candidates++
		}
	}

	return l.term(lowest, position)
}

// breakTie handles a renewal from another master of this node's term, which takes two wrong statements at the same time. One of the
// two gives up. If it is elected again, the other one yields to the higher term.
func (m *Machine) breakTie(renewal Message) {
	if m.isMaster() && renewal.Voter > m.state.Voter && m.state.Record.find(renewal.sender()) < 0 {
		m.loseMastership(string(renewal.From) + " is master of the same term")
	}
}
