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
	if got := statusScreen(a, status, overview); !strings.Contains(got, "port:eth0  untested") || !diagnose.IsHealthy(status) {
		t.Errorf("got\n%s", got)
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
