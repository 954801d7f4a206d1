//go:build integration

package roles_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// startsFile has one line for each start of a service, its unit and its node, and one for each stop with the word "stop".
const startsFile = "/lab/starts"

// newStartRuleCluster creates three nodes with a service of each role, one of both, and units that start the master's
// service whatever the role. A drop-in of an administrator resets the conditions of the service.
func newStartRuleCluster(t *testing.T) *harness.Cluster {
	t.Helper()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, harness.CalmLease)
	for _, node := range f.Members() {
		n := harness.NodeOf(t, node)
		const service = "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStartPre=/bin/sh -c 'echo %n %H >>" + startsFile + "'\nExecStart=/bin/sleep infinity\n" +
			"ExecStopPost=/bin/sh -c 'echo stop %n %H >>" + startsFile + "'\n"
		n.InstallUnit(fixture.BusyMount, "[Mount]\nWhat=tmpfs\nWhere=/srv/data\nType=tmpfs\n[Install]\nWantedBy=cssc-master-0.target\n")
		n.InstallUnit("old.service", service+"[Install]\nWantedBy=multi-user.target\n")
		n.InstallUnit("timed.service", service+"[Install]\nWantedBy=multi-user.target\n")
		n.InstallUnit("db.service", service+"[Install]\nWantedBy=cssc-master-1.target\n")
		n.InstallUnit("standby.service", service+"[Install]\nWantedBy=cssc-vice-1.target\n")
		n.InstallUnit("shared.service", service+"[Install]\nWantedBy=cssc-master-1.target cssc-vice-1.target\n")
		for name, text := range map[string]string{
			"db.service.d/override.conf": "[Unit]\nConditionPathExists=\n",
			"timed.timer":                "[Timer]\nOnCalendar=yearly\n",
			"wake.timer":                 "[Timer]\nOnActiveSec=10ms\nAccuracySec=1ms\nUnit=db.service\n",
			"knock.socket":               "[Socket]\nListenStream=/run/knock\nService=db.service\n",
			"needs.service":              "[Unit]\nRequires=db.service\nAfter=db.service\n" + service,
		} {
			n.WriteFile(t, "/etc/systemd/system/"+name, text)
		}
	}

	return f
}

// starts returns how often the unit was started on the node.
func starts(c *harness.Cluster, unit string, node *lab.Node) int {
	c.T.Helper()

	return strings.Count("\n"+node.ReadFile(c.T, startsFile), fmt.Sprintf("\n%s %s\n", unit, node.Name))
}

// requireStart restarts a unit and checks whether the service has recorded a start.
func requireStart(c *harness.Cluster, unit string, node *lab.Node, want bool) {
	c.T.Helper()
	before := starts(c, unit, node)
	output, _, err := node.Exec("systemctl", "restart", unit) // the guard may cancel the job
	if err != nil {
		c.T.Fatal(err)
	}
	if started := starts(c, unit, node) > before; started != want {
		c.T.Errorf("restart of %s on %s: started %t, want %t: %s", unit, node.Name, started, want, output)
	}
}

// checkStartRule restarts each service on each node. On all nodes but the master's, a timer, a socket and a unit with
// Requires= try to start the master's service.
func checkStartRule(c *harness.Cluster, roles harness.Roles) {
	c.T.Helper()
	for _, node := range c.Members() {
		requireStart(c, "db.service", node, node == roles.Master)
		requireStart(c, "standby.service", node, node == roles.Vice)
		requireStart(c, "shared.service", node, node == roles.Master || node == roles.Vice)
	}
	for _, node := range c.Without(roles.Master) {
		before := starts(c, "db.service", node)
		node.Run(c.T, "systemctl", "start", "wake.timer", "knock.socket")
		node.Run(c.T, "perl", "-MIO::Socket::UNIX", "-e", `IO::Socket::UNIX->new(Peer => "/run/knock") or die $!`)
		requireStart(c, "needs.service", node, true)
		lab.Eventually(c.T, harness.SettleLimit, "the timer and the socket of "+node.Name+" have tried to start the service", func() error {
			timer := strings.TrimSpace(node.Run(c.T, "systemctl", "show", "-P", "LastTriggerUSec", "wake.timer"))
			if socket, _, err := node.Exec("systemctl", "is-failed", "knock.socket"); err != nil || timer == "" || strings.TrimSpace(socket) != "failed" {
				return fmt.Errorf("timer %q, socket %q (%w)", timer, socket, errors.Join(err))
			}

			return nil
		})
		if after := starts(c, "db.service", node); after != before {
			c.T.Errorf("%s has started db.service %d times without the role", node.Name, after-before)
		}
		node.Run(c.T, "systemctl", "stop", "wake.timer", "knock.socket", "needs.service")
		node.Run(c.T, "systemctl", "reset-failed", "knock.socket")
	}
}

// TestUnitsOfARoleStartOnlyWithIt checks that systemd starts a service of a role only on the node with that role: in a
// complete cluster, after a switchover, and after the agent of the master has died for good.
func TestUnitsOfARoleStartOnlyWithIt(t *testing.T) {
	t.Parallel()
	f := newStartRuleCluster(t)
	f.Boot(t)
	before := f.WaitStable()
	checkStartRule(f, before)

	f.Fault("switchover")
	if result, problem := operation(f, before.Master, "switchover", ""); result != "done" {
		t.Fatalf("switchover: %s, %s", result, problem)
	}
	f.WriteRecord(history.Heal, "-", "")
	after := f.WaitStable()
	if after.Master == before.Master {
		t.Fatalf("%s is still master after the switchover", after.Master.Name)
	}
	checkStartRule(f, after)

	checkStrays(f, after)

	f.Fault("agent of the master killed for good")
	old := after.Master
	old.Run(t, "mv", harness.AgentFile, harness.AgentFile+".away")
	old.Signal(t, harness.AgentUnit, "KILL")
	f.WaitRoles(f.Without(old)...)
	requireStart(f, "db.service", old, false)
	if files := old.Run(t, "ls", "/run/cssc/role"); slices.Contains(strings.Fields(files), "master") {
		t.Errorf("the lease of %s is over and it has the files %q", old.Name, files)
	}
	old.Run(t, "mv", harness.AgentFile+".away", harness.AgentFile)
	f.WriteRecord(history.Heal, "-", "")
	f.WaitRoles()
}
