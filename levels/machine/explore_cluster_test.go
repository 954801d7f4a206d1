package machine

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// newRegistration returns the registration of a component for a level.
type newRegistration = func(component string, sequence levels.Sequence, level levels.Level) Event

// ready reports that n2 is the master of the term and has finished promote.
func ready(term levels.Term) Event {
	return MasterProgress{Master: "n2", Term: term, Complete: true, Ready: true}
}

// acrossSwitchover explores a switchover to n2.
func acrossSwitchover(at newRegistration) exploreCase {
	return exploreCase{
		name: "switchover",
		begin: []Event{
			RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1", Vice: "n2"},
			at("a", levels.Demote, 0), at("b", levels.Promote, 0),
			OperationRequested{Kind: levels.OperationSwitchover, By: "uid 0"},
		},
		budgets: map[string]int{
			"time": 2, "taken": 1, "ready": 1, "elsewhere": 1, "back": 1, "gone": 1,
		},
		extra: map[string]Event{
			"taken":     RoleChanged{Role: levels.RoleVice, Term: 2, Master: "n2", Vice: "n1"},
			"ready":     ready(2),
			"elsewhere": RoleChanged{Role: levels.RoleSpare, Term: 3, Master: "n3"},
			"back":      RoleChanged{Role: levels.RoleMaster, Term: 4, Master: "n1"},
			"gone":      RoleChanged{},
		},
		limit: 30000,
	}
}

// acrossShutdown explores a shutdown of the master, with and without a successor.
func acrossShutdown(at newRegistration) exploreCase {
	return exploreCase{
		name: "shutdown of a master",
		begin: []Event{
			RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1", Vice: "n2"},
			at("a", levels.Demote, 0), at("b", levels.Disqualify, 0),
			OperationRequested{Kind: levels.OperationShutdown, By: "uid 0"},
		},
		budgets: map[string]int{"time": 2, "taken": 1, "ready": 1, "again": 1, "gone": 1, "force": 1},
		extra: map[string]Event{
			"taken": RoleChanged{Role: levels.RoleSpare, Term: 2, Master: "n2"},
			"ready": ready(2),
			"again": RoleChanged{Role: levels.RoleMaster, Term: 3, Master: "n1"},
			"gone":  RoleChanged{},
			"force": OperationRequested{Kind: levels.OperationShutdown, By: "logind"},
		},
		limit: 30000,
	}
}

// acrossLock explores a lock of the vice, with and without another vice.
func acrossLock(at newRegistration) exploreCase {
	return exploreCase{
		name: "lock of a vice",
		begin: []Event{
			ready(1),
			RoleChanged{Role: levels.RoleVice, Term: 1, Master: "n2", Vice: "n1"},
			at("a", levels.Demote, 0), at("b", levels.Disqualify, 0),
			OperationRequested{Kind: levels.OperationDisqualify, By: "uid 0"},
		},
		budgets: map[string]int{"time": 2, "named": 1, "promotes": 1, "up": 1, "elected": 1, "gone": 1},
		extra: map[string]Event{
			"named":    RoleChanged{Role: levels.RoleSpare, Term: 1, Master: "n2", Vice: "n3"},
			"promotes": RoleHoldersObserved{Vice: RoleHolder{Node: "n3", State: levels.StateUp, Role: levels.RoleVice, RunningLevel: levels.Position{Sequence: levels.Promote, Level: 0}}},
			"up":       RoleHoldersObserved{Vice: RoleHolder{Node: "n3", State: levels.StateUp, Role: levels.RoleVice}},
			"elected":  RoleChanged{Role: levels.RoleMaster, Term: 2, Master: "n1"},
			"gone":     RoleChanged{},
		},
		limit: 30000,
	}
}

// acrossPromote explores promotes that fail repeatedly.
func acrossPromote(at newRegistration) exploreCase {
	elected := func(term levels.Term) Event { return RoleChanged{Role: levels.RoleMaster, Term: term, Master: "n1"} }

	return exploreCase{
		name: "failing promote",
		begin: []Event{
			ready(1), RoleChanged{Role: levels.RoleSpare, Term: 1, Master: "n2"}, at("a", levels.Promote, 0), elected(2),
		},
		budgets: map[string]int{"fail": 3, "time": 2, "third": 1, "fourth": 1, "unlock": 1, "again": 1, "gone": 1},
		extra: map[string]Event{
			"third":  elected(3),
			"fourth": elected(4),
			"unlock": OperationRequested{Kind: levels.OperationQualify, By: "uid 0"},
			"again":  RetryRequested{levels.Promote},
			"gone":   RoleChanged{},
		},
		limit: 30000,
	}
}

