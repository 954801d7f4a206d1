package main

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

// TestStepsNeedVerbose runs each change on a terminal with and without --verbose. Results, warnings and failures always appear.
func TestStepsNeedVerbose(t *testing.T) {
	t.Parallel()
	const text = "# a step\n# warning: a risk\n[[service]]\nunit = \"web.service\"\n"
	file := filepath.Join(t.TempDir(), "cssc.toml")
	if err := os.WriteFile(file, []byte(text+"level = 3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ args, always, steps []string }{
		{[]string{"apply", file}, []string{"warning: a risk", "✓ configuration 2 is active on n1"}, []string{"a step", "configuration 2: active"}},
		{[]string{"service", "stop", "web"}, []string{"warning: a risk", "✓ web.service is stopped"}, []string{"a step", "configuration 2: active"}},
		{[]string{"shutdown", "--noboot"}, []string{"naming failed", "n1 has left"}, []string{"shut begins", "shut completed"}},
	} {
		for _, isVerbose := range []bool{false, true} {
			agent := newFakeAgent(clitest.ScenarioUp())
			agent.config.add(text, "ada", "")
			r := onTerminalWith(t, agent, []string{"NO_COLOR=1"}, append(c.args, "--yes", "--verbose="+strconv.FormatBool(isVerbose))...)
			if c.args[0] == "shutdown" {
				r.step()
				r.WaitOutput(`shut level 3, running`)
				agent.runSteps()
			}
			r.WaitExit(cli.OK)
			for _, part := range slices.Concat(c.always, c.steps) {
				want := isVerbose || slices.Contains(c.always, part)
				if isVerbose && strings.HasPrefix(part, "✓ configuration") {
					continue // the last step says the same
				}
				if strings.Contains(r.Output(), part) != want {
					t.Errorf("%s, verbose %v: %q is shown: %v, want %v:\n%s", c.args, isVerbose, part, !want, want, r.Output())
				}
			}
		}
	}
}

func TestLockSpeaksOfLock(t *testing.T) {
	t.Parallel()
	r := onTerminalWith(t, newFakeAgent(clitest.ScenarioDrift()), []string{"NO_COLOR=1"}, "lock", "n1")
	r.WaitOutput(`lock n1 will do this:`)
}

// TestPlansAreRewordedOnATerminal also runs the filter that gives Cockpit the same words.
func TestPlansAreRewordedOnATerminal(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "cssc.toml")
	if err := os.WriteFile(file, []byte("# n1, n2, n3: check the file, put it in force, and keep services and roles\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"shutdown --dry-run":           "n2 leaves the cluster",
		"shutdown n3":                  "  n3 leaves the cluster",
		"switchover --dry-run":         "n1 leaves the cluster",
		"shutdown --dry-run --verbose": "\nleave the cluster",
		"shutdown --dry-run --json":    `"leave the cluster"`,
		"apply --dry-run " + file:      "no service is interrupted",
	} {
		onTerminal(t, clitest.ScenarioDrift(), []string{"NO_COLOR=1"}, strings.Fields(args)...).WaitOutput(want)
	}
	r := onTerminal(t, clitest.ScenarioDrift(), nil, "__reword")
	r.Type("node n3 is removed\r\x04")
	r.WaitOutput(`"remove the node n3"`)
}

func TestLevelsAreShownOnlyIfTheyMatter(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"status", "node list", "service list"} {
		for _, level := range []levels.Level{levels.Last, 3} {
			status := clitest.ScenarioUp()
			status.Registrations = nil
			status.Services = []levels.ServiceView{{
				Name: "web.service", Kind: levels.ServiceUnit, Node: status.Node, Target: levels.RoleTarget(levels.RoleMaster, level),
				State: levels.ServiceRunning, Wanted: true,
			}}
			if got := screenOf(t, status, cli.OK, strings.Fields(args)...); strings.Contains(got, "LEVEL") != (level == 3) {
				t.Errorf("%s with a service at level %v:\n%s", args, level, got)
			}
		}
	}
}

func TestLongVersionsFollowTheNodeList(t *testing.T) {
	t.Parallel()
	status, version := clitest.ScenarioDrift(), "0.4.0~git20260301220000."+strings.Repeat("f", 40)
	for i := range status.Nodes {
		status.Nodes[i].Version = version
	}
	r := onTerminalWith(t, newFakeAgent(status), []string{"NO_COLOR=1"}, "node", "list")
	r.WaitExit(cli.OK)
	if got := r.Output(); strings.Contains(got, "…") || strings.Count(got, version) != 1 || !strings.Contains(got, "192.0.2.4:7946") {
		t.Errorf("got\n%s", got)
	}
}

func TestDeadNodeLeadsToItsReplacement(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{"status": "or replace: cssc explain n3", "explain n3": "replace it: cssc node remove n3;"} {
		status := clitest.ScenarioDrift()
		status.Nodes[2].Alive = false
		r := onTerminalWith(t, newFakeAgent(status), []string{"NO_COLOR=1"}, strings.Fields(args)...)
		r.WaitOutput(strings.ReplaceAll(want, " ", `\s+`))
	}
}
