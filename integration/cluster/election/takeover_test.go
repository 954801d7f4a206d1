//go:build integration

package election_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// tradeUnit is a service of the master that records its starts and stops in a file that all nodes share.
const tradeUnit = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'echo %H start %N >>/lab/trade'\n" +
	"ExecStop=/bin/sh -c 'echo %H stop %N >>/lab/trade'\n[Install]\n"

// TestMasterServesUntilSuccessorCanStart masks a service of the master on the only other node: a switchover and a rolling
// reboot are refused, and no service stops. After a forced switchover to a node from which a package was removed, its
// other services run, although systemd refuses to start the level as a whole.
func TestMasterServesUntilSuccessorCanStart(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, harness.CalmLease)
	const shop = "/usr/lib/systemd/system/shop.service"
	for _, node := range f.Members() {
		node.WriteFile(t, shop, tradeUnit+"RequiredBy=cssc-master-1.target\n")
		node.WriteFile(t, "/usr/lib/systemd/system/till.service", tradeUnit+"WantedBy=cssc-master-1.target\n")
		if err := lab.Enable(node, "shop.service", "till.service"); err != nil {
			t.Fatal(err)
		}
	}
	f.Boot(t)
	roles := f.WaitRoles()
	a, b := roles.Master, roles.Vice
	recorded := 0
	requireRecords := func(want ...string) {
		t.Helper()
		lines := strings.Split(strings.TrimSpace(a.ReadFile(t, "/lab/trade")), "\n")
		got := lines[min(recorded, len(lines)):]
		for _, line := range want {
			if strings.Count(strings.Join(got, "\n")+"\n", line+"\n") != 1 {
				t.Errorf("the services recorded %q, want %q once", got, line)
			}
		}
		if len(got) != len(want) {
			t.Errorf("the services recorded %q, want %q", got, want)
		}
		recorded = len(lines)
	}
	requireRecords(a.Name+" start shop", a.Name+" start till")

	b.Run(t, "systemctl", "mask", "shop.service")
	for _, command := range [][]string{{"cssc", "switchover", "--yes"}, {"cssc", "reboot", "--rolling", "--yes"}} {
		f.RequireRefusal(a, command, b.Name+" cannot take over: shop.service cannot be started there: it is masked", "systemctl unmask shop.service")
	}
	f.RequireRole(a, "master")
	requireRecords()
	for _, node := range f.Members() {
		if text := node.Run(t, "cssc", "explain", b.Name); !strings.Contains(text, "cannot run all services of the master "+a.Name+": shop.service") {
			t.Errorf("on %s, explain does not name the masked service of %s: %s", node.Name, b.Name, text)
		}
	}

	b.Run(t, "systemctl", "unmask", "shop.service")
	f.RequireSuccess(a, "cssc", "switchover", "--yes")
	requireRecords(a.Name+" stop shop", a.Name+" stop till", b.Name+" start shop", b.Name+" start till")
	f.WaitRoles()

	a.Run(t, "rm", shop)
	a.Run(t, "systemctl", "daemon-reload")
	f.RequireRefusal(b, []string{"cssc", "switchover", "--yes"}, "shop.service cannot be started there: it has no unit file", "cssc detach shop.service")
	f.RequireSuccess(b, "cssc", "switchover", "--force", "--yes")
	f.RequireRole(a, "master")
	requireRecords(b.Name+" stop shop", b.Name+" stop till", a.Name+" start till")
	f.WaitStatusText(a, "shop.service: it has no unit file")
}
