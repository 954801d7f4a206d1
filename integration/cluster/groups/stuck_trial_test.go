//go:build integration && trials

package groups_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// threeGroups adds the group app beside db, and a mount to the group that the argument names.
const threeGroups = twoGroups + `
[[group]]
name = "app"
prefer = "n2"
[[service]]
unit = "once@app"
group = "app"
[[service]]
unit = "srv-data.mount"
level = 1
group = %q
`

// newMountCluster returns a cluster in which n2 is the master of all groups.
func newMountCluster(t *testing.T, size int, group, more string) (cluster, []*lab.Node) {
	t.Helper()
	c, nodes := newCluster(t, size)
	for _, node := range nodes {
		node.WriteFile(t, "/etc/systemd/system/"+fixture.BusyMount, "[Mount]\nWhat=tmpfs\nWhere=/srv/data\nType=tmpfs\n")
	}
	c.apply(nodes[0], 0, fmt.Sprintf(threeGroups, group)+more)
	c.awaitWhole()
	c.run(nodes[0], 0, "cssc switchover --to n2 --yes")
	c.awaitWhole()
	c.requireMount("n2")

	return c, nodes
}

func (c cluster) requireMount(want string) {
	c.T.Helper()
	for _, node := range c.Members() {
		if has := strings.Contains(node.Run(c.T, "cat", "/proc/mounts"), " /srv/data "); has != (node.Name == want) {
			c.T.Fatalf("mounted on %s: %v, want the mount on %s", node.Name, has, want)
		}
	}
}

func (c cluster) requireAllOn(want string) {
	c.T.Helper()
	c.requireMount(want)
	for _, service := range []string{"web", "db", "app"} {
		c.requirePlace(service, want)
	}
}

func TestTrialStuckGroupFailsLockAndShutdown(t *testing.T) {
	t.Parallel()
	c, nodes := newMountCluster(t, 2, "db", "")
	n1, n2 := nodes[0], nodes[1]
	leave := fixture.OccupyMount(c.Cluster, n2)
	for _, command := range []string{"lock n2", "lock --force n2", "shutdown --noboot n2"} {
		c.run(n1, 1, "timeout 60 cssc "+command+" --yes", "group db: .*srv-data.mount")
		c.requireMount("n2")
		c.awaitPlace("db", "n2")
		harness.AwaitSuccess(t, n1, "cssc switchover --group app --to n2 --yes")
		c.requirePlace("app", "n2")
		c.awaitWhole()
	}
	leave()
	c.run(n1, 0, "cssc lock --yes n2")
	c.requireAllOn("n1")
}

func TestTrialStuckGroupFailsAShutdownOfAll(t *testing.T) {
	t.Parallel()
	c, nodes := newMountCluster(t, 2, "db", "")
	fixture.OccupyMount(c.Cluster, nodes[1])
	c.run(nodes[1], 1, "timeout 60 cssc shutdown --noboot --all --yes", "for the reason: cssc log|srv-data.mount")
	harness.AwaitSuccess(t, nodes[1], "cssc log | grep 'failed.*srv-data.mount'")
	c.awaitPlace("db", "n2")
	c.awaitPlace("web", "n2")
	c.run(nodes[0], 0, "cssc start") // it has left before the master
	c.awaitWhole()
	if starts := strings.Fields(c.read("db.starts")); len(starts) > 1+len(nodes) {
		t.Errorf("db has started %d times, but each node may try only once", len(starts))
	}
}

func TestTrialGroupsUseANodeWhoseLockIsHeld(t *testing.T) {
	t.Parallel()
	c, nodes := newMountCluster(t, 2, "default", "[sequence.demote]\non_failure = \"hold\"\n")
	n1, n2 := nodes[0], nodes[1]
	leave := fixture.OccupyMount(c.Cluster, n2)
	const held = 6
	c.run(n1, held, "cssc lock --yes n2", "demote is held")
	c.awaitPlace("db", "n1")
	harness.AwaitSuccess(t, n1, "cssc switchover --group db --to n2 --yes")
	c.requirePlace("db", "n2")
	c.requireMount("n2")
	leave()
	c.run(n2, 0, "cssc sequence retry")
	harness.AwaitSuccess(t, n2, "journalctl -u cssc-agent | grep 'operation finished: operation=.* kind=disqualify'")
	c.requireAllOn("n1")
}

func TestTrialRestartedAgentDoesNotRepeatAFailedLock(t *testing.T) {
	t.Parallel()
	c, nodes := newMountCluster(t, 3, "default", "[sequence.demote]\non_failure = \"hold\"\n")
	n1, n2 := nodes[0], nodes[1]
	fixture.OccupyMount(c.Cluster, n2)
	starts := c.read("web.starts")
	const held = 6
	c.run(n2, held, "cssc lock --yes", "demote is held")
	c.awaitPlace("db", "n1")
	c.run(n2, 0, "systemctl kill -s KILL cssc-agent")
	harness.AwaitSuccess(t, n2, "cssc sequence abort")
	c.awaitPlace("web", "n2")
	harness.AwaitSuccess(t, n1, "cssc switchover --group db --to n2 --yes")
	c.awaitWhole() // a second lock would be held too
	c.requirePlace("web", "n2")
	c.requireStarts("web", starts+" n2")
	c.requireMount("n2")
}

func TestTrialLeftoversOfALostLeaseFailALock(t *testing.T) {
	t.Parallel()
	c, nodes := newMountCluster(t, 3, "db", "")
	n1, n2 := nodes[0], nodes[1]
	leave := fixture.OccupyMount(c.Cluster, n2)
	c.run(n2, 0, "systemctl kill -s STOP cssc-agent")
	for _, service := range []string{"web", "db", "app"} {
		c.awaitPlace(service, "n1")
	}
	c.run(n2, 0, "systemctl kill -s CONT cssc-agent")
	harness.AwaitSuccess(t, n1, "cssc status | grep 'n2 still runs srv-data.mount'")
	c.run(n1, 1, "timeout 60 cssc lock --yes n2", "group db: .*srv-data.mount")
	harness.AwaitSuccess(t, n1, "cssc switchover --group app --to n2 --yes")
	c.requirePlace("app", "n2")
	leave()
	harness.AwaitSuccess(t, n1, "cssc lock --yes n2")
	c.requireMount("n1")
}

func TestTrialDropInRequiresAnUnlistedUnit(t *testing.T) {
	t.Parallel()
	c, nodes := newCluster(t, 2)
	n1 := nodes[0]
	c.apply(n1, 0, twoGroups)
	c.awaitWhole()
	n1.WriteFile(t, "/etc/systemd/system/cssc-master-3@.target.d/own.conf", "[Unit]\nRequires=once@own.service\n")
	n1.WriteFile(t, "/etc/systemd/system/once@own.service.d/dep.conf", "[Unit]\nWants=once@dep.service\n")
	c.run(n1, 0, "systemctl daemon-reload && cssc verify", "does not start once@own.service.*own.conf")
	c.run(n1, 0, "cssc switchover --group db --to n1 --yes")
	c.requirePlace("db", "n1")
	c.requireStarts("own", "")
	c.requireStarts("dep", "")

	c.run(n1, 0, "cssc service add once@own --group db --yes")
	c.awaitPlace("own", "n1")
	c.awaitPlace("dep", "n1")
	c.run(n1, 0, "cssc service remove once@own --yes")
	c.requirePlace("own", "")
	c.requireStarts("db", "n2 n1")
}
