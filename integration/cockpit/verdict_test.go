//go:build integration

package cockpit_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const verdictServices = `
[[service]]
unit = "store.service"
[[service]]
unit = "front.service"
role = "all"
[[check]]
name = "store"
unit = "store.service"
command = ["/usr/bin/test", "!", "-e", "/run/broken"]
interval = "500ms"
timeout = "10s"
[[check]]
name = "door"
unit = "front.service"
command = ["/usr/bin/test", "!", "-e", "/run/forbidden"]
interval = "500ms"
timeout = "10s"
`

// verdictScene is a cluster of n1, n2 and n3, with an administrator on the page of n2.
type verdictScene struct {
	*tab

	cluster    *lab.Cluster
	n1, n2, n3 *lab.Node
}

// TestCockpitShowsTheVerdictsOfTheCommands
//
// Goal: the page shows the results, the advice and the warnings of the commands, and confirms no stale plan.
// Method: Chromium opens the page of n2 while services, checks, nodes and the agent fail.
func TestCockpitShowsTheVerdictsOfTheCommands(t *testing.T) {
	t.Parallel()
	c := lab.NewCluster(t, lab.ClusterConfig{Size: 3, Extra: lab.WithCockpit, More: verdictServices})
	for _, node := range c.Members() {
		n := harness.NodeOf(t, node)
		n.InstallUnit("store.service", "[Service]\nExecStartPre=-/bin/cat /lab/gate\nExecStart=/bin/sh -ec 'test ! -e /run/broken; exec sleep infinity'\n")
		n.InstallUnit("front.service", "[Service]\nType=exec\nExecStart=/bin/sleep infinity\n")
		n.InstallUnit("replica.service", "[Service]\nType=notify\nExecStart=cssc run-callback --component replica --promote 0 --demote 0 --shut 0 -- /bin/true\n")
	}
	c.Boot(t)
	harness.WaitMaster(t, c) // the browser aborts a request while the network of its node changes
	nodes := c.Members()
	s := verdictScene{openBrowser(t, nodes[1]).login(t, nodes[1], "root"), c, nodes[0], nodes[1], nodes[2]}
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"stale plan", s.checkStalePlan},
		{"end of the service", s.checkEndOfService},
		{"progress and tables", s.checkProgress},
		{"forced edit", s.checkForcedEdit},
		{"failing standby", s.checkFailingStandby},
		{"failed switchover", s.checkFailedSwitchover},
		{"callbacks", s.checkCallbacks},
		{"lost node", s.checkLostNode},
		{"German", s.checkGerman},
		{"without agent", s.checkWithoutAgent},
	} {
		if !t.Run(step.name, step.run) {
			s.run(t, `await app.locator("#plan").evaluate((dialog) => dialog.close())`)
		}
	}
}

// settle makes a node the master of a healthy cluster.
func (s verdictScene) settle(t *testing.T, master *lab.Node) {
	t.Helper()
	s.see(t, "#summary[data-tone=good]", "ready")
	if harness.WaitMaster(t, s.cluster) != master {
		s.n2.Run(t, "cssc", "switchover", "--to", master.Name)
	}
	s.see(t, "#summary[data-tone=good]", "master %s ready", master.Name)
}

func (s verdictScene) click(t *testing.T, selector string) {
	t.Helper()
	s.run(t, `await app.locator(args[0]).click()`, selector)
}

// requireNow fails unless the elements have a text at this moment, or lack it.
func (s verdictScene) requireNow(t *testing.T, selector, text string, isWanted bool) {
	t.Helper()
	if got := s.run(t, `return (await app.locator(args[0]).allInnerTexts()).join("\n")`, selector); strings.Contains(got, text) != isWanted {
		t.Fatalf("%s shows\n%s\nwant %q in it: %v", selector, got, text, isWanted)
	}
}

