//go:build integration

package operations_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestForeignInhibitorIsNamedAndForceEndsTheWait
//
// Goal: a reboot waits for another program's inhibitor, the status and doctor name that program, and a forced shutdown does not wait.
// Method: logind stops late, as under load, so that it could still begin the reboot when the power-off ends the other program.
func TestForeignInhibitorIsNamedAndForceEndsTheWait(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, harness.CalmLease)
	roles := c.WaitStable()
	spare := c.Spares(roles)[0]
	spare.WriteFile(t, "/etc/systemd/system/systemd-logind.service.d/late.conf", "[Service]\nExecStop=/bin/sleep 2\n")
	spare.Run(t, "systemctl", "daemon-reload")
	for _, node := range []*lab.Node{spare, roles.Master} {
		node.Run(t, "systemd-run", "systemd-inhibit", "--what=shutdown", "--mode=delay", "--who=guests", "sleep", "infinity")
		harness.AwaitSuccess(t, node, "cssc doctor | grep 'inhibitor of guests'")
	}
	c.WaitCheck(0, "")
	c.Fault("reboot beside a foreign inhibitor, and a power failure")
	spare.Run(t, "systemctl", "reboot")
	harness.AwaitSuccess(t, spare, "cssc status | grep 'the shutdown waits for guests'")
	for _, node := range []*lab.Node{roles.Vice, spare} {
		_, _, _ = node.Exec("cssc", "shutdown", "--all", "--poweroff", "--force", "--yes") // the node may end first
	}
	for _, node := range c.Members() {
		if exit := node.WaitExitWithin(t, harness.SettleLimit); exit != lab.PoweredOff {
			t.Errorf("%s %v, want it powered off", node.Name, exit)
		}
	}
}

// TestScheduledRebootDoesNotReplaceAForcedPowerOff
//
// Goal: a power-off that passes an inhibitor stays one, although a scheduled reboot falls due while the units stop.
func TestScheduledRebootDoesNotReplaceAForcedPowerOff(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, harness.CalmLease)
	c.WaitStable()
	node := c.Members()[1] // it has the newer systemd, in which the reboot would win
	node.Run(t, "systemd-run", "-p", "After=systemd-logind.service", "-p", "ExecStop=/bin/sleep 5", "sleep", "infinity")
	node.Run(t, "systemd-run", "systemd-inhibit", "--what=shutdown", "--mode=delay", "--who=guests", "sleep", "infinity")
	harness.AwaitSuccess(t, node, "cssc doctor | grep 'inhibitor of guests'")
	c.Fault("a forced power-off just before a scheduled reboot")
	_, _, _ = node.Exec("sh", "-c", "busctl call org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager "+
		"ScheduleShutdown st reboot $(($(date +%s%6N) + 3000000)) && cssc shutdown --poweroff --force --yes") // the node may end first
	if exit := node.WaitExitWithin(t, harness.SettleLimit); exit != lab.PoweredOff {
		t.Errorf("%s %v, want it powered off", node.Name, exit)
	}
}

// TestInhibitorOfAUserIsNotTakenForOurs
//
// Goal: doctor names a user's inhibitor that has the name of the agent's, and a forced shutdown does not wait for it.
func TestInhibitorOfAUserIsNotTakenForOurs(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2, Extra: lab.WithPolkit}, harness.CalmLease)
	c.Boot(t)
	vice := c.WaitRoles().Vice
	vice.Run(t, "sh", "-c", "! cssc doctor | grep 'inhibitor of cssc'")
	vice.Run(t, "systemd-run", "--uid=nobody", "systemd-inhibit", "--what=shutdown", "--mode=delay", "--who=cssc", "sleep", "infinity")
	harness.AwaitSuccess(t, vice, "cssc doctor | grep 'inhibitor of cssc'")
	_, _, _ = vice.Exec("cssc", "shutdown", "--all", "--poweroff", "--force", "--yes") // the node may end first
	for _, node := range c.Members() {
		if exit := node.WaitExitWithin(t, harness.SettleLimit); exit != lab.PoweredOff {
			t.Errorf("%s %v, want it powered off", node.Name, exit)
		}
	}
}
