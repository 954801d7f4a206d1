//go:build integration

package configuration_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestRemovalRotatesTheKeys
//
// Goal: a removed machine loses the key, also if another member is off. Neither that member nor the old keyring splits the cluster.
func TestRemovalRotatesTheKeys(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 4, harness.CalmLease)
	roles := c.WaitStable()
	master, vice := roles.Master, roles.Vice
	removed, absent := c.Spares(roles)[0], c.Spares(roles)[1]
	first, oldFile := c.CurrentKey(master), master.ReadFile(t, harness.KeyringPath)
	requireOnlyNewKey := func(old string, nodes ...*lab.Node) {
		t.Helper()
		for _, node := range nodes {
			if strings.Contains(node.ReadFile(t, harness.KeyringPath), old) || c.CurrentKey(node) != c.CurrentKey(master) {
				t.Fatalf("%s has the old key, or another one than %s", node.Name, master.Name)
			}
		}
	}

	c.CutPower(t, absent)
	harness.AwaitSuccess(t, vice, "cssc status | grep voters_heard=3")
	harness.AwaitSuccess(t, vice, "cssc node remove --yes "+removed.Name)
	for _, node := range []*lab.Node{master, vice} {
		harness.AwaitSuccess(t, node, "cssc status | grep 'rotation of the keys is owed.*waits for "+absent.Name+"'")
	}
	absent.Boot(t)
	for _, node := range []*lab.Node{master, vice, absent} {
		harness.AwaitSuccess(t, node, "cssc status --check")
	}
	requireOnlyNewKey(first, master, vice, absent)

	for node, command := range map[*lab.Node]string{vice: "cssc reload", absent: "systemctl restart cssc-agent"} {
		node.Run(t, "sh", "-ec", `printf %s "$0" >`+harness.KeyringPath+"; "+command, oldFile)
		harness.AwaitSuccess(t, node, "cssc status --check")
		requireOnlyNewKey(first, node)
	}

	second := c.CurrentKey(master)
	vice.Run(t, "cssc", "node", "remove", "--yes", absent.Name)
	requireOnlyNewKey(second, master, vice)

	third := c.CurrentKey(master)
	master.Run(t, "cssc", "node", "add", "--yes", "n9=192.0.2.99", "--voting-only")
	master.Run(t, "cssc", "node", "remove", "--yes", "--keep-keys", "n9")
	harness.AwaitSuccess(t, master, "cssc status >/run/status; ! grep 'rotation of the keys' /run/status")
	if c.CurrentKey(master) != third {
		t.Error("--keep-keys has rotated the keys")
	}
}

// TestRemovedMachineIsFree
//
// Goal: a removal by cssc apply rotates the keys. The enabled service of the master stays stopped on the removed machine, and starts
// after the steps of the manual. The drop-in that protects it costs no reload of systemd at a boot.
func TestRemovedMachineIsFree(t *testing.T) {
	t.Parallel()
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, harness.CalmLease)}
	for _, node := range s.Members() {
		node.WriteFile(t, "/etc/systemd/system/app.service", "[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n")
	}
	s.Boot(t)
	roles := s.WaitRoles()
	s.WaitVotes(roles.Master)
	master, removed, old := roles.Master, s.Spares(roles)[0], s.CurrentKey(roles.Master)
	reboot := func() {
		harness.NodeOf(t, removed).End("systemctl", "--no-block", "reboot")
		removed.WaitExit(t)
		removed.PowerOn(t)
		harness.AwaitSuccess(t, removed, "systemctl is-active multi-user.target")
	}
	harness.Shell(t, removed, "systemctl enable app")
	s.Require(master, "cssc service add app --yes", 0)
	harness.AwaitSuccess(t, removed, "test -e /etc/systemd/system/app.service.d/zz-cssc-member.conf")
	written := removed.Run(t, "stat", "-c", "%i %y", "/etc/systemd/system/app.service.d/zz-cssc-member.conf")
	reboot()
	harness.AwaitSuccess(t, removed, "cssc status --check")
	s.Require(removed, "stat -c '%i %y' /etc/systemd/system/app.service.d/zz-cssc-member.conf", 0, strings.TrimSpace(written))
	s.Require(removed, "! journalctl -b _PID=1 | grep -i reloading", 0)

	s.SetMembers(s.Without(removed)...)
	master.WriteFile(t, "/srv/two.toml", s.Text()+"[[service]]\nunit = 'app'\n")
	s.Require(master, "cssc apply --yes /srv/two.toml", 0, "rotate the keys, to lock out "+removed.Name)
	if key := s.CurrentKey(master); key == old || key != s.CurrentKey(roles.Vice) {
		t.Error("the remaining nodes have the old key, or different ones")
	}
	reboot()
	s.Require(removed, "systemctl is-active app", 3)

	harness.Shell(t, removed, "systemctl disable --now cssc-agent && rm -r /etc/cssc/cssc.toml /etc/cssc/keyring /var/lib/cssc/*")
	reboot()
	s.Require(removed, "systemctl is-active app", 0)
}
