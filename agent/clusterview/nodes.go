package clusterview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// nodes describes every node of the table, in its order. Role and term of the master and the vice are those of
// the election, which are newer than any gossip state. Without a verdict, a node is alive if either source
// considers it alive.
func (b *builder) nodes() []levels.NodeView {
	list := make([]levels.NodeView, 0, len(b.Config.Nodes))
	for _, entry := range b.Config.Nodes {
		node := levels.NodeView{
			Node: entry.Name, Address: entry.Address, Eligible: entry.Eligible, Vote: entry.Vote, Self: entry.Name == b.Self.Node,
			ResolvedIP: b.gossipState(entry.Name).ResolvedIP,
		}
		switch {
		case node.Self:
			b.describeSelf(&node)
		case b.Election.Phase == election.PhaseAway:
			b.describeUnknown(&node)
		default:
			b.describe(&node)
		}
		b.describeVote(&node, entry)
		list = append(list, node)
	}
	if len(list) == 0 { // a cluster of one without a node table
		self := levels.NodeView{Node: b.Self.Node, Eligible: b.Config.Levels.Eligible, Vote: true, Self: true}
		b.describeSelf(&self)
		list = append(list, self)
	}
	b.describeNetworks(list)
	b.describeFindings(list)
	b.explain(list)

	return b.withWitness(list)
}

// describeSelf describes this node by its own machine.
func (b *builder) describeSelf(node *levels.NodeView) {
	node.State = b.Self.State
	node.Role = b.Self.Role
	node.Term = b.Self.Term
	node.Qualified = b.Self.Qualified
	node.Reached = b.Self.Reached
	node.ReachedAny = b.Self.ReachedAny
	node.Alive = true
	node.InStep = true
	node.Version = b.Version
	node.ConfigHash = b.Config.Hash
	node.Barred = b.Self.Barred != nil
	node.Trouble = b.Problem.Text
	node.TroubleKind = b.Problem.Kind
	node.Faults = b.Self.Faults
	node.Handicap = b.Self.Recovery.Standing.Handicap
	node.Unproven = b.Self.Recovery.Standing.Unproven
}

// describeUnknown describes another node while this one has left the cluster and receives nothing. The other one is
// assumed to be healthy, so that it is not reported as down or locked.
func (b *builder) describeUnknown(node *levels.NodeView) {
	node.State = levels.StateUp
	node.Qualified = true
	node.InStep = true
	node.Alive = b.peer(node.Node).Alive
	node.Why = "unknown, because this node has left the cluster"
}

// why explains why this node has no role, and returns the problem behind that. The election knows only that a node is not
// qualified; the local problem explains why.
func (b *builder) why(nodes []levels.NodeView) (string, levels.Problem) {
	switch local, paused := b.Problem, b.whyPaused(nodes); {
	case local.Kind != "" && b.Election.Cause == election.CauseUnqualified && b.PausedMaster == b.Self.Node:
		return "this node is no candidate: " + local.Text + b.pauseEffect(), local
	case local.Kind != "" && b.Election.Cause == election.CauseUnqualified:
		return "this node is no candidate: " + local.Text, local
	case local.Kind == levels.ProblemConfigNotInstalled && b.lacksQuorumAsServer(nodes): // it would refuse a failover
		return "this node is no candidate: " + local.Text, local
	case paused != "":
		return paused, levels.NewProblem(levels.ProblemNoMaster, paused)
	case b.Election.Why != "":
		return b.Election.Why, levels.NewProblem(causeKind(b.Election.Cause), b.Election.Why)
	case b.Self.Barred != nil:
		return local.Text, local
	default:
		return "", levels.Problem{}
	}
}

// lacksQuorumAsServer reports whether this node is eligible, and has neither a master nor a majority.
func (b *builder) lacksQuorumAsServer(nodes []levels.NodeView) bool {
	return b.Election.Cause == election.CauseNoQuorum && b.Election.Master == "" &&
		slices.ContainsFunc(nodes, func(node levels.NodeView) bool { return node.Self && node.Eligible })
}

func causeKind(cause election.Cause) levels.ProblemKind {
	switch cause {
	case election.CauseAway:
		return levels.ProblemNodeLeft
	case election.CauseNoVote:
		return levels.ProblemNoVote
	case election.CauseNoQuorum:
		return levels.ProblemNoQuorum
	case election.CauseRestoring:
		return levels.ProblemMastershipLost
	case election.CauseFlapping:
		return levels.ProblemFlapping
	case election.CauseNone, election.CauseUnqualified, election.CauseNoMaster:
	}

	return levels.ProblemNoMaster
}

// setProblem makes a problem the reason that is shown for a node.
func setProblem(node *levels.NodeView, kind levels.ProblemKind, text string, commands ...string) {
	node.Why = text
	node.Problem = levels.NewProblem(kind, text, commands...).WithNode(node.Node)
}

