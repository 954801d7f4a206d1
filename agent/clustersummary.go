package agent

import (
	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/levels"
)

// clusterSummary describes the nodes that could take over a role, and the requested successor. The given obstacles
// are those that the nodes report themselves.
func (l *loop) clusterSummary(request levels.OperationRequested, reported map[levels.NodeID][]levels.Problem) *levels.ClusterSummary {
	seen := l.election.machine.View()
	observed, _ := l.clusterView(l.view)
	b := &levels.ClusterSummary{
		Quorate: observed.Quorate, Voters: observed.Voters, VotersHeard: observed.VotersHeard, Candidates: []levels.TakeoverCandidate{},
	}
	for i := range observed.Nodes {
		if node := &observed.Nodes[i]; !node.Self && (node.Eligible || node.Node == request.To) {
			obstacles := append(clusterview.TakeoverObstacles(node, &seen), reported[node.Node]...)
			kind := node.ReportedProblem().Kind
			if request.By == levels.ByFailedMember && kind == levels.ProblemMemberFailed {
				obstacles = append(obstacles, levels.NewProblem(kind, "it is no better: "+node.Trouble))
			}
			if l.leftovers.elsewhere != "" && kind != levels.ProblemLeftoverUnits {
				obstacles = append(obstacles, levels.NewProblem(levels.ProblemLeftoverUnits,
					l.leftovers.elsewhere+"; end what keeps that from stopping, or reboot that node"))
			}
			b.Candidates = append(b.Candidates, levels.TakeoverCandidate{
				Node: node.Node, Obstacles: levels.ProblemTexts(obstacles), Details: obstacles,
			})
		}
	}

	return b
}
