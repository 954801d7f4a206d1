//go:build integration && trials

package roles_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	stopBus = "systemctl stop dbus.socket dbus.service"
	busCure = "systemctl restart dbus"
)

// repairBus follows the status. The logind of systemd 257 does not reconnect to the bus.
func repairBus(t *testing.T, node *lab.Node) {
	t.Helper()
	harness.Shell(t, node, busCure+"; systemctl restart systemd-logind")
}

// awaitBusReported waits until the other nodes name the node and the cure, and fail their check.
func awaitBusReported(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	for _, other := range c.Without(node) {
		c.WaitStatusText(other, node.Name+" cannot start or stop services", busCure)
		c.Expect(other, 0, "! cssc status --check")
	}
}

// TestTrialNodeWithoutItsBus restarts the bus and systemd on all nodes. Then it stops the bus of the master, and that of the vice.
func TestTrialNodeWithoutItsBus(t *testing.T) {
	c := harness.NewCluster(t, 3, harness.CalmLease)
	roles := c.WaitStable()
	recorders := c.RecorderProcesses()
	for _, node := range c.Members() {
		repairBus(t, node)
		node.Run(t, "systemctl", "daemon-reexec")
	}
	c.Fault("stop of the master's bus")
	harness.Shell(t, roles.Master, stopBus)
	awaitBusReported(c, roles.Master)
	repairBus(t, roles.Master)
	c.WaitCheck(0, "")
	c.RequireUnchanged(roles, recorders)

	c.Fault("stop of the vice's bus, and reboot of the master")
	spare := c.Spares(roles)[0]
	harness.Shell(t, roles.Vice, stopBus)
	awaitBusReported(c, roles.Vice)
	roles.Master.Run(t, "cssc", "shutdown", "--poweroff", "--yes", "--no-wait")
	roles.Master.WaitExit(t)
	c.Boot(t, roles.Master)
	lab.Eventually(t, harness.SettleLimit, "the spare as master", func() error { return c.CheckMaster(spare) })
	repairBus(t, roles.Vice)
	c.WaitStable()
	c.WaitCheck(0, "")
}

// TestTrialElectedNodeWithAHungBus cuts the power of the master before anything has shown that the bus of the vice hangs.
func TestTrialElectedNodeWithAHungBus(t *testing.T) {
	c := harness.NewCluster(t, 3, harness.CalmLease)
	roles := c.WaitStable()
	spare := c.Spares(roles)[0]
	c.Fault("hang of the vice's bus, and power cut of the master")
	roles.Vice.Run(t, "systemctl", "kill", "--signal=STOP", "dbus.service") // the main process of dbus-broker only launches it
	roles.Master.PowerCut(t)
	cutAt := lab.Now()
	lab.Eventually(t, harness.SettleLimit, "the spare as master", func() error { return c.CheckMaster(spare) })
	c.Printf("the spare serves after %v", lab.Now()-cutAt)
	c.WaitStatusText(spare, busCure)
	repairBus(t, roles.Vice)
	c.Boot(t, roles.Master)
	c.WaitStable()
	c.WaitCheck(0, "")
}
