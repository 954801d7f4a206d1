//go:build integration

package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestReloadChangesEndpoints checks that no endpoint listens by default, and that a reload starts them
// without touching services. An address in use is a problem in cssc status until it is free.
func TestReloadChangesEndpoints(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallUnit("thief.service", "[Service]\nType=notify\nExecStart=/usr/bin/probe answer 127.0.0.1:7947\n[Install]\nWantedBy=multi-user.target\n")
		n.BootUp()
		pid := n.MainPID(harness.AgentUnit)
		if text := n.Run(t, "ss", "-Hltnp"); strings.Contains(text, "cssc-agent") {
			t.Errorf("sockets of the agent without a configuration:\n%s", text)
		}
		n.WriteConfig("[endpoints]\nlisten = \"127.0.0.1:7947\"\n")
		n.Run(t, "cssc", "reload")
		problem(n, "load balancers and monitoring get no answer")
		n.Run(t, "systemctl", "stop", "thief.service")
		for path, want := range map[string]string{
			"/master": "200\nnode is master of term 1", "/vice": "503\nnode is master", "/ready": "200\nnode is up, master",
			"/live": "200\n", "/metrics": "cssc_lease_remaining_seconds +Inf\n",
		} {
			lab.Eventually(t, harness.SettleLimit, path+" to answer", func() error {
				text, _, err := n.Exec("/usr/bin/probe", "get", "http://127.0.0.1:7947"+path)
				if want := strings.ReplaceAll(want, "node", n.Name); err == nil && !strings.Contains(text, want) {
					err = fmt.Errorf("got %q, want %q", text, want)
				}

				return err
			})
		}
		n.WriteConfig("")
		n.Run(t, "cssc", "reload")
		lab.Eventually(t, harness.SettleLimit, "silence", func() error {
			_, code, err := n.Exec("/usr/bin/probe", "get", "http://127.0.0.1:7947/live")
			if err == nil && code == 0 {
				err = errors.New("it answers still")
			}

			return err
		})
		if after := n.MainPID(harness.AgentUnit); after != pid {
			t.Errorf("the agent's process is %s, was %s", after, pid)
		}
	})
}

// problem waits until cssc status shows the words.
func problem(n *harness.Node, words string) {
	n.T.Helper()
	lab.Eventually(n.T, harness.SettleLimit, "a problem in cssc status", func() error {
		text, _, err := n.Exec("cssc", "status")
		if err == nil && !strings.Contains(text, words) {
			err = fmt.Errorf("got\n%s\nwant %q", text, words)
		}

		return err
	})
}
