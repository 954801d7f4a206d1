//go:build integration && trials

package ansible_test

import (
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialAnsibleFoundsGroups founds a cluster from a file with a group. The package is then installed again and purged on that group's master.
func TestTrialAnsibleFoundsGroups(t *testing.T) {
	s := newSite(t)
	nodes := s.Nodes()
	for _, node := range nodes {
		for _, unit := range []string{"store", "attached"} {
			node.WriteFile(t, "/etc/systemd/system/"+unit+".service", "[Service]\nExecStart=/bin/sleep infinity\n")
		}
	}
	text := s.read("cssc.toml") + "[[group]]\nname = 'db'\nprefer = 'n2'\n[[service]]\nunit = 'store'\ngroup = 'db'\n" +
		"[[hook]]\nname = 'idle'\nmaster = 'true'\ngroup = 'db'\n"
	s.write("cssc.toml", text)
	s.converge(true)
	s.requireCluster(text, nodes...)
	n1, n2 := nodes[0], nodes[1]
	harness.AwaitSuccess(t, n2, "systemctl is-active store && cssc status --check")
	service, guard := harness.MainPIDs(t, n2, "store"), harness.MainPIDs(t, n2, "cssc-guard@db")
	s.converge(false)

	n2.Run(t, append(n2.CopyPackages(t, lab.NewerVersion, "cssc-agent"), "--reinstall")...)
	harness.AwaitSuccess(t, n2, "systemctl is-active cssc-guard@db && cssc status --check")
	if harness.MainPIDs(t, n2, "store") != service || harness.MainPIDs(t, n2, "cssc-guard@db") == guard {
		t.Error("an upgrade must restart the guard of the group, and keep its service")
	}

	harness.Shell(t, n2, "cssc attach attached --group db --init 1")
	n2.Run(t, n2.Apt("purge", "cssc-agent")...)
	harness.AwaitSuccess(t, n1, "systemctl is-active store")
	active := n2.Run(t, "systemctl", "list-units", "--no-legend", "cssc-*", "store.service", "attached.service")
	if links, _ := filepath.Glob(n2.Root() + "/etc/systemd/system/cssc-*"); active != "" || len(links) > 0 {
		t.Errorf("the purge has left %q and\n%s", links, active)
	}
	s.requireOutside(n2)
}
