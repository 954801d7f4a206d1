package election

import "slices"

// Faults only order the nodes: the fittest one becomes the vice and the first candidate. A node with faults is still elected if
// no other one is, and safety does not depend on them.

// outOfSyncHandicap exceeds every number of faults.
const outOfSyncHandicap = 256

// The ranges of Readiness.Faults, which is a levels.Handicap.
const (
	// minorFaults masks those that no client notices.
	minorFaults = 3
	// fatalFaults is the lowest number of a node that clients do not reach, or that can start no service.
	fatalFaults = 15 << 2
	// unreachableFaults is the lowest number of a node that clients may not reach.
	unreachableFaults = 1 << 6
)

func (r Readiness) servesAnything() bool { return r.Faults < fatalFaults }

// mayReplace reports whether clients would gain if the node powered off a stuck one. A silence that both notice may be the gateway's,
// and must not keep a service down.
func (r Readiness) mayReplace(stuck Readiness) bool {
	if r.Faults/unreachableFaults <= stuck.Faults/unreachableFaults {
		r.Faults %= unreachableFaults
	}

	return r.servesAnything()
}

func (r Readiness) isUnreachable() bool { return r.Faults >= unreachableFaults }

func (r Readiness) servesWorseThan(other Readiness) bool {
	return r.Faults&^minorFaults > other.Faults&^minorFaults
}

// viceReplacement is the state of a master that replaces its vice by a fitter node.
type viceReplacement struct {
	// fitterSince is the time since which another node has been fitter than the vice, or 0.
	fitterSince Instant
	// vacantUntil ends the time in which the dismissed vice stops its services, before the next one is named.
	vacantUntil Instant
}

// faultRank delays a candidate with faults: by one step for the answers to its probes, and behind all others if one of them is fitter.
func (m *Machine) faultRank() int {
	if m.readiness.Faults == 0 {
		return 0
	}
	isFitter := func(id NodeID) bool {
		return m.isQualifiedPeer(id) && m.peers[id].readiness.Faults < m.readiness.Faults && m.mayPromote(id)
	}
	if !m.anyEligible(isFitter) {
		return 1
	}
	rank := 1
	for _, node := range m.config.Nodes {
		if node.Eligible {
			rank++
		}
	}

	return rank
}

// isQualifiedPeer reports whether another node answers and would take a role. Waiting for any other one could leave no master.
func (m *Machine) isQualifiedPeer(id NodeID) bool {
	p := m.peers[id]

	return p != nil && m.isPresent(id) && p.readiness.Qualified
}

// handicap orders the other nodes for the role of the vice. One that is not in sync comes after all that are, whatever their faults.
func (m *Machine) handicap(id NodeID) int {
	faults := int(m.peers[id].readiness.Faults)
	if !m.mayPromote(id) {
		return faults + outOfSyncHandicap
	}

	return faults
}

// lowestHandicap returns the handicap of the fittest node that passes and is up.
func (m *Machine) lowestHandicap(passes func(NodeID) bool) int {
	lowest := 2 * outOfSyncHandicap
	for _, node := range m.config.Nodes {
		if node.Eligible && passes(node.ID) && m.isReadyVice(node.ID) {
			lowest = min(lowest, m.handicap(node.ID))
		}
	}

	return lowest
}

// judgeVice dismisses the vice when another node has been fitter for long enough. Nodes notice a shared fault at
// different times, and that must not move the role.
func (m *Machine) judgeVice() {
	isFitter := func(node Node) bool {
		return m.isReadyVice(node.ID) && m.peers[node.ID].hash == m.config.Hash && m.handicap(node.ID) < m.handicap(m.vice)
	}
	switch {
	case m.peers[m.vice] == nil || m.handicap(m.vice) == 0 || !slices.ContainsFunc(m.config.Nodes, isFitter):
		m.fitterSince = 0
	case m.fitterSince == 0:
		m.fitterSince = m.now
	case m.now >= m.fitterSince.Add(minViceLeases*m.config.Lease):
		m.fitterSince = 0
		m.vacantUntil = m.now.Add(m.config.Lease)
	}
}
