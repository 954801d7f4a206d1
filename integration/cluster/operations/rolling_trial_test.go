//go:build integration && trials

package operations_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// installScript adds a service of all nodes that runs "cssc run-callback" with the arguments.
func installScript(c *harness.Cluster, name, arguments string) {
	c.T.Helper()
	for _, node := range c.Members() {
		node.WriteFile(c.T, "/etc/systemd/system/"+name+".service",
			"[Unit]\nAfter=dbus.service\n[Service]\nType=notify\nExecStart=/usr/bin/cssc run-callback --component "+name+" "+arguments+"\n")
	}
	harness.AwaitSuccess(c.T, c.Members()[0], "cssc service add "+name+" --role all --level 0 --yes")
	c.WaitCheck(0, "")
}

// TestTrialRollingRebootIsGivenUp
//
// Goal: a rolling reboot names a held lock and a node that stays off. After a forced cancellation a switchover works, the unit has
// run to its end, and the node has no role until it is unlocked.
func TestTrialRollingRebootIsGivenUp(t *testing.T) {
	t.Parallel()
	const (
		begin  = "cssc reboot --rolling --yes --no-wait --run patch"
		giveUp = "cssc reboot --rolling --cancel --force --yes"
		unit   = "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'while test -e /lab/slow; do sleep 0.2; done; touch /lab/patched-%H'\n"
	)
	c := harness.NewCluster(t, 3, harness.CalmLease)
	roles := c.WaitStable()
	spare := c.Spares(roles)[0]
	installScript(c, "store", "--disqualify 1 -- test ! -e /lab/broken")
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/patch.service", unit)
	}

	c.Fault("a held lock")
	c.TouchShared("/lab/broken")
	harness.AwaitSuccess(t, roles.Master, begin)
	harness.AwaitSuccess(t, roles.Master, "cssc operations | grep 'its lock is held: store failed.*--cancel --force'")
	c.WaitCheck(6, "held")
	c.Expect(roles.Vice, 0, giveUp, "is canceled by", "its lock is held")
	harness.AwaitSuccess(t, roles.Master, "cssc switchover --yes 2>&1 | grep 'which is held.*cssc explain "+spare.Name+"'")
	c.RemoveShared("/lab/broken")
	spare.Run(t, "cssc", "sequence", "abort")
	c.WaitCheck(0, "")

	c.Fault("a slow unit")
	c.TouchShared("/lab/slow")
	harness.AwaitSuccess(t, roles.Master, begin)
	harness.AwaitOutput(t, spare, "activating", "systemctl", "show", "-p", "ActiveState", "patch")
	c.Expect(spare, 0, giveUp, "is not interrupted", "still locked: "+spare.Name)
	c.RemoveShared("/lab/slow")
	harness.AwaitSuccess(t, spare, "test -e /lab/patched-"+spare.Name)
	c.WaitCheck(6, "cssc unlock "+spare.Name)
	harness.AwaitSuccess(t, spare, "cssc unlock")
	c.WaitCheck(0, "")

	c.Fault("a node that stays off")
	harness.AwaitSuccess(t, roles.Master, begin)
	if exit := spare.WaitExitWithin(t, harness.SettleLimit); exit != lab.Rebooted {
		t.Fatalf("%s %v, want it rebooted", spare.Name, exit)
	}
	harness.AwaitSuccess(t, roles.Vice, "cssc lock --yes 2>&1 | grep 'for its boot.*--cancel --force'")
	c.Expect(roles.Master, 0, giveUp, "is canceled by", "still locked: "+spare.Name)
	c.Expect(roles.Vice, 0, "cssc switchover --yes")
	c.WaitViceTakeover(roles, c.Without(spare))
	c.Boot(t, spare)
	c.WaitCheck(6, "cssc unlock "+spare.Name)
	c.RequireRole(spare, "offline")
}