// gossipState returns the node's gossip state, or the zero value. Both lists are in the order of the table, so that
// the search begins where the last one ended.
func (b *builder) gossipState(id levels.NodeID) levels.GossipState {
	for range b.GossipStates {
		b.nextGossipState = (b.nextGossipState + 1) % len(b.GossipStates)
		if b.GossipStates[b.nextGossipState].Node == id {
			return b.GossipStates[b.nextGossipState]
		}
	}

	return levels.GossipState{}
}

// peer returns what the election knows of the node, or the zero value.
func (b *builder) peer(id levels.NodeID) election.PeerView {
	for range b.Election.Peers {
		b.nextPeer = (b.nextPeer + 1) % len(b.Election.Peers)
		if levels.NodeID(b.Election.Peers[b.nextPeer].Node) == id {
			return b.Election.Peers[b.nextPeer]
		}
	}

	return election.PeerView{}
}

// describe describes another node.
func (b *builder) describe(node *levels.NodeView) {
	state := b.gossipState(node.Node)
	node.State = state.State
	node.Role = state.Role
	node.Term = state.Term
	node.Qualified = state.Qualified
	node.Reached = state.Reached
	node.ReachedAny = state.InitStarted
	node.Alive = state.Alive
	node.Version = state.Version
	node.ConfigHash = state.ConfigHash
	node.Trouble = state.Problem
	node.TroubleKind = state.ProblemKind
	node.Barred = state.InBackoff
	node.Faults = state.Faults.Unpack()
	node.Handicap = state.Standing.Handicap
	node.Unproven = state.Standing.Unproven
	peer := b.peer(node.Node)
	node.Heard = b.heard(peer)
	switch {
	case state.Left && b.isBack(node.Node, peer): // its next gossip state has the details
		node.State = levels.StateInitializing
		node.Qualified = peer.Readiness.Qualified
	case state.Left: // its last messages are from before it left
		peer.Alive = false
		node.State = leftState(state.State)
	}
	node.Alive = node.Alive || peer.Alive
	// A gossip state is preferred: readiness is empty during a shutdown, and a follower's last message may be old.
	if peer.Alive && isUnseen(&state) {
		node.Qualified = peer.Readiness.Qualified
		node.ConfigHash = peer.Hash
	}
	b.applyVerdict(node, &state)
	b.assignRole(node)
	node.InStep = node.ConfigHash == "" || node.ConfigHash == b.Config.Hash
	if !node.InStep {
		node.Differs = config.Differences(b.Config.Fingerprint, state.Fingerprint)
	}
	if !node.Alive {
		explainAbsence(node, &state)
	}
	b.describeCluster(node, &state)
}

// heard returns NodeView.Heard. Followers exchange messages only in an election, so the last one may be months older than a silence.
func (b *builder) heard(peer election.PeerView) levels.Instant {
	at := peer.LastMessageAt
	if at == 0 {
		return 0
	}
	if b.ReportedAt != nil {
		at = max(at, b.ReportedAt(peer.Node))
	}

	return max(1, levels.Instant(at).Add(b.clockOffset))
}

// isUnseen reports whether gossip has never delivered a state of the node.
func isUnseen(state *levels.GossipState) bool {
	return !state.Alive && !state.Left && state.State == levels.StateDown && state.Version == "" && state.ConfigHash == ""
}

// applyVerdict corrects what gossip says by the messages of the election.
func (b *builder) applyVerdict(node *levels.NodeView, state *levels.GossipState) {
	if b.Verdict == nil {
		return
	}
	id := election.NodeID(node.Node)
	verdict := b.Verdict(node.Node)
	isMaster := id == b.Election.Master
	if isMaster && verdict < liveness.Answering { // a planned restart pauses its renewals
		verdict = liveness.Answering
		if b.Election.Progress.Complete {
			verdict = liveness.Up
		}
	}
	isLongAgo := b.LeaseNow.Sub(b.LeftAt[node.Node]) > 2*b.Config.Mastership.Lease
	switch {
	case verdict == liveness.Unknown:
	case verdict == liveness.Silent:
		node.Suspect = node.Alive
		node.Alive = false
	case state.Left && (verdict != liveness.Up || !isLongAgo): // it only keeps voting, or the verdict is from before it left
	case verdict == liveness.Up && (!state.Alive && node.State != levels.StateShuttingDown || node.State == levels.StateDown):
		node.Alive = true
		node.State = levels.StateUp
		node.Qualified = node.Qualified || id == b.Election.Vice
	case !state.Alive && node.State != levels.StateShuttingDown:
		node.Alive = true
		node.State = levels.StateInitializing
	default:
		node.Alive = true
	}
}

