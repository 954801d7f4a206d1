package main

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// scenarioPair is the master of two voters with fence devices.
func scenarioPair() *levels.Status {
	status := scenarioCluster()
	status.Nodes, status.Voters, status.VotersHeard = status.Nodes[:2], 2, 2
	status.Node, status.Role, status.Nodes[0].Self, status.Nodes[1].Self = "n1", levels.RoleMaster, true, false
	status.Succession = &levels.Succession{Master: "n1", Successor: "n2", Ready: true}

	return status
}

// scenarioPairAlone is that master after the loss of the other node.
func scenarioPairAlone() *levels.Status {
	status := scenarioPair()
	status.Nodes[1].Alive, status.VotersHeard = false, 1
	status.Succession.Ready, status.Succession.Why = false, "n2 does not answer"

	return status
}

// scenarioAvailable is the master of two nodes with two_node = "available".
func scenarioAvailable() *levels.Status {
	status := scenarioPair()
	status.Succession.ByProbe, status.Succession.Probe, status.LeaseRemaining = true, levels.ProbeWorks, 0
	status.Guarantee = diagnose.GuaranteeOf(status)

	return status
}

func TestAvailablePairOnATerminal(t *testing.T) {
	t.Parallel()
	a, status := &app{system: system{size: func() (int, int) { return 80, 24 }, boot: bootClock}}, scenarioAvailable()
	const want = "can fail over\nguarantee: two masters only while the clients' network separates the nodes\n\n"
	if got := a.statusScreen(status, diagnose.Overview{}); !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant %q in it", got, want)
	}
	status.Master = ""
	if plan := strings.Join(a.failoverPlan(status, status.Nodes[1:]), "\n"); !strings.Contains(plan, "does not wait for a probe") {
		t.Errorf("the plan without a master does not name the probe:\n%s", plan)
	}
}
