//go:build integration

package services_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestResourceStaysWithItsData
//
// Goal: the daemon of a resource keeps the role with its local file, until the operator runs the command in the status.
// Method: the agent starts a daemon, which saves the first row that a client sends.
func TestResourceStaysWithItsData(t *testing.T) {
	t.Parallel()
	const (
		resource = "[[resource]]\nname = 'db'\nagent = 'ocf:cssc:Odd'\nparameters = { place = '/run/db' }\n"
		daemon   = "test -p /run/rows || mkfifo /run/rows\n" +
			"setsid -f sh -c 'read -r row </run/rows; exec 3>>/srv/rows; echo $row >&3; exec sleep infinity' >/dev/null 2>&1\n"
		command = "cssc service add cssc-resource@db --data disposable"
	)
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: resource}, harness.CalmLease)
	for _, node := range c.Members() {
		node.WriteScript(t, "/usr/lib/ocf/resource.d/cssc/Odd", fixture.OddAgent)
		node.WriteFile(t, "/etc/odd/start", daemon)
	}
	c.Boot(t)
	roles := c.WaitStable()
	c.WaitVotes(roles.Master)
	c.WaitCheck(0, "")
	c.Expect(roles.Master, 0, "cssc switchover --yes")
	roles = c.WaitStable()
	master := roles.Master

	harness.Shell(t, master, "echo tea >/run/rows")
	c.WaitCheck(6, "cssc-resource@db.service has written /srv/rows, which is only on "+master.Name)
	c.Expect(master, 0, "cssc status", command)
	c.Expect(master, 4, "cssc switchover --yes")
	master.PowerCut(t)
	harness.AwaitOutput(t, roles.Vice, "the data is on "+master.Name, "sh", "-c", "cssc status | tr -s ' \n' ' '")
	for _, node := range c.Without(master) {
		harness.Shell(t, node, "! test -e /run/db")
	}
	c.Boot(t, master)
	harness.AwaitSuccess(t, master, "test -e /run/db && grep tea /srv/rows")
	c.WaitStable()

	c.Expect(master, 0, command+" --yes")
	c.WaitCheck(0, "")
	c.Expect(master, 0, "cssc switchover --yes")
}
