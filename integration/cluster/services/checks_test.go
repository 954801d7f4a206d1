//go:build integration

package services_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

const (
	checkedGateway = "198.51.100.253"
	checkedService = `[[address]]
ip = "` + harness.ClientAddress + `/24"
[[check]]
name = "web"
unit = "web.service"
http = "http://127.0.0.1:8080/"
interval = "200ms"
wait = true
[[check]]
name = "gateway"
ping = "` + checkedGateway + `"
interval = "200ms"
timeout = "500ms"
`
)

// waitCheck waits until a check of the node has the state, with the words in its output.
func waitCheck(t *testing.T, node *lab.Node, name string, state levels.CheckState, words string) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, fmt.Sprintf("check %s on %s to be %s with %q", name, node.Name, state, words), func() error {
		text, _, err := node.Exec("busctl", "--json=short", "call", "org.cssc.Agent1", "/org/cssc/Agent1", "org.cssc.Agent1.Manager", "GetStatus",
			"t", "0")
		var reply struct{ Data []string }
		var status struct{ Checks []levels.CheckView }
		if err != nil || json.Unmarshal([]byte(text), &reply) != nil || json.Unmarshal([]byte(reply.Data[0]), &status) != nil {
			return fmt.Errorf("no status: %s (%w)", text, err)
		}
		if !slices.ContainsFunc(status.Checks, func(check levels.CheckView) bool {
			return check.Name == name && check.State == state && strings.Contains(check.Output, words)
		}) {
			return fmt.Errorf("got %+v", status.Checks)
		}

		return nil
	})
}

// TestChecksMoveTheMaster checks what a client sees of a pulled cable, a hung service and a port that leads nowhere. A gateway
// that is dead for all nodes moves nothing.
func TestChecksMoveTheMaster(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2, ClientNetwork: true, More: checkedService}, 4*time.Second)
	gateway := func(verb string) {
		if out, err := c.Command(t.Context(), "ip", "addr", verb, checkedGateway+"/24", "dev", lab.ClientBridge).CombinedOutput(); err != nil {
			t.Fatalf("%s the gateway: %v: %s", verb, err, out)
		}
	}
	for _, node := range c.Members() {
		harness.NodeOf(t, node).InstallUnit("web.service", "[Service]\nType=exec\nExecStart=/usr/bin/probe web :8080 /broken\nTimeoutStopSec=1s\n"+
			"[Install]\nWantedBy=cssc-master-1.target\n")
	}
	gateway("add")
	c.Boot(t)
	client := c.StartWebClient(t.Context(), t, "http://"+harness.ClientAddress+":8080/", 50*time.Millisecond)
	settle := func() harness.Roles {
		for _, node := range c.Members() {
			waitCheck(t, node, "gateway", levels.CheckPassing, "")
			waitCheck(t, node, "link:198.51.100.0/24", levels.CheckPassing, "")
		}
		roles := c.WaitRoles()
		waitCheck(t, roles.Master, "web", levels.CheckPassing, "")
		waitCheck(t, roles.Vice, "web", levels.CheckIdle, "")

		return roles
	}
	movesAfter := func(fault string, inject func(master *lab.Node)) *lab.Node {
		roles, began := settle(), lab.Now()
		inject(roles.Master)
		lab.Eventually(t, harness.SettleLimit, "the vice to serve after "+fault, func() error {
			if last := client.Last(); last.Node != roles.Vice.Name || last.Received < began {
				return fmt.Errorf("the last answer is %v", last)
			}

			return nil
		})
		t.Logf("%s: served by the vice after %v", fault, lab.Now()-began)

		return roles.Master
	}

	old := movesAfter("a pulled cable", func(master *lab.Node) { master.CutCarrier(t) })
	waitCheck(t, old, "link:198.51.100.0/24", levels.CheckFailing, "client0 has no carrier")
	old.RestoreCarrier(t)
	movesAfter("a hung service", func(master *lab.Node) { master.Signal(t, "web.service", "STOP") })

	roles, recorders := settle(), c.RecorderProcesses()
	gateway("del")
	for _, node := range c.Members() {
		waitCheck(t, node, "gateway", levels.CheckFailing, "")
	}
	c.SleepLeases(0.5)
	gateway("add")
	settle()
	c.RequireUnchanged(roles, recorders)

	movesAfter("a port that leads nowhere", func(master *lab.Node) {
		for _, peer := range []string{checkedGateway, lab.ClientHostAddress} {
			master.Run(t, "ip", "neigh", "replace", peer, "lladdr", "02:00:00:00:09:09", "dev", lab.ClientInterface, "nud", "permanent")
		}
	})
}

// badChecks pass on the node that has the program only-here.
const badChecks = `
[[check]]
name = "hangs"
command = "only-here || sleep 4711"
timeout = "200ms"
[[check]]
name = "forks"
command = "only-here 2>&- && exit; setsid sh -c 'sleep 4712 &'; id -un; exit 3"
[[check]]
name = "floods"
command = "only-here || yes"
timeout = "10s"
[[check]]
name = "markup"
command = ["sh", "-c", "only-here && exit; printf '<b>$(touch /tmp/ran)</b>\\033[2J\\n%%s'; exit 1"]
[[check]]
name = "flaps"
command = "only-here || rm /run/flap || { touch /run/flap; false; }"
user = "root"
interval = "100ms"
fall = 1
rise = 1
`

