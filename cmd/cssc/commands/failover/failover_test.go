package failover

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

func TestPlanOfAnAvailablePairNamesTheProbe(t *testing.T) {
	t.Parallel()
	a, status := cli.New(), clitest.ScenarioAvailable()
	status.Master = ""
	if plan := strings.Join(failoverPlan(a, status, status.Nodes[1:]), "\n"); !strings.Contains(plan, "does not wait for a probe") {
		t.Errorf("the plan without a master does not name the probe:\n%s", plan)
	}
}

func TestLastResortNamesEveryNodeThatMayBeOff(t *testing.T) {
	t.Parallel()
	text := offStatement(&levels.Status{Nodes: []levels.NodeView{
		{Node: "n1", Vote: true, Self: true, Alive: true}, {Node: "n2", Vote: true}, {Node: "n3", Vote: true, Alive: true}, {Node: "n4"},
	}})
	if !strings.Contains(text, "stays off: n2;") || !strings.HasSuffix(text, "silent: n3") {
		t.Errorf("want n2 as off, and n3 as possibly off: %s", text)
	}
}
