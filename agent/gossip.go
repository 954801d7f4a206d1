package agent

import (
	"context"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// gossipPart holds what this node has published by gossip and received from it.
type gossipPart struct {
	*common

	peers     Peers
	published levels.GossipState
	// left reports that this node has left the gossip.
	left bool
	// changed reports news that the machine of the levels has not received; version counts the news.
	changed bool
	version uint64
	// leftAt is the time at which gossip first reported a node as left.
	leftAt map[levels.NodeID]election.Instant
	// roleHolders is what the machine received last, roleHolderIDs the master and the vice at that time.
	roleHolders   levels.RoleHoldersObserved
	roleHolderIDs [2]levels.NodeID
}

// clusterView is the cluster as this node sees it now. It changes nothing; call recordLeaves with the same gossip
// states before.
func (l *loop) clusterView(view *levels.View, gossip []levels.GossipState) clusterview.View {
	seen := l.election.machine.View()

	return clusterview.New(clusterview.Input{
		Config: l.config.Load(), Version: l.agent.options.Version, Self: view, Election: &seen, GossipStates: gossip, LeftAt: l.gossip.leftAt,
		Problem: l.localProblem(view), Now: l.ports.Clock(), LeaseNow: l.ports.LeaseClock(),
	})
}

// serve keeps the connection to the other nodes open and answers their requests, until the loop ends.
func (g *gossipPart) serve() {
	g.tasks.Serve(func(ctx context.Context) tasks.Result {
		err := g.peers.Run(ctx)

		return func() { g.problems.Check("peers", levels.ProblemTaskFailed, err) }
	})
	g.tasks.Serve(func(ctx context.Context) tasks.Result {
		g.agent.servePeers(ctx, g.peers)

		return nil
	})
}

// recordLeaves updates the times at which gossip first reported nodes as left.
func (g *gossipPart) recordLeaves(gossip []levels.GossipState) {
	for i := range gossip {
		state := &gossip[i]
		if _, known := g.leftAt[state.Node]; !state.Left {
			delete(g.leftAt, state.Node)
		} else if !known {
			g.leftAt[state.Node] = g.ports.LeaseClock()
		}
	}
}

// updatePeerProblems replaces the problems of the connections to other nodes.
func (g *gossipPart) updatePeerProblems() {
	g.problems.ClearAll(peerTopic)
	for _, problem := range peerProblems(g.peers) {
		g.problems.Put(peerTopic+problem.Text, problem)
	}
}

const peerTopic = "peers: "

// sendRoleHolders sends the machine the gossip states of the master and the vice if they have changed.
func (g *gossipPart) sendRoleHolders(view *levels.View) {
	about := [2]levels.NodeID{view.Master, view.Vice}
	if !g.changed && about == g.roleHolderIDs {
		return
	}
	g.changed, g.roleHolderIDs = false, about
	next := levels.RoleHoldersObserved{}
	for _, state := range g.peers.GossipStates() {
		holder := levels.RoleHolder{Node: state.Node, State: state.State, Role: state.Role, RunningLevel: state.RunningLevel, Problem: state.Problem}
		switch {
		case state.Node == view.Node || !state.Alive:
		case state.Node == view.Master:
			next.Master = holder
		case state.Node == view.Vice:
			next.Vice = holder
		}
	}
	if next != g.roleHolders {
		g.roleHolders = next
		g.push(next)
	}
}

// runningLevel is the level that other nodes see as running here. Init is published as progress instead, unless it
// is held.
func runningLevel(view *levels.View) levels.Position {
	run := view.Run
	if run == nil || run.Phase == levels.PhaseFinished || run.Sequence == levels.Init && run.Phase != levels.PhaseHeld {
		return levels.Position{}
	}

	return levels.Position{Sequence: run.Sequence, Level: run.Level}
}
