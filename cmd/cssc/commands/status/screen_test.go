package status

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
)

func TestAvailablePairOnATerminal(t *testing.T) {
	t.Parallel()
	a, status := &cli.App{Size: func() (int, int) { return 80, 24 }, Boot: cli.New().Boot}, clitest.ScenarioAvailable()
	const want = "can fail over\nguarantee: two masters only while the clients' network separates the nodes\n\n"
	if got := statusScreen(a, status, diagnose.Overview{}); !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant %q in it", got, want)
	}
}
