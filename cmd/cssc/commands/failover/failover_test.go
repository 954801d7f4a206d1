package failover

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
)

func TestPlanOfAnAvailablePairNamesTheProbe(t *testing.T) {
	t.Parallel()
	a, status := cli.New(), clitest.ScenarioAvailable()
	status.Master = ""
	if plan := strings.Join(failoverPlan(a, status, status.Nodes[1:]), "\n"); !strings.Contains(plan, "does not wait for a probe") {
		t.Errorf("the plan without a master does not name the probe:\n%s", plan)
	}
}
