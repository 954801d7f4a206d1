package endpoints

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestChecks checks result and text of each rule.
func TestChecks(t *testing.T) {
	running := func(sequence levels.Sequence, phase levels.Phase, reason string) *levels.RunView {
		return &levels.RunView{Sequence: sequence, Level: 3, Phase: phase, Reason: reason}
	}
	master := levels.View{Node: "n1", State: levels.StateUp, Role: levels.RoleMaster, Term: 5, Master: "n1", Vice: "n2", Ready: true, MasterReady: true}
	vice := levels.View{Node: "n2", State: levels.StateUp, Role: levels.RoleVice, Term: 5, Master: "n1", Vice: "n2", Ready: true, MasterReady: true}
	with := func(view levels.View, change func(*levels.View)) levels.View {
		change(&view)

		return view
	}
	failed := func(group string, optional bool) func(*levels.View) {
		return func(v *levels.View) {
			v.EndedMembers = []levels.MemberView{
				{Unit: "log.service", Target: levels.Target{Group: group}, Outcome: levels.OutcomeDone, Reason: "stopped on request", Ended: true, Optional: optional},
				{Unit: "db.service", Target: levels.Target{Group: group}, Outcome: levels.OutcomeFailed, Reason: "exit status 1", Ended: true, Optional: optional},
			}
		}
	}
	failing := func(unit string) func(*levels.View) {
		return func(v *levels.View) {
			v.Members = []levels.MemberView{{Unit: "web.service", Target: levels.RoleTarget(v.Role, 3)}}
			v.Checks = []levels.CheckView{{Name: "web", Unit: unit, State: levels.CheckFailing, Output: "<b>\x1b[2J"}}
		}
	}
	cases := []struct {
		name, path string
		view       levels.View
		leased     bool
		good       bool
		why        string
	}{
		{"master", pathMaster, master, true, true, "n1 is master of term 5"},
		{"master without a lease", pathMaster, master, false, false, "n1 was master of term 5, and its lease has expired"},
		{
			"master during demote", pathMaster, with(master, func(v *levels.View) {
				v.MasterReady, v.Run = false, running(levels.Demote, levels.PhaseRunning, "")
			}), true, false, "n1 is master of term 5 and not ready for service: demote level 3 running",
		},
		{
			"master with a held run", pathMaster, with(master, func(v *levels.View) {
				v.MasterReady, v.Run = false, running(levels.Promote, levels.PhaseHeld, "db failed")
			}), true, false, "n1 is master of term 5 and not ready for service: promote level 3 held: db failed",
		},
		{
			"master whose service failed", pathMaster, with(master, failed("master", false)), true, false,
			"n1 is master of term 5 and not ready for service: db.service failed after its start: exit status 1",
		},
		{"master without an optional service", pathMaster, with(master, failed("master", true)), true, true, "n1 is master of term 5"},
		{
			"master without a service of init", pathMaster, with(master, failed("init", false)), true, false,
			"n1 is master of term 5 and not ready for service: db.service failed after its start: exit status 1",
		},
		{
			"master whose address was stopped by hand", pathMaster, with(master, func(v *levels.View) {
				v.EndedMembers = []levels.MemberView{{Unit: "cssc-address@192.0.2.9.service", Outcome: levels.OutcomeDone, Ended: true}}
			}), true, false, "n1 is master of term 5 and not ready for service: cssc-address@192.0.2.9.service was stopped, but not by the agent",
		},
		{
			"master whose check fails", pathMaster, with(master, failing("web.service")), true, false,
			"n1 is master of term 5 and not ready for service: check web fails",
		},
		{"node whose role has a failing check", pathNode, with(vice, failing("web.service")), false, true, "n2 is up, vice: the master is n1, term 5"},
		{"node whose own check fails", pathNode, with(vice, failing("")), false, false, "n2 is not ready for service: check web fails"},
		{
			"vice of a master that starts", pathVice, with(vice, func(v *levels.View) { v.MasterReady = false }), false, false,
			"n2 is vice: the master is n1, term 5, and not ready for service",
		},
		{
			"node without a master", pathNode, with(vice, func(v *levels.View) { v.Role, v.Master = levels.RoleSpare, "" }), false, true,
			"n2 is up, spare: no master is known, 2 of 3 voters are missing",
		},
		{
			"vice whose service failed", pathVice, with(vice, failed("vice", false)), false, false,
			"n2 is vice and not ready for service: db.service failed after its start: exit status 1",
		},
		{
			"node without a service of init", pathReady, with(vice, failed("init", false)), false, false,
			"n2 is not ready for service: db.service failed after its start: exit status 1",
		},
		{"vice asked for master", pathMaster, vice, true, false, "n2 is vice: the master is n1, term 5"},
		{
			"headless", pathMaster, with(vice, func(v *levels.View) { v.Role, v.Master = levels.RoleSpare, "" }), false, false,
			"n2 is spare: no master is known, 2 of 3 voters are missing",
		},
		{"vice", pathVice, vice, false, true, "n2 is vice: the master is n1, term 5"},
		{"master asked for vice", pathVice, master, true, false, "n1 is master: the master is n1, term 5"},
		{
			"vice without a master", pathVice, with(vice, func(v *levels.View) { v.Master = "" }), false, false,
			"n2 is vice: no master is known, 2 of 3 voters are missing",
		},
		{
			"vice during promote", pathVice, with(vice, func(v *levels.View) { v.Run = running(levels.Promote, levels.PhaseRunning, "") }), false, false,
			"n2 is vice and not ready for service: promote level 3 running",
		},
		{"ready", pathReady, vice, false, true, "n2 is up, vice: the master is n1, term 5"},
		{
			"ready and headless", pathReady, with(vice, func(v *levels.View) { v.Role, v.Master = levels.RoleSpare, "" }), false, false,
			"n2 is up, spare: no master is known, 2 of 3 voters are missing",
		},
		{
			"initializing", pathReady, with(vice, func(v *levels.View) {
				v.State, v.Ready, v.Run = levels.StateInitializing, false, running(levels.Init, levels.PhaseWaiting, "the master is at level 2")
			}), false, false, "n2 is initializing: init level 3 waiting: the master is at level 2",
		},
		{
			"shutting down", pathReady, with(vice, func(v *levels.View) { v.State, v.Run = levels.StateShuttingDown, nil }), false, false,
			"n2 is shutting-down: 2 of 3 voters are missing",
		},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := &levels.Status{View: c.view, Why: "2 of 3 voters are missing"}
			if got := check(c.path, s, c.leased); got != (checkResult{c.good, c.why}) {
				t.Errorf("%s says %v, %q; want %v, %q", c.path, got.good, got.why, c.good, c.why)
			}
		})
	}
	down := &levels.Status{View: vice, Outage: "n1: check web fails"}
	for path, good := range map[string]bool{pathVice: false, pathReady: false, pathNode: true} {
		if got := check(path, down, false); got.good != good || !good && got.why != "n2 is vice, and the service is down: n1: check web fails" {
			t.Errorf("%s during an outage: %+v", path, got)
		}
	}
	for _, path := range []string{pathMaster, pathVice, pathReady, pathNode} {
		if got := check(path, nil, true); got.good || got.why == "" {
			t.Errorf("%s without a snapshot: %+v", path, got)
		}
	}
}
