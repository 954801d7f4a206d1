package mastership

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Stand tells the election whether it may give this node a role, or leave it the one that it has.
func (m *Machine) Stand(f *Facts, holds Holds) election.ReadinessChanged {
	view := f.View
	hasStarted := m.isAllowed || f.IsRestored && view.Role.Leads()
	isBarred := slices.ContainsFunc(holds, func(hold Hold) bool { return hold.Blocks&Stand != 0 && !m.keepsRole(view, hold.Keeps) })
	handicap := electionHandicap(f)
	if holds.Block(Precede) {
		handicap = max(handicap, levels.HandicapMinor)
	}

	return election.ReadinessChanged{
		Readiness: election.Readiness{
			Qualified: hasStarted && isElectable(view) && !isBarred,
			Up:        view.State == levels.StateUp || view.State == levels.StateShuttingDown, // the vice stays one until it is demoted
			Faults:    uint8(handicap),
			InBackoff: hasStarted && view.Qualified && view.Barred != nil && !isBarred && !isGivingUpRole(view),
			IsStale:   holds.Block(Read),
		},
		Yielding:   isGivingUpRole(view) || f.IsServedElsewhere,
		Leaving:    holds.Block(Vote),
		CannotSave: f.CannotSave, CannotStop: m.followStuck(f), VerdictDelay: f.VerdictDelay, Port: f.Port,
	}
}

// optionalHandicap is what a dead optional unit costs the vice of two: as much as a dead service.
const optionalHandicap levels.Handicap = 8

// electionHandicap ranks this node for the election, which also decides by it whether the vice of two may power off the master. So there
// every dead unit counts, also one that a policy makes optional, or that recover_roles_only makes a mere doubt.
func electionHandicap(f *Facts) levels.Handicap {
	standing := f.View.Recovery.Standing
	handicap := standing.Handicap
	for _, member := range f.View.EndedMembers {
		switch {
		case !f.IsFencedPair || member.Outcome != levels.OutcomeFailed || member.IsNew:
		case !member.Optional && member.Ended:
			handicap = max(handicap, standing.Doubted)
		case !member.Optional, // it has never started
			f.View.Role != levels.RoleMaster && (member.OfMaster || member.Target.Group != levels.RoleVice.String()):
			handicap = max(handicap, optionalHandicap)
		}
	}
	// A node on which a service did not start may try when the master is off, but must not end one that may be serving.
	if f.IsFencedPair && slices.ContainsFunc(f.View.Faults, func(fault levels.Fault) bool { return fault.Kind == levels.FaultStart }) {
		handicap = max(handicap, optionalHandicap)
	}

	return handicap
}

func (m *Machine) keepsRole(view *levels.View, keeps Keeps) bool {
	return keeps == KeepsMasterOrVice && view.Role.Leads() ||
		keeps == KeepsMaster && m.decision.Role == levels.RoleMaster && !m.IsNewMaster(view)
}

// isElectable reports whether the levels let the cluster give this node a role: it is qualified, its last promote succeeded, no
// held run delays the next one, and it is not giving up its role.
func isElectable(view *levels.View) bool {
	if view.State.HasLeft() || isGivingUpRole(view) && view.Role != levels.RoleVice {
		return false
	}
	run := view.Run
	delaysPromote := run != nil && run.Phase == levels.PhaseHeld && run.Sequence != levels.Promote && run.Sequence.Outranks(levels.Promote)

	return view.Qualified && view.Barred == nil && !delaysPromote
}

// isGivingUpRole reports whether an operation is about to take the role away. A vice keeps its role until its demote
// has ended, so that there is never a second one.
func isGivingUpRole(view *levels.View) bool {
	return slices.ContainsFunc(view.Operations, func(o levels.OperationView) bool {
		return o.Result == levels.ResultRunning && (o.Kind == levels.OperationShutdown || o.Kind == levels.OperationDisqualify)
	})
}

// Progress is the progress of init that the election publishes. A node that is elected during init starts again at
// 0, since a master has other levels. During the promote of a master, Reached is the level of that run; the gate of
// the other nodes ignores it after Complete.
func Progress(view *levels.View) election.Progress {
	isMaster := view.Role == levels.RoleMaster
	isUp := view.State == levels.StateUp
	progress := election.Progress{Restarts: view.PrimaryRestarts.Count, RestartRank: view.PrimaryRestarts.Rank}
	if !isMaster && !isUp {
		return progress
	}
	progress.Complete = isUp
	if level, isPromoting := view.PromotedLevel(); isPromoting && isUp {
		progress.Reached = int16(level)
		progress.Started = true

		return progress
	}
	progress.Reached = int16(view.Reached)
	progress.Started = view.ReachedAny
	progress.Ready = isMaster && view.MasterReady

	return progress
}
