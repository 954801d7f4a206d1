//go:build integration && trials

package cockpit_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialCockpitMovesAGroup adds a service to a group and switches that over, while another user watches the default group.
func TestTrialCockpitMovesAGroup(t *testing.T) {
	c := lab.NewCluster(t, lab.ClusterConfig{Size: 2, Extra: lab.WithCockpit, More: "[[group]]\nname = \"db\"\nprefer = \"n2\"\n"})
	n1, n2 := c.Members()[0], c.Members()[1]
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/store.service", "[Service]\nType=exec\nExecStart=/bin/sleep infinity\n")
	}
	c.Boot(t)
	master := harness.WaitMaster(t, c)
	b := openBrowser(t, n1)
	admin, guest := b.login(t, n1, "root"), b.login(t, n2, "guest")
	guest.see(t, "#groups tr", "^dbmaster n2 ready.*vice n1")
	const choose = `await app.locator("#groups").getByRole("link", {name: args[0]}).click()`
	admin.run(t, choose, "db")
	admin.see(t, "#cluster", "group db")
	admin.press(t, "Add service")
	admin.showPlan(t, "Unit", "store")
	admin.confirm(t, "Add service")
	n2.Run(t, "systemctl", "is-active", "store")

	admin.see(t, "#actions", "^Switch over$")
	admin.press(t, "Switch over")
	admin.run(t, `await app.locator("#confirm").click()`)
	guest.see(t, "#groups tr", "^dbmaster n1 ready")
	n1.Run(t, "systemctl", "is-active", "store")
	guest.see(t, "#headline", "master %s ready", master.Name)
	admin.see(t, "#timeline text", "store.service")
	admin.shoot(t, "groups", 1100, "light")
	guest.run(t, choose, "db")
	guest.see(t, "#services tr", "^store.service.*running")
	admin.run(t, choose, "default")
	admin.see(t, "#actions", "Pause")
}
