package clusterview

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// ReplicaSource identifies the reports of one node's service on one component.
type ReplicaSource struct {
	Node      levels.NodeID
	Component string
}

// Replication combines the in-sync sets of the components with the reports of the services. losses has an entry for each set. The
// master's report on a node has the better lag, that node's own report the better state. Reports of a silent node do not count.
func Replication(
	nodes []levels.NodeView, master levels.NodeID, losses map[string]uint64, reports map[ReplicaSource][]levels.ReplicaReport,
) []levels.ReplicationView {
	components := slices.Collect(maps.Keys(losses))
	for source := range reports {
		components = append(components, source.Component)
	}
	var views []levels.ReplicationView
	for _, component := range lists.Union(components) {
		view := levels.ReplicationView{Component: component, Replicas: []levels.ReplicaView{}}
		view.AcceptedLosses, view.HasSet = losses[component]
		for i := range nodes {
			node := &nodes[i]
			if !node.Eligible {
				continue
			}
			own := reportOn(node.Node, nil)
			if node.Alive {
				own = reportOn(node.Node, reports[ReplicaSource{node.Node, component}])
			}
			view.Replicas = append(view.Replicas, levels.ReplicaView{
				ReplicaReport: mergeReports(reportOn(node.Node, reports[ReplicaSource{master, component}]), own),
				InSync:        view.HasSet && !slices.Contains(node.OutOfSync, component),
				IsSilent:      node.Alive && !own.IsReported(),
			})
		}
		views = append(views, view)
	}

	return views
}

func reportOn(node levels.NodeID, reports []levels.ReplicaReport) levels.ReplicaReport {
	if report, ok := lists.Find(reports, func(r levels.ReplicaReport) bool { return r.Node == node }); ok {
		return report
	}

	return levels.ReplicaReport{Node: node, LagBytes: levels.LagUnknown}
}

func mergeReports(ofMaster, own levels.ReplicaReport) levels.ReplicaReport {
	if ofMaster.LagBytes != levels.LagUnknown {
		own.LagBytes = ofMaster.LagBytes
	}
	own.State = cmp.Or(own.State, ofMaster.State)
	own.Obstacle = cmp.Or(own.Obstacle, ofMaster.Obstacle)

	return own
}

// ReplicaObstacles returns what the replicated services have against a switchover to the node.
func ReplicaObstacles(replication []levels.ReplicationView, node levels.NodeID) []levels.Problem {
	var list []levels.Problem
	for _, view := range replication {
		for _, replica := range view.Replicas {
			if replica.Node == node && replica.Obstacle != "" {
				text := strings.TrimPrefix(replica.Obstacle, levels.PlanWarning)
				obstacle := advice.Problem(levels.NewProblem, advice.SuccessorReplicaUnfit, view.Component, text).WithNode(node)
				obstacle.Forceable = true
				list = append(list, obstacle)
			}
		}
	}

	return list
}
