package agent

import (
	"fmt"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// leavePart holds a shutdown that is complete but for the vote of this node. Without that vote the master might lose
// the majority, and the guard would kill its services before they could be stopped in order.
type leavePart struct {
	// pending is nil if no such shutdown waits.
	pending *levels.LeaveCluster
	// votesFor is the master that needs the vote; deadline is the time at which the node leaves anyway.
	votesFor levels.NodeID
	deadline levels.Instant
	// isSystemEnding reports that the operating system shuts down before the node has left, because units do not stop.
	isSystemEnding bool
}

// leaveLeases bounds, in leases, how long a leaving node waits until the master can do without its vote.
const leaveLeases = 4

// hasLeft reports whether an earlier process of the agent has left the cluster.
func (l *loop) hasLeft() bool {
	switch l.view.State {
	case levels.StateDown:
		return true
	case levels.StateLeaving:
		leaving := l.machine.Save().Leave

		return leaving == nil || !leaving.KeepVoting
	case levels.StateJoining, levels.StateInitializing, levels.StateUp, levels.StateShuttingDown:
	}

	return false
}

// endShutdown ends a shutdown, at once or when the vote is no longer needed.
func (l *loop) endShutdown(action levels.LeaveCluster) {
	if l.clusterOps.machine == nil {
		l.leaveElection(action)

		return
	}
	if l.leave.pending != nil && action.Mode == levels.ModeNoboot {
		l.leave.pending.Mode, l.leave.pending.Reason = action.Mode, action.Reason // the shutdown was canceled
	}
	if l.leave.pending != nil || l.tasks.IsRunning(callLeave) {
		return
	}
	l.leave.pending, l.leave.votesFor = &action, levels.NodeID(l.election.machine.View().Master)
	l.leave.deadline = l.ports.Clock().Add(l.config.Load().Shutdown.Timeout)
	if !action.KeepVoting {
		l.leave.deadline = l.ports.Clock().Add(leaveLeases * l.config.Load().Mastership.Lease)
		l.updateReadiness()
	} else if l.isVoteNeeded() {
		l.journal.Log(journal.ClusterOperation, "topic", "linger", "text",
			fmt.Sprintf("all is stopped here; this node stays a voter until %s has stopped, too", l.leave.votesFor))
	}
	l.endShutdownWhenFree()
}

// endShutdownWhenFree ends a pending shutdown if the vote is no longer needed and another node may take over.
func (l *loop) endShutdownWhenFree() {
	if l.leave.pending == nil {
		return
	}
	if l.blocksSuccessor() {
		l.leave.deadline = max(l.leave.deadline, l.ports.Clock().Add(leaveLeases*l.config.Load().Mastership.Lease))
		l.endWithoutLeaving(*l.leave.pending)

		return
	}
	if l.election.machine.Lease().Term != 0 && !l.leftovers.remain() { // the successor may need the vote of this node
		l.updateServing(false)
		_ = l.stepElection(election.ReleaseRequested{})
	}
	if l.waitsForSystemd() || l.isVoteNeeded() {
		return
	}
	action := *l.leave.pending
	l.leave.pending = nil
	l.leaveElection(action)
}

func (l *loop) leaveElection(action levels.LeaveCluster) {
	if l.view.Role != levels.RoleMaster && !l.leftovers.remain() && !l.leftovers.mounted {
		l.updateServing(false)
	}
	_ = l.stepElection(election.LeaveRequested{})
	l.leaveAndEnd(action)
}

// isVoteNeeded reports whether the vote of this node still counts. A node that boots again waits until the master
// has left, so that it gets no role for a moment.
func (l *loop) isVoteNeeded() bool {
	master := levels.NodeID(l.election.machine.View().Master)
	switch {
	case !l.leave.pending.KeepVoting:
		return l.ports.Clock() < l.leave.deadline && !l.election.machine.View().MayLeave
	case l.shutdown.announced, l.ports.Clock() >= l.leave.deadline:
		return false
	case !l.role.decided: // the agent has just started, and will hear of a master if there is one
		return true
	case master != "" && master != l.view.Node:
		l.leave.votesFor = master

		return true
	case !l.leave.pending.Mode.Returns():
		return false
	}
	for _, state := range l.gossip.peers.GossipStates() {
		if state.Node == l.leave.votesFor {
			return state.Alive && !state.State.HasLeft()
		}
	}

	return false
}