// TestBadChecksCostNoLease applies checks that are missing on one node, hang, fork, flood, flap and print markup, and then
// stops the checker. The master keeps its term.
func TestBadChecksCostNoLease(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 2, 4*time.Second)
	roles := c.WaitRoles()
	master, vice, base := roles.Master, roles.Vice, c.Text()
	if pids, _ := vice.UnitProcesses("cssc-check.service"); len(pids) > 0 {
		t.Errorf("the checker runs without a check: %v", pids)
	}
	master.WriteScript(t, "/usr/local/bin/only-here", "#!/bin/sh\n")
	master.WriteFile(t, "/etc/next.toml", base+"[[check]]\nname = 'missing'\ncommand = ['only-here']\n")
	out, code, _ := master.Exec("cssc", "apply", "/etc/next.toml")
	if want := "check missing cannot work on " + vice.Name + ": command only-here is not found"; code == 0 || !strings.Contains(out, want) {
		t.Fatalf("apply: got status %d and\n%s\nwant a refusal with %q", code, out, want)
	}
	if strings.Contains(vice.ReadFile(t, "/etc/cssc/cssc.toml"), "only-here") {
		t.Fatal("the refused file was installed")
	}
	if out := master.Run(t, "cssc", "apply", "--force", "/etc/next.toml"); !strings.Contains(out, "check missing passes on "+master.Name) {
		t.Errorf("the plan does not show the trial:\n%s", out)
	}
	waitCheck(t, vice, "missing", levels.CheckFailing, "only-here is not found")

	master.WriteFile(t, "/etc/next.toml", base+badChecks)
	master.Run(t, "cssc", "apply", "--force", "/etc/next.toml")
	waitCheck(t, vice, "hangs", levels.CheckFailing, "killed after the timeout of 200ms")
	waitCheck(t, vice, "forks", levels.CheckFailing, "exit status 3")
	harness.AwaitOutput(t, vice, "nobody", "cat", "/run/cssc/check-output/forks")
	waitCheck(t, vice, "floods", levels.CheckFailing, "killed after 1 MiB of output")
	waitCheck(t, vice, "markup", levels.CheckFailing, "exit status 1: root can read its output")
	harness.AwaitOutput(t, vice, "<b>$(touch /tmp/ran)</b>", "cat", "/run/cssc/check-output/markup")
	lab.Eventually(t, harness.SettleLimit, "the journal to report the flapping check", func() error {
		if text := vice.Journal(t, "MESSAGE_ID=29c7e5a0b8d34d1f8e64a7f3c05b92d1"); !strings.Contains(text, "flaps") {
			return fmt.Errorf("got %s", text)
		}

		return nil
	})
	if out, _, _ := vice.Exec("pgrep", "-fx", "sleep 471[12]"); len(strings.Fields(out)) > 2 {
		t.Errorf("processes of earlier attempts still run: %s", out)
	}
	if _, code, _ := vice.Exec("test", "-e", "/tmp/ran"); code == 0 {
		t.Error("the output of a check was run as a command")
	}

	master.Signal(t, "cssc-check.service", "STOP")
	waitCheck(t, master, "hangs", levels.CheckUnknown, "does not answer")
	if out, code, _ := master.Exec("cssc", "status", "--check"); code == 0 || !strings.Contains(out, "cssc-check.service does not answer") {
		t.Errorf("with a silent checker: got status %d and\n%s", code, out)
	}
	master.Signal(t, "cssc-check.service", "KILL")
	waitCheck(t, master, "hangs", levels.CheckPassing, "")
	if view, err := master.View(t.Context()); err != nil || view.Role != "master" || view.Term != roles.Term {
		t.Errorf("got %+v, %v; want the master in term %d still", view, err, roles.Term)
	}
}

// TestCheckHoldsItsLevel checks wait = true, and that a unit which an operator has stopped makes its check idle.
func TestCheckHoldsItsLevel(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		t.Helper()
		n.WriteConfig("[[check]]\nname = 'up'\nunit = 'slow.service'\ncommand = 'setsid sleep 4713 & test -e /run/answers'\n" +
			"interval = '100ms'\nwait = true\n")
		n.InstallUnit("slow.service", "[Service]\nType=exec\nDynamicUser=yes\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-init-1.target\n")
		n.InstallUnit("later.service", "[Service]\nType=exec\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-init-2.target\n")
		n.PowerOn(t) // the boot ends only with the start
		lab.Eventually(t, harness.SettleLimit, "the start to wait", func() error {
			if _, err := n.View(t.Context()); err != nil {
				return err
			}
			if text := n.Journal(t, "-u", "slow.service"); !strings.Contains(text, "waiting for check up: exit status 1") {
				return fmt.Errorf("got %s", text)
			}

			return nil
		})
		if n.Active("later.service") {
			t.Error("the next level has begun before the check passed")
		}
		n.Run(t, "touch", "/run/answers")
		n.Await("State", "up")
		waitCheck(t, n.Node, "up", levels.CheckPassing, "")
		if pids, err := n.UnitProcesses("slow.service"); len(pids) != 1 {
			t.Errorf("got the processes %v, %v in the service, want only its own", pids, err)
		}
		n.Run(t, "systemctl", "restart", "cssc-agent.service")
		n.Run(t, "rm", "/run/answers")
		n.Run(t, "systemctl", "stop", "slow.service")
		waitCheck(t, n.Node, "up", levels.CheckIdle, "")
	})
}
