package election

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

const resetting = "reset the voter"

// resetVoter is the statement that the votes which are missing are lost for good. On a node without a record it also says that all silent
// nodes are off. It is accepted on one node only, so that two nodes with the same request do not both become master.
func (m *Machine) resetVoter(by leap) error {
	var silent []Identity
	m.eachNode(func(node Node) bool { return !m.isPresent(node.ID) }, func(id NodeID) { silent = append(silent, Identity{Node: id}) })
	first := m.firstWithRecord()
	hadRecord := m.hasRecord() && m.now >= m.catchUpUntil
	switch {
	case hadRecord && !m.hasLostVotes():
		return requestError(resetting, ErrNotNeeded, "its state file is valid%s", m.wayOutText())
	case first != "" && first != m.config.Self && m.hasRecord():
		return requestError(resetting, ErrNotNeeded, "%s has the record of the voters, too; run the command there", first)
	case first != "" && first != m.config.Self:
		return requestError(resetting, ErrNotNeeded, advice.ResetElsewhere, first, m.wayOutText())
	case !m.hasRecord() && m.presentFounder() != "" && m.presentFounder() != m.config.Self:
		return requestError(resetting, ErrNotNeeded, "%s founds the cluster; run the command there", m.presentFounder())
	}
	if !m.knowsMaster() && m.ownObstacle() == "" {
		if err := m.catchUp(resetting, false); err != nil {
			return err
		}
	}
	switch {
	case !m.hasRecord() && m.keeperOfRecord() != "":
		return requestError(resetting, ErrNotNeeded, advice.ForgetElsewhere, m.keeperOfRecord())
	case !hadRecord && (m.hasVotes() || m.isMaster()): // the record that it has taken is enough for an election
		return nil
	}

	return m.foundAnew(resetting, silent, by)
}

// hasLostVotes reports whether all nodes answer and can still elect nobody. Otherwise a reset could make a second master.
func (m *Machine) hasLostVotes() bool {
	hasMaster := m.isMaster() || m.knowsMaster()

	return !hasMaster && !m.hasVotes() && len(m.SilentNodes()) == 0
}

// couldFound reports whether a node answers, and would accept a statement.
func (m *Machine) couldFound(node Node) bool {
	return node.Eligible && (m.peers[node.ID] == nil || m.isQualifiedPeer(node.ID))
}

// firstWithRecord returns the first listed voter that has a record and could found the cluster again, or "".
func (m *Machine) firstWithRecord() NodeID {
	for _, node := range m.config.Nodes {
		hasRecord := m.hasRecord()
		if p := m.peers[node.ID]; p != nil {
			hasRecord = p.hasRecord
		}
		if node.Vote && m.couldFound(node) && hasRecord {
			return node.ID
		}
	}

	return ""
}

// keeperOfRecord returns another node that answers and has a record, or "".
func (m *Machine) keeperOfRecord() NodeID {
	for _, node := range m.config.Nodes {
		if p := m.peers[node.ID]; p != nil && p.hasRecord && m.isPresent(node.ID) {
			return node.ID
		}
	}

	return ""
}

// presentFounder returns the founder among this node and those that could found a cluster.
func (m *Machine) presentFounder() NodeID {
	there := m.config
	there.Nodes = slices.DeleteFunc(slices.Clone(there.Nodes), func(node Node) bool { return !m.couldFound(node) })

	return there.founder()
}
