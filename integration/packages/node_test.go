//go:build integration

package packages_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const leaveUnit = "cssc-leave.service"

// TestPackageRunsOnMinimalNode installs, configures, runs, removes and purges the package, and checks what is
// left.
func TestPackageRunsOnMinimalNode(t *testing.T) {
	t.Parallel()
	harness.RunWithoutCSSC(t, lab.NodeConfig{}, func(t *testing.T, n *harness.Node) {
		n.InstallMember("a", "cssc-init-1.target")
		n.InstallUnit("plain.service", "[Service]\nType=exec\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n")
		n.Boot(t)
		n.Run(t, "systemctl", "enable", "plain.service") // the purge restores the link that attach removes
		before := leftovers(n)

		n.InstallPackages(t, lab.NewerVersion, "cssc", "cssc-agent", "cssc-doc")
		requireNothingStarted(n)
		n.Run(t, "systemctl", "enable", "--now", harness.AgentUnit)
		n.Run(t, "cssc", "status", "--wait")
		n.Await("Role", "master")
		n.WaitServiceLog("a start")
		if !n.Active(leaveUnit) {
			t.Errorf("%s is not active: a shutdown in this boot would not tell the services", leaveUnit)
		}
		n.Run(t, "cssc", "attach", "plain.service", "--init", "2")
		n.Run(t, "cssc", "sync")
		n.WriteFile(t, "/etc/cssc/keyring", "")

		checkPurgeOfAnImage(n)
		checkFailedRemoval(n)
		n.Run(t, n.Apt("remove", "cssc-agent", "cssc", "cssc-doc")...)
		n.WaitServiceLog("a stop")
		if n.Active("plain.service") {
			t.Errorf("plain.service runs on without the agent")
		}
		for _, kept := range []string{"/etc/cssc/keyring", "/var/lib/cssc"} {
			n.Run(t, "test", "-e", kept)
		}
		n.InstallPackages(t, lab.NewerVersion, "cssc", "cssc-agent")
		if !strings.Contains(n.Run(t, "systemctl", "is-enabled", harness.AgentUnit), "enabled") {
			t.Errorf("it was enabled, was removed and is there again, and is not enabled")
		}
		n.Run(t, n.Apt("purge", "cssc-agent", "cssc", "cssc-doc")...)
		requireNothingLeft(n, before)
	})
}

// requireNothingStarted checks that a fresh installation has started nothing.
func requireNothingStarted(n *harness.Node) {
	n.T.Helper()
	for _, unit := range []string{harness.AgentUnit, harness.GuardUnit, leaveUnit, "cssc-standalone.service"} {
		state, _, err := n.Exec("systemctl", "is-enabled", unit)
		if state = strings.TrimSpace(state); err != nil || state != "disabled" && state != "static" {
			n.T.Errorf("%s is %s (%v) after the installation, want it disabled", unit, state, err)
		}
		if n.Active(unit) {
			n.T.Errorf("%s is active after the installation", unit)
		}
	}
	n.RequireNever("a starting")
	window := n.Run(n.T, "busctl", "get-property", "org.freedesktop.login1", "/org/freedesktop/login1", "org.freedesktop.login1.Manager", "InhibitDelayMaxUSec")
	if strings.TrimSpace(window) != "t 3600000000" {
		n.T.Errorf("logind waits for %s at a shutdown, want the hour of zz-cssc.conf", window)
	}
	if got := n.Run(n.T, "journalctl", "--list-catalog"); !strings.Contains(got, "cssc") {
		n.T.Errorf("the journal's catalogue does not know cssc")
	}
}

// checkPurgeOfAnImage runs the purge as dpkg does for an image that this node builds. Only the image loses its files.
func checkPurgeOfAnImage(n *harness.Node) {
	n.T.Helper()
	const files = "etc/cssc/keyring var/lib/cssc etc/systemd/system/plain.service.d/50-cssc.conf"
	harness.Shell(n.T, n.Node, `set -e; cd /; mkdir /run/image; cp -a --parents `+files+` /run/image
		DPKG_ROOT=/run/image DPKG_MAINTSCRIPT_PACKAGE=cssc-agent DPKG_MAINTSCRIPT_NAME=postrm /var/lib/dpkg/info/cssc-agent.postrm purge
		for file in `+files+`; do ls -d "/$file"; test ! -e "/run/image/$file"; done
		test -L /run/image/etc/systemd/system/multi-user.target.wants/plain.service
		test ! -L /etc/systemd/system/multi-user.target.wants/plain.service; rm -r /run/image`)
}

// checkFailedRemoval checks that the package stays installed if "cssc shutdown" fails at its removal.
func checkFailedRemoval(n *harness.Node) {
	n.T.Helper()
	n.Run(n.T, "mount", "--bind", "/bin/false", "/usr/bin/cssc")
	output, code, err := n.Exec(n.Apt("remove", "cssc-agent")...)
	n.Run(n.T, "umount", "/usr/bin/cssc")
	if err != nil || code == 0 || !strings.Contains(output, "cssc-agent is not removed: cssc shutdown --noboot did not end well") {
		n.T.Errorf("removal that cannot leave: status %d (%v), want a refusal:\n%s", code, err, output)
	}
	if !n.Active(harness.AgentUnit) || !n.Active("plain.service") || !n.Active("a.service") {
		n.T.Errorf("a removal that was refused has stopped something")
	}
}

// leftovers lists the files that packages may leave behind, and systemd's units of cssc.
func leftovers(n *harness.Node) []string {
	n.T.Helper()
	files := n.Run(n.T, "find", "/", "-xdev", "(", "-path", "/var/lib/dpkg", "-o", "-path", "/var/lib/apt", "-o", "-path", "/var/cache", "-o", "-path",
		"/var/log", "-o", "-path", "/var/tmp", "-o", "-path", "/lab", ")", "-prune", "-o", "-printf", "%y %p\n")
	volatile := n.Run(n.T, "find", "/run", "-name", "*cssc*")
	units := n.Run(n.T, "systemctl", "list-units", "--all", "--plain", "--no-legend", "cssc-*")
	unitFiles, _, err := n.Exec("systemctl", "list-unit-files", "--no-legend", "cssc-*") // the status is 1 if there is none
	if err != nil {
		n.T.Fatal(err)
	}

	return slices.Sorted(strings.Lines(files + volatile + units + unitFiles))
}

// requireNothingLeft compares the node with its state before the installation.
func requireNothingLeft(n *harness.Node, before []string) {
	n.T.Helper()
	after := leftovers(n)
	for _, line := range after {
		if !slices.Contains(before, line) {
			n.T.Errorf("left behind: %s", strings.TrimSpace(line))
		}
	}
	for _, line := range before {
		if !slices.Contains(after, line) {
			n.T.Errorf("taken away: %s", strings.TrimSpace(line))
		}
	}
}
