package agent

import (
	"fmt"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// leavePart holds a shutdown that is complete but for the vote of this node. Without that vote the master might lose
// the majority, and the guard would kill its services before they could be stopped gracefully.
type leavePart struct {
	*common
	election  *electionPart
	role      *rolePart
	gossip    *gossipPart
	shutdown  *shutdownPart
	leftovers *leftoverPart
	restart   *restartPart
	units     *unitPart

	// pending is nil if no such shutdown waits.
	pending *levels.LeaveCluster
	// votesFor is the master that needs the vote; leaveAt is the time at which the node leaves anyway.
	votesFor levels.NodeID
	leaveAt  levels.Instant
}

// leaveLeases bounds, in leases, how long a leaving node waits until the master can do without its vote.
const leaveLeases = 4

// endShutdown ends a shutdown, at once or when the vote is no longer needed.
func (l *loop) endShutdown(action levels.LeaveCluster) {
	if l.clusterOps.machine == nil {
		l.leave.leaveElection(action)

		return
	}
	if l.leave.begin(action) {
		if !action.KeepVoting {
			l.updateReadiness()
		}
		l.leave.endWhenFree()
	}
}

// begin makes a shutdown pending. It returns false if one is pending already, or the node is leaving.
func (p *leavePart) begin(action levels.LeaveCluster) bool {
	if p.pending != nil && action.Mode == levels.ModeNoboot {
		p.pending.Mode, p.pending.Reason = action.Mode, action.Reason // the shutdown was canceled
	}
	if p.pending != nil || p.tasks.IsRunning(callLeave) {
		return false
	}
	p.pending, p.votesFor = &action, p.election.master()
	p.leaveAt = p.ports.Clock().Add(p.config.Load().Shutdown.Timeout)
	if !action.KeepVoting {
		p.leaveAt = p.ports.Clock().Add(leaveLeases * p.config.Load().Mastership.Lease)
	} else if p.isVoteNeeded() {
		p.journal.Log(journal.ClusterOperation, "topic", "linger", "text",
			fmt.Sprintf("all is stopped here; this node stays a voter until %s has stopped, too", p.votesFor))
	}

	return true
}

// cancel drops a pending shutdown, because the node starts again.
func (p *leavePart) cancel() { p.pending = nil }

// stayUp makes a pending shutdown leave the operating system running.
func (p *leavePart) stayUp() {
	if p.pending != nil {
		p.pending.Mode = levels.ModeNoboot
	}
}

func (p *leavePart) deadline() levels.Instant {
	return timers.If(p.pending != nil && !p.leftovers.waitsForSystemd(), p.leaveAt)
}

// endWhenFree ends a pending shutdown if the vote is no longer needed and another node may take over.
func (p *leavePart) endWhenFree() {
	if p.pending == nil {
		return
	}
	if p.leftovers.blocksSuccessor() {
		p.leaveAt = max(p.leaveAt, p.ports.Clock().Add(leaveLeases*p.config.Load().Mastership.Lease))
		p.shutdown.endWithoutLeaving(*p.pending)

		return
	}
	if p.election.hasLease() && !p.leftovers.remain() { // the successor may need the vote of this node
		p.election.sendServing(false)
		_ = p.election.step(election.ReleaseRequested{})
	}
	if p.leftovers.waitsForSystemd() || p.isVoteNeeded() {
		return
	}
	action := *p.pending
	p.pending = nil
	p.leaveElection(action)
}

func (p *leavePart) leaveElection(action levels.LeaveCluster) {
	if p.view.Role != levels.RoleMaster && !p.leftovers.remain() && !p.leftovers.mounted {
		p.election.sendServing(false)
	}
	_ = p.election.step(election.LeaveRequested{})
	if p.tasks.IsRunning(callLeave) {
		return
	}
	p.gossip.noteLeave()
	p.shutdown.leaveAndEnd(action, p.gossip.peers, func() {
		if p.units.leftToSystemd {
			p.restart.grant()
		}
	})
}

// isVoteNeeded reports whether the vote of this node still counts. A node that boots again waits until the master
// has left, so that it gets no role for a moment.
func (p *leavePart) isVoteNeeded() bool {
	master := p.election.master()
	switch {
	case !p.pending.KeepVoting:
		return p.ports.Clock() < p.leaveAt && !p.election.machine.View().MayLeave
	case p.shutdown.announced, p.ports.Clock() >= p.leaveAt:
		return false
	case !p.role.decided: // the agent has just started, and will hear of a master if there is one
		return true
	case master != "" && master != p.view.Node:
		p.votesFor = master

		return true
	case !p.pending.Mode.Returns():
		return false
	}
	state := gossipState(p.gossip.peers, p.votesFor)

	return state.Alive && !state.State.HasLeft()
}
