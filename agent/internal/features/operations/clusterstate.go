package operations

import (
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
)

// localState is the part of the cluster state that changes without gossip.
type localState struct {
	state          levels.NodeState
	role           levels.Role
	operation      levels.OperationID
	master, vice   levels.NodeID
	term           levels.Term
	leads, ready   bool
	qualified      bool
	demoted        bool
	gossip, agreed uint64
}

// refreshClusterState sends the state of the cluster if it has changed, and regularly during an operation.
func (f *Feature) refreshClusterState(now levels.Instant) {
	if f.clusterOps.machine != nil && (f.ownPart() != f.clusterOps.sentLocalState || now >= f.clusterOps.refreshDeadline()) {
		f.sendClusterState(now)
	}
}

func (f *Feature) ownPart() localState {
	seen := f.Election.Machine.Summary()
	_, awaitsStandbys := f.Levels.StandbyWait()

	return localState{
		demoted: awaitsStandbys && !f.Role.HasLeftovers(),
		state:   f.View.State, role: f.View.Role, operation: inProgress(f.View).ID, qualified: f.View.Qualified,
		master: levels.NodeID(seen.Master), vice: levels.NodeID(seen.Vice), term: levels.Term(seen.Term),
		leads: f.Role.IsMaster(), ready: f.View.MasterReady, gossip: f.Roster.GossipVersion(), agreed: f.Election.Machine.Value().Serial,
	}
}

// inProgress is the operation in progress on this node; zero if there is none.
func inProgress(view *levels.View) levels.OperationView {
	operation, _ := lists.Find(view.Operations, core.IsRunning)

	return operation
}

// hasReplicas reports whether a shutdown of all nodes has two parts. A named group needs them too: its master may be on any node, and
// must outlast the clients on all of them.
func (f *Feature) hasReplicas() bool {
	return len(f.Register.Stored().InSync) > 0 || f.Levels.HasReplicas() || f.Group == "" && len(f.Family.Members()) > 0
}

func (f *Feature) sendClusterState(now levels.Instant) {
	f.clusterOps.sentLocalState = f.ownPart()
	f.clusterOps.sentAt = now
	records := f.Roster.Cluster()
	seen := &records.Election
	master := levels.NodeID(seen.Master)
	cluster := clusterops.Cluster{
		Master: master, IsMaster: f.Role.IsMaster(), Ready: f.View.MasterReady && f.View.Master == master,
		Unserved:     f.clusterOps.askSuccessor(master, levels.Term(seen.Term)),
		HasLeftovers: f.Role.HasLeftovers(), StillRunning: f.Role.StillRunning(),
		HasReplicas: f.hasReplicas(),
	}
	_, cluster.AwaitsStandbys = f.Levels.StandbyWait()
	for i := range records.Nodes {
		view := &records.Nodes[i]
		state := &view.Gossip
		node := clusterops.Node{
			Node: view.Node, Vote: view.Vote, Eligible: view.Eligible, Alive: view.IsPresent(), Left: view.HasLeft(),
			State: view.State, Role: view.Role, Qualified: view.Qualified, InStep: view.InStep, Faults: int(view.Rank()),
			Incarnation: state.Incarnation, Stale: view.IsPresent() && !state.Alive,
			Operation: state.Operation, Number: state.OperationID, Step: state.Step, Failures: state.Failures,
			IsOutOfSync: len(view.OutOfSync) > 0, HasReplica: view.HasReplica, IsWitness: view.Witness,
		}
		if problem := view.ReportedProblem(); problem.Kind == levels.ProblemHeld {
			node.Held = problem.Text
		}
		if view.Self {
			operation := inProgress(f.View)
			node.Incarnation = f.Incarnation
			node.Left = false
			node.Stale = false
			node.Operation = operation.Kind
			node.Number = operation.ID
			node.Step = operation.Step
			node.Failures = f.View.ShutdownFailures()
		}
		cluster.Nodes = append(cluster.Nodes, node)
	}
	f.markNeeded(cluster.Nodes)
	f.presence.observe(cluster.Nodes)
	f.stepClusterOps(now, clusterops.ClusterObserved{Cluster: cluster})
}

// publishedOperation sets the operation that gossip shows of this node, preferably one of the whole cluster.
func (c *clusterOpsPart) publishedOperation(state *levels.GossipState) {
	operation := inProgress(c.View)
	for _, view := range c.operations() {
		if core.IsRunning(view) {
			operation = view
		}
	}
	step := plaintext.Cut(plaintext.ASCII(operation.Step), levels.MaxGossipStep)
	state.Operation = operation.Kind
	state.OperationID = operation.ID
	state.Step = step
	state.Failures = plaintext.Shorten(plaintext.ASCII(c.View.ShutdownFailures()), levels.MaxGossipFailures, "...")
}
