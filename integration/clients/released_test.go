//go:build integration

package clients_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestReleasedExamplesStayHealthy runs the examples of version 0.6, which read their role by themselves after a restart. Nothing is
// replayed for them, the missed calls are shown, and the status is healthy. The porters in C and Python use today's
// libraries, as after an upgrade of the packages.
func TestReleasedExamplesStayHealthy(t *testing.T) {
	t.Parallel()
	p := newPorters(t, 2, lab.WithPython)
	pair := fixture.BuildReleasedExamples(t, lab.SixthRelease).Install(t, p.Cluster)
	n1, n2 := p.Members()[0], p.Members()[1]
	p.Boot(t)
	p.waitLog(n1, 1, "init 0 master 1 done", "init last master 1 done")
	p.waitLog(n2, 0, "init 0 vice 1 done", "init last vice 1 done")
	p.waitSettled(n1, n2)
	p.waitHealthy()
	pair.WaitEntries("boot")

	p.kill(n1)
	killProcess(pair, n1, "tally.service")
	n2.Run(t, "systemctl", "restart", "porter-*.service", "tally.service")
	p.waitLog(n1, 1, "start master 1 done")
	pair.WaitEntries("restart")
	p.waitHealthy()
	for command, want := range map[string]string{
		"cssc registrations 2>&1":     "warning: porter-c was not called at init level last on n1",
		"cssc log --limit 0":          "porter-go was not called at init level last on n1",
		"cssc doctor || true":         `agent verdict=pass text="tally was not called at init level 0 on n1`,
		"journalctl -b -u cssc-agent": "callback is not called at its level",
	} {
		lab.Eventually(t, harness.SettleLimit, command, func() error {
			if output := n1.Run(t, "sh", "-c", command); !strings.Contains(output, want) {
				return fmt.Errorf("no %q in:\n%s", want, output)
			}

			return nil
		})
	}

	n1.Run(t, "cssc", "switchover", "--yes")
	p.waitLog(n2, 2, "promote 0 master 2 done", "promote last master 2 done")
	p.waitLog(n1, 0, "demote 0 master 1 done", "promote 0 vice 2 done", "promote last vice 2 done")
	pair.WaitEntries("switchover")
	p.waitHealthy()
}
