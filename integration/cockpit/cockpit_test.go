//go:build integration

package cockpit_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// faultProgram has markup in its name, which the status shows while the program is missing.
	faultProgram = `/opt/<img src=x onerror="document.body.remove()"> <b>bold`
	faultCheck   = "[[check]]\nname = \"fault\"\ncommand = ['" + faultProgram + "']\ninterval = \"500ms\"\ntimeout = \"10s\"\n"
)

// TestCockpitShowsAndControlsTheCluster
//
// Goal: two people see each change of the cluster as it happens, on different nodes. The one with administrative access
// controls it, the other one cannot. Texts of others stay text, and the page says what to do without an agent or a cluster.
// Method: Chromium opens the page in Cockpit 287 and 337, and axe-core checks it. Screenshots are in build/cockpit.
func TestCockpitShowsAndControlsTheCluster(t *testing.T) {
	t.Parallel()
	c := lab.NewCluster(t, lab.ClusterConfig{Size: 3, Extra: lab.WithCockpit, More: faultCheck})
	gate := filepath.Join(c.Shared(), "gate") // while this pipe exists, the start of shop.service waits
	for _, node := range c.Members() {
		node.WriteScript(t, faultProgram, "#!/bin/sh\n")
		n := harness.NodeOf(t, node)
		for name, target := range map[string]string{"mail": "cssc-init-1.target", "database": "cssc-master-0.target"} {
			n.InstallUnit(name+".service", "[Service]\nType=exec\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy="+target+"\n")
		}
		n.InstallUnit("web.service", "[Service]\nType=exec\nExecStart=/bin/sleep infinity\n")
		n.InstallUnit("shop.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=-/bin/cat /lab/gate\n[Install]\nWantedBy=cssc-master-1.target\n")
	}
	c.Boot(t)
	master := harness.WaitMaster(t, c)
	others := slices.DeleteFunc(c.Members(), func(n *lab.Node) bool { return n == master })
	b := openBrowser(t, others[1])
	admin, guest := b.login(t, others[1], "root"), b.login(t, others[0], "guest")
	both := []*tab{admin, guest}

	admin.see(t, "#timeline text", "database.service")
	t.Run("edits", func(t *testing.T) { checkCockpitEdits(t, c, admin, guest) })
	t.Run("pause", func(t *testing.T) { checkCockpitPause(t, c, admin, guest) })

	t.Run("power cut", func(t *testing.T) {
		master.PowerCut(t)
		for _, p := range both {
			p.see(t, "#nodes tr", "^%s.*silent", master.Name)
			p.see(t, "#nodes tr", "^(%s|%s)(this node)?master", others[0].Name, others[1].Name)
			p.see(t, "#summary:not([data-tone=good]) .warn", "quorum 2 of 3")
		}
		master.Boot(t)
		guest.see(t, "#nodes tr", "^%s.*up", master.Name)
	})

	t.Run("services and checks", func(t *testing.T) {
		leader := harness.WaitMaster(t, c)
		admin.see(t, "#services tr", "^database.service.*✓ running")
		leader.Run(t, "systemctl", "stop", "database.service")
		for _, p := range both {
			p.see(t, "#headline", "master %s not serving", leader.Name)
			p.see(t, "#services tr", "^database.service.*stopped")
			p.see(t, "#attention li", "cssc service start database")
		}
		guest.requireNoButtons(t)
		remote := admin // on a node that does not run the unit
		if leader == others[1] {
			remote = b.login(t, others[0], "root")
		}
		remote.press(t, "Start: database")
		remote.see(t, "#steps li", "start database.service on %s", leader.Name)
		remote.confirm(t, "Start")
		leader.Run(t, "systemctl", "is-active", "database.service")
		if remote != admin {
			remote.run(t, `await page.close()`)
		}
		admin.see(t, "#headline", "master %s ready", leader.Name)
		master.Run(t, "rm", faultProgram)
		guest.see(t, "#checks tr", "^fault.*failing.*%s", regexp.QuoteMeta(faultProgram))
		guest.see(t, "#attention li", "%s is unhealthy", master.Name)
		guest.shoot(t, "checks", 1000, "light")
		master.WriteScript(t, faultProgram, "#!/bin/sh\n")
		guest.run(t, `await app.locator("#attention").waitFor({state: "hidden"})`)
	})

	t.Run("switchover", func(t *testing.T) {
		if err := syscall.Mkfifo(gate, 0o644); err != nil {
			t.Fatal(err)
		}
		admin.run(t, `await app.locator("#result:empty").waitFor({state: "attached"})`)
		admin.plan(t, "Make master", master.Name, "kernel update")
		admin.see(t, "#steps > li", "^%s stops shop$", harness.WaitMaster(t, c).Name)
		admin.shoot(t, "plan", 600, "light")
		admin.run(t, `await app.locator("#confirm").click()`)
		for _, p := range both {
			p.see(t, "#run", "running ?shop.service")
		}
		guest.requireNoButtons(t)
		for _, width := range []int{400, 800, 1400} {
			admin.shoot(t, "switchover", width, "dark")
			admin.shoot(t, "switchover", width, "light")
		}
		if err := errors.Join(os.WriteFile(gate, nil, 0o644), os.Remove(gate)); err != nil {
			t.Fatal(err)
		}
		for _, p := range both {
			p.see(t, "#nodes tr", "^%s(this node)?master.*init complete", master.Name)
		}
	})

	t.Run("lock", func(t *testing.T) {
		const reason = `<img src=x onerror="document.body.remove()"> & <b>bold</b>`
		leader := harness.WaitMaster(t, c)
		for _, step := range [][2]string{{"Lock", "locked"}, {"Unlock", "spare"}} {
			admin.plan(t, step[0], leader.Name, reason)
			admin.run(t, `await app.locator("#confirm").click()`)
			for _, p := range both {
				p.see(t, "#nodes tr", "^%s.*%s", leader.Name, step[1])
			}
		}
		for _, p := range both {
			p.see(t, "#timeline text", "%s", regexp.QuoteMeta(reason))
			p.see(t, "#timeline text", "database.service") // the handover of the lock, not the empty run after it
		}
	})

	t.Run("without agent", func(t *testing.T) {
		others[1].Run(t, "systemctl", "stop", harness.AgentUnit)
		admin.see(t, "#notice", "not running")
		admin.shoot(t, "stopped", 1400, "dark")
		admin.run(t, `await app.getByRole("button", {name: "Start the agent"}).click(); await app.locator("#notice").waitFor({state: "hidden"})`)
		others[1].Run(t, "cssc", "shutdown", "--noboot", "--yes")
		admin.see(t, "#notice", "left")
		admin.shoot(t, "left", 1400, "light")
	})

	t.Run("not installed", func(t *testing.T) {
		node := c.Members()[1] // with Cockpit 337
		node.Run(t, "mv", "/usr/sbin/cssc-agent", "/root/")
		b.login(t, node, "other").run(t, `await page.getByRole("link", {name: "Services"}).waitFor();
			if (await page.getByRole("link", {name: "Cluster"}).count()) throw new Error("the menu has an entry for the page")`)
	})
}

