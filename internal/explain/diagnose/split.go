package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// Split describes listed nodes that form several clusters. It is the same on all of them.
type Split struct {
	// Text describes the clusters, Advice how to make them one.
	Text, Advice string
	// Node is the node on which to run Command first.
	Node    levels.NodeID
	Command string
}

// SplitOf returns the split that the status shows, if there is one.
func SplitOf(status *levels.Status) (split Split, exists bool) {
	if len(status.Clusters) < 2 {
		return Split{}, false
	}
	parts := lists.Map(status.Clusters, clusterText)
	kept := Leader(status.Clusters[0])
	moved := NodesToMerge(status.Clusters[1:])
	if !HasOtherKeys(status) {
		split = Split{
			Text:   fmt.Sprintf("the nodes form %d separate clusters: %s", len(parts), strings.Join(parts, "; ")),
			Advice: fmt.Sprintf(advice.KeepCluster, kept, JoinNodes(moved, ", ")),
			Node:   kept, Command: advice.Merge,
		}
		if status.Clusters[0].Master == "" {
			split.Advice = "the one to keep first needs a master; " + fmt.Sprintf(advice.AskThere, kept)
			split.Command = advice.Status
		}

		return split, true
	}
	address := cmp.Or(FindNode(status.Nodes, kept).Address, "ADDRESS")
	join := fmt.Sprintf(advice.JoinByForce, shell.Quote(address))

	return Split{
		Text:   fmt.Sprintf("the nodes form %d separate clusters with different keys: %s", len(parts), strings.Join(parts, "; ")),
		Advice: fmt.Sprintf(advice.KeepClusterWithKeys, kept, JoinNodes(moved, ", then on "), join),
		Node:   moved[0], Command: join,
	}, true
}

// Problem returns the split as a problem.
func (s Split) Problem() levels.Problem {
	return levels.NewProblem(levels.ProblemOtherCluster, s.Text+"; "+s.Advice, s.Command).WithNode(s.Node)
}

func splitReason(split Split) Reason {
	return bad("voter", levels.ProblemOtherCluster, split.Text, split.Advice)
}

// clusterText returns a text such as "n1 (master) with n3" or "n2, n4 (no master)".
func clusterText(cluster levels.ClusterView) string {
	const named = 5
	names := JoinFirst(lists.Except(cluster.Nodes, cluster.Master), named)
	switch {
	case cluster.Master == "":
		return names + " (no master)"
	case names == "":
		return string(cluster.Master) + " (master)"
	default:
		return string(cluster.Master) + " (master) with " + names
	}
}

// Leader returns the node that stands for a cluster: its master, or else its first node.
func Leader(cluster levels.ClusterView) levels.NodeID {
	if cluster.Master != "" || len(cluster.Nodes) == 0 {
		return cluster.Master
	}

	return cluster.Nodes[0]
}

// NodesToMerge returns the nodes of the clusters in the order in which they must leave them. A master comes last in its
// cluster, so that no other node takes over and starts the services again.
func NodesToMerge(clusters []levels.ClusterView) []levels.NodeID {
	var nodes []levels.NodeID
	for _, cluster := range clusters {
		nodes = append(nodes, lists.Except(cluster.Nodes, cluster.Master)...)
		if cluster.Master != "" {
			nodes = append(nodes, cluster.Master)
		}
	}

	return nodes
}

// HasOtherKeys reports whether one of several clusters shares no key with this node.
func HasOtherKeys(status *levels.Status) bool {
	return slices.ContainsFunc(status.Clusters, func(cluster levels.ClusterView) bool { return cluster.HasOtherKey })
}

// IsKept reports whether this node belongs to the one of several clusters that the advice keeps.
func IsKept(status *levels.Status) bool {
	return len(status.Clusters) > 0 && slices.Contains(status.Clusters[0].Nodes, status.Node)
}

// DropSplitEffects removes from the Problems of a status those that follow from several clusters, and whose advice would mislead.
func DropSplitEffects(status *levels.Status) {
	if len(status.Clusters) > 1 {
		kept := slices.DeleteFunc(ownProblems(status), func(problem levels.Problem) bool { return endsWithSplit(status, problem.Kind) })
		status.Problems = append([]string{}, levels.ProblemTexts(kept)...)
	}
}

// endsWithSplit reports whether the advice about several clusters also solves this node's own problems of a kind.
func endsWithSplit(status *levels.Status, kind levels.ProblemKind) bool {
	isReplaced := kind == levels.ProblemConfigDiffers || kind == levels.ProblemUnlistedVoter // with the state of its cluster

	return kind == levels.ProblemKeysDiffer && HasOtherKeys(status) || isReplaced && !IsKept(status)
}

// splitProblems replaces the other problems of the cluster, which follow from the split and whose advice would contradict its
// own. Only the cluster to keep still needs a master.
func splitProblems(status *levels.Status, split Split) []levels.Problem {
	list := []levels.Problem{split.Problem()}
	if IsKept(status) {
		list = append(list, masterProblems(status)...)
	}

	return append(list, outageProblems(status)...)
}
