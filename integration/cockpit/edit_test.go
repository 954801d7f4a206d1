//go:build integration

package cockpit_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// checkCockpitEdits adds a service and an address on the page, and removes them. systemd and the kernel of each node judge it.
func checkCockpitEdits(t *testing.T, c *lab.Cluster, admin, guest *tab) {
	t.Helper()
	const address, markup = "192.0.2.100", "<b>web</b>"
	master := harness.WaitMaster(t, c)
	requireOn := func(holder *lab.Node) {
		t.Helper()
		for _, node := range c.Members() {
			lab.Eventually(t, harness.SettleLimit, "service and address on "+node.Name, func() error {
				got := node.Run(t, "sh", "-c", "systemctl is-active web.service; ip -o address")
				if want := node == holder; strings.HasPrefix(got, "active") != want || strings.Contains(got, address) != want {
					return fmt.Errorf("got\n%swant both present: %v", got, want)
				}

				return nil
			})
		}
	}

	admin.press(t, "Add service")
	for unit, refusal := range map[string]string{markup: regexp.QuoteMeta(markup), "missing": "missing.service"} {
		admin.showPlan(t, "Unit", unit)
		admin.see(t, "#refusal", "%s", refusal)
	}
	admin.shoot(t, "refusal", 400, "dark")
	admin.showPlan(t, "Unit", " web ")
	admin.see(t, "#steps li", "web.service")
	admin.shoot(t, "service", 600, "light")
	requireOn(nil)
	admin.confirm(t, "Add service")
	admin.press(t, "Add address")
	admin.showPlan(t, "Address", address+"/24")
	admin.confirm(t, "Add address")
	requireOn(master)
	for _, p := range []*tab{admin, guest} {
		p.see(t, "#services tr", "^web.service.*✓ running")
		p.see(t, "#services tr", "^%s/24address.*✓ running", address)
	}
	guest.see(t, "#limited-edits:visible", "administrative access")
	guest.requireNoButtons(t)
	admin.shoot(t, "cluster", 1100, "light")
	checkCockpitControls(t, master, admin, guest)

	for _, name := range []string{address + "/24", "web.service"} {
		admin.press(t, "Remove: "+name)
		admin.see(t, "#steps li", "^remove the (address|service) %s$", strings.TrimSuffix(name, "/24"))
		admin.see(t, "#warnings li", "%s", strings.TrimSuffix(name, "/24"))
		admin.confirm(t, "Remove")
	}
	requireOn(nil)
	admin.run(t, `await app.locator("#services tr", {hasText: "web.service"}).waitFor({state: "detached"})`)
}

// checkCockpitControls restarts, stops and starts web.service in its row. systemd on the master judges it.
func checkCockpitControls(t *testing.T, master *lab.Node, admin, guest *tab) {
	t.Helper()
	show := func(property string) string {
		return strings.TrimSpace(master.Run(t, "systemctl", "show", "--value", "--property", property, "web.service"))
	}
	for _, step := range []struct{ button, state, row string }{
		{"Restart", "active", "✓ running"},
		{"Stop", "inactive", "■ stopped by cssc service stop"},
		{"Start", "active", "✓ running"},
	} {
		before := show("MainPID")
		admin.press(t, step.button+": web.service")
		admin.see(t, "#steps li", "web.service")
		admin.confirm(t, step.button)
		if state, pid := show("ActiveState"), show("MainPID"); state != step.state || pid == before {
			t.Fatalf("after %s: %s with process %s, want %s and not process %s", step.button, state, pid, step.state, before)
		}
		for _, p := range []*tab{admin, guest} {
			p.see(t, "#services tr", "^web.service.*%s", step.row)
		}
		admin.see(t, "#services tr", "^web.service.*Remove")
		admin.see(t, "#headline", "master %s ready", master.Name)
		admin.shoot(t, "after-"+strings.ToLower(step.button), 1100, "light")
	}
}

// press clicks the button with a name.
func (p *tab) press(t *testing.T, name string) {
	t.Helper()
	p.run(t, `await app.locator("main").getByRole("button", {name: args[0], exact: true}).click()`, name)
}

// showPlan fills a field of the dialog, and waits for the plan or its refusal.
func (p *tab) showPlan(t *testing.T, label, value string) {
	t.Helper()
	p.run(t, `const field = app.locator("#plan").getByLabel(args[0], {exact: true});
		await field.fill(args[1]);
		await field.press("Enter");
		await app.locator("#steps li, #refusal:visible").first().waitFor()`, label, value)
}

// confirm starts the action of the dialog, and waits until the page reports its success.
func (p *tab) confirm(t *testing.T, action string) {
	t.Helper()
	p.run(t, `await app.locator("#plan").getByRole("button", {name: args[0], exact: true}).click();
		await app.locator("#plan").waitFor({state: "hidden"})`, action)
	p.see(t, "#result", "✓ %s.*done", action)
}

func (p *tab) requireNoButtons(t *testing.T) {
	t.Helper()
	p.run(t, `const buttons = await app.locator("main > :not(#timeline) button:visible").allInnerTexts();
		if (buttons.length) throw new Error("an ordinary user has buttons: " + buttons)`)
}
