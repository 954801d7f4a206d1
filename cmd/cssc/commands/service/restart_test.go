package service

import (
	"slices"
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
}

func TestDemoteOvertakesOnlyTheUnitsOfTheRole(t *testing.T) {
	status := &levels.Status{Role: levels.RoleMaster}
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
