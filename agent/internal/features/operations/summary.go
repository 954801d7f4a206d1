package operations

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/levels"
)

// clusterSummary describes the nodes that could take over a role, and the requested successor. The given obstacles
// are those that the nodes report themselves.
func (f *Feature) clusterSummary(request levels.OperationRequested, reported map[levels.NodeID][]levels.Problem) *levels.ClusterSummary {
	records := f.Roster.Cluster()
	observed, stillServing := &records.View, f.Roster.StillServing()
	b := &levels.ClusterSummary{
		Quorate: observed.Quorate, Voters: observed.Voters, VotersHeard: observed.VotersHeard, Candidates: []levels.TakeoverCandidate{},
	}
	for i := range records.Nodes {
		if node := &records.Nodes[i]; !node.Self && (node.Eligible || node.Node == request.To) {
			obstacles := append(clusterview.TakeoverObstacles(&node.NodeView, &records.Election), reported[node.Node]...)

			if f.View.Role == levels.RoleMaster && needsFitSuccessor(request) {
				obstacles = append(obstacles, node.FitnessObstacles(&levels.NodeView{Handicap: f.View.Recovery.Standing.Handicap})...)
				if request.By != levels.ByFailedMember { // these only protect a master that works
					obstacles = append(obstacles, node.ReplicaObstacles...)
				}
			}
			obstacles = slices.DeleteFunc(obstacles, func(o levels.Problem) bool {
				return request.By == levels.ByFailedMember && isConfigObstacle(o) // see Peer.IsLastResort
			})
			if len(stillServing) > 0 && node.ReportedProblem().Kind != levels.ProblemLeftoverUnits {
				other := slices.Max(slices.Collect(maps.Keys(stillServing)))
				obstacles = append(obstacles, levels.NewProblem(levels.ProblemLeftoverUnits,
					string(other)+" "+stillServing[other]+"; find out what blocks the stop, or reboot that node"))
			}
			b.Candidates = append(b.Candidates, levels.TakeoverCandidate{
				Node: node.Node, Obstacles: levels.ProblemTexts(obstacles), Details: obstacles,
			})
		}
	}

	return b
}

// needsFitSuccessor reports whether a node that is less fit than this one cannot take over. A shutdown takes any successor.
func needsFitSuccessor(request levels.OperationRequested) bool {
	return !request.Force && request.Kind != levels.OperationShutdown
}
