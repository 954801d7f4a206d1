//go:build integration && trials

package roles_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// applyWith returns the command that applies the first configuration of the cluster with further entries.
func applyWith(t *testing.T, node *lab.Node, entries string) string {
	t.Helper()
	node.WriteFile(t, "/run/entries", entries)

	return "test -e /run/first || cssc config show >/run/first; cat /run/first /run/entries >/run/next; cssc apply --yes /run/next"
}

// TestTrialNamesAreCheckedOnEachNode applies entries whose names only the master has, and then takes a name away.
func TestTrialNamesAreCheckedOnEachNode(t *testing.T) {
	const prepare = `mkdir -p /tmp/ops /etc/iproute2/rt_tables.d; chmod 755 /tmp/ops; cp /bin/true /tmp/ops/attach; touch /etc/ca.pem
		echo '100 wan' >/etc/iproute2/rt_tables.d/wan.conf; useradd cloud; ip link add wan0 up type veth peer name wan1; ip link set wan1 up
		printf '[Service]\nType=oneshot\nExecStart=/bin/true\n' >/etc/systemd/system/page.service; systemctl daemon-reload`
	const hook = "[[hook]]\nname = 'cloud'\n"
	c := harness.NewCluster(t, 3, 5*time.Second)
	roles := c.WaitStable()
	master, vice := roles.Master, roles.Vice
	for _, node := range c.Members() {
		if node != vice {
			harness.Shell(t, node, prepare)
		}
	}
	onVice := " cannot work on " + vice.Name + ": "
	for entries, want := range map[string]string{
		hook + "master = ['/tmp/ops/attach']":                                     "hook cloud" + onVice + "command /tmp/ops/attach does not exist",
		hook + "stop = '/tmp/ops/attach now'":                                     onVice + "command /tmp/ops/attach does not exist",
		hook + "master = ['true']\nuser = 'cloud'":                                onVice + "user cloud is not in",
		hook + "master = ['true']\nnode = 'n9'":                                   "on n1, n2, n3: n9 is not an eligible node",
		"[[alert]]\nname = 'a'\ncommand = ['/tmp/ops/attach']":                    "alert a" + onVice + "command",
		"[[alert]]\nname = 'a'\nunit = 'page.service'":                            onVice + "unit page.service does not exist",
		"[[check]]\nname = 'c'\nunit = 'lead.service'\nlink = 'wan0'":             "check c" + onVice + "interface wan0",
		"[[check]]\nname = 'c'\nhttp = 'https://[::1]/'\nca_file = '/etc/ca.pem'": onVice + "file /etc/ca.pem",
		"[routing]\nroutes = ['default via 192.0.2.254 table wan']":               onVice + ".*has no table wan",
		"[routing]\nrules = ['iif wan0 table 7']":                                 onVice + "interface wan0",
	} {
		c.Expect(master, 4, applyWith(t, master, entries), want)
	}

	t.Log("the user of a hook must be able to run its program")
	const all = hook + "master = ['/tmp/ops/attach']\nuser = 'cloud'\n[routing]\nroutes = ['default dev wan0 table wan']\n"
	harness.Shell(t, vice, prepare+"; chmod 700 /tmp/ops")
	c.Expect(master, 4, applyWith(t, master, all), onVice+"user cloud may not run /tmp/ops/attach")
	c.Expect(master, 0, "cssc config show | grep -c cloud || true", `^0$`)
	harness.Shell(t, vice, "chmod 755 /tmp/ops")
	c.Expect(master, 0, applyWith(t, master, all))
	harness.AwaitOutput(t, master, "default dev wan0", "ip", "route", "show", "table", "all")
	c.Expect(vice, 1, "cssc verify | grep 'cannot work'")

	t.Log("a name that disappears is found, and holds up neither another change nor the start of the agent")
	harness.Shell(t, vice, "rm /tmp/ops/attach /etc/iproute2/rt_tables.d/wan.conf")
	for _, command := range []string{"cssc verify", "cssc verify /etc/cssc/cssc.toml", "cssc doctor || true"} {
		c.Expect(vice, 0, command, "cloud cannot work on this node: command /tmp/ops/attach", "has no table wan")
	}
	c.Expect(master, 0, applyWith(t, master, all+"[limits]\nhistory_runs = 7\n"), "warning: hook cloud"+onVice)
	c.Expect(vice, 0, "systemctl restart cssc-agent && grep history_runs /etc/cssc/cssc.toml")
	c.WaitStable()
	c.Expect(master, 0, applyWith(t, master, hook+"fault = ['/opt/later']")+" --force", "warning: hook cloud cannot work on n1, n2, n3")
}

