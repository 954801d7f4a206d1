//go:build integration

package lab_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestNodesHaveTheirBusAndSessions checks which message bus a node runs, and that "su -" moves a process of a service into
// a login session.
func TestNodesHaveTheirBusAndSessions(t *testing.T) {
	t.Parallel()
	l := lab.New(t)
	for config, bus := range map[lab.NodeConfig]string{
		{Suite: lab.Bookworm}:                 "dbus-daemon",
		{Suite: lab.Trixie}:                   "dbus-broker",
		{Suite: lab.Trixie, DBusDaemon: true}: "dbus-daemon",
	} {
		n := l.Node(t, config)
		n.Boot(t)
		if got := n.Run(t, "sh", "-c", "cat /proc/$(systemctl show -P MainPID dbus.service)/comm"); !strings.HasPrefix(got, bus) {
			t.Errorf("%+v: the bus is %q, want %s", config, got, bus)
		}
		n.Run(t, "useradd", "-m", "app")
		for _, user := range []string{"root", "app"} {
			got := n.Run(t, "systemd-run", "-q", "--wait", "--pipe", "su", "-", user, "-c", "grep ^0: /proc/self/cgroup")
			if !strings.Contains(got, "/session-") {
				t.Errorf("%+v: su - %s runs in %q, want a session", config, user, got)
			}
		}
		if failed := n.Run(t, "systemctl", "--failed", "--no-legend"); failed != "" {
			t.Errorf("%+v: failed units:\n%s", config, failed)
		}
		if _, err := n.View(t.Context()); err == nil || !strings.Contains(err.Error(), ": agent: ") {
			t.Errorf("%+v: View without cssc: got %v, want that the bus answers and knows no agent", config, err)
		}
	}
}