// isBack reports whether a node that has left takes part again. Its messages say so before gossip does. A node that
// only keeps voting is not ready for anything. Messages from before it left may arrive up to a renewal later.
func (b *builder) isBack(id levels.NodeID, peer election.PeerView) bool {
	left, known := b.LeftAt[id]

	return known && peer.Alive && (peer.Readiness.Up || peer.Readiness.Qualified) &&
		peer.LastMessageAt.Sub(left) > b.Config.Mastership.RenewEvery
}

// leftState is the state of a node that has left gracefully, even if its last gossip state was lost.
func leftState(reported levels.NodeState) levels.NodeState {
	if reported == levels.StateDown {
		return reported
	}

	return levels.StateLeaving
}

// assignRole replaces the role of the gossip state by that of the election.
func (b *builder) assignRole(node *levels.NodeView) {
	switch election.NodeID(node.Node) {
	case b.Election.Master:
		node.Role = levels.RoleMaster
		node.Term = levels.Term(b.Election.Term)

		return
	case b.Election.Vice:
		node.Role = levels.RoleVice
		node.Term = levels.Term(b.Election.Term)

		return
	}
	switch {
	case !node.Alive:
		node.Role = levels.RoleUnknown
	case !node.Eligible:
		node.Role = levels.RoleNone
	case node.Role.Leads() && b.Election.Master != "":
		node.Role = levels.RoleSpare // its gossip state is late
	}
}

// explainAbsence explains why a node is not alive. The text has no times, since each change of it is sent to every client on
// the bus.
func explainAbsence(node *levels.NodeView, state *levels.GossipState) {
	switch {
	case isUnseen(state) && node.Heard == 0:
		setProblem(node, levels.ProblemNodeUnseen, "not seen since the agent started")
	case state.Left || node.State == levels.StateLeaving:
		setProblem(node, levels.ProblemNodeLeft, "has left the cluster", advice.Start)
	default:
		setProblem(node, levels.ProblemNodeSilent, "silent")
	}
}

// explain sets why the nodes that are alive have no role, or which problem they have.
func (b *builder) explain(nodes []levels.NodeView) {
	// If the master has another configuration, this node must change, and not those that agree with the master.
	master := slices.IndexFunc(nodes, func(n levels.NodeView) bool {
		return n.Role == levels.RoleMaster && !n.Self && !n.InStep && !n.OtherCluster
	})
	why, problem := b.why(nodes)
	for i := range nodes {
		node := &nodes[i]
		switch {
		case !node.Alive, node.OtherCluster, !node.Self && b.Election.Phase == election.PhaseAway: // has its reason
		case !node.Self && b.isTooOld(node.Node):
			setProblem(node, levels.ProblemNodeTooOld, "runs version "+node.Version+", which is too old; upgrade it to 0.7 first")
		case node.Self && node.State == levels.StateDown:
			setProblem(node, levels.ProblemNodeLeft, "not in the cluster; to rejoin: "+advice.Start, advice.Start)
		case showsHold(node):
			node.Why = node.Trouble
			node.Problem = node.ReportedProblem()
			if node.Self && problem.Kind == node.Problem.Kind {
				node.Why = why
			}
		case node.Self && node.State == levels.StateJoining && b.Election.Master == "" && why != "":
			setProblem(node, levels.ProblemNoMaster, why)
		case node.Self && node.State == levels.StateJoining:
			setProblem(node, levels.ProblemNoMaster, "waits for a master")
		case node.Self && master >= 0:
			setProblem(node, levels.ProblemConfigDiffers, "its configuration differs from the master's: "+settings(&nodes[master]))
		case !node.InStep && master < 0:
			setProblem(node, levels.ProblemConfigDiffers, "configuration differs: "+settings(node))
		case !node.Eligible && node.Vote:
			node.Why = "not eligible: votes only"
		case !node.Eligible:
			node.Why = "not eligible, no vote"
		case !node.Qualified && node.Version == "" && !node.Self:
			node.Why = "its state has not arrived yet"
		case !node.Qualified:
			unlock := fmt.Sprintf(advice.Unlock, node.Node)
			setProblem(node, levels.ProblemLocked, "locked; to unlock: "+unlock, unlock)
		case node.Self && why != "":
			node.Why = why
			node.Problem = problem.WithNode(node.Node)
		default:
			node.Why = node.Trouble
			node.Problem = node.ReportedProblem()
		}
	}
}

// showsHold reports whether the problem that the node reports comes before its other reasons. Clients know of a hold only from there.
// A missing vote and leftovers also keep other nodes from taking over, so they count on a node that wants no role.
// A node whose lock is held is not locked yet.
func showsHold(node *levels.NodeView) bool {
	kind := node.ReportedProblem().Kind

	return node.Eligible && node.Qualified && mastership.BarsTakeover(kind) ||
		kind == levels.ProblemCannotVote || kind == levels.ProblemLeftoverUnits || kind == levels.ProblemHeld
}

// settings names the settings that differ, if they are known.
func settings(node *levels.NodeView) string {
	return cmp.Or(strings.Join(node.Differs, ", "), "settings unknown")
}