// TestTrialEveryNodeShowsAFailedHookOrRoute lets a hook and a route fail after a switchover, and repairs them.
func TestTrialEveryNodeShowsAFailedHookOrRoute(t *testing.T) {
	const entries = `
[endpoints]
listen = "127.0.0.1:7947"
[routing]
routes = ["default via 192.0.2.254 table wan"]
[[hook]]
name = "cloud"
user = "root"
master = ["/usr/local/bin/attach"]
backup = "echo >>/run/tries; test ! -e /run/broken"
[[alert]]
name = "record"
user = "root"
command = 'echo "$CSSC_EVENT $CSSC_PROBLEM $CSSC_NODE" >>/run/alerts'
delay = "1s"
`
	const install = `printf '#!/bin/sh\ntouch /run/attached\n' >/run/attach; install /run/attach /usr/local/bin/`
	const nameTable = "mkdir -p /etc/iproute2/rt_tables.d; echo '100 wan' >/etc/iproute2/rt_tables.d/wan.conf"
	c := harness.NewCluster(t, 3, 5*time.Second)
	roles := c.WaitStable()
	first, second := roles.Master, roles.Vice
	awaitEverywhere := func(isHealthy bool, texts ...string) {
		t.Helper()
		for _, node := range c.Members() {
			lab.Eventually(t, harness.SettleLimit, fmt.Sprintf("%q on %s", texts, node.Name), func() error {
				output, code, err := node.Exec("cssc", "status", "--check")
				isRight := err == nil && (code == 0) == isHealthy && strings.Count(output, "run there: ") == len(texts)
				for _, text := range texts {
					isRight = isRight && strings.Contains(output, text)
				}
				if !isRight {
					return fmt.Errorf("status %d (%w):\n%s", code, err, output)
				}

				return nil
			})
		}
	}
	for _, node := range c.Members() {
		harness.Shell(t, node, install+"; "+nameTable)
	}
	c.Expect(first, 0, applyWith(t, first, entries))
	harness.AwaitSuccess(t, first, "test -e /run/attached")
	awaitEverywhere(true)

	harness.Shell(t, second, "rm /usr/local/bin/attach /etc/iproute2/rt_tables.d/wan.conf")
	c.RequireSuccess(first, "cssc", "switchover", "--yes", "--to", second.Name)
	onSecond := "on " + second.Name + ", "
	hook, route := onSecond+"hook cloud failed for master: it cannot start as root", onSecond+"cssc-routes.service reports: cannot add the route"
	awaitEverywhere(false, hook, route)
	c.Expect(first, 0, "cssc log", hook, route)
	c.Expect(first, 0, "cssc doctor | grep -c 'hook cloud failed'", `^1$`)
	c.Expect(first, 0, `bash -c 'exec 3<>/dev/tcp/127.0.0.1/7947; printf "GET /metrics HTTP/1.0\r\n\r\n" >&3; cat <&3' | grep hook-failed`, ` 1$`)
	harness.AwaitOutput(t, second, "problem-began hook-failed "+second.Name, "cat", "/run/alerts")
	harness.AwaitOutput(t, second, "problem-began unit-warning "+second.Name, "cat", "/run/alerts")

	t.Log("both end with their cause")
	harness.Shell(t, second, install)
	harness.AwaitSuccess(t, second, "test -e /run/attached")
	awaitEverywhere(false, route)
	harness.Shell(t, second, nameTable)
	harness.AwaitOutput(t, second, "via 192.0.2.254", "ip", "route", "show", "table", "all")
	awaitEverywhere(true)
	c.Expect(first, 0, "cssc log", "ended: "+hook, "ended: "+route)
	harness.AwaitOutput(t, second, "problem-ended hook-failed "+second.Name, "cat", "/run/alerts")

	t.Log("a command that has run is repeated only on request, and one of a standby fails no check")
	harness.Shell(t, second, "touch /run/broken; : >/run/tries")
	c.RequireSuccess(second, "cssc", "switchover", "--yes", "--to", first.Name)
	awaitEverywhere(true, onSecond+"hook cloud failed for backup: exit status 1")
	second.Run(t, "systemctl", "restart", "cssc-agent")
	c.WaitStable()
	awaitEverywhere(true, onSecond+"hook cloud failed for backup: exit status 1")
	c.Expect(second, 0, "wc -l </run/tries; rm /run/broken; systemctl reload cssc-hooks.service", `^1$`)
	awaitEverywhere(true)
	c.Expect(second, 0, "wc -l </run/tries", `^2$`)
}