func (s verdictScene) checkStalePlan(t *testing.T) {
	s.settle(t, s.n1)
	s.plan(t, "Reboot", "n3", "")
	s.see(t, "#steps li", "n3 reboots")
	s.requireNow(t, "#steps", "store", false)
	s.settle(t, s.n3)
	s.click(t, "#confirm")
	s.see(t, "#refusal", "has changed since the plan was made; nothing was done")
	s.click(t, "#confirm") // Show plan
	s.see(t, "#steps li", "n3 stops store")
	s.click(t, "#cancel")
	if operations := s.n3.Run(t, "cssc", "operations"); strings.Contains(operations, "shutdown") {
		t.Errorf("n3 has begun to shut down:\n%s", operations)
	}

	s.plan(t, "Restart", "store.service", "")
	s.see(t, "#steps li", "restart store.service on n3")
	s.settle(t, s.n1)
	s.click(t, "#confirm")
	s.see(t, "#refusal", "The master has changed")
	s.click(t, "#cancel")
}

func (s verdictScene) checkEndOfService(t *testing.T) {
	s.n2.Run(t, "cssc", "pause")
	s.see(t, "#actions", "Change the end of the pause")
	s.requireNow(t, "#actions", "Pause", false)
	s.plan(t, "Reboot", "n1", "")
	s.see(t, "#warnings li", `^the service ends, because no other node can take over now \(the cluster is paused\)`)
	s.click(t, "#cancel")
	s.n1.Run(t, "systemctl", "stop", "store")
	s.see(t, "#services tr", "^store.service.*stopped")
	s.press(t, "Resume")
	s.see(t, "#warnings li", "store.service is stopped on n1")
	s.confirm(t, "Resume")
	s.n2.Run(t, "cssc", "service", "start", "store")
}

func (s verdictScene) checkProgress(t *testing.T) {
	s.settle(t, s.n2)
	s.n2.Run(t, "systemctl", "stop", "store")
	s.see(t, "#attention li", "service is down.*cssc service start store")
	if n := s.run(t, `return String(await app.locator("#attention li", {hasText: "service start store"}).count())`); n != "1" {
		t.Errorf("the stopped unit is listed %s times", n)
	}
	s.n2.Run(t, "cssc", "service", "start", "store")

	s.plan(t, "Stop", "store.service", "")
	s.confirm(t, "Stop")
	s.requireNow(t, "#services tr:has-text('store.service')", "running", false)

	gate := filepath.Join(s.cluster.Shared(), "gate")
	if err := syscall.Mkfifo(gate, 0o644); err != nil {
		t.Fatal(err)
	}
	s.plan(t, "Start", "store.service", "")
	s.click(t, "#confirm")
	s.click(t, "#cancel:text-is('Close')")
	s.see(t, "#result", "… Start: store.service: in progress")
	if err := errors.Join(os.WriteFile(gate, nil, 0o644), os.Remove(gate)); err != nil {
		t.Fatal(err)
	}
	s.see(t, "#result", "✓ Start: store.service: done")
	s.requireNow(t, "#services tr:has-text('store.service')", "✓ running", true)
}

func (s verdictScene) checkForcedEdit(t *testing.T) {
	s.run(t, `await page.setViewportSize({width: 1280, height: 800})`)
	s.press(t, "Add service")
	s.see(t, "#choice-check-help", "tcp://")
	s.run(t, `await app.locator("#choice-name").fill("front"); await app.locator("#choice-role").selectOption("all")`)
	s.showPlan(t, "Check", "tcp://localhost:1")
	s.see(t, "#refusal", "--force")
	s.click(t, "#force")
	s.click(t, "#confirm")
	s.see(t, "#warnings li", "check front fails on n1")
	s.run(t, `await app.locator("#plan").evaluate((dialog) => {
		dialog.scrollTop = 0;
		if (dialog.scrollHeight <= dialog.clientHeight) throw new Error("the plan is too short to scroll");
		const hidden = dialog.querySelector("#confirm").getBoundingClientRect().bottom - dialog.getBoundingClientRect().bottom;
		if (hidden > 0) throw new Error("the buttons are below the dialog");
	});
	await page.screenshot({path: "long-plan.png"})`)
	s.click(t, "#cancel")
}

func (s verdictScene) checkFailingStandby(t *testing.T) {
	const doubt = "n3 may be unhealthy: check door has not passed"
	s.settle(t, s.n1)
	s.n3.Run(t, "touch", "/run/forbidden")
	s.see(t, "#attention li", doubt)
	s.see(t, "#summary:not([data-tone=good])", "problems: ")
	if status := s.n1.Run(t, "cssc", "status"); !strings.Contains(status, doubt) {
		t.Errorf("cssc status lacks %q:\n%s", doubt, status)
	}
	s.n3.Run(t, "rm", "/run/forbidden")
}

