//go:build integration

package cockpit_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// checkCockpitPause pauses and resumes the cluster on the page. The master's own status judges it.
func checkCockpitPause(t *testing.T, c *lab.Cluster, admin, guest *tab) {
	t.Helper()
	master := harness.WaitMaster(t, c)
	admin.press(t, "Pause")
	admin.run(t, `await app.locator("#plan").getByLabel("For", {exact: true}).selectOption({label: "4 hours"});
		await app.locator("#reason").fill("new <b>switch</b>")`)
	admin.confirm(t, "Pause")
	if status := master.Run(t, "cssc", "status"); !strings.Contains(status, "seconds_left=14") {
		t.Errorf("the master is not paused for four hours:\n%s", status)
	}
	guest.see(t, "#headline", "paused until ")
	guest.see(t, "#attention li", `paused until .* by .*\(new <b>switch</b>\)`)
	guest.requireNoButtons(t)

	admin.press(t, "Resume")
	admin.confirm(t, "Resume")
	if status := master.Run(t, "cssc", "status"); strings.Contains(status, "seconds_left=") {
		t.Errorf("the master is still paused:\n%s", status)
	}
}
