//go:build integration

package services_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestNothingIsTakenForStopped checks that a node that may still serve keeps counting as the master: with spoiled state in
// /run/cssc, with a mount that is in use, and while systemd stops its services. The recorders prove that no two nodes
// serve, and that the guard ends no service of a rightful master.
func TestNothingIsTakenForStopped(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range f.Members() {
		harness.NodeOf(t, node).InstallUnit(fixture.BusyMount, "[Mount]\nWhat=tmpfs\nWhere=/srv/data\nType=tmpfs\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	f.Boot(t)
	spoilRunState(f)
	keepMountBusy(f)
	fenceBusyMount(f)
	rebootWithoutAsking(f)
}

// spoilRunState removes and damages what the master has saved in /run/cssc.
func spoilRunState(f *harness.Cluster) {
	f.T.Helper()
	for _, c := range []struct{ name, script string }{
		{"all is cleaned", "systemctl stop cssc-agent; systemctl clean --what=runtime cssc-agent; systemctl start cssc-agent"},
		{"only the lease record is left", "systemctl kill -s KILL cssc-agent; find /run/cssc -type f ! -name lease -delete"},
	} {
		master := f.WaitStable().Master
		f.Fault("%s", c.name)
		master.Run(f.T, "sh", "-c", c.script)
		f.SleepLeases(0.5)
		after := f.WaitStable()
		recorders := f.RecorderProcesses()
		f.SleepLeases(6) // beyond the long lease of the planned stop
		f.WriteRecord(history.Heal, "-", "")
		f.RequireUnchanged(after, recorders)
	}
	before, recorders := f.WaitStable(), f.RecorderProcesses()
	f.Fault("the lease record is cut and removed under the running agent")
	before.Master.Run(f.T, "truncate", "-s", "0", harness.LeaseFile)
	f.SleepLeases(1)
	before.Master.Run(f.T, "rm", harness.LeaseFile)
	f.SleepLeases(1)
	f.WriteRecord(history.Heal, "-", "")
	f.RequireUnchanged(before, recorders)
	before.Master.Run(f.T, "test", "-s", harness.LeaseFile)
}

// keepMountBusy isolates a master whose mount is in use. All nodes must report it when they hear of it, and the node takes
// a role only after the mount is gone.
func keepMountBusy(c *harness.Cluster) {
	c.T.Helper()
	before := c.WaitStable()
	alarm := before.Master.Name + " still runs " + fixture.BusyMount
	reports := func(node *lab.Node, wanted bool) {
		c.T.Helper()
		lab.Eventually(c.T, harness.SettleLimit, fmt.Sprintf("%s to report %q: %v", node.Name, alarm, wanted), func() error {
			text, code, err := node.Exec("cssc", "status", "--check")
			if err == nil && (strings.Contains(text, alarm) != wanted || wanted && code == 0) {
				err = fmt.Errorf("status %d: %s", code, text)
			}

			return err
		})
	}
	leave := fixture.OccupyMount(c, before.Master)
	c.Fault("master isolated with a mount in use")
	c.Isolate(c.T, before.Master)
	c.WaitTakeover(before, c.Without(before.Master))
	reports(before.Master, true)
	c.HealNetwork()
	for _, node := range c.Members() {
		reports(node, true)
		if journal := node.Journal(c.T, "-u", harness.AgentUnit); !strings.Contains(journal, "a node still serves after the end of its mastership") {
			c.T.Errorf("the journal of %s lacks the alarm", node.Name)
		}
	}
	leave()
	for _, node := range c.Members() {
		reports(node, false)
	}
	c.WaitRoles()
}

// fenceBusyMount is keepMountBusy with self_fence: the node reboots.
func fenceBusyMount(c *harness.Cluster) {
	c.T.Helper()
	before := c.WaitStable()
	text := strings.Replace(before.Master.ReadFile(c.T, "/etc/cssc/cssc.toml"), "[mastership]\n", "[mastership]\nself_fence = \"reboot\"\n", 1)
	before.Master.WriteFile(c.T, "/etc/cluster.toml", text)
	before.Master.Run(c.T, "cssc", "apply", "/etc/cluster.toml", "--yes")
	before = c.WaitStable()
	fixture.OccupyMount(c, before.Master)
	c.Fault("master isolated with a mount in use, self_fence")
	c.Isolate(c.T, before.Master)
	if exit := before.Master.WaitExit(c.T); exit != lab.Rebooted {
		c.T.Errorf("%s: %v, want a reboot", before.Master.Name, exit)
	}
	c.HealNetwork()
	c.Boot(c.T, before.Master)
	c.WaitRoles()
}

// rebootWithoutAsking reboots the master past logind, so that systemd stops its services and the agent does not. The
// recorder takes three seconds to stop.
func rebootWithoutAsking(c *harness.Cluster) {
	c.T.Helper()
	before := c.WaitStable()
	before.Master.WriteFile(c.T, "/etc/systemd/system/lead.service.d/slow.conf", "[Service]\nExecStop=/bin/sleep 3\n")
	before.Master.Run(c.T, "systemctl", "daemon-reload")
	c.Fault("systemctl start reboot.target")
	_, _, _ = before.Master.Exec("systemctl", "--no-block", "start", "reboot.target")
	if exit := before.Master.WaitExit(c.T); exit != lab.Rebooted {
		c.T.Errorf("%s: %v, want a reboot", before.Master.Name, exit)
	}
	c.WaitTakeover(before, c.Without(before.Master))
	c.WriteRecord(history.Heal, "-", "")
}
