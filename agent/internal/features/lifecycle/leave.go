package lifecycle

import (
	"cmp"
	"fmt"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// leavePart holds a shutdown that is complete but for the vote of this node. Without that vote the master might lose
// the majority, and the guard would kill its services before they could be stopped gracefully.
type leavePart struct {
	*Feature

	// pending is nil if no such shutdown waits.
	pending *machine.LeaveCluster
	// votesFor is the master that needs the vote; leaveAt is the time at which the node leaves anyway.
	votesFor levels.NodeID
	leaveAt  levels.Instant
	// abandonAt is when this node stops waiting for a master that shows no shutdown of all nodes, or 0.
	abandonAt levels.Instant
}

// leaveLeases bounds, in leases, how long a leaving node waits until the master can do without its vote.
const leaveLeases = 4

// endShutdown ends a shutdown, at once or when the vote is no longer needed.
func (f *Feature) endShutdown(action machine.LeaveCluster) {
	if f.Network() == nil {
		f.leave.leaveElection(action)

		return
	}
	if f.leave.begin(action) {
		if !action.KeepVoting {
			f.Role.SendReadiness()
		}
		f.leave.endWhenFree()
	}
}

// begin makes a shutdown pending. It returns false if one is pending already, or the node is leaving.
func (p *leavePart) begin(action machine.LeaveCluster) bool {
	if p.pending != nil && (action.Mode == levels.ModeNoboot || action.IsUrgent) { // the shutdown was canceled, or forced
		p.pending.Mode = action.Mode
		p.pending.Reason = action.Reason
		p.pending.IsUrgent = action.IsUrgent
	}
	if p.pending != nil || p.Facts.IsLeaving && !action.IsUrgent {
		return false
	}
	p.pending = &action
	p.votesFor = p.Election.Master()
	p.abandonAt = 0
	p.leaveAt = p.Clock().Add(p.Config().Shutdown.Timeout)
	if !action.KeepVoting {
		p.leaveAt = p.Clock().Add(leaveLeases * p.Config().Mastership.Lease)
	} else if p.isVoteNeeded() {
		p.Journal.Log(journal.ClusterOperation, "topic", "linger", "text",
			fmt.Sprintf("all is stopped here; this node stays a voter until %s has stopped, too", p.votesFor))
	}

	return true
}

// hold asks the master to do without the vote of this node.
func (p *leavePart) hold() (hold mastership.Hold) {
	if p.pending != nil && !p.pending.KeepVoting {
		hold.Blocks = mastership.Vote
	}

	return hold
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
	return timers.If(p.pending != nil && !p.Facts.IsLeaving && !p.Role.WaitsForSystemd(), p.leaveAt.Earlier(p.abandonAt))
}

// followMaster makes the shutdown an ordinary one if the shutdown of all nodes has failed. The master then goes on serving, and this
// node would wait for it until shutdown.timeout.
func (p *leavePart) followMaster() {
	now := p.Clock()
	master := p.GossipState(p.Election.Master())
	isServing := master.Alive && master.State == levels.StateUp && !p.MasterStopsAll()
	if !p.pending.KeepVoting || !isServing {
		p.abandonAt = 0
	} else if p.abandonAt = cmp.Or(p.abandonAt, now.Add(host.AbandonDelay)); now >= p.abandonAt {
		p.pending.KeepVoting = false
		p.abandonAt = 0
		p.leaveAt = now.Add(leaveLeases * p.Config().Mastership.Lease)
		p.Role.SendReadiness()
	}
}

// endWhenFree ends a pending shutdown if the vote is no longer needed and another node may take over.
func (p *leavePart) endWhenFree() {
	if p.pending == nil || p.Facts.IsLeaving {
		return
	}
	p.followMaster()
	if p.Role.MustStay() {
		p.leaveAt = max(p.leaveAt, p.Clock().Add(leaveLeases*p.Config().Mastership.Lease))
		p.shutdown.endWithoutLeaving(*p.pending)

		return
	}
	p.Role.ReleaseIfStopped() // the successor may need the vote of this node
	if p.Role.WaitsForSystemd() || p.isVoteNeeded() {
		return
	}
	action := *p.pending
	p.pending = nil
	p.leaveElection(action)
}

func (p *leavePart) leaveElection(action machine.LeaveCluster) {
	p.Role.LeaveElection()
	if p.Facts.IsLeaving {
		return
	}

	p.shutdown.leaveAndEnd(action, func() {
		if p.Units.IsLeftToSystemd {
			p.Restart.Grant()
		}
	})
}

// isVoteNeeded reports whether the vote of this node still counts. A node that boots again waits until the master
// has left, so that it gets no role for a moment.
func (p *leavePart) isVoteNeeded() bool {
	master := p.Election.Master()
	switch {
	case p.Facts.HasLeft:
		return false
	case !p.pending.KeepVoting:
		return p.Clock() < p.leaveAt && !p.Election.Machine.Summary().MayLeave
	case p.shutdown.announced, p.Clock() >= p.leaveAt:
		return false
	case !p.Role.IsDecided(): // the agent has just started, and will hear of a master if there is one
		return true
	case master != "" && master != p.View.Node:
		p.votesFor = master

		return true
	case !p.pending.Mode.Returns():
		return false
	}
	state := p.GossipState(p.votesFor)

	return state.Alive && !state.State.HasLeft()
}
