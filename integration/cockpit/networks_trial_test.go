//go:build integration && trials

package cockpit_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialCockpitShowsASilentNetwork checks that an open page shows a failed network and its repair, without a reload.
func TestTrialCockpitShowsASilentNetwork(t *testing.T) {
	c := lab.NewCluster(t, lab.ClusterConfig{Size: 2, Extra: lab.WithCockpit, SecondNetwork: lab.IPv4})
	c.Boot(t)
	master := harness.WaitMaster(t, c)
	page := openBrowser(t, master).login(t, master, "guest")
	page.see(t, "#headline", "master %s ready", master.Name)
	c.CutNetwork(t, lab.Second)
	page.see(t, "#attention li", "network 2 is down between n1 .* and n2")
	c.Heal(t)
	page.run(t, `await app.locator("#attention").waitFor({state: "hidden"})`)
}
