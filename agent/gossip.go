package agent

import (
	"context"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// gossipLink is the connection to the other nodes, and what was last passed between it and the levels.
type gossipLink struct {
	peers     port.Peers
	published levels.GossipState
	// roleHolders is what the levels have received, for the master and the vice in roleHolderIDs, and for that version of gossip.
	roleHolders   machine.RoleHoldersObserved
	roleHolderIDs [2]levels.NodeID
	version       uint64
}

// connect opens the connection to the other nodes, and answers their requests until the loop ends. A node that is alone does so only to
// tell those that it has removed, and serves even if that fails.
func (l *loop) connect(c config.Config, vote *election.State) error {
	l.gossip.peers = noPeers{}
	if len(c.Nodes) == 0 || c.ClusterOfOne() && !hasFormerNodes(vote) {
		return nil
	}
	peers, err := l.ports.NewPeers(c)
	if c.ClusterOfOne() && err != nil {
		l.Problems.Check("peers", levels.ProblemTaskFailed, problems.Wrap(err, "a removed node that returns would get no answer"))

		return nil
	}
	if err != nil {
		return err
	}
	l.gossip.peers = peers
	l.Shared.Network.Store(&peers)
	l.Tasks.Go(func(ctx context.Context) {
		err := peers.Run(ctx)
		l.Tasks.Send(ctx, func() { l.Problems.Check("peers", levels.ProblemTaskFailed, err) })
	})
	l.Tasks.Go(func(ctx context.Context) { l.Peers.Serve(ctx, peers.Requests) })

	return nil
}

func hasFormerNodes(vote *election.State) bool {
	if vote == nil {
		return false
	}
	state, err := agreed.Decode(vote.Value)

	return err == nil && len(state.Former) > 0
}

func (l *loop) callPeer(ctx context.Context, node levels.NodeID, request []byte) ([]byte, error) {
	if network := l.Network(); network != nil {
		return network.Call(ctx, node, request)
	}

	return nil, levels.ErrNoSuchNode
}

// publishState publishes the gossip state of this node if it has changed.
func (l *loop) publishState() {
	c := l.Config()
	view := l.View
	problem := l.Role.Reason()
	state := levels.GossipState{
		Node: view.Node, State: view.State, Role: view.Role, Term: view.Term, Reached: view.Reached, InitStarted: view.ReachedAny,
		Qualified: view.Qualified, ConfigHash: c.Hash, Fingerprint: c.Fingerprint, Version: l.Version, Incarnation: l.Incarnation,
		RunningLevel: runningLevel(view), Problem: problem.Text, ProblemKind: problem.Kind, InBackoff: view.Barred != nil,
		StillServing: len(l.Role.StillRunning()) > 0, Faults: levels.PackFaults(view.Faults), Standing: view.Recovery.Standing,
	}
	for _, hooks := range l.Hooks {
		if hooks.Gossip != nil {
			hooks.Gossip(&state)
		}
	}
	if state != l.gossip.published {
		l.gossip.published = state
		l.gossip.peers.PublishState(state)
	}
}

// sendRoleHolders sends the levels the gossip states of the master and the vice if they have changed.
func (l *loop) sendRoleHolders() {
	g := &l.gossip
	view := l.View
	about := [2]levels.NodeID{view.Master, view.Vice}
	if g.version == l.Roster.GossipVersion() && about == g.roleHolderIDs {
		return
	}
	g.version = l.Roster.GossipVersion()
	g.roleHolderIDs = about
	next := machine.RoleHoldersObserved{}
	for _, state := range l.GossipStates() {
		holder := machine.RoleHolder{
			Node: state.Node, State: state.State, Role: state.Role, RunningLevel: state.RunningLevel, Problem: state.Problem,
			ProblemKind: state.ProblemKind,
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
		l.Push(next)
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

// noPeers implements what the loop uses of Peers in a cluster of one.
type noPeers struct{ port.Peers }

func (noPeers) Send(election.Message)             {}
func (noPeers) Received() <-chan election.Message { return nil }
func (noPeers) PublishState(levels.GossipState)   {}
func (noPeers) Changed() <-chan struct{}          { return nil }
func (noPeers) TypedProblems() []levels.Problem   { return nil }
func (noPeers) Reconfigure(config.Config) error   { return nil }
