package agent

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/features/groups"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// recordAction saves, logs or collects an action before any client sees its effects.
func (l *loop) recordAction(action machine.Action) {
	l.Role.Observe(action)
	switch action := action.(type) {
	case machine.PersistQualified:
		l.Disk.ChangeDurable(func(s *store.DurableState) { s.Qualified = action.Qualified })
	case machine.Invoke, machine.NotifyCanceled, machine.StartUnits, machine.StopUnits, machine.ReleaseRole, machine.RequestSwitchover,
		machine.LeaveCluster:
	// startParticipants and performNodeActions perform them.
	case machine.ReportSequenceFinished:
		// The started units are observed from then on. The delay keeps a handover from waiting for PID 1.
		l.Resync.Within(resync.BusyInterval)
		l.Disk.AppendHistory(action.Record)
		l.Publisher.Add(action)
	case machine.ReportDropped:
		l.Journal.Log(journal.Dropped, "reason", action.Reason)
	default:
		l.Publisher.Add(action)
	}
}

// startParticipants starts callbacks and units in the order of the actions. Their results return as events.
func (l *loop) startParticipants(actions []machine.Action) {
	for _, action := range actions {
		switch action := action.(type) {
		case machine.Invoke:
			l.invoke(action)
		case machine.NotifyCanceled:
			l.ports.Bus.NotifyCanceled(action)
		case machine.StartUnits:
			l.startUnits(action)
		case machine.StopUnits:
			if action.Kill && l.Role.Decision().Lost && l.View.Run != nil && l.View.Run.Sequence == levels.Demote { // the policy fence
				l.Role.Revoke(election.Term(l.View.Term))
			}
			l.Units.Stop(action)
		case machine.ReportSequenceStarted:
			if action.Sequence == levels.Demote {
				_ = l.stepElection(election.DemoteStarted{})
			}
		default:
		}
	}
}

// performNodeActions does what concerns the whole node, after the reason was published.
func (l *loop) performNodeActions(now levels.Instant, actions []machine.Action) {
	for _, action := range actions {
		if release, ok := action.(machine.ReleaseRole); ok {
			l.releaseRole(release.To)
		}
		for _, hooks := range l.Hooks {
			if hooks.Perform != nil {
				hooks.Perform(now, action)
			}
		}
	}
}

func (l *loop) releaseRole(to levels.NodeID) {
	proceed := func(objection string) { l.Role.GiveBackUnless(objection, to) }
	for _, hooks := range l.Hooks {
		if hooks.GuardRelease != nil && hooks.GuardRelease(proceed) {
			return
		}
	}
	l.Role.GiveBack(to)
}

// invoke sends a callback. If the bus refuses it, it has failed at once.
func (l *loop) invoke(call machine.Invoke) {
	if l.Startup.MustResume() { // the levels may not know yet that the lease has ended, and they repeat the call when they resume
		return
	}
	up := call.Position.Sequence == levels.Promote || call.Position.Sequence == levels.Init
	makesPrimary := up && call.Info.Role == levels.RoleMaster
	err := l.Election.RequireLease(makesPrimary, "call a component")
	if err == nil && makesPrimary {
		err = l.Role.UnguardedError(call.Registration.Unit)
	}
	if err == nil && call.Registration.Client != groups.Client {
		err = l.ports.Bus.Invoke(call)
	}
	if err != nil {
		l.Push(machine.CallbackDone{Tag: call.Tag, Client: call.Registration.Client, Message: "callback could not be sent: " + err.Error()})
	}
}

func (l *loop) startUnits(order machine.StartUnits) {
	group := order.Target.Group
	masterOnly := (group == levels.RoleMaster.String() || group == levels.Promote.String()) && l.Levels.Role() == levels.RoleMaster
	err := l.Election.RequireLease(masterOnly, "start "+order.Target.String())
	if role, _ := levels.ParseRole(group); err == nil && role.Leads() {
		err = l.Role.FilesError()
	}
	if err != nil {
		l.Push(machine.TaskFinished{Task: order.Task, Err: err.Error()})

		return
	}
	var guards []func(context.Context) error
	for _, hooks := range l.Hooks {
		if hooks.Withhold != nil {
			order.Withheld = hooks.Withhold(order.Target)
		}
		if hooks.GuardStart != nil {
			if guard := hooks.GuardStart(order); guard != nil {
				guards = append(guards, guard)
			}
		}
	}
	l.Units.Start(order, guards)
}
