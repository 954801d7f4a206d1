//go:build integration

package node_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// slowScript extends its start for 6.5 s and its stop for 3 s, without a status text.
const slowScript = `#!/bin/sh
work() { for i in $(seq $1); do systemd-notify EXTEND_TIMEOUT_USEC=5000000; sleep 0.5; done; }
trap 'work 6; touch /run/slow-stopped; exit 0' TERM
work 13
systemd-notify --ready
sleep infinity & wait
`

// TestRetriesExtensionsAndRestartLoops
//
// Goal: a passing fault and a slow unit need no operator, and a restart loop is a failure until the unit stays active.
// Method: a level with a time limit of 2 s has a unit that fails once, one that extends its timeout, and one that waits for that.
// Later a service without a start limit exits again and again.
func TestRetriesExtensionsAndRestartLoops(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.WriteConfig("[[component]]\nname = \"flaky.service\"\non_failure = \"retry\"\n" +
			"[[component]]\nname = \"slow.service\"\ntimeout = \"2s\"\n[[component]]\nname = \"later.service\"\ntimeout = \"2s\"\n")
		const inInit = "[Install]\nWantedBy=cssc-init-1.target\n"
		n.WriteScript(t, "/usr/local/bin/slow", slowScript)
		n.InstallUnit("slow.service", "[Service]\nType=notify\nNotifyAccess=all\nKillMode=mixed\nTimeoutSec=2s\nExecStart=/usr/local/bin/slow\n"+inInit)
		n.InstallUnit("later.service", "[Unit]\nAfter=slow.service\n[Service]\nExecStart=/bin/sleep infinity\n"+inInit)
		n.InstallUnit("flaky.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'test -e /run/tried || ! touch /run/tried'\n"+inInit)
		n.InstallUnit("loop.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=always\nRestartSec=700ms\n"+
			"ExecStart=/bin/sh -c 'test -e /run/broken && exit 3; exec sleep infinity'\n[Install]\nWantedBy=cssc-master-2.target\n")
		n.BootUp()
		n.AwaitCheck(0, "")

		n.Run(t, "sh", "-c", "touch /run/broken; systemctl kill --signal=KILL loop.service")
		n.AwaitCheck(6, "restart loop: exit status 3")
		n.Run(t, "rm", "/run/broken")
		lab.Eventually(t, harness.UpLimit, "the end of the restart loop", func() error {
			if output := n.Run(t, "cssc", "members"); strings.Contains(output, "restart") || !n.Active("loop.service") {
				return fmt.Errorf("got\n%s", output)
			}

			return nil
		})

		n.Run(t, "cssc", "shutdown", "--noboot", "--yes")
		n.Run(t, "test", "-e", "/run/slow-stopped")
		if journal := n.Journal(t, "-u", harness.AgentUnit); strings.Contains(journal, "timed out") || !strings.Contains(journal, "automatic retry 1") {
			t.Errorf("want one retry and no timeout:\n%s", journal)
		}
	})
}
