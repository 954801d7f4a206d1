//go:build integration

package operations_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestOperationsEndAfterTheirEffect runs a switchover to a named node, a shutdown of the vice and a lock of
// the master by command. Each command returns after the successor has taken over the role, however slow its
// component is. An impossible operation is rejected with every reason, also in a dry run. A master is not demoted if
// the other node lacks its service, and a service that no node has any more prevents no promote.
func TestOperationsEndAfterTheirEffect(t *testing.T) {
	t.Parallel()
	f := fixture.NewRoleCluster(t)
	for _, node := range f.Members() {
		// Each node may start it once in an hour, and planned starts do not count.
		node.WriteFile(t, "/etc/systemd/system/shop.service", "[Unit]\nStartLimitBurst=1\nStartLimitIntervalSec=1h\n"+
			"[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'echo start >> /var/shop'\nExecStop=/bin/sh -c 'echo stop >> /var/shop'\n"+
			"[Install]\nWantedBy=cssc-master-1.target\n")
		if err := lab.Enable(node, "shop.service"); err != nil {
			t.Fatal(err)
		}
	}
	f.Boot(t)
	a, b, c := fixture.ThreeRoles(f)

	f.RequireSuccess(a, "cssc", "switchover", "--to", c.Name, "--yes")
	f.RequireRole(c, "master")
	fixture.WaitNodeRoles(f, map[*lab.Node]string{a: "spare", b: "vice", c: "master"})

	f.RequireSuccess(b, "cssc", "shutdown", "--noboot", "--yes")
	f.RequireRole(a, "vice")
	f.RequireSuccess(b, "cssc", "start")
	fixture.WaitNodeRoles(f, map[*lab.Node]string{a: "vice", b: "spare", c: "master"})

	f.RequireSuccess(b, "cssc", "lock", "--yes")
	for _, dry := range []string{"--yes", "--dry-run"} {
		f.RequireRefusal(c, []string{"cssc", "switchover", "--to", b.Name, dry}, b.Name+" cannot take over", "cssc unlock "+b.Name)
		f.RequireRefusal(c, []string{"cssc", "switchover", "--to", "nobody", dry}, "nobody")
	}
	f.RequireSuccess(b, "cssc", "unlock")

	f.RequireSuccess(c, "cssc", "lock", "--yes")
	f.RequireRole(a, "master")
	fixture.WaitNodeRoles(f, map[*lab.Node]string{a: "master", b: "vice", c: "offline"})

	removeShop := func(node *lab.Node) {
		node.Run(t, "rm", "/etc/systemd/system/shop.service")
		node.Run(t, "systemctl", "daemon-reload")
	}
	removeShop(b)
	f.RequireRefusal(a, []string{"cssc", "switchover", "--to", b.Name, "--yes"}, "shop.service cannot be started there: it has no unit file", "cssc detach shop.service")
	if got := a.ReadFile(t, "/var/shop"); got != "start\nstop\nstart\n" {
		t.Errorf("shop.service on %s: %q, want its second start and no stop after it", a.Name, got)
	}
	removeShop(a)
	f.RequireSuccess(a, "cssc", "switchover", "--yes")
	f.RequireRole(b, "master")
}
