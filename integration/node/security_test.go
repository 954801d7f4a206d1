//go:build integration

package node_test

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// runAsNobody runs a command as nobody and returns its output and exit status.
func runAsNobody(n *harness.Node, argv ...string) (output string, code int) {
	n.T.Helper()
	output, code, err := n.ExecAs(context.Background(), harness.Nobody, argv...)
	if err != nil {
		n.T.Fatalf("as nobody: %v: %v\n%s", argv, err, output)
	}

	return output, code
}

// TestUnprivilegedUserCanOnlyRead tries every method as nobody, with and without polkit on the node.
func TestUnprivilegedUserCanOnlyRead(t *testing.T) {
	t.Parallel()
	for name, extra := range map[string]lab.Extra{"without polkit": lab.Bare, "with polkit": lab.WithPolkit} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			harness.OnEachSuiteWith(t, lab.NodeConfig{Extra: extra}, func(t *testing.T, n *harness.Node) {
				n.InstallCallback("naming", "init:1", "shut:0")
				n.BootUp()
				pid := n.MainPID(harness.AgentUnit)
				if output, code := runAsNobody(n, "cssc", "status"); code != 0 || !strings.Contains(output, "master") {
					t.Errorf("cssc status as nobody: got status %d\n%s\nwant the status", code, output)
				}
				for _, argv := range [][]string{
					{"cssc", "shutdown", "--yes", "--no-wait"},
					{"cssc", "shutdown", "--noboot", "--yes"},
					{"cssc", "sequence", "retry", "init"},
					{"cssc", "reload"},
					{"cssc", "sync"},
					{"cssc", "lock", "--yes"},
					{"cssc", "keys", "list"},
					{"cssc", "voter", "reset", "--yes"},
				} {
					if output, code := runAsNobody(n, argv...); code != 4 {
						t.Errorf("%v as nobody: got status %d, want 4 (refused)\n%s", argv, code, output)
					}
				}
				deniedAttacks(n)
				if got, _ := n.Property("State"); got != "up" || n.MainPID(harness.AgentUnit) != pid {
					t.Errorf("after the attacks: state %q, agent process %s, want up and %s", got, n.MainPID(harness.AgentUnit), pid)
				}
			})
		})
	}
}

func deniedAttacks(n *harness.Node) {
	n.T.Helper()
	for _, kind := range []string{"own", "register", "done"} {
		output, _ := runAsNobody(n, "/usr/bin/probe", "attack", kind, "7")
		if !regexp.MustCompile(`^denied org\.freedesktop\.DBus\.Error\.(AccessDenied|InteractiveAuthorizationRequired)`).MatchString(output) {
			n.T.Errorf("%s: attack %s: got %q, want denied", n.Suite, kind, output)
		}
	}
	victim := connectionOf(n, "naming.service")
	if output, code := runAsNobody(n, "/usr/bin/probe", "attack", "forge", victim); code != 0 {
		n.T.Errorf("%s: attack forge: status %d: %s", n.Suite, code, output)
	}
	// The same signal from root arrives. So the destination is right, and the policy is what blocks nobody.
	n.Run(n.T, "busctl", "emit", "--destination="+victim, "/org/cssc/Agent1", "org.cssc.Agent1.Manager", "Callback",
		"tossita{sv}", "4712", "/org/cssc/Agent1", "naming", "shut", "1", "0", "0")
	n.WaitServiceLog("naming begin shut:1 tag=4712")
	for _, line := range n.ServiceLog() {
		if strings.Contains(line, "tag=4711") {
			n.T.Errorf("%s: the forged callback arrived: %s", n.Suite, line)
		}
	}
}

// connectionOf returns the unique bus name of a unit's main process.
func connectionOf(n *harness.Node, unit string) string {
	n.T.Helper()
	pid := n.MainPID(unit)
	for line := range strings.Lines(n.Run(n.T, "busctl", "list", "--unique", "--no-legend")) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[1] == pid {
			return fields[0]
		}
	}
	n.T.Fatalf("no bus connection of %s (process %s)", unit, pid)

	return ""
}

// TestFloodsAreBounded sends thousands of calls as one user, reads no replies, and sends the largest messages
// that the bus allows. The agent keeps responding and its memory stays small.
func TestFloodsAreBounded(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.BootUp()
		pid := n.MainPID(harness.AgentUnit)
		floods := []*lab.Process{
			n.Background(t, "setpriv", "--reuid=65534", "--clear-groups", "/usr/bin/probe", "attack", "introspect", "5000"),
			n.Background(t, "setpriv", "--reuid=65534", "--clear-groups", "/usr/bin/probe", "attack", "status", "5000"),
			n.Background(t, "setpriv", "--reuid=65534", "--clear-groups", "/usr/bin/probe", "attack", "fill", "40"),
		}
		for _, flood := range floods {
			if output, code := flood.Wait(t); code != 0 {
				t.Logf("a flood ended with status %d (it may be cut off): %s", code, output)
			}
		}
		n.Await("State", "up")
		if after := n.MainPID(harness.AgentUnit); after != pid {
			t.Errorf("the agent's process is %s after the floods, was %s", after, pid)
		}
		memory := regexp.MustCompile(`VmRSS:\s+(\d+) kB`).FindStringSubmatch(n.Run(t, "cat", "/proc/"+pid+"/status"))
		if kilobytes, err := strconv.Atoi(memory[1]); err != nil || kilobytes > 128*1024 {
			t.Errorf("the agent has %s kB after the floods, want at most 128 MiB", memory[1])
		}
	})
}

// TestSandboxExposureIsLow measures the exposure of the installed units by systemd-analyze.
func TestSandboxExposureIsLow(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.Boot(t)
		for unit, limit := range map[string]float64{"cssc-agent": 2.0, "cssc-guard": 2.3, "cssc-address": 4.5, "cssc-leave": 1.5, "cssc-standalone": 1.5} {
			output := n.Run(t, "systemd-analyze", "security", "--offline=true", "/usr/lib/systemd/system/"+unit+".service")
			match := regexp.MustCompile(`exposure level for \S+: (\d+\.\d+)`).FindStringSubmatch(output)
			if match == nil {
				t.Fatalf("systemd-analyze security %s: no level in\n%s", unit, output)
			}
			if level, err := strconv.ParseFloat(match[1], 64); err != nil || level > limit {
				t.Errorf("%s: exposure %s, want at most %.1f", unit, match[1], limit)
			}
		}
		verify := []string{
			"systemd-analyze", "verify", "--man=no", "cssc-agent.service", "cssc-guard.service", "cssc-leave.service", "cssc-standalone.service",
			"cssc-check.service", "cssc-address.service", "cssc-address@192.0.2.100.service", "cssc-resource@data.service", "cssc-monitor@data.service",
			"cssc-routes.service", "cssc-hooks.service", "cssc-scripts.service", "cssc-keepalived.service",
			"cssc-probe@data.service", "cssc-evict@data.service", "cssc-postgresql.service", "cssc-postgresql-spare.service",
			"cssc-witness.service", "cssc-drbd@data.service",
		}
		if output := n.Run(t, verify...); strings.TrimSpace(output) != "" {
			t.Errorf("systemd-analyze verify says:\n%s", output)
		}
	})
}
