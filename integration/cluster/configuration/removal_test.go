//go:build integration

package configuration_test

import (
	"strings"
	"testing"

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
