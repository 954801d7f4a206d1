//go:build integration && trials

package cockpit_test

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialCockpitShowsReplication plays a replicated service whose standby catches up, while the page is open.
func TestTrialCockpitShowsReplication(t *testing.T) {
	c := lab.NewCluster(t, lab.ClusterConfig{Size: 2, Extra: lab.WithCockpit})
	c.Boot(t)
	master := harness.WaitMaster(t, c)
	standby := slices.DeleteFunc(c.Members(), func(n *lab.Node) bool { return n == master })[0]
	page := openBrowser(t, master).login(t, master, "guest")
	const add = "set -a; . /run/cssc/role.env; cssc insync add db "
	master.Run(t, "sh", "-ec", add)
	standby.Run(t, "cssc", "insync", "report", "db", "--lag", "17000000", "--state", "<b>copying</b>")
	page.see(t, "#replication tr", `^db%s.*not in sync17.*MB<b>copying</b>`, standby.Name)
	page.shoot(t, "replication", 1280, "light")
	master.Run(t, "sh", "-ec", add+standby.Name)
	page.see(t, "#replication tr", `^db%s\W*in sync`, standby.Name)
}
