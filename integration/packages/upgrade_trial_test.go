//go:build integration && trials

package packages_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialUpgradeInTheMiddleOfInit upgrades during a callback. Its answer counts, and nothing is invoked or
// started twice. After a failed upgrade the older version runs.
func TestTrialUpgradeInTheMiddleOfInit(t *testing.T) {
	t.Parallel()
	harness.RunWithoutCSSC(t, lab.NodeConfig{}, func(t *testing.T, n *harness.Node) {
		n.InstallPackages(t, lab.OlderVersion, "cssc", "cssc-agent")
		if err := lab.Enable(n.Node, harness.AgentUnit); err != nil {
			t.Fatal(err)
		}
		n.WriteConfig("[sequence.init]\ntimeout = \"10m\"\n") // of the callback, which waits for three upgrades
		n.InstallCallback("naming", "init:3=until:/run/go-on")
		n.InstallMember("a", "cssc-init-1.target")
		n.InstallMember("b", "cssc-init-4.target")
		n.Boot(t)
		n.WaitServiceLog("naming begin init:3")
		fixture.WaitVersion(n, lab.OlderVersion)
		pid := n.MainPID(harness.AgentUnit)
		checkFailedUpgrades(n)
		fixture.WaitVersion(n, lab.OlderVersion)
		upgradeTo(n, "intact", ":", "installed "+lab.NewerVersion)
		fixture.WaitVersion(n, lab.NewerVersion)
		if now := n.MainPID(harness.AgentUnit); now == pid {
			t.Errorf("the agent is still process %s", pid)
		}
		n.RequireNever("naming end")
		n.WriteFile(t, "/run/go-on", "")
		n.Await("State", "up")
		n.WaitServiceLog("naming answered init:3")
		n.RequireOrder(harness.Group("a start"), harness.Group("naming begin init:3"), harness.Group("naming end init:3"), harness.Group("b starting"))
		for _, once := range []string{"a starting", "naming begin", "naming registered", "b starting"} {
			if got := harness.Count(n.ServiceLog(), once); got != 1 {
				t.Errorf("%d times %q, want once:\n%s", got, once, strings.Join(n.ServiceLog(), "\n"))
			}
		}
		n.RequireNever("a stopping")
	})
}

// checkFailedUpgrades tries two packages of the newer version: one whose script fails, and one with a program for
// another processor.
func checkFailedUpgrades(n *harness.Node) {
	n.T.Helper()
	upgradeTo(n, "unwilling", `printf '#!/bin/sh\nexit 1\n' >DEBIAN/preinst; chmod 755 DEBIAN/preinst`, "installed "+lab.OlderVersion)
	fixture.WaitVersion(n, lab.OlderVersion)
	pid := n.MainPID(harness.AgentUnit)
	output := upgradeTo(n, "foreign", `printf '\267' | dd of=usr/sbin/cssc-agent bs=1 seek=18 conv=notrunc status=none`, "half-configured "+lab.NewerVersion)
	if !strings.Contains(output, "the programs of this version do not run on this machine") {
		n.T.Errorf("a program for another processor: got\n%s\nwant that it says so", output)
	}
	if now := n.MainPID(harness.AgentUnit); now != pid {
		n.T.Errorf("the agent is process %s, want %s, which was not to be touched", now, pid)
	}
}

// upgradeTo upgrades to a newer package that a script has changed, and returns dpkg's output. dpkg must fail
// unless the package is installed afterwards.
func upgradeTo(n *harness.Node, name, script, wantState string) string {
	n.T.Helper()
	folder, err := lab.Packages(lab.Deb, lab.NewerVersion)
	if err != nil {
		n.T.Fatal(err)
	}
	tree := n.T.TempDir()
	harness.RunOnHost(n.T, "sh", "-ec", `dpkg-deb -R "$1"/cssc-agent_*.deb "$2/tree"; (cd "$2/tree"; `+script+`)
		dpkg-deb -Znone -b "$2/tree" "$2/cssc-agent.deb"; cp "$1"/cssc_*.deb "$2/cssc.deb"`, "-", folder, tree)
	argv := []string{"dpkg", "-i", "--force-depends"}
	for _, file := range []string{"cssc.deb", "cssc-agent.deb"} {
		n.Copy(n.T, filepath.Join(tree, file), "/var/tmp/"+file)
		argv = append(argv, "/var/tmp/"+file)
	}
	output, code, err := n.Exec(argv...)
	if err != nil || (code == 0) != (wantState == "installed "+lab.NewerVersion) {
		n.T.Errorf("upgrade to a package that is %s: status %d (%v):\n%s", name, code, err, output)
	}
	if state := n.Run(n.T, "dpkg-query", "-W", "-f", "${db:Status-Status} ${Version}", "cssc-agent"); !strings.HasPrefix(state, wantState) {
		n.T.Errorf("upgrade to a package that is %s: got it %q, want %q:\n%s", name, state, wantState, output)
	}

	return output
}
