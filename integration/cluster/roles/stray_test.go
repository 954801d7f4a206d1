//go:build integration

package roles_test

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// checkStrays lets services of the master run on the other nodes, which have both versions of systemd. The agents stop
// services that ran before they were attached, one of them by its timer, one that was started with a forged role file, and
// a mount. They only report one that was started on purpose.
func checkStrays(c *harness.Cluster, roles harness.Roles) {
	c.T.Helper()
	others := c.Without(roles.Master)
	for _, name := range []string{"old", "timed"} {
		awaitService(c, name+".service", true, c.Members()...)
	}
	for _, node := range c.Members() {
		node.Run(c.T, "cssc", "attach", "old.service", "--role", "master", "--level", "1")
		node.Run(c.T, "cssc", "attach", "timed.timer", "--role", "master", "--level", "1")
	}
	for _, name := range []string{"old", "timed"} {
		awaitService(c, name+".service", false, others...)
	}

	for _, node := range others {
		before := starts(c, "db.service", node)
		node.Run(c.T, "sh", "-c", "mkdir -p /srv/data && mount -t tmpfs none /srv/data && touch /run/cssc/role/master && systemctl start db.service")
		if starts(c, "db.service", node) == before {
			c.T.Errorf("db.service did not start on %s", node.Name)
		}
	}
	awaitService(c, "db.service", false, others...)
	awaitStatus(c, "")
	for _, node := range others {
		if mounts := node.Run(c.T, "cat", "/proc/mounts"); strings.Contains(mounts, "/srv/data") {
			c.T.Errorf("%s has not unmounted what only the master mounts", node.Name)
		}
	}

	const folder = "/run/systemd/system/db.service.d"
	for _, node := range others { // as in cssc-units(7)
		node.Run(c.T, "mkdir", "-p", folder)
		node.Run(c.T, "ln", "-s", "/dev/null", folder+"/zz-cssc-role.conf")
		node.Run(c.T, "systemctl", "daemon-reload")
		requireStart(c, "db.service", node, true)
	}
	awaitStatus(c, "units run without their role: db.service")
	awaitService(c, "db.service", true, c.Members()...)
	for _, node := range others {
		node.Run(c.T, "rm", "-r", folder)
		node.Run(c.T, "systemctl", "daemon-reload")
	}
	awaitService(c, "db.service", false, others...)
	awaitStatus(c, "")
	for _, unit := range []string{"old.service", "timed.service", "db.service"} {
		if !runs(c, unit, roles.Master) {
			c.T.Errorf("%s does not run on the master %s", unit, roles.Master.Name)
		}
	}
	if starts := starts(c, "old.service", roles.Master); starts != 1 {
		c.T.Errorf("old.service was started %d times on the master, want once", starts)
	}
}

// runs reports whether the service has recorded a start and no stop after it.
func runs(c *harness.Cluster, unit string, node *lab.Node) bool {
	c.T.Helper()
	stops := strings.Count(node.ReadFile(c.T, startsFile), fmt.Sprintf("stop %s %s\n", unit, node.Name))

	return starts(c, unit, node) > stops
}

func awaitService(c *harness.Cluster, unit string, wanted bool, nodes ...*lab.Node) {
	c.T.Helper()
	for _, node := range nodes {
		lab.Eventually(c.T, harness.SettleLimit, fmt.Sprintf("%s to run on %s: %v", unit, node.Name, wanted), func() error {
			if runs(c, unit, node) != wanted {
				return errors.New(node.ReadFile(c.T, startsFile))
			}

			return nil
		})
	}
}

// awaitStatus waits until every node reports the problem for both other nodes, or no problem at all.
func awaitStatus(c *harness.Cluster, problem string) {
	c.T.Helper()
	for _, node := range c.Members() {
		lab.Eventually(c.T, harness.SettleLimit, fmt.Sprintf("%s to report %q", node.Name, problem), func() error {
			output, code, err := node.Exec("cssc", "status", "--check")
			_, attention, _ := strings.Cut(output, "attention ") // the lines of the nodes have the problem, too
			isExpected := problem == "" && code == 0 || problem != "" && code == 6 && strings.Count(attention, problem) == 2
			if err == nil && !isExpected {
				err = fmt.Errorf("status %d: %s", code, output)
			}

			return err
		})
	}
}
