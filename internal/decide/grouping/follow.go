// Package grouping decides how the groups of a node follow their machine, and what the cluster shows of them. It has no clock and no
// I/O. See docs/internals/groups.md.
package grouping

import (
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Machine is what the default group tells the others on its node.
type Machine struct {
	// IsLocked includes a lock that has begun.
	IsLocked bool
	// IsOutcast reports that the cluster has gone on without this node, or seems to. IsReplaced reports that this is certain, and
	// MayBeReplaced that a removed node has yet to say whether it has taken over.
	IsOutcast, IsReplaced, MayBeReplaced bool
	// HasDropped reports that its configuration no longer lists the group.
	HasDropped bool
	// Shutdown is the request for the shutdown that runs or has ended. Without one it is zero.
	Shutdown machine.OperationRequested
	// AllStop reports that the master coordinates a shutdown of all nodes, which may not have reached this one.
	AllStop bool
	// EndsSystem reports that a shutdown has begun after which the machine does not stay up. The groups may not have to follow yet.
	EndsSystem bool
	// IsOfAll reports that Shutdown is a part of that, and has not ended.
	IsOfAll bool
}

// IsStopping reports whether the groups must be down.
func (m Machine) IsStopping() bool { return m.Shutdown.Kind != levels.OperationUnknown }

// Instance is a group on one node.
type Instance struct {
	State    levels.NodeState
	IsLocked bool
	// Serves reports that it is master or vice, or that units of a mastership may still run.
	Serves bool
	// Operation is the one in progress, as far as its request matters here.
	Operation machine.OperationRequested
	// HasEnded reports that nothing is left to do before the machine ends.
	HasEnded bool
	// IsMerging reports that it moves to another cluster, and starts again by itself.
	IsMerging bool
	// WasRefused reports that the last request of Next has failed for a lasting reason.
	WasRefused bool
	// Failure is the error of the last lock or shutdown that has begun for this state of the machine, or "".
	Failure string
	// Held says why it has been unable to finish a level of a demote for a while, or is "".
	Held string
	// Stuck describes the units of an ended mastership that it has been unable to stop for a while, or is "".
	Stuck string
}

// ByMachine is the requester of what a group does for its machine.
const ByMachine = "its machine"

// Next returns the operation that brings an instance closer to its machine, or zero.
func Next(m Machine, i Instance) (request machine.OperationRequested) {
	isIdle := i.Operation.Kind == levels.OperationUnknown || i.Operation.Kind == levels.OperationStart && i.State == levels.StateJoining
	switch {
	case m.IsStopping() && (!m.HasDropped || i.Operation.Kind == levels.OperationShutdown):
		return nextShutdown(m, i)
	case m.HasDropped && (i.State.HasLeft() || i.Operation.Kind == levels.OperationShutdown):
	case m.HasDropped: // all nodes do so at once, so it needs no permit and awaits no successor
		return machine.OperationRequested{
			Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, KeepVoting: true, By: levels.ByClusterState, Reason: "the group is removed",
		}
	case i.State == levels.StateDown && !m.AllStop && !i.IsMerging:
		return machine.OperationRequested{Kind: levels.OperationStart, By: ByMachine}
	case !isIdle, i.State.HasLeft(), m.IsLocked == i.IsLocked:
	case !m.IsLocked:
		return machine.OperationRequested{Kind: levels.OperationQualify, By: ByMachine}
	case i.State == levels.StateUp: // until then a hold keeps it from the roles
		return machine.OperationRequested{
			Kind: levels.OperationDisqualify, Force: true, By: levels.ByClusterState, Reason: "its machine is locked",
		}
	}

	return request
}

// nextShutdown lets the group's own master coordinate a shutdown of all nodes, so that its standbys outlast it.
func nextShutdown(m Machine, i Instance) machine.OperationRequested {
	request := m.Shutdown
	running := i.Operation
	isMoreUrgent := request.Force && !running.Force || request.CallbacksOnly && !running.CallbacksOnly
	switch isOfAll := m.IsOfAll && !request.CallbacksOnly && request.By != ByLogind; {
	case i.State.HasLeft(), running.Kind == levels.OperationShutdown && !isMoreUrgent:
		return machine.OperationRequested{}
	case isOfAll && !i.WasRefused:
		request.Kind = levels.OperationClusterShutdown
		request.KeepVoting = false
	}
	if request.By != ByLogind { // with which noboot would cancel the shutdown
		request.Mode = levels.ModeNoboot
	}

	return request
}

// ByLogind is the requester of a shutdown that the operating system has announced.
const ByLogind = "logind"

// HasFollowed reports whether the operation of a machine need not wait for an instance any longer.
func HasFollowed(m Machine, i Instance) bool {
	isSettled := i.Operation.Kind == levels.OperationUnknown && (i.IsLocked == m.IsLocked || i.WasRefused) || i.State != levels.StateUp
	switch {
	case m.IsStopping():
		return i.HasEnded
	case m.IsLocked:
		return isSettled && !i.Serves
	default:
		return isSettled
	}
}

// Failure returns why the lock or the shutdown of a machine fails with that of an instance, as it would with a unit of its own, or "".
// The other groups may need the node meanwhile.
func Failure(m Machine, i Instance) string {
	switch {
	case m.Shutdown.Force, HasFollowed(m, i):
		return ""
	case i.Held != "", i.Operation.Kind != levels.OperationUnknown:
		return i.Held
	case i.Stuck != "" && !m.IsStopping(): // a reboot is the way to end them
		return i.Stuck
	default:
		return i.Failure
	}
}

// Hold keeps an instance from taking a role before it has followed. Only the operation takes a role away from a node that is up, because
// it hands over.
func Hold(m Machine, i Instance) (hold mastership.Hold) {
	if m.IsOutcast || m.MayBeReplaced || m.HasDropped || m.IsLocked && !i.IsLocked || m.IsStopping() && !m.IsOfAll {
		hold = mastership.Hold{Blocks: mastership.Stand | mastership.Promote, Keeps: mastership.KeepsMasterOrVice}
	}
	if m.IsOutcast {
		hold.Problem = levels.NewProblem(levels.ProblemOtherCluster, levels.TakesNoRole+"the cluster has gone on without it")
	}
	if m.IsLocked && i.State == levels.StateInitializing || m.IsReplaced {
		hold.Blocks |= mastership.Serve
		hold.Keeps = mastership.KeepsNothing
	}

	return hold
}
