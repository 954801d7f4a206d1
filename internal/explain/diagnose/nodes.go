package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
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

// votesText describes how many votes are reachable and needed, such as "1 of 3 voters are reachable, 2 are needed".
func votesText(status *levels.Status) (text string, enough bool) {
	reachable, known := levels.CountVotes(status.Nodes)
	all := max(known, status.Votes)
	if status.Voters == 2 && known == 3 && reachable == 1 {
		return "1 of 2 voters is reachable, and the other one has the deciding vote", false
	}
	unit := "voters"
	if all != status.Voters {
		unit = "votes"
	}
	text = fmt.Sprintf("%d of %d %s are reachable, %d are needed", reachable, all, unit, all/2+1)
	if lost := all - known; lost > 0 && !status.Quorate {
		text += fmt.Sprintf("; %d lost with a state file", lost)
	}

	return text, 2*reachable > all
}

// QuorumShortfall says in a few words why there is no quorum, such as "1 of 3 voters". It counts votes if some have no voter.
func QuorumShortfall(status *levels.Status) string {
	switch reachable, known := levels.CountVotes(status.Nodes); {
	case status.Election == electionForming && status.Votes == 0:
		return "no vote yet"
	case status.Votes > known:
		return fmt.Sprintf("%d of %d votes", reachable, status.Votes)
	default:
		return fmt.Sprintf("%d of %d voters", status.VotersHeard, status.Voters)
	}
}

// HasLeft reports whether the node has left the cluster gracefully.
func HasLeft(node levels.NodeView) bool {
	if node.Problem.Kind != "" {
		return !node.Alive && node.Problem.Kind == levels.ProblemNodeLeft
	}

	return !node.Alive && node.State.HasLeft() && node.Heard != 0
}

// IsUnseen reports whether nothing is known of the node, so that its State means nothing.
func IsUnseen(node levels.NodeView) bool {
	kind := node.Problem.Kind

	return !node.Alive && (kind == levels.ProblemNodeUnseen || kind == levels.ProblemOtherCluster || kind == levels.ProblemNotListed)
}

// IsSilent reports whether the node is missing without having left.
func IsSilent(node levels.NodeView) bool {
	return !node.Alive && !HasLeft(node) && !node.Self && !node.OtherCluster
}

// ReplaceSteps returns the commands that replace a dead node.
func ReplaceSteps(name string) string {
	return fmt.Sprintf(advice.ReplaceNode, name)
}

// NodeNames returns the names of the nodes that match.
func NodeNames(nodes []levels.NodeView, matches func(levels.NodeView) bool) []levels.NodeID {
	return lists.FilterMap(nodes, func(node levels.NodeView) (levels.NodeID, bool) { return node.Node, matches(node) })
}

// JoinNodes joins node names with a separator.
func JoinNodes(nodes []levels.NodeID, separator string) string { return lists.Join(nodes, separator) }

// JoinFirst joins at most limit names with commas, and counts the others, as in "n1, n2 and 3 more".
func JoinFirst[Name ~string](names []Name, limit int) string {
	if more := len(names) - limit; more > 0 {
		return fmt.Sprintf("%s and %d more", lists.Join(names[:limit], ", "), more)
	}

	return lists.Join(names, ", ")
}

// FindNode returns the node with the name, or the zero value.
func FindNode(nodes []levels.NodeView, name levels.NodeID) levels.NodeView {
	found, _ := lists.Find(nodes, func(node levels.NodeView) bool { return node.Node == name })

	return found
}

// masterDrift returns the master if its configuration differs from this node's, or nil. This node
// must then change, not the others.
func masterDrift(status *levels.Status) *levels.NodeView {
	if master := FindNode(status.Nodes, status.Master); master.Node != "" && !master.Self && !master.InStep {
		return &master
	}

	return nil
}

// Differences names the settings in which the node's configuration differs from this node's.
func Differences(node levels.NodeView) string {
	return cmp.Or(strings.Join(node.Differs, ", "), "settings unknown")
}

// HasNotJoined reports whether a configured voter has no vote and never sent a message.
func HasNotJoined(node levels.NodeView) bool {
	return node.VotePending && !node.Alive && node.Heard == 0 && !node.Self && !node.Witness
}

// mayBeSurvivor reports whether this node may have gone on without the others. Nothing that is saved tells a node whose vote was taken
// from one that never had a vote, and a member must not be told to join.
func mayBeSurvivor(status *levels.Status) bool {
	return status.Term != 1 && !slices.ContainsFunc(status.Nodes, func(n levels.NodeView) bool { return n.Vote && !n.Self && !n.Witness })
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

// StandaloneBoot says why no agent runs in a stand-alone boot.
const StandaloneBoot = "this node was booted without the cluster, as requested with cssc shutdown --standalone"
