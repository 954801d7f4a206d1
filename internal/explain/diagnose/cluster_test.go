package diagnose

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestAttentionSaysWhyNoClientIsServed(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*levels.Status){
		"no master: the services of the master role cannot start; details: cssc explain": func(s *levels.Status) { s.Master, s.Headless = "", true },
		"no master (run: cssc failover --fenced n1): the services of the master role cannot start; details: cssc explain": func(s *levels.Status) {
			s.Master, s.State, s.Why = "", levels.StateJoining, "run: cssc failover --fenced n1"
		},
		"the master n1 is held: db failed: no disk; details: cssc explain n1": func(s *levels.Status) {
			s.MasterReady, s.Nodes[0].Problem = false, levels.NewProblem(levels.ProblemHeld, "held: db failed: no disk")
		},
		"n1 is unhealthy: web.service has failed; details: cssc explain n1": func(s *levels.Status) {
			s.MasterReady, s.Nodes[0].Faults = false, []levels.Fault{{Kind: levels.FaultUnit, Name: "web.service"}}
		},
		"the service is down: n2: check web is not passing (status 502); details: cssc explain": func(s *levels.Status) {
			s.Checks = []levels.CheckView{{Name: "disk", State: levels.CheckPassing, Output: "ok"}, {Name: "web", State: levels.CheckUnknown, Output: "status 502"}}
			s.Master = "n2"
			impairMaster(s)
		},
		"clients may not reach the service: n1: check gw fails; details: cssc explain": func(s *levels.Status) {
			s.Checks = []levels.CheckView{{Name: "gw", Kind: "ping", State: levels.CheckFailing}}
			impairMaster(s)
		},
		"the service is down: n1: check web fails; details: cssc explain": func(s *levels.Status) {
			s.Checks = []levels.CheckView{{Name: "gw", Kind: "ping", State: levels.CheckFailing}, {Name: "web", State: levels.CheckFailing}}
			impairMaster(s)
		},
	} {
		status := healthy()
		change(status)
		if got := levels.ProblemTexts(Attention(status)); !slices.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOutageOfOneServiceAmongSeveral(t *testing.T) {
	t.Parallel()
	unit := func(name string) levels.ServiceView { return levels.ServiceView{Kind: levels.ServiceUnit, Unit: name} }
	address := levels.ServiceView{Kind: levels.ServiceAddress, Unit: "cssc-address@192.0.2.100.service"}
	for name, c := range map[string]struct {
		services []levels.ServiceView
		isReady  bool
		want     string
	}{
		"one with a mount and an address": {[]levels.ServiceView{unit("srv.mount"), unit("web.service"), address}, true, "the service"},
		"two":                             {[]levels.ServiceView{unit("dns.service"), unit("web.service")}, true, "a service"},
		"two during a handover":           {[]levels.ServiceView{unit("dns.service"), unit("web.service")}, false, "the service"},
	} {
		status := healthy()
		status.Services, status.MasterReady, status.Outage = c.services, c.isReady, "n1: web.service has failed"
		want := c.want + " is down: n1: web.service has failed; details: cssc explain"
		if got := levels.ProblemTexts(Attention(status)); !slices.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestStartIsNotAdvisedWhileTheMasterWaitsForASlowUnit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind levels.ProblemKind
		node levels.NodeID
		want string
	}{
		{levels.ProblemUnitSlow, "n1", ""},
		{levels.ProblemUnitSlow, "n2", "cssc service start web"},
		{levels.ProblemMemberFailed, "n1", "cssc service start web"},
	} {
		status := healthy()
		status.MasterReady, status.Diagnosis = false, []levels.Problem{{Kind: c.kind, Node: c.node}}
		status.OutageCause = levels.Outage{Kind: levels.OutageStopped, Node: "n1", Name: "web.service"}
		if got, _ := outageFix(status); got != c.want {
			t.Errorf("beside %s on %s: got %q, want %q", c.kind, c.node, got, c.want)
		}
	}
}

// impairMaster gives the master the outage that the checks of the status show.
func impairMaster(s *levels.Status) {
	s.OutageCause = s.OwnOutage()
	s.Outage, s.OutageCause.Node = string(s.Master)+": "+s.OutageCause.Text, s.Master
}

func TestOnlyAnUnplannedLackOfAMasterIsAProblemInAShutdown(t *testing.T) {
	t.Parallel()
	for peer, isProblem := range map[levels.ProblemKind]bool{levels.ProblemNodeSilent: true, levels.ProblemNodeLeft: false} {
		status := &levels.Status{Why: "this node is no candidate", Nodes: []levels.NodeView{
			{Node: "n1", Self: true, Alive: true},
			{Node: "n2", Problem: levels.NewProblem(peer, "it is away")},
		}}
		status.State = levels.StateShuttingDown
		if got := lacksMaster(status); got != isProblem {
			t.Errorf("beside %v: got %v, want %v", peer, got, isProblem)
		}
	}
}