// TestTrialPatchDayExampleRepeatsTheUpdate
//
// Goal: the example waits for another "apt-get update", and fails with a dead archive. A copy with Restart= is refused.
// Method: the unit finds a sleep that returns at once, and ends the other update.
func TestTrialPatchDayExampleRepeatsTheUpdate(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 2, harness.CalmLease)
	node := c.WaitStable().Master
	for _, member := range c.Members() {
		member.Copy(t, harness.SourcePath(t, "contrib/examples/patch-day/apt-upgrade.service"), "/etc/systemd/system/apt-upgrade.service")
	}
	node.WriteScript(t, "/usr/local/bin/sleep", "#!/bin/sh\nrm -f /run/updating\n/bin/sleep 0.1\n")
	node.WriteFile(t, "/srv/archive/Packages", "")
	harness.Shell(t, node, "rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] file:/srv/archive ./' >/etc/apt/sources.list")
	node.Background(t, "apt-get", "update", "-o", "APT::Update::Pre-Invoke::=touch /run/updating; while test -e /run/updating; do /bin/sleep 0.1; done")
	harness.AwaitSuccess(t, node, "test -e /run/updating")
	c.Expect(node, 0, "systemctl start apt-upgrade")
	harness.AwaitSuccess(t, node, "journalctl -u apt-upgrade | grep 'Could not get lock'")

	c.Expect(node, 1, "rm -r /srv/archive; systemctl start apt-upgrade")

	node.WriteFile(t, "/etc/systemd/system/apt-upgrade.service.d/again.conf", "[Service]\nRestart=on-failure\n")
	c.Expect(node, 4, "systemctl daemon-reload; cssc reboot --rolling --yes --run apt-upgrade", "it has Restart=on-failure")
}

// TestTrialSpareOutlastsTheServicesInAPowerFailure
//
// Goal: the spare, to which the UPS may be attached, powers off only after the services of the master have stopped.
func TestTrialSpareOutlastsTheServicesInAPowerFailure(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, harness.CalmLease)
	roles := c.WaitStable()
	spare := c.Spares(roles)[0]
	installScript(c, "store", "--demote 1 -- sh -c 'test %H != "+roles.Master.Name+" || { sleep 10; echo saved >/lab/store; }'")
	c.Fault("power failure")
	spare.Background(t, "cssc", "shutdown", "--all", "--poweroff", "--force", "--yes")
	for _, node := range []*lab.Node{spare, roles.Vice, roles.Master} {
		if exit := node.WaitExitWithin(t, harness.SettleLimit); exit != lab.PoweredOff || c.ReadShared("/lab/store") == "" {
			t.Errorf("%s %v, and the master has %q", node.Name, exit, c.ReadShared("/lab/store"))
		}
	}
}

// TestTrialAdviceCuresSmallFaults
//
// Goal: after a failed promote, a new version without callbacks, and a restart of the bus, the command in the status is enough.
func TestTrialAdviceCuresSmallFaults(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, harness.CalmLease)
	roles := c.WaitStable()

	c.Fault("a failed promote, and the removal of its service")
	installScript(c, "broken", "--promote 1 -- sh -c 'test $$CSSC_ROLE != master || test %H = "+roles.Master.Name+"'")
	for _, standby := range c.Without(roles.Master) {
		c.Expect(roles.Master, 1, "cssc switchover --yes --to "+standby.Name)
		harness.AwaitSuccess(t, roles.Master, "cssc switchover --yes --to "+roles.Master.Name+"; grep -q 'ROLE=.master' /run/cssc/role.env")
		c.WaitCheck(0, "")
	}
	c.Expect(roles.Master, 4, "cssc switchover --yes", "the last promote to master failed there")
	c.Expect(roles.Master, 0, "cssc service remove broken --yes")
	c.WaitCheck(0, "")
	c.Expect(roles.Master, 0, "cssc switchover --yes")
	roles = c.WaitStable()

	c.Fault("a new version without callbacks")
	installScript(c, "store", "--promote 1 --demote 1 -- true")
	const cure = "systemctl stop store.service && systemctl start store.service"
	roles.Vice.WriteFile(t, "/etc/systemd/system/store.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	harness.Shell(t, roles.Vice, "systemctl daemon-reload; systemctl restart store")
	c.WaitCheck(6, cure)
	harness.Shell(t, roles.Vice, cure)
	c.WaitCheck(0, "")

	c.Fault("logind is off the bus")
	node := harness.NodeOf(t, roles.Vice)
	resume := node.Hang(t, "systemd-logind.service")
	node.Run(t, "systemctl", "restart", "dbus.service")
	node.AwaitCheck(6, "systemd-logind")
	c.Expect(roles.Vice, 1, "cssc status --check | grep dbus.service")
	resume()
	node.Run(t, "systemctl", "restart", "systemd-logind")
	c.WaitCheck(0, "")
}
