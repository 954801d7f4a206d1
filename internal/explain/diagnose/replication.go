package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// replicationProblems names the reachable nodes that lack a service's data, and those on which a service reports an obstacle. A spare
// on which the service does not report may have no copy by design.
func replicationProblems(status *levels.Status) []levels.Problem {
	var list []levels.Problem
	for _, view := range status.Replication {
		for _, replica := range view.Replicas {
			node := FindNode(status.Nodes, replica.Node)
			hasCopy := node.Node == status.Vice || replica.IsReported() && !replica.IsExcluded || status.Master == ""
			switch {
			case !node.Alive || !node.Qualified:
			case agreed.IsLocalSet(view.Component) && status.Master != "": // the agent reports the file
			case view.HasSet && !replica.InSync && hasCopy:
				list = append(list, advise(advice.NotInSync, outOfSyncText(status, &view, replica)).WithNode(node.Node))
			case replica.Obstacle != "" && node.Node == status.Master:
				list = append(list, advise(advice.PrimaryUnfit, view.Component, node.Node, replica.Obstacle).WithNode(node.Node))
			case replica.HasLastingObstacle() && !replica.IsExcluded:
				list = append(list, advise(advice.ReplicaUnfit, view.Component, node.Node, replica.Obstacle).WithNode(node.Node))
			case replica.Freshness == levels.FreshnessStale && replica.IsReported() && status.IsServing() && node.Node != status.Master:
				list = append(list, advise(advice.ReplicaStale, view.Component, node.Node).WithNode(node.Node))
			}
		}
	}

	return list
}

// outOfSyncText says what it means that a node is outside an in-sync set. It has no lag, so that it seldom changes.
func outOfSyncText(status *levels.Status, view *levels.ReplicationView, replica levels.ReplicaView) string {
	text := fmt.Sprintf("%s is not in sync for %s, so it is not promoted", replica.Node, view.Component)
	// A node that has discarded its state may have known a later set.
	node := FindNode(status.Nodes, replica.Node)
	isRestored := node.ReportedProblem().Kind == levels.ProblemStateDamaged
	if members := view.Members(); status.Master == "" && len(members) > 0 && !isRestored {
		text += "; the data is on " + JoinNodes(members, ", ")
	}
	if join := names.JoinCommand(view.Component); join != "" && replica.IsSilent && status.Master != "" {
		text += "; if it is a new machine, run there: " + join
	}
	if replica.Obstacle != "" {
		text += "; " + replica.Obstacle
	}

	return text
}

// setAsideProblems names the data that were set aside on the nodes of the status. The removal is not among the Commands, which a client
// may offer to run.
func setAsideProblems(status *levels.Status) (list []levels.Problem) {
	for _, data := range status.SetAside {
		if !slices.ContainsFunc(status.Nodes, func(n levels.NodeView) bool { return n.Node == data.Node }) {
			continue
		}
		what := fmt.Sprintf("%s (%s)", data.Path, cmp.Or(SizeText(data.Bytes), "size unknown"))
		if data.Reason != "" {
			what += ", because " + data.Reason
		}
		problem := advise(advice.SetAside, data.Component, data.Node, what, shell.Quote(data.Path))
		if data.IsOld {
			problem = advise(advice.SetAsideOld, data.Component, data.Node, what, shell.Quote(data.Path))
		}
		list = append(list, problem.WithNode(data.Node))
	}

	return list
}

// SizeText formats a number of bytes, or is empty if it is unknown.
func SizeText(bytes int64) string {
	const step = 1000
	switch {
	case bytes < 0:
		return ""
	case bytes < step:
		return strconv.FormatInt(bytes, 10) + " B"
	}
	size := float64(bytes) / step
	prefixes := "kMGTPE"
	for size >= step {
		size = size / step
		prefixes = prefixes[1:]
	}

	return fmt.Sprintf("%.1f %cB", size, prefixes[0])
}
