package operations

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// clusterSummary describes the nodes that could take over a role, and the requested successor.
func (f *Feature) clusterSummary(request machine.OperationRequested, answers map[levels.NodeID]takeover.Evidence) *machine.ClusterSummary {
	records := f.Roster.Cluster()
	observed := &records.View
	b := &machine.ClusterSummary{
		Quorate: observed.Quorate, Voters: observed.Voters, VotersHeard: observed.VotersHeard, Candidates: []machine.TakeoverCandidate{},
	}
	if request.AwaitsMaster {
		b.Replicas = append(slices.Sorted(maps.Keys(f.Register.Stored().InSync)), f.unitsOfGroupCallbacks()...)
	}
	for i := range records.Nodes {
		if node := &records.Nodes[i]; !node.Self && (node.Eligible || node.Node == request.To) {
			known := answers[node.Node]
			known.Election = &records.Election
			known.Replicas = node.ReplicaObstacles
			obstacles := records.Takeover.Obstacles(node.NodeView, known).For(f.purposeOf(request)).Problems()
			b.Candidates = append(b.Candidates, machine.TakeoverCandidate{
				Node: node.Node, Obstacles: levels.ProblemTexts(obstacles), Details: obstacles,
			})
		}
	}

	return b
}

// purposeOf says why a request needs a successor. For a role other than the master's, any successor will do.
func (f *Feature) purposeOf(request machine.OperationRequested) takeover.Purpose {
	switch {
	case request.Force && request.To != "":
		return takeover.Named
	case request.Force || f.View.Role != levels.RoleMaster:
		return takeover.Forced
	case request.Kind == levels.OperationShutdown:
		return takeover.Shutdown
	case request.By == levels.ByFailedMember:
		return takeover.Move
	case request.By == levels.ByFailback:
		return takeover.Failback
	default:
		return takeover.Switchover
	}
}

// unitsOfGroupCallbacks must run until their groups shut down, which is after the clients.
func (f *Feature) unitsOfGroupCallbacks() (units []string) {
	if f.Group != "" {
		return nil
	}
	for _, group := range f.WithGroups()[1:] {
		for _, r := range group.Status().Registrations {
			if r.Unit != "" {
				units = lists.AppendNew(units, r.Unit)
			}
		}
	}

	return units
}
