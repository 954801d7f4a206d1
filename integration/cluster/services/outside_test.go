//go:build integration

package services_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestWorkOutsideItsUnit
//
// Goal: a service whose work would survive the lease is refused, and one that leaves its slice empty fails the command and the status.
// The slice of another service is no excuse.
// Method: systemd-run stands in for Docker. A file that cssc does not read names the slice, as a Compose file does.
func TestWorkOutsideItsUnit(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, harness.CalmLease)
	roles := c.WaitRoles()
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/shop.service", "[Service]\nEnvironmentFile=/etc/shop\n"+
			"ExecStart=systemd-run --wait --collect --unit=container $OPTIONS sleep infinity\nExecStopPost=-systemctl stop container\n")
		harness.Shell(t, node, "touch /etc/shop && systemctl daemon-reload")
	}
	harness.AwaitSuccess(t, roles.Master, "cssc status --check")
	c.RequireCommand(roles.Master, 4, "not in its control group", "service", "add", "shop", "--yes")
	harness.Shell(t, roles.Master, "! systemctl is-active container")
	harness.Shell(t, roles.Master, "cssc service add shop --force --dry-run | grep 'not in its control group'")

	harness.Shell(t, roles.Master, "cssc service add shop.slice --level 1 --yes")
	c.RequireCommand(roles.Master, 6, "shop.slice has no process", "service", "add", "shop", "--yes")
	harness.Shell(t, roles.Master, "grep system.slice /proc/$(systemctl show -P MainPID container)/cgroup")
	harness.AwaitSuccess(t, roles.Vice, "! cssc status --check && cssc status | grep 'shop.slice has no process'")

	harness.Shell(t, roles.Master, "echo OPTIONS=--slice=shop.slice >/etc/shop && cssc service restart shop")
	harness.Shell(t, roles.Master, "grep shop.slice /proc/$(systemctl show -P MainPID container)/cgroup")
	harness.AwaitSuccess(t, roles.Vice, "cssc status --check")
	c.RequireSameMaster(roles)

	for _, node := range c.Members() {
		harness.Shell(t, node, "cd /etc/systemd/system && sed s/container/second/g shop.service >blog.service && systemctl daemon-reload")
	}
	c.RequireCommand(roles.Master, 4, "not in its control group", "service", "add", "blog", "--yes")
	harness.Shell(t, roles.Master, "! systemctl is-active second")
}
