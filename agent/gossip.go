package agent

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// gossipPart holds what this node has published by gossip and received from it.
type gossipPart struct {
	*common
	election *electionPart
	agreed   *agreedPart
	files    *filePart

	peers     Peers
	published levels.GossipState
	// left reports that this node has left the gossip.
	left bool
	// changed reports updates that the machine of the levels has not received; version counts the updates.
	changed bool
	version uint64
	// leftAt is the time at which gossip first reported a node as left.
	leftAt map[levels.NodeID]election.Instant
	// roleHolders is what the machine received last, roleHolderIDs the master and the vice at that time.
	roleHolders   levels.RoleHoldersObserved
	roleHolderIDs [2]levels.NodeID
}

// connect creates the connection to the other nodes, unless the node is alone.
func (g *gossipPart) connect(c config.Config) (err error) {
	g.peers, g.leftAt = noPeers{}, map[levels.NodeID]election.Instant{}
	if c.ClusterOfOne() {
		return nil
	}
	if g.peers, err = g.ports.NewPeers(c); err == nil {
		g.agent.sharedPeers.Store(&g.peers)
	}

	return err
}

// restore determines whether an earlier process of the agent has left the cluster.
func (g *gossipPart) restore(mayHaveLeft bool) {
	hasLeft := g.view.State == levels.StateDown
	if g.view.State == levels.StateLeaving {
		leaving := g.machine.Save().Leave
		hasLeft = leaving == nil || !leaving.KeepVoting
	}
	g.left = hasLeft && mayHaveLeft
}

func (g *gossipPart) noteLeave() { g.left = true }

func (g *gossipPart) noteChange() { g.changed, g.version = true, g.version+1 }

// publish publishes the state of this node if it has changed.
func (g *gossipPart) publish(state levels.GossipState) {
	if state.FileDigest = g.files.loadedDigest(); state != g.published {
		g.published = state
		g.peers.PublishState(state)
	}
}

// rejoin returns to the gossip after a shutdown that left the node running. A leave in progress must end
// first.
func (g *gossipPart) rejoin(levels.Instant) {
	if !g.left || g.view.State != levels.StateJoining || g.tasks.IsRunning(callJoin) || g.tasks.IsRunning(callLeave) {
		return
	}
	_ = g.election.step(election.JoinRequested{})
	g.tasks.Call(tasks.Call{Name: callJoin, Timeout: resyncTimeout, Then: func(err error) { g.left = err != nil }},
		func(ctx context.Context) error { return problems.Wrap(g.peers.Join(ctx), "join the cluster") })
}

// serve keeps the connection to the other nodes open and answers their requests, until the loop ends.
func (g *gossipPart) serve() {
	if g.agent.sharedPeers.Load() == nil {
		return
	}
	g.tasks.Go(func(ctx context.Context) {
		err := g.peers.Run(ctx)
		g.tasks.Send(ctx, func() { g.problems.Check("peers", levels.ProblemTaskFailed, err) })
	})
	g.tasks.Go(func(ctx context.Context) { g.agent.servePeers(ctx, g.peers) })
}

// states returns the gossip states, and updates the times at which gossip first reported nodes as left.
func (g *gossipPart) states() []levels.GossipState {
	gossip := g.peers.GossipStates()
	for i := range gossip {
		state := &gossip[i]
		if state.Incarnation == "" && !state.Alive { // it has left before this agent started
			state.Left = state.Left || slices.Contains(g.agreed.stored().Left, state.Node)
		}
		if _, known := g.leftAt[state.Node]; !state.Left {
			delete(g.leftAt, state.Node)
		} else if !known {
			g.leftAt[state.Node] = g.ports.LeaseClock()
		}
	}

	return gossip
}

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
		holder := levels.RoleHolder{
			Node: state.Node, State: state.State, Role: state.Role, RunningLevel: state.RunningLevel, Problem: state.Problem,
		}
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

// noPeers implements what the loop uses of Peers in a cluster of one. Agent.sharedPeers is nil then, so nothing calls the rest.
type noPeers struct{ Peers }

func (noPeers) Send(election.Message)              {}
func (noPeers) Received() <-chan election.Message  { return nil }
func (noPeers) PublishState(levels.GossipState)    {}
func (noPeers) GossipStates() []levels.GossipState { return nil }
func (noPeers) Changed() <-chan struct{}           { return nil }
func (noPeers) Problems() []string                 { return nil }
func (noPeers) Reconfigure(config.Config) error    { return nil }
func (noPeers) Leave(context.Context) error        { return nil }
func (noPeers) Join(context.Context) error         { return nil }
