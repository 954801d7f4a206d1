package diagnose

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// The states of the election that are problems.
const (
	ElectionAway      = "away"
	electionForming   = "forming"
	electionCeasing   = "ceasing"
	electionRestoring = "restoring"
)

// HasSeveralVoters reports whether the cluster has more than one voter or node, so that it can lose
// its quorum.
func HasSeveralVoters(status *levels.Status) bool { return status.Voters > 1 || len(status.Nodes) > 1 }

// votesText tells how many votes are reachable and needed, such as "1 of 3 voters are reachable, 2 are needed".
func votesText(status *levels.Status) (text string, enough bool) {
	reachable, known := levels.CountVotes(status.Nodes)
	all, unit := max(known, status.Votes), "voters"
	if all != status.Voters {
		unit = "votes"
	}
	text = fmt.Sprintf("%d of %d %s are reachable, %d are needed", reachable, all, unit, all/2+1)
	if lost := all - known; lost > 0 && !status.Quorate {
		text += fmt.Sprintf("; %d lost with a state file", lost)
	}

	return text, 2*reachable > all
}

// HasLeft reports whether the node has left the cluster in order.
func HasLeft(node levels.NodeView) bool {
	return !node.Alive && node.State.HasLeft() && node.Heard != 0
}

// IsSilent reports whether the node is missing without having left.
func IsSilent(node levels.NodeView) bool { return !node.Alive && !HasLeft(node) && !node.Self }

// nodeNames returns the names of the nodes for which are returns true.
func nodeNames(status *levels.Status, are func(levels.NodeView) bool) []string {
	var names []string
	for _, node := range status.Nodes {
		if are(node) {
			names = append(names, string(node.Node))
		}
	}

	return names
}

// masterDrift returns the master if its configuration differs from this node's, else nil. This node
// must then change, not the others.
func masterDrift(status *levels.Status) *levels.NodeView {
	for i := range status.Nodes {
		if node := &status.Nodes[i]; node.Node == status.Master && !node.Self && !node.InStep {
			return node
		}
	}

	return nil
}

func differences(node levels.NodeView) string {
	if len(node.Differs) == 0 {
		return "settings unknown"
	}

	return strings.Join(node.Differs, ", ")
}

// hasNotJoined reports whether a configured voter has no vote and never sent a message.
func hasNotJoined(node levels.NodeView) bool {
	return node.VotePending && !node.Alive && node.Heard == 0 && !node.Self
}

// memberAddress returns the address of this node for a join command.
func memberAddress(status *levels.Status) string {
	for _, node := range status.Nodes {
		if node.Self && node.Address != "" {
			return node.Address
		}
	}

	return "ADDRESS"
}

// InBackoff reports whether the node takes no role because promote has failed on it.
func InBackoff(node levels.NodeView) bool { return node.Problem.Kind == levels.ProblemPromoteFailed }

// VotesWithout returns the votes that stay reachable if a node is lost, and all votes. recorded is Status.Votes.
func VotesWithout(nodes []levels.NodeView, recorded int, lost levels.NodeID) (left, all int) {
	left, all = levels.CountVotes(nodes)
	for i := range nodes {
		if nodes[i].Node == lost && nodes[i].Alive {
			left -= nodes[i].Votes()
		}
	}

	return left, max(all, recorded)
}
