package agent

import (
	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// makeStatus returns the status after the last batch, and updates the problems that follow from it.
func (l *loop) makeStatus() *levels.Status {
	view := l.machine.View()
	observed, gossip := l.clusterViewWith(view, l.health.verdict)
	l.gossip.updatePeerProblems()
	l.leftovers.report(view, gossip)
	l.problems.ApplyPeerStrays(observed.Nodes)
	l.problems.ApplyPeerDisks(observed.Nodes)
	l.fence.reportPeers(observed.Nodes)
	l.fence.reportLeftOff(observed.Nodes)
	c := l.config.Load()
	l.problems.SetIf(view.State == levels.StateJoining && !view.Qualified && l.role.allowed, "joining", levels.ProblemLocked,
		"this node is locked and there is no master: init waits; to unlock: cssc unlock", "cssc unlock")
	l.problems.ApplyEnded(view)
	l.problems.SetIf(isDownAfterCanceledShutdown(view), "canceled shutdown", levels.ProblemShutdownCanceled,
		reasonShutdownCanceled+", but this node has left the cluster; to return and to start its services: cssc start", "cssc start")
	l.recovery.report(view)
	if l.ports.Endpoints != nil {
		text := l.ports.Endpoints.Problem()
		l.problems.SetIf(text != "", "endpoints", levels.ProblemEndpointsFailed, text)
	}
	l.holder.report()
	l.files.report()
	l.files.reportUnknownVoters()
	changed := l.problems.Has(problems.Reload) || l.files.isOutstanding()
	own := l.problems.List(view.Node)
	next := &levels.Status{
		View: *view, Version: l.agent.options.Version, Quorate: observed.Quorate, LeaseRemaining: uint64(observed.LeaseRemaining.Microseconds()),
		Headless:   view.State == levels.StateUp && view.Master == "",
		ConfigHash: c.Hash, NeedReload: changed, Problems: append([]string{}, levels.ProblemTexts(own)...), Diagnosis: own,
		Nodes:    observed.Nodes,
		Election: observed.Phase, Why: observed.Why, WhyKind: observed.WhyKind,
		Voters: observed.Voters, VotersHeard: observed.VotersHeard, Votes: observed.Votes,
		MessageVersion: observed.MessageVersion, OldNodes: observed.OldNodes, Clusters: observed.Clusters,
	}
	next.FenceDevices, next.Succession = l.fence.monitor.devices, l.successor.status()
	next.Generation = l.files.generation()
	next.Replication = l.replicas.replication(observed.Nodes)
	next.Operations = l.remotes.allOperations(view.Operations, l.clusterOps.operations())
	next.Pause = l.pause.status()
	l.holder.complete(next)
	l.health.complete(next)
	l.health.reportWait(next, l.holder.outage())
	l.admission.complete(next)
	diagnose.DropSplitEffects(next)
	next.Diagnosis = diagnose.Attention(next)

	return next
}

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
			if l.view.Role == levels.RoleMaster && needsFitSuccessor(request) {
				obstacles = append(obstacles, node.FitnessObstacles(&levels.NodeView{Faults: l.view.Faults})...)
				if request.By != levels.ByFailedMember { // these only protect a master that works
					obstacles = append(obstacles, clusterview.ReplicaObstacles(l.replicas.replication(observed.Nodes), node.Node)...)
				}
			}
			if l.leftovers.elsewhere != "" && kind != levels.ProblemLeftoverUnits {
				obstacles = append(obstacles, levels.NewProblem(levels.ProblemLeftoverUnits,
					l.leftovers.elsewhere+"; find out what blocks the stop, or reboot that node"))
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

// clusterView returns the cluster for a decision, and the gossip states that it is made from.
func (l *loop) clusterView(view *levels.View) (clusterview.View, []levels.GossipState) {
	return l.clusterViewWith(view, nil)
}

func (l *loop) clusterViewWith(view *levels.View, verdict func(levels.NodeID) liveness.Verdict) (clusterview.View, []levels.GossipState) {
	seen, gossip := l.election.machine.View(), l.gossip.states()
	observed := clusterview.New(clusterview.Input{
		Config: l.config.Load(), Version: l.agent.options.Version, Self: view, Election: &seen, GossipStates: gossip, LeftAt: l.gossip.leftAt,
		Problem: l.localProblem(view), Now: l.ports.Clock(), LeaseNow: l.ports.LeaseClock(), Verdict: verdict,
	})
	l.inSync.markNodes(observed.Nodes)

	return observed, gossip
}

// localProblem is the problem of this node that the others see.
func (l *loop) localProblem(view *levels.View) levels.Problem {
	if len(l.leftovers.running) > 0 {
		return clusterview.DescribeLeftovers(l.leftovers.running)
	}
	if wait := l.holder.peerProblem(); wait.Kind != "" {
		return wait
	}
	if !l.disk.CanSaveVote() {
		return l.disk.VoteProblem()
	}
	if obstacle := l.activation.obstacle(); obstacle.Kind != "" && view.Barred == nil {
		return obstacle
	}
	if l.files.hasFailed() && l.files.holdsMaster() {
		return levels.NewProblem(levels.ProblemConfigNotInstalled, levels.TakesNoRole+"the agreed configuration is not installed")
	}
	if problem := clusterview.DescribeLocal(view, l.recovery.endText, append(l.probes.strays(), l.strays.found...)); problem.Text != "" {
		return problem
	}

	if problem := l.disk.VoteProblem(); problem.Text != "" {
		return problem
	}

	return l.fence.peerProblem()
}
