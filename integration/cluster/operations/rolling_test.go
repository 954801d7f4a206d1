//go:build integration

package operations_test

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// rollingText has a check that passes only once the test has made a node ready. The second check passes only on the master.
const rollingText = `
[[check]]
name = "ready"
command = ["test", "-e", "/run/ready", "-o", "!", "-e", "/lab/booted"]
interval = "300ms"
timeout = "300ms"
[[check]]
name = "first"
command = ["grep", "-q", "ROLE=.*master", "/run/cssc/role.env"]
interval = "300ms"
timeout = "300ms"
one_node = true
`

// patchUnit notes the role in which it runs, restarts the agent as an upgrade would, and fails while /lab/broken exists.
const patchUnit = `[Service]
Type=oneshot
ExecStart=/bin/sh -c '. /run/cssc/role.env; echo %H $$CSSC_ROLE >>/lab/patched'
ExecStart=/usr/bin/systemctl restart cssc-agent
ExecStart=/usr/bin/test ! -e /lab/broken
`

func bootAfterReboot(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	if exit := node.WaitExitWithin(c.T, harness.SettleLimit); exit != lab.Rebooted {
		c.T.Fatalf("%s %v, want it rebooted", node.Name, exit)
	}
	c.Boot(c.T, node)
}

// TestRollingRebootWaitsForTheChecks
//
// Goal: no role moves to a node whose check has not passed again, and a cancellation ends that wait. A check with one_node holds up nothing.
func TestRollingRebootWaitsForTheChecks(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2, More: rollingText}, harness.CalmLease)
	c.Boot(t)
	for _, node := range c.Members() {
		node.Run(t, "touch", "/run/ready")
	}
	c.TouchShared("/lab/booted") // a check that fails at the first boot could move the role
	roles := c.WaitStable()
	for _, isCanceled := range []bool{true, false} {
		c.WaitCheck(0, "")
		c.Fault("rolling reboot")
		harness.AwaitSuccess(t, roles.Master, "cssc reboot --rolling --yes --no-wait")
		bootAfterReboot(c, roles.Vice)
		harness.AwaitSuccess(t, roles.Master, "cssc operations | grep 'waiting until it serves, check ready .* fails'")
		if isCanceled {
			c.Expect(roles.Vice, 0, "cssc reboot --rolling --cancel --yes", "is canceled by", "not begun: "+roles.Master.Name)
		}
		c.RequireSameMaster(roles)
		roles.Vice.Run(t, "touch", "/run/ready")
	}
	bootAfterReboot(c, roles.Master)
	roles.Master.Run(t, "touch", "/run/ready")
	if result, problem := waitOperationEnd(c, roles.Master, "rolling-reboot"); result != "done" {
		t.Errorf("the rolling reboot: %s, %s", result, problem)
	}
}

// TestPatchDay
//
// Goal: the unit runs once on each node, without a role. If it fails, nothing is rebooted, and the status says how to go on.
func TestPatchDay(t *testing.T) {
	t.Parallel()
	const command = "cssc reboot --rolling --yes --run patch"
	c := harness.NewCluster(t, 2, harness.CalmLease)
	roles := c.WaitStable()
	roles.Master.WriteFile(t, "/etc/systemd/system/patch.service", patchUnit)
	c.Expect(roles.Master, 4, command, roles.Vice.Name+" cannot run patch.service: it is not installed")
	roles.Vice.WriteFile(t, "/etc/systemd/system/patch.service", patchUnit)

	c.Fault("patch day with a unit that is skipped")
	const condition = "/run/systemd/system/patch.service.d/skip.conf"
	roles.Vice.WriteFile(t, condition, "[Unit]\nConditionPathExists=/lab/broken\n")
	c.Expect(roles.Master, 1, command, "systemd has skipped it")
	harness.Shell(t, roles.Vice, "rm "+condition+"; systemctl daemon-reload; cssc unlock")
	c.WaitCheck(0, "")

	c.Fault("patch day with a unit that fails")
	c.TouchShared("/lab/broken")
	c.Expect(roles.Vice, 1, command, "running patch.service", roles.Vice.Name+" is not rebooted, because patch.service has failed")
	c.WaitCheck(6, "cssc unlock "+roles.Vice.Name)
	roles.Vice.Run(t, "systemctl", "reboot")
	bootAfterReboot(c, roles.Vice)
	c.WaitCheck(6, "the rolling reboot has stopped at "+roles.Vice.Name)
	c.RemoveShared("/lab/broken")
	roles.Master.Run(t, "cssc", "unlock", roles.Vice.Name)
	c.RequireSameMaster(roles)
	c.WaitCheck(0, "")

	c.Fault("patch day")
	c.TouchShared("/lab/patched") // empties it
	harness.Shell(t, roles.Master, "timeout --signal=HUP 2 "+command+" || true")
	for _, node := range slices.Backward(c.MasterFirst(roles)) {
		bootAfterReboot(c, node)
	}
	if result, problem := waitOperationEnd(c, roles.Master, "rolling-reboot"); result != "done" {
		t.Errorf("the rolling reboot: %s, %s", result, problem)
	}
	if got, want := c.ReadShared("/lab/patched"), roles.Vice.Name+" offline\n"+roles.Master.Name+" offline\n"; got != want {
		t.Errorf("the unit has run on\n%swant\n%s", got, want)
	}
	c.WaitCheck(0, "")
}

// TestStartOfAllUndoesAShutdownOfAll types the start on a node that was not master.
func TestStartOfAllUndoesAShutdownOfAll(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, harness.CalmLease)
	roles := c.WaitStable()
	c.Fault("shutdown of all, and all stay up without the cluster")
	c.Expect(roles.Master, 0, "cssc shutdown --all --noboot --yes")
	waitState(c, roles.Vice, "down")
	c.Expect(roles.Vice, 0, "cssc start --all", "all nodes are up")
	c.WaitRoles()
}
