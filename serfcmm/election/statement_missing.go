package election

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// canVote reports whether another node answers, has a record and can save a vote.
func (m *Machine) canVote(id NodeID) bool {
	return m.isPresent(id) && !m.peers[id].isUnproven && !m.peers[id].cannotSave && m.resignationOf(id) != ResignsUnsaved
}

// missingVotesText names the voters for which an election waits, and says why it needs them.
func (m *Machine) missingVotesText() string {
	var missing []string
	unnamed := 0
	for _, v := range m.state.Record.Voters {
		if v.Node == "" {
			unnamed++
		} else if text := m.missingVoterText(v); text != "" {
			missing = append(missing, text)
		}
	}
	if unnamed > 0 {
		missing = append(missing, fmt.Sprintf("%d of the voters that this node has never reached", unnamed))
	}
	votes := m.sumVotes(m.canVote)
	all := m.allVotes()
	need := fmt.Sprintf("an election needs %d of %d votes and has %d", all/2+1, all, votes)
	if m.isQuorum(votes) {
		need = "an election needs the vote of a second node"
	} else if len(m.state.Record.Voters) == 2 { // the status counts voters, so a third vote would puzzle its reader
		need = "an election needs both voters"
	}
	text := "waiting for " + strings.Join(missing, ", ") + "; " + need
	var without []NodeID
	for _, node := range m.config.Nodes {
		if node.Vote && m.isPresent(node.ID) && !m.isInRecord(node.ID) {
			without = append(without, node.ID)
		}
	}
	if len(without) > 0 {
		text += "; without a vote until a master gives one: " + joinNodes(without, ", ")
	}
	if takeover := m.takeoverText(); takeover != "" {
		text += "; " + takeover
	}

	return text
}

// isInRecord reports whether the present state file of a listed node has a vote.
func (m *Machine) isInRecord(id NodeID) bool {
	if p := m.peers[id]; p != nil {
		return m.state.Record.find(Identity{id, p.voter}) >= 0
	}

	return m.isVoter()
}

// missingVoterText names a voter with the reason why its vote is missing, or is empty.
func (m *Machine) missingVoterText(v Voter) string {
	p := m.peers[v.Node]
	var facts []string
	switch {
	case v.Node == m.config.Self && v.ID == m.state.Voter:
		return ""
	case v.Node == m.config.Self, p != nil && p.isReplaced(v.ID):
		facts = append(facts, "has lost its state file")
	case p == nil:
		facts = append(facts, "not in the node table")
	case !m.isPresent(v.Node):
	case p.isUnproven:
		facts = append(facts, "has lost its record of the voters")
	case !m.canVote(v.Node):
		facts = append(facts, "cannot write its state file")
	default:
		return ""
	}
	if v.Votes > 1 && len(m.state.Record.Voters) > 2 {
		facts = slices.Insert(facts, 0, "two votes")
	}
	if len(facts) == 0 {
		return string(v.Node)
	}

	return string(v.Node) + " (" + strings.Join(facts, ", ") + ")"
}

// Behind a cut link a node knows no master, although a voter that it reaches still follows one. No statement can elect this node then. So
// each report says whether its sender hears a master. Safety does not depend on it.

// masterHeardFor returns how much longer the master of this follower counts as present, or 0.
func (m *Machine) masterHeardFor() time.Duration {
	p := m.peers[m.masterID]
	if p == nil {
		return 0
	}

	return max(0, min(m.knownUntil, p.lastMessageAt.Add(2*m.probeEvery())).Sub(m.now))
}

// hearsayText names a master that only another node hears, or is empty.
func (m *Machine) hearsayText() string {
	for _, node := range m.config.Nodes {
		p := m.peers[node.ID]
		hearsMaster := p != nil && m.now < p.hearsMasterUntil && m.isPresent(node.ID)
		if hearsMaster && !m.knowsMaster() && m.peers[p.master] != nil && !m.isPresent(p.master) {
			return fmt.Sprintf(advice.MasterBehindCut, p.master, node.ID)
		}
	}

	return ""
}
