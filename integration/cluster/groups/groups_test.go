//go:build integration

package groups_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// refused is the exit status of a command that has changed nothing.
const refused = 4

func TestGroupsMoveByThemselves(t *testing.T) {
	t.Parallel()
	c, nodes := newCluster(t, 3)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	c.apply(n1, 0, twoGroups, "group db is added", "once@db.service starts on n2")
	c.awaitPlace("db", "n2")
	c.awaitWhole()
	for _, node := range nodes[:2] { // dbus-daemon and dbus-broker
		node.RunAs(t, 65534, "env", "CSSC_GROUP=db", "cssc", "status")
	}
	c.run(n1, 0, "systemctl start once@db && cssc keys rotate")
	c.run(n2, 0, "systemctl restart cssc-agent")
	c.awaitWhole()
	c.requireStarts("db", "n2")

	c.run(n1, 0, "cssc switchover --group db --yes --to n3")
	c.requirePlace("db", "n3")
	c.awaitWhole()
	resume := n3.Hang(t, "cssc-agent.service") // only its guard can stop the service
	harness.AwaitSuccess(t, n1, "test $(wc -l </lab/db.starts) = 3")
	resume()
	c.awaitWhole()

	const withoutService = "[[service]]\nunit = \"once@web\"\n[[group]]\nname = \"db\"\nprefer = \"n2\"\n"
	moved := strings.Replace(twoGroups, "group = \"db\"\n", "", 1)
	c.apply(n1, refused, moved, "once@db.service is still in group db")
	c.CutPower(t, n3)
	harness.AwaitOutput(t, n1, "voters_heard=2", "cssc", "status")
	c.apply(n1, 0, withoutService)
	c.requirePlace("db", "")
	c.apply(n1, refused, moved, "n3 does not answer, and may still have service once@db.service in group db")
	c.apply(n1, refused, "[[service]]\nunit = \"once@web\"\n", "only while every node answers")
	c.Boot(t, n3)
	c.awaitWhole()
	c.apply(n1, 0, twoGroups)
	c.apply(n1, 0, "[[service]]\nunit = \"once@web\"\n", "group db is removed")
	c.requirePlace("db", "")
	for _, node := range nodes {
		c.run(node, 0, "test ! -e /run/cssc/groups/db && ! systemctl is-active cssc-guard@db")
	}
	c.run(n1, 0, "cssc config rollback --yes")
	c.awaitWhole()
	c.requireStarts("web", "n1")
}

func TestMachineActsOnAllGroups(t *testing.T) {
	t.Parallel()
	c, nodes := newCluster(t, 2)
	n1, n2 := nodes[0], nodes[1]
	c.apply(n1, 0, twoGroups)
	c.awaitWhole()
	c.run(n2, 0, `. /run/cssc/groups/db/role.env; echo x | cssc checkpoint set note --group db --term "$CSSC_TERM"`)
	n1.WriteFile(t, "/etc/pair.toml", strings.Replace(c.Text(), "[mastership]\n", "[mastership]\ntwo_node = \"available\"\n", 1)+
		twoGroups+"[[address]]\nip = \"192.0.2.100/24\"\n[[address]]\nip = \"192.0.2.101/24\"\ngroup = \"db\"\n")
	c.run(n1, refused, "cssc apply --yes /etc/pair.toml", "group db: .*checkpoint")
	c.run(n1, 1, "cssc log | grep 'does not run'")
	c.run(n1, 0, "cssc lock --yes n2")
	c.requirePlace("db", "n1")
	c.run(n1, 0, "cssc unlock n2")
	c.awaitWhole()

	c.run(n1, 0, "cssc pause")
	c.run(n1, refused, "cssc switchover --group db --yes", "paused")
	c.run(n1, 0, "cssc resume && cssc switchover --group db --yes")
	c.awaitWhole()
	harness.NodeOf(t, n2).End("systemctl", "--no-block", "reboot")
	n2.WaitExit(t)
	c.requirePlace("db", "n1")
	c.Boot(t, n2)
	c.awaitWhole()

	c.run(n1, 0, "cssc switchover --group db --yes")
	c.awaitWhole()
	c.CutPower(t, n2)
	harness.AwaitSuccess(t, n1, "cssc failover --yes --fenced n2")
	c.awaitPlace("db", "n1")
	c.requireStarts("web", "n1")
	c.Boot(t, n2)
	c.awaitWhole()

	c.run(n1, 0, "cssc switchover --group db --yes")
	c.awaitWhole()
	c.run(n1, 0, "cssc shutdown --all --noboot --yes")
	c.requirePlace("db", "")
	c.requirePlace("web", "")
	c.requireStarts("db", "n2 n1 n2 n1 n2 n1 n2")
	started := n2.Background(t, "cssc", "start")
	c.run(n1, 0, "cssc start")
	started.Wait(t)
	c.awaitWhole()
}