// login opens the page of a node in a window of its own.
func (b *browser) login(t *testing.T, node *lab.Node, user string) *tab {
	t.Helper()
	node.Run(t, "sh", "-ec", `: >/etc/cockpit/disallowed-users; id "$1" || useradd "$1"; echo "$1:lab" | chpasswd`, "-", user)
	p := &tab{b, user + "@" + node.Name}
	p.run(t, `await page.goto(args[0]);
		await page.locator("#login-user-input").fill(args[1]);
		await page.locator("#login-password-input").fill("lab");
		await page.locator("#login-button").click()`, "https://"+node.Address+":9090/cssc", user)

	return p
}

// see waits until an element has a text that matches.
func (p *tab) see(t *testing.T, selector, pattern string, args ...any) {
	t.Helper()
	p.run(t, `await app.locator(args[0]).filter({hasText: new RegExp(args[1])}).first().waitFor()`, selector, fmt.Sprintf(pattern, args...))
}

// plan opens the plan of an operation of a node, and enters a reason.
func (p *tab) plan(t *testing.T, action, node, reason string) {
	t.Helper()
	p.press(t, action+": "+node)
	p.run(t, `await app.locator("#reason").fill(args[0]); await app.locator("#confirm:enabled").waitFor()`, reason)
}

// shoot saves a screenshot, and fails if axe-core finds a mistake in roles, labels or colors.
func (p *tab) shoot(t *testing.T, name string, width int, scheme string) {
	t.Helper()
	file := fmt.Sprintf("%s-%d-%s.png", name, width, scheme)
	if found := p.run(t, `await page.setViewportSize({width: args[1], height: 1000});
		await page.emulateMedia({colorScheme: args[2]});
		await page.screenshot({path: args[0]});
		return audit()`, file, width, scheme); found != "" {
		t.Errorf("%s: axe-core found:\n%s", file, found)
	}
}
