//go:build integration && trials

package groups_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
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
	c.run(n2, refused, "cssc attach once@local --role master --group db", "cssc service add once@local.service --group db")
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
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	for i, target := range []string{"cssc-master.target", "cssc-master@db.target"} {
		nodes[i].WriteFile(t, "/etc/systemd/system/once@own.service", onceUnit+"[Install]\nWantedBy="+target+"\n")
		c.run(nodes[i], 0, "systemctl enable --now once@own")
	}
	harness.AwaitOutput(t, n2, "cssc service add once@own.service --group db", "cssc", "status")
	harness.AwaitOutput(t, n3, "n2 cannot start once@own.service", "cssc", "status", "--group", "db")
	c.run(n1, 0, "cssc switchover --group db --to n3 --yes && cssc switchover --group db --to n2 --yes")
	c.requirePlace("db", "n2")
	c.requireStarts("own", "n1")

	c.run(n2, refused, "cssc service add once@own --group db --yes", "n1: .*in the group default already")
	c.run(n1, 0, "cssc detach once@own && systemctl stop once@own")
	c.run(n2, 0, "cssc service add once@own --group db --yes")
	c.awaitPlace("own", "n2")
	harness.AwaitSuccess(t, n3, "cssc status --check")
	c.run(n1, 0, "systemctl enable once@own && cssc switchover --to n3 --yes && cssc switchover --group db --to n1 --yes")
	c.requirePlace("own", "n1")
	c.run(n1, 0, "cssc switchover --group db --to n2 --yes && cssc service remove once@own --yes")
	c.requirePlace("own", "")
}

func TestTrialRemovedNodeTakesOverWithItsGroup(t *testing.T) {
	t.Parallel()
	c, nodes := newCluster(t, 2)
	n1, n2 := nodes[0], nodes[1]
	c.apply(n1, 0, twoGroups)
	c.awaitWhole()
	harness.NodeOf(t, n2).End("systemctl", "--no-block", "poweroff")
	n2.WaitExit(t)
	harness.AwaitSuccess(t, n1, "cssc node remove n2 --yes")
	c.Boot(t, n2)
	harness.AwaitOutput(t, n2, "n1 has power", "sh", "-c", "cssc failover --fenced n1 --yes 2>&1")
	c.run(n2, refused, "cssc failover --fenced n1 --yes", "n1 has power")
	c.run(n2, refused, "cssc voter reset --yes", "n1 has power")
	c.CutPower(t, n1)
	c.run(n2, 0, "cssc failover --fenced n1 --yes")
	c.awaitPlace("web", "n2")
	c.awaitPlace("db", "n2")
}

func TestTrialTargetOfAnotherGroupWantsAService(t *testing.T) {
	t.Parallel()
	c, nodes := newCluster(t, 3)
	n3 := nodes[2]
	c.apply(n3, 0, twoGroups)
	c.awaitWhole()
	n3.WriteFile(t, "/etc/systemd/system/cssc-master@db.target.d/own.conf", "[Unit]\nWants=once@web.service\n")
	c.run(n3, 0, "systemctl daemon-reload && cssc switchover --to n3 --yes")
	c.requirePlace("web", "n3")
	c.run(n3, 0, "cssc switchover --group db --to n3 --yes && cssc switchover --group db --to n2 --yes")
	c.requireStarts("web", "n1 n3")
	c.requirePlace("web", "n3")
}
