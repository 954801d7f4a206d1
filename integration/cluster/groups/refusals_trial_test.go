//go:build integration && trials

package groups_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

func TestTrialGroupsRefuseWhatTheyCannotFollow(t *testing.T) {
	t.Parallel()
	c, nodes := newCluster(t, 3)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	c.run(n1, 0, "cssc lock --yes n2")
	c.apply(n1, refused, twoGroups, "cssc unlock n2")
	c.run(n1, 0, "cssc unlock n2")
	c.apply(n1, 0, twoGroups)
	c.awaitWhole()
	c.run(n1, 0, "cssc group add old --yes && cssc group remove old --yes && cssc pause --group db")
	c.run(n1, refused, "cssc reboot --rolling --yes --force", "group db: .*paused")
	c.run(n1, 0, "cssc resume --yes")

	c.CutPower(t, n3)
	harness.AwaitOutput(t, n1, "voters_heard=2", "cssc", "status")
	c.run(n1, 0, "cssc service remove once@web --yes")
	c.run(n1, refused, "cssc service add once@web --group db --yes", "n3 does not answer, and may still have")
	c.run(n1, 0, "cssc node remove n3 --yes")
	c.run(n1, refused, "cssc group add old --yes", "choose another name")

	harness.AwaitOutput(t, n2, "voters=2", "cssc", "status", "--group", "db")
	c.CutPower(t, n1)
	harness.AwaitSuccess(t, n2, "cssc shutdown --all --force --noboot --yes")
	c.requirePlace("db", "")
	c.requireStarts("db", "n2")
}
