package status

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func TestAvailablePairOnATerminal(t *testing.T) {
	t.Parallel()
	a, status := &cli.App{Size: func() (int, int) { return 80, 24 }, Boot: cli.New().Boot}, clitest.ScenarioAvailable()
	const want = "can fail over\nguarantee: two masters only while the clients' network separates the nodes\n\n"
	if got := statusScreen(a, status, diagnose.Overview{}); !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant %q in it", got, want)
	}
}

func TestUntestedPortIsShownAndIsNoProblem(t *testing.T) {
	t.Parallel()
	a, status := &cli.App{Size: func() (int, int) { return 120, 24 }, Boot: cli.New().Boot}, clitest.ScenarioAvailable()
	status.Checks = []levels.CheckView{{Name: "port:eth0", Kind: "port", Target: "eth0", State: levels.CheckPassing, Untested: true}}
	overview := diagnose.Overview{Checks: []diagnose.NodeCheck{{Node: status.Node, CheckView: status.Checks[0]}}}
	if got := statusScreen(a, status, overview); !strings.Contains(got, "checks: 1 untested;") || !diagnose.IsHealthy(status) {
		t.Errorf("got\n%s", got)
	}
}

// TestOnlyChecksWithoutAFaultAreCounted gives the states of one check on n1 and n2, beside another that passes.
func TestOnlyChecksWithoutAFaultAreCounted(t *testing.T) {
	t.Parallel()
	const other = "  other checks: 1 passing; details: cssc check list\n"
	for states, want := range map[[2]string]string{
		{"passing", "passing"}:  "  checks: 2 passing; details: cssc check list\n",
		{"passing", "untested"}: "  checks: 1 passing, 1 untested; details: cssc check list\n",
		{"passing", "failing"}:  "  CHECK  STATE    NODE  TARGET\n  web    passing  n1\n  web    failing  n2\n" + other,
		{"unknown", "untested"}: "  CHECK  STATE     NODE  TARGET\n  web    unknown   n1\n  web    untested  n2\n" + other,
	} {
		rows := []overviewRow{
			{name: "web", state: states[0], nodes: []string{"n1"}},
			{name: "web", state: states[1], nodes: []string{"n2"}},
			{name: "web", group: "www", state: "passing", nodes: []string{"n1"}},
		}
		if got := checksScreen(&cli.App{Size: func() (int, int) { return 80, 24 }}, rows); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", states, got, want)
		}
	}
}

// TestThreeServicesFitATerminal has the rows of nginx, PostgreSQL, a container and an address. The command and the next prompt take
// two of the 24 lines.
func TestThreeServicesFitATerminal(t *testing.T) {
	t.Parallel()
	status := clitest.ScenarioServing()
	status.Nodes = status.Nodes[:3]
	status.Guarantee = clitest.ScenarioAvailable().Guarantee
	status.Replication = []levels.ReplicationView{{Component: "postgresql", Replicas: make([]levels.ReplicaView, 3)}}
	var overview diagnose.Overview
	for name := range strings.FieldsSeq("primary address container standby nginx spare") {
		overview.Services = append(overview.Services, levels.ServiceView{Name: name, State: levels.ServiceRunning})
	}
	for name := range strings.FieldsSeq("container link nginx port") {
		check := levels.CheckView{Name: name, State: levels.CheckPassing, Untested: name == "port"}
		overview.Checks = append(overview.Checks, diagnose.NodeCheck{CheckView: check})
	}
	got := statusScreen(&cli.App{Size: func() (int, int) { return 80, 24 }, Boot: cli.New().Boot}, status, overview)
	if strings.Count(got, "\n") > 22 || strings.Contains(got, "WHY") {
		t.Errorf("got\n%s\nwant at most 22 lines, and no empty column", got)
	}
}

// TestHeadlineWithoutAVicePromisesNoFailover shows what the successor sees of a master that hears nobody.
func TestHeadlineWithoutAVicePromisesNoFailover(t *testing.T) {
	t.Parallel()
	status := clitest.ScenarioPair()
	status.Vice = ""
	if got := clusterText(&cli.App{}, status); !strings.Contains(got, "no vice") || strings.Contains(got, "can fail over") {
		t.Errorf("got %q", got)
	}
}
