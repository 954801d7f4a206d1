package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestUnreachableNodeIsNotDone(t *testing.T) {
	status := &levels.Status{Nodes: []levels.NodeView{
		{Node: "n1", Eligible: true, Alive: true},
		{Node: "n2", Eligible: true, State: levels.StateUp},
		{Node: "n3", Eligible: true, State: levels.StateDown},
		{Node: "witness", State: levels.StateUp},
	}}
	if away := (serviceControl{}).awayNodes(status, levels.Target{Group: levels.Init.String()}); !slices.Equal(away, []levels.NodeID{"n2"}) {
		t.Errorf("a service of all nodes may run on %v, want n2", away)
	}
	if away := (serviceControl{}).awayNodes(status, levels.RoleTarget(levels.RoleMaster, levels.Last)); len(away) > 0 {
		t.Errorf("a service of the master may run on %v, want none", away)
	}

	f := rolloutFollower{app: &app{}, outcome: "on all nodes", partialOutcome: "on the reachable nodes"}
	f.out, f.size = io.Discard, func() (int, int) { return 0, 0 }
	text := f.resultLine(rollout{nodes: []levels.NodeRollout{{Node: "n2", State: levels.RolloutAway}}})
	if !strings.Contains(text, "not done on n2") || strings.Contains(text, f.outcome) {
		t.Errorf("a stop prints %q", text)
	}
}

func TestDemoteOvertakesOnlyTheUnitsOfTheRole(t *testing.T) {
	status := &levels.Status{View: levels.View{Role: levels.RoleMaster}}
	status.Services = []levels.ServiceView{
		{Unit: "web.service", Wanted: true, Target: levels.RoleTarget(levels.RoleMaster, levels.Last)},
		{Unit: "proxy.service", Wanted: true, Target: levels.Target{Group: levels.Init.String()}},
	}
	if isGivingUp(status, "web.service") {
		t.Error("a master at rest gives up web")
	}
	status.Run = &levels.RunView{Sequence: levels.Demote}
	if !isGivingUp(status, "web.service") || isGivingUp(status, "proxy.service") {
		t.Error("want a demote to give up web, and to keep proxy")
	}
}
