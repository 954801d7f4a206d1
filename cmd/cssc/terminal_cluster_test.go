package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

// screenOf runs a command on a terminal without color and returns the output with equal seconds.
func screenOf(t *testing.T, status *levels.Status, exit int, args ...string) string {
	t.Helper()
	r := onTerminal(t, status, []string{"NO_COLOR=1", "TZ=UTC"}, args...)
	r.WaitExit(exit)

	return regexp.MustCompile(`\b\d+s`).ReplaceAllString(strings.ReplaceAll(r.Output(), "\r\n", "\n"), "Ns")
}

// TestClusterScreens compares the output for a healthy cluster, an isolated node, and different
// configurations. Each fits into 100 columns.
func TestClusterScreens(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name   string
		status *levels.Status
		exit   int
		args   string
		want   string
	}{
		{"good", clitest.ScenarioCluster(), cli.OK, "status --check", `plant-7  master n1 ready · vice n2 · term 12 · quorum 4 of 4

  NODE            ROLE    STATE         LEVEL          WHY
  n1              master  up            init complete
  n2 (this node)  vice    up            init complete
  n3              spare   initializing  init 4
  w               none    up            init complete  not eligible: votes only
`},
		{"failing", clitest.ScenarioFailing(), cli.Attention, "status --check", `plant-7  master n1 not serving · vice n2 · term 12 · quorum 4 of 4

  NODE            ROLE    STATE  LEVEL          WHY
  n1              master  up     init complete
  n2 (this node)  vice    up     init complete
  n3              spare   up     init complete
  w               none    up     init complete  not eligible: votes only

  SERVICE                 STATE    NODE        LEVEL        WHY
  web.service             failed   n1          master-3     check web fails
  address 192.0.2.100/24  running  n1          master-last
  proxy.service           running  n1, n2, n3  ready

  CHECK  STATE    NODE  TARGET                  WHY
  web    failing  n1    http http://127.0.0.1/   [2J<b>503</b> $(id) state=passing

recovery
  - n1 has reached mastership.flap_limit: it hands the master role over to the healthier node n2 in
    5m Ns
  - n1 restarts web.service in 4.Ns (attempt 3)

needs attention
  ! a service is down: n1: check web fails; details: cssc explain
  ! n1 is unhealthy: check web fails:  [2J<b>503</b> $(id) state=passing; details: cssc explain n1
`},
		{"cut off", clitest.ScenarioCutOff(), cli.Attention, "status --check", `plant-7  no master · no vice · term 12 · no quorum, 1 of 4 voters

  NODE            ROLE   STATE   LEVEL          WHY
  n1                     silent                 no messages for Ns
  n2 (this node)  spare  up      init complete
  n3                     silent                 no messages for Ns
  w                      silent                 not seen since the agent started

needs attention
  ! no master (no majority: 1 of 4 voters): the services of the master role cannot start; details:
    cssc explain
  ! no quorum: 1 of 4 voters are reachable, 3 are needed; missing: n1, n3, w
`},
		{"nodes", clitest.ScenarioDrift(), cli.OK, "nodes", `NODE  ROLE    STATE  LEVEL  VOTE  HEARD  CONFIG   VERSION  ADDRESS
n1    master  up     last   yes   now    same     1.2.3    192.0.2.1:7946
n2    vice    up     last   yes          same     1.2.3    192.0.2.2:7946
n3    spare   up     last   yes   now    differs  1.2.3    192.0.2.3:7946
w     none    up     last   yes   now    differs  1.2.3    192.0.2.4:7946
`},
		{"explain", clitest.ScenarioCutOff(), cli.OK, "explain", `✓ node           n2 is up, init is complete
✓ role           n2 is spare and can become vice or master
✗ master         no master: no majority: 1 of 4 voters
✗ quorum         1 of 4 voters are reachable, 3 are needed; missing: n1 (192.0.2.1:7946, no messages
                 for Ns), n3 (192.0.2.3:7946, no messages for Ns), w (192.0.2.4:7946, not seen
                 since the agent started)
                 → start cssc-agent on the missing nodes, or repair the network to them
✓ history        the last failed run is run 7, init, 2026-11-23 01:00:00: aborted by an operator
                 → cssc history 7; cssc plot 7
`},
		{"history", clitest.ScenarioUp(), cli.OK, "history 7", `init run 7, failed 2.Ns, term 4, 2026-11-23 01:00:00, cause: boot
  aborted by an operator
  level 3  not reached
    ✗ web.service              member    failed  1.Ns  exit status 1
chart: cssc plot 7   by duration: cssc blame 7   current state: cssc explain
`},
		{"plot", clitest.ScenarioUp(), cli.OK, "plot 7", `init of n1
Ns · term 4 · 2026-11-23 01:00:00.000 UTC
cause: boot
                                                          ╷Ns       ╷500ms     ╷Ns       ╷1.Ns
n1  master
  init        ✗ failed after Ns · aborted by an operator  ━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━
   level 3    ✗ web.service Ns failed: exit status 1      █████████████████████

Failures:
  n1, init: aborted by an operator
  n1, init level 3, member web.service: exit status 1
`},
		{"blame", clitest.ScenarioUp(), cli.OK, "blame 7", `TOOK  NODE  RUN  SEQUENCE  LEVEL  KIND    NAME         OUTCOME   REASON
1.Ns  n1    7    init      3      member  web.service  ✗ failed  exit status 1
`},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got := screenOf(t, c.status, c.exit, strings.Fields(c.args)...)
			if got != c.want {
				t.Errorf("the screen is\n%s\nwant\n%s", got, c.want)
			}
			for line := range strings.Lines(got) {
				if width := len([]rune(strings.TrimSuffix(line, "\n"))); width > 100 {
					t.Errorf("a line of %d columns: %s", width, line)
				}
			}
		})
	}
}

// TestFailoverAsksForConfirmation reads the plan, answers no, and then yes.
func TestFailoverAsksForConfirmation(t *testing.T) {
	t.Parallel()
	r := onTerminal(t, clitest.ScenarioCutOff(), []string{"NO_COLOR=1"}, "failover", "--fenced", "n1")
	r.WaitOutput(`failover from n1 will do this:`)
	r.WaitOutput(`n1 \(192\.0\.2\.1:7946\) counts as off: no messages for \d+s`)
	r.WaitOutput(`if n1 is not off, there will be two masters: cut its power first`)
	r.WaitOutput(`Continue\? \[y/N\] $`)
	r.Type("n\r")
	r.WaitExit(cli.Failed)
	r.WaitOutput(`nothing was done`)
	r = onTerminal(t, clitest.ScenarioUnproven(), []string{"NO_COLOR=1"}, "voter", "reset")
	r.WaitOutput(`if an unreachable node is master, there will be two masters`)
	r.Type("y\r")
	r.WaitExit(cli.OK)
	r.WaitOutput(`this node is forming the cluster`)
}