// acrossRoleFlap explores a role that is lost and assigned again before its promote has ended.
func acrossRoleFlap() exploreCase {
	return exploreCase{
		name:    "flapping role",
		members: map[levels.Target][]string{{Group: "vice", Level: 0}: {"v.service"}},
		begin:   []Event{ready(1), RoleChanged{Role: levels.RoleSpare, Term: 1, Master: "n2"}},
		budgets: map[string]int{"vice": 2, "spare": 2, "master": 1, "fail": 1, "time": 1},
		extra: map[string]Event{
			"vice":   RoleChanged{Role: levels.RoleVice, Term: 2, Master: "n2", Vice: "n1"},
			"spare":  RoleChanged{Role: levels.RoleSpare, Term: 2, Master: "n2", Vice: "n3"},
			"master": RoleChanged{Role: levels.RoleMaster, Term: 3, Master: "n1"},
		},
		limit: 30000,
	}
}

func rareClusterStates() []string {
	return []string{
		"switchover done when the new master is ready",
		"switchover done while this node promotes to vice",
		"switchover to the wrong node",
		"switchover after which this node is master again",
		"switchover whose target was lost after the takeover",
		"switchover without a successor",
		"switchover whose target was never ready",
		"shutdown continues when the new master is ready",
		"shutdown continues without a new master",
		"shutdown forced while it waits for a new master",
		"elected again while waiting, and released again",
		"lock continues when the new vice is ready",
		"lock continues without a new vice",
		"vice elected master during the demote of its lock",
		"back-off after a failed promote",
		"back-off expired",
		"back-off ended by a retry",
		"back-off ended by an unlock",
		"back-off cleared by a promote",
		"canceled promote repeated in the same role",
	}
}

// countClusterStates does the same as countStates for the states of rareClusterStates.
func countClusterStates(counts map[string]*int, before stateSummary, next move, result Result, after *exploredState) {
	count := func(name string, seen bool) {
		if number := counts[name]; seen && number != nil {
			*number++
		}
	}
	_, ticked := next.event.(Ticked)
	s := &after.machine.state
	waited, ended := before.successorWait != nil, levels.OperationView{}
	for _, action := range result.Actions {
		if finished, ok := action.(ReportOperationFinished); ok {
			ended = finished.Operation
		}
	}
	switched := waited && ended.Kind == levels.OperationSwitchover
	failed := func(text string) bool {
		return switched && ended.Result == levels.ResultFailed && strings.Contains(ended.Error, text)
	}
	count("switchover done when the new master is ready", switched && ended.Result == levels.ResultDone)
	count("switchover done while this node promotes to vice", switched && ended.Result == levels.ResultDone && before.runs && before.run.Sequence == levels.Promote)
	count("switchover to the wrong node", failed("n3 became master instead of n2"))
	count("switchover after which this node is master again", failed("this node is master again"))
	count("switchover whose target was lost after the takeover", failed("before it was ready, and there has been no master"))
	count("switchover without a successor", failed("no node became master within"))
	count("switchover whose target was never ready", failed("was not ready within"))

	continues := waited && s.Operation != nil && s.Operation.SuccessorWait == nil && s.Release == nil
	role := levels.RoleUnknown
	if waited {
		role = before.successorWait.Role
	}
	count("shutdown continues when the new master is ready", continues && role == levels.RoleMaster && !ticked && next.name != "force")
	count("shutdown continues without a new master", continues && role == levels.RoleMaster && ticked)
	count("shutdown forced while it waits for a new master", waited && role == levels.RoleMaster && next.name == "force" && result.Err == nil)
	count("elected again while waiting, and released again", waited && s.Release != nil && next.name == "again")
	count("lock continues when the new vice is ready", continues && role == levels.RoleVice && !ticked)
	count("lock continues without a new vice", continues && role == levels.RoleVice && ticked)
	count("vice elected master during the demote of its lock", next.name == "elected" && before.runs && before.run.Sequence == levels.Demote && before.op.Kind == levels.OperationDisqualify)

	inBackoff := func(b *levels.PromoteBackoff) bool { return b != nil && b.Active }
	count("back-off after a failed promote", !inBackoff(before.backoff) && inBackoff(after.machine.memory.Backoff(after.machine.node())))
	count("back-off expired", inBackoff(before.backoff) && !inBackoff(after.machine.memory.Backoff(after.machine.node())) && ticked)
	count("back-off ended by a retry", inBackoff(before.backoff) && after.machine.memory.Backoff(after.machine.node()) == nil && next.name == "again")
	count("back-off ended by an unlock", inBackoff(before.backoff) && after.machine.memory.Backoff(after.machine.node()) == nil && next.name == "unlock")
	count("back-off cleared by a promote", before.backoff != nil && after.machine.memory.Backoff(after.machine.node()) == nil && strings.HasPrefix(next.name, "done"))
	count("canceled promote repeated in the same role", slices.ContainsFunc(result.Actions, func(a Action) bool {
		started, ok := a.(ReportSequenceStarted)

		return ok && strings.Contains(started.Cause, "previous role change") && before.run.Phase == levels.PhaseCancelling && before.run.Sequence == levels.Promote
	}))
}
