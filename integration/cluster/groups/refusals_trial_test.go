//go:build integration && trials

package groups_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const checkOfGroup = `
[[check]]
name = "environment"
group = "db"
user = "root"
command = ["/bin/sh", "-c", "echo $CSSC_GROUP >>/lab/checked"]
`

func TestTrialGroupsRefuseWhatTheyCannotFollow(t *testing.T) {
	t.Parallel()
	c, nodes := newCluster(t, 3)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	c.run(n1, 0, "cssc lock --yes n2")
	c.apply(n1, refused, twoGroups, "cssc unlock n2")
	c.run(n1, 0, "cssc unlock n2")
	c.apply(n1, 0, twoGroups)
	c.awaitWhole()
	c.run(n2, 0, "cssc attach once@local --role master --group db")
	c.awaitPlace("local", "n2")
	c.run(n1, refused, "cssc attach once@local --role master", "n2 has it in the group db")
	c.run(n1, 0, "cssc attach once@local --role master --group db")
	c.apply(n1, 0, twoGroups+checkOfGroup+"[[group]]\nname = \"edited\"\n")
	harness.AwaitOutput(t, n2, "db", "cat", "/lab/checked")
	for _, node := range nodes {
		node.WriteFile(t, "/etc/cssc/cssc.toml", c.Text()+twoGroups)
		c.run(node, 0, "cssc reload")
	}
	harness.AwaitOutput(t, n1, "configuration 4", "cssc", "log")
	c.run(n1, 0, "cssc group add old --yes && cssc group remove old --yes && cssc pause --group db")
	c.run(n1, refused, "cssc reboot --rolling --yes --force", "group db: .*paused")
	c.run(n1, 0, "cssc resume --yes")

	c.CutPower(t, n3)
	harness.AwaitOutput(t, n1, "voters_heard=2", "cssc", "status")
	c.run(n1, refused, "cssc attach once@new --role master", "n3 does not answer")
	c.run(n1, 0, "cssc service remove once@web --yes")
	c.run(n1, refused, "cssc service add once@web --group db --yes", "n3 does not answer, and may still have")
	c.run(n1, 0, "cssc node remove n3 --yes")
	c.run(n1, refused, "cssc group add old --yes", "choose another name")
	c.run(n1, refused, "cssc group add edited --yes", "choose another name")

	harness.AwaitOutput(t, n2, "voters=2", "cssc", "status", "--group", "db")
	c.CutPower(t, n1)
	harness.AwaitSuccess(t, n2, "cssc shutdown --all --force --noboot --yes")
	c.requirePlace("db", "")
	c.requireStarts("db", "n2")
}

func TestTrialUnitIsEnabledInTwoGroups(t *testing.T) {
	t.Parallel()
	c, nodes := newCluster(t, 3)
	c.apply(nodes[0], 0, twoGroups)
	c.awaitWhole()
	harness.AwaitSuccess(t, nodes[2], "cssc status --check")
	for i, target := range []string{"cssc-master@db.target", "cssc-master.target"} {
		nodes[i].WriteFile(t, "/etc/systemd/system/own.service", "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy="+target+"\n")
		c.run(nodes[i], 0, "systemctl enable own")
	}
	harness.AwaitOutput(t, nodes[2], "own.service is also in the group default", "cssc", "status")
	c.run(nodes[2], 6, "cssc status --check")
	c.run(nodes[0], 0, "cssc switchover --to n2 --yes && cssc switchover --group db --to n1 --yes")
	isActive := func(node *lab.Node) bool {
		c.run(node, 0, "cssc status --wait")
		_, code, err := node.Exec("systemctl", "is-active", "own")

		return err == nil && code == 0
	}
	if isActive(nodes[0]) && isActive(nodes[1]) {
		t.Error("own.service runs on the masters of both groups")
	}
}
