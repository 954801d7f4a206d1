package clusterview

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// TestOutageLastsUntilAMasterServes follows the old master through a failure, its demote and the promote of the next one.
func TestOutageLastsUntilAMasterServes(t *testing.T) {
	const want = "n1: check web fails"
	failing := []levels.CheckView{{Name: "web", State: levels.CheckFailing, Output: "changes with each attempt"}}
	var outage levels.Outage
	for _, step := range []struct {
		name string
		view levels.View
		want string
	}{
		{"promote", levels.View{Role: levels.RoleMaster, Master: "n1"}, ""},
		{"failure", levels.View{Role: levels.RoleMaster, Master: "n1", MasterReady: true, Checks: failing}, want},
		{"demote", levels.View{Role: levels.RoleMaster, Master: "n1"}, want},
		{"no master", levels.View{Role: levels.RoleSpare}, want},
		{"promote of n2", levels.View{Role: levels.RoleSpare, Master: "n2"}, want},
		{"n2 serves", levels.View{Role: levels.RoleSpare, Master: "n2", MasterReady: true, Checks: failing}, ""},
	} {
		step.view.Node, step.view.State = "n1", levels.StateUp
		if outage = NextOutage(&levels.Status{View: step.view}, outage, levels.Outage{}, step.view.Master == "n2"); outage.Text != step.want {
			t.Errorf("%s: got %q, want %q", step.name, outage.Text, step.want)
		}
	}
	unreported := &levels.Status{
		Node: "n1", State: levels.StateUp, Role: levels.RoleVice, Master: "n2", MasterReady: true,
		Nodes: []levels.NodeView{{Node: "n2", Faults: []levels.Fault{{Kind: levels.FaultUnit, Name: "db.service"}}}},
	}
	if got := NextOutage(unreported, levels.Outage{}, levels.Outage{}, false).Text; got != "n2: db.service has failed" {
		t.Errorf("without a renewal: got %q", got)
	}
}

func TestAddressesAndResourcesHaveTheirOwnNames(t *testing.T) {
	c := &config.Config{
		Addresses: []config.Address{{IP: netip.MustParsePrefix("192.0.2.9/24")}, {IP: netip.MustParsePrefix("192.0.2.8/24"), Fallback: true}},
		Resources: []config.Resource{{Name: "data"}},
	}
	var services []levels.ServiceView
	for _, unit := range []string{c.Addresses[0].Unit(), c.Addresses[1].Unit(), c.Resources[0].Unit(), c.Resources[0].Monitor()} {
		services = append(services, levels.ServiceView{Name: unit, Kind: levels.ServiceUnit, Unit: unit, State: levels.ServiceRunning})
	}
	services[3].State = levels.ServiceFailed
	var got []string
	for _, service := range NameServices(services, c, false) {
		got = append(got, fmt.Sprint(service.Kind, " ", service.Name, " ", service.State))
	}
	if want := []string{"address 192.0.2.9/24 running", "address 192.0.2.8/24 stopped", "resource data failed"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestVerdictsOutweighGossip has a master and a vice of which gossip knows nothing, a dead node that it takes for alive, one
// that has failed during its start, one that was never seen, and one that has left and keeps voting.
func TestVerdictsOutweighGossip(t *testing.T) {
	c := &config.Config{Mastership: config.Mastership{Lease: time.Second}}
	for i := range 7 {
		c.Nodes = append(c.Nodes, config.Node{Name: levels.NodeID(fmt.Sprint("n", i+1)), Eligible: true, Vote: true})
	}
	verdicts := map[levels.NodeID]liveness.Verdict{
		"n3": liveness.Up, "n4": liveness.Silent, "n5": liveness.Silent, "n6": liveness.Silent, "n7": liveness.Answering,
	}
	view := New(Input{
		Config: c, Self: &levels.View{Node: "n1", State: levels.StateUp}, LeaseNow: election.Instant(time.Hour),
		Election: &election.View{Master: "n2", Vice: "n3", Progress: election.Progress{Complete: true}},
		Verdict:  func(node levels.NodeID) liveness.Verdict { return verdicts[node] },
		GossipStates: []levels.GossipState{
			{Node: "n2"},
			{Node: "n3"},
			{Node: "n4", State: levels.StateUp, Alive: true, Version: "1.0"},
			{Node: "n5", State: levels.StateDown, Version: "1.0"},
			{Node: "n6"},
			{Node: "n7", State: levels.StateLeaving, Left: true, Version: "1.0"},
		},
	})
	var got []string
	for _, node := range view.Nodes[1:] {
		got = append(got, fmt.Sprintf("%s alive=%v suspect=%v %s", node.State, node.Alive, node.Suspect, node.Problem.Kind))
	}
	want := []string{
		"up alive=true suspect=false ", "up alive=true suspect=false ", "up alive=false suspect=true node-silent",
		"down alive=false suspect=false node-silent", "down alive=false suspect=false node-unseen", "leaving alive=false suspect=false node-left",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestOutageSaysWhatStillHolds follows a unit that was stopped by hand through the end of the mastership and the loss of its node.
func TestOutageSaysWhatStillHolds(t *testing.T) {
	const cause = "n2: web.service was stopped, but not by the agent"
	stopped := []levels.MemberView{{Unit: "web.service", Outcome: levels.OutcomeDone, Ended: true}}
	master := levels.View{Node: "n2", State: levels.StateUp, Role: levels.RoleMaster, Master: "n2", EndedMembers: stopped}
	outage := NextOutage(&levels.Status{View: master}, levels.Outage{}, levels.Outage{}, false)
	if outage.Text != cause {
		t.Errorf("got %q, want %q", outage.Text, cause)
	}
	for isAlive, want := range map[bool]string{true: cause, false: "no master has served since the loss of n2"} {
		other := &levels.Status{Node: "n1", State: levels.StateUp, Nodes: []levels.NodeView{{Node: "n2", Alive: isAlive}}}
		if got := NextOutage(other, outage, levels.Outage{}, false).Text; got != want {
			t.Errorf("n2 alive %t: got %q, want %q", isAlive, got, want)
		}
	}
}

func TestWaitEndsWithItsReport(t *testing.T) {
	standby := &levels.Status{Node: "n2", State: levels.StateUp, Nodes: []levels.NodeView{{Node: "n1", Alive: true}}}
	wait := levels.Outage{Kind: levels.OutageFailure, Node: "n1", Text: "n1 waits until n3 has stopped", IsWait: true}
	if got := NextOutage(standby, wait, wait, true); got != wait {
		t.Errorf("while n1 reports the wait: got %+v", got)
	}
	if got, want := NextOutage(standby, wait, levels.Outage{}, false).Text, "no master serves yet"; got != want {
		t.Errorf("afterwards: got %q, want %q", got, want)
	}
}

func TestOutageNamesWhatBlocksTheNextMaster(t *testing.T) {
	faults := []levels.Fault{{Kind: levels.FaultUnit, Name: "db.service", Text: "exit status 1"}}
	held := &levels.Status{Node: "n2", State: levels.StateUp, Role: levels.RoleMaster, Master: "n2", Faults: faults}
	before := levels.Outage{Node: "n1", Text: "n1: check link:eth0 fails"}
	if got, want := NextOutage(held, before, levels.Outage{}, false).Text, "n2: db.service has failed: exit status 1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