func (s verdictScene) checkFailedSwitchover(t *testing.T) {
	s.settle(t, s.n1)
	s.n2.Run(t, "touch", "/run/broken")
	s.plan(t, "Make master", "n2", "")
	s.click(t, "#confirm")
	s.see(t, "#result .bad", "^✗ Make master: n2: switchover.*\nhint: ")
	s.see(t, "#headline", "master n[13] ready")
	s.see(t, "#attention li", "cssc sequence retry promote")
	s.requireNow(t, "#result", "✗ Make master: n2", true)
	s.run(t, `if ((await app.locator("#result").boundingBox()).y < 0) throw new Error("the result is above the window")`)
	s.shoot(t, "failed-switchover", 1280, "light")
	s.press(t, "Dismiss")
	s.requireNow(t, "#result", "Make master", false)

	s.press(t, "Make master: n2")
	s.click(t, "#force")
	s.see(t, "#warnings li", "^forced despite an objection to n2: .*store")
	s.click(t, "#cancel")

	s.n2.Run(t, "rm", "/run/broken")
	s.run(t, `await app.locator("#attention").getByRole("button", {name: "Retry: promote"}).first().click()`)
	s.confirm(t, "Retry")
	s.see(t, "#summary[data-tone=good]", "ready")
}

func (s verdictScene) checkCallbacks(t *testing.T) {
	s.n2.Run(t, "cssc", "service", "add", "replica", "--role", "master,vice")
	s.see(t, "#services tr", "^replicacallback.*registered.*registered")
	s.see(t, "#services tr", `^replica\.service(?!.*not here)`) // the page may have read a node before that one had the service
	s.requireNow(t, "#services", "not here", false)
	if n := s.run(t, `return String(await app.locator("#services tr", {hasText: "replica"}).count())`); n != "2" {
		t.Errorf("a unit of two roles with three callbacks has %s rows, want 2", n)
	}
	s.n2.Run(t, "cssc", "service", "remove", "replica")
}

func (s verdictScene) checkLostNode(t *testing.T) {
	s.settle(t, s.n3)
	s.n3.PowerCut(t)
	s.see(t, "#attention li", "no messages from n3.*to repair or replace: cssc explain n3")
	s.see(t, "#nodes tr", `^n3.*no messages for \d`)
	s.see(t, "#events li", "n3 is (lost|down)")
	s.requireNow(t, "#timeline", "uid 0", false)
	s.see(t, "#headline", "master n[12] ready")
	s.shoot(t, "lost-node", 1280, "light")
}

func (s verdictScene) checkGerman(t *testing.T) {
	german := &tab{s.browser, "guest@" + s.n2.Name}
	german.run(t, `await page.context().addCookies([{name: "CockpitLang", value: "de", url: args[0]}])`, "https://"+s.n2.Address+":9090")
	s.login(t, s.n2, "guest")
	german.see(t, "#nodes tr", "Masteraktiv")
	german.see(t, "#services tr", "^front.service.*✓ läuft")
	german.run(t, `await page.close()`)
}

func (s verdictScene) checkWithoutAgent(t *testing.T) {
	s.see(t, "#services tr", "^front.service")
	s.run(t, `await app.locator("body").evaluate(() => { // marks the read of the history, which comes after that of the services
		const spawn = cockpit.spawn;
		cockpit.spawn = (args, options) => spawn(args, options).always(() => {
			if (args[1] === "history" && document.body.classList.contains("stale")) document.body.dataset.read = "";
		});
	})`)
	s.n2.Run(t, "systemctl", "stop", harness.AgentUnit)
	s.see(t, "#notice", "last known state")
	s.see(t, "body[data-read]", "")
	s.requireNow(t, "#services", "front.service", true)
	s.requireNow(t, "#services", "No unit", false)
	s.run(t, `await page.reload()`)
	s.see(t, "#notice", "not running")
	s.run(t, `await app.locator("#no-services[hidden]").waitFor({state: "attached"})`)
}
