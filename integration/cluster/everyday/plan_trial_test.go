//go:build integration && trials

package everyday_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/terminal"
)

// TestTrialPlanWarnsOnATerminal types cssc service add for services that cssc cannot protect, which must ask first, and for their
// opposites, which must not.
func TestTrialPlanWarnsOnATerminal(t *testing.T) {
	t.Run("servers", func(t *testing.T) {
		c := newUnitsCluster(t, lab.Bookworm, lab.WithServices)
		c.onServers("systemctl start nginx redis-server")
		c.planChecks()
		c.planWorkOutsideTheUnit()
		c.planDatabase()
	})
	t.Run("Quadlets", func(t *testing.T) {
		c := newUnitsCluster(t, lab.Trixie, lab.WithPodman)
		for _, node := range c.Without(c.witness) {
			writeQuadlet(t, node)
		}
		c.onServers("systemctl daemon-reload")
		c.requireNoQuestion("cssc service add box.container")
		c.awaitPage("8080", c.master.Name)
	})
}

func (c *unitsCluster) planChecks() {
	const add = "cssc service add nginx --role all --check http://"
	c.answer("n", add+c.vice.Address+"/", "check nginx asks "+c.vice.Name+" wherever it runs", "use localhost")
	c.answer("y", add+harness.SharedAddress+"/", "check nginx asks whichever node has the virtual IP")
	c.Require(c.vice, "cssc verify", 0, "check nginx asks whichever node")
	c.requireNoQuestion(add + "localhost/")
	c.master.WriteFile(c.T, "/run/check.toml", fmt.Sprintf("\n[[check]]\nname = \"page\"\nunit = \"nginx.service\"\ncommand = %q\n",
		"curl -f http://"+c.vice.Address+"/"))
	c.Require(c.master, "cssc config show | cat - /run/check.toml >/run/new.toml && cssc apply /run/new.toml --dry-run", 0,
		"check page asks "+c.vice.Name)
}

// planWorkOutsideTheUnit needs no Docker, because the plan reads only the unit.
func (c *unitsCluster) planWorkOutsideTheUnit() {
	c.writeUnit("shop.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/bin/docker compose up -d\n")
	c.Require(c.master, "cssc service add shop --yes", 4, "not in its control group", `cgroup_parent: shop.slice and restart: "no"`,
		"cssc service add shop.slice --role master --level 1")
	c.requireNoQuestion("cssc service add shop.slice --role master --level 1")
	c.Require(c.master, "cssc service add shop --dry-run | grep 'control group'", 1)

	c.onServers(`printf '#!/bin/sh\nexec docker compose up\n' >/opt/up && chmod +x /opt/up`)
	c.writeUnit("wrapper.service", "[Unit]\nAfter=docker.service\n[Service]\nExecStart=/opt/up\n")
	c.answer("n", "cssc service add wrapper", "not in its control group")
	c.writeUnit("wrapper.service", "[Unit]\nAfter=docker.service\n[Service]\nExecStart=sleep infinity\n")
	c.Require(c.master, "cssc service add wrapper --dry-run | grep 'control group'", 1)
}

func (c *unitsCluster) planDatabase() {
	const redis, add, strict = "redis-server.service", "cssc service add redis-server", "cssc doctor | grep -c '^units verdict=[wf]'"
	c.Require(c.master, add+" --dry-run", 0, "stops on "+c.vice.Name)
	c.Require(c.vice, "systemctl is-active "+redis, 0)
	c.requireNoQuestion(add)
	c.RequireRunning(redis, c.master)
	c.Require(c.vice, strict, 1)

	c.requireNoQuestion("cssc service stop redis-server")
	c.requireNoQuestion("cssc service start redis-server")
	c.writeUnit("stateless.service", "[Service]\nProtectSystem=strict\nExecStart=sleep infinity\n")
	c.requireNoQuestion("cssc service add stateless")

	for _, lines := range []string{"ExecStart=true", "ExecStart=false\nRestart=always"} {
		c.writeUnit("typo.service", "[Service]\nType=simple\n"+lines+"\n")
		c.Require(c.master, "cssc service add typo", 6, "journalctl -b -u typo.service")
		c.Require(c.master, "cssc service remove typo", 0)
	}
	c.Require(c.master, "cssc service remove redis-server", 0)
	c.awaitHealthy()
}

func (c *unitsCluster) onServers(command string) {
	c.T.Helper()
	for _, node := range c.Without(c.witness) {
		harness.Shell(c.T, node, command)
	}
}

func (c *unitsCluster) writeUnit(name, text string) {
	c.T.Helper()
	for _, node := range c.Without(c.witness) {
		node.WriteFile(c.T, "/etc/systemd/system/"+name, text)
	}
	c.onServers("systemctl daemon-reload")
}

func (c *unitsCluster) onTerminal(command string) *terminal.Terminal {
	c.T.Helper()

	return terminal.Start(c.T, c.master.Command(c.T.Context(), 0, "/bin/sh", "-c", "TERM=xterm NO_COLOR=1 "+command))
}

// answer requires a question after a plan with all parts. A refusal must leave the configuration as it is.
func (c *unitsCluster) answer(key, command string, parts ...string) {
	c.T.Helper()
	before, screen := c.master.ReadFile(c.T, "/etc/cssc/cssc.toml"), c.onTerminal(command)
	screen.WaitOutput(`Continue\? \[y/N\] $`)
	c.Printf("%s# %s\n%s\n", c.master.Name, command, screen.Output())
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(screen.Output()), " "), part) {
			c.T.Errorf("%s does not say %q", command, part)
		}
	}
	screen.Type(key + "\r")
	screen.WaitExit(map[string]int{"y": 0, "n": 1}[key])
	if isChanged := c.master.ReadFile(c.T, "/etc/cssc/cssc.toml") != before; isChanged != (key == "y") {
		c.T.Errorf("%s after the answer %s: the configuration has changed: %v", command, key, isChanged)
	}
}

func (c *unitsCluster) requireNoQuestion(command string) {
	c.T.Helper()
	screen := c.onTerminal(command)
	screen.WaitOutput(`✓|Continue|cssc: `)
	if output := screen.Output(); strings.Contains(output, "warning") || strings.Contains(output, "Continue") {
		c.T.Fatalf("%s is not quiet:\n%s", command, output)
	}
	screen.WaitExit(0)
}
