//go:build integration

package node_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestEndedServicesAreReportedAndRestarted ends services of the master in different ways. Those that systemd gives up or
// an operator stops need attention, and "cssc sync" starts them again.
func TestEndedServicesAreReportedAndRestarted(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.WriteConfig("[role.master]\non_member_failure = \"report\"\n[endpoints]\nlisten = \"127.0.0.1:7947\"\n")
		service := func(name, lines string) {
			n.InstallUnit(name+".service", "[Service]\nExecStartPre=/usr/bin/probe record "+harness.StoryFile+" "+name+" start\n"+lines+
				"\n[Install]\nWantedBy=cssc-master-2.target\n")
		}
		service("db", "ExecStart=/bin/sleep infinity")
		service("web", "ExecStart=/bin/sleep infinity")
		service("restarts", "ExecStart=/bin/sleep infinity\nRestart=always\nRestartSec=100ms")
		n.InstallOneshot("finished", "cssc-master-1.target")
		service("script", "ExecStart=/bin/sleep 0.3")
		n.InstallUnit("setup.service", "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=cssc-init-2.target\n")
		n.BootUp()
		requireFinishedScripts(n, "script.service", "setup.service")
		n.AwaitCheck(0, "")

		n.Run(t, "systemctl", "kill", "--signal=KILL", "restarts.service")
		awaitStarts(n, "restarts", 2)
		n.Run(t, "systemctl", "stop", "web.service")
		lab.Eventually(t, harness.UpLimit, "web.service to be shown as stopped", func() error {
			if output := n.Run(t, "cssc", "members"); !strings.Contains(output, "stopped on request") {
				return fmt.Errorf("got\n%s", output)
			}

			return nil
		})
		n.AwaitCheck(6, "web.service was stopped, but not by the agent")

		n.Run(t, "systemctl", "kill", "--signal=KILL", "db.service")
		n.AwaitCheck(6, "db.service of master-2 failed after its start: killed by signal 9")
		if output, _, err := n.Exec("/usr/bin/probe", "get", "http://127.0.0.1:7947/master"); err != nil || !strings.Contains(output, "503") {
			t.Errorf("/master after the failure: got %q, %v, want 503", output, err)
		}
		n.Run(t, "cssc", "sync")
		awaitStarts(n, "db", 2)
		awaitStarts(n, "web", 2)
		n.AwaitCheck(0, "")

		service("exits", "Type=simple\nExecStart=/bin/true")
		n.Run(t, "cssc", "sync")
		n.AwaitCheck(6, "exits.service of master-2 failed after its start: exited with status 0")
		journal := n.Run(t, "journalctl", "--unit=cssc-agent", "--output=cat", "--grep=^(?!recovery has decided)")
		for _, unit := range []string{"web", "restarts", "finished", "script"} {
			if strings.Contains(journal, unit+".service failed") || strings.Contains(journal, "unit="+unit) {
				t.Errorf("%s.service was reported as failed:\n%s", unit, journal)
			}
		}
	})
}

// requireFinishedScripts waits for one warning about each unit, and checks that the node is healthy.
func requireFinishedScripts(n *harness.Node, units ...string) {
	n.T.Helper()
	for _, unit := range units {
		lab.Eventually(n.T, harness.UpLimit, "one warning about "+unit, func() error {
			if journal := n.Journal(n.T, "-u", harness.AgentUnit, "-p", "warning"); strings.Count(journal, unit+" states no Type=") != 1 {
				return fmt.Errorf("got\n%s", journal)
			}

			return nil
		})
	}
	for _, path := range []string{"/master", "/ready"} {
		if output := n.Run(n.T, "/usr/bin/probe", "get", "http://127.0.0.1:7947"+path); !strings.Contains(output, "200") {
			n.T.Errorf("%s with finished scripts: got %q, want 200", path, output)
		}
	}
}

// awaitStarts waits until a service has recorded this number of starts.
func awaitStarts(n *harness.Node, name string, want int) {
	n.T.Helper()
	lab.Eventually(n.T, harness.UpLimit, fmt.Sprintf("%s: %d starts of %s", n.Suite, want, name), func() error {
		if got := harness.Count(n.ServiceLog(), name+" start"); got != want {
			return fmt.Errorf("got %d", got)
		}

		return nil
	})
}
