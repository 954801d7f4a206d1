package main

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

// TestWatchUsesFullScreen changes the cluster during cssc watch. The screen shows the nodes, a run with its
// levels and participants, and the events. Keys select a node, explain it, and show the keys. At the end the
// terminal has its former content.
func TestWatchUsesFullScreen(t *testing.T) {
	t.Parallel()
	agent := newFakeAgent(clitest.ScenarioCluster())
	agent.logs = map[levels.NodeID][]string{"n2": {`{"time":"2026-03-01T10:00:00Z","kind":"boot","text":"n2 has booted"}`}}
	r := onTerminalWith(t, agent, []string{"NO_COLOR=1", "TZ=UTC"}, "watch")
	r.WaitScreen(`(?s)^plant-7  master n1 ready · vice n2 · term 12 · quorum 4 of 4 *$.*NODE +ROLE.*^  n1 +master.*^▸ n2 \(this node\) +vice.*^── events ─+$`)
	r.WaitScreen(`10:00:00.*n2 has booted`) // a past event
	r.WaitScreen(`^q quit   ↑↓ node   Enter explain`)

	position := levels.Position{Sequence: levels.Promote, Level: 3}
	r.env.agent.change(func(status *levels.Status) {
		status.Master, status.Vice, status.Term, status.Role, status.MasterReady = "n2", "n3", 13, levels.RoleMaster, false
		status.Run = &levels.RunView{
			Run: 9, Sequence: levels.Promote, Level: 3, Top: 10, Phase: levels.PhaseRunning, Cause: "elected", Term: 13, Started: clitest.InstantBefore(2 * time.Second),
			Participants: []levels.Participant{{
				Kind: levels.KindMember, Name: "db.service", Position: position, Outcome: levels.OutcomeRunning, Started: clitest.InstantBefore(time.Second),
			}},
		}
	})
	r.WaitScreen(`(?s)master n2 not ready yet · vice n3 · term 13.*^promote level 3 running  run 9, elected, since .*levels  ✓ 0…2  ▸ 3  · 4…10, last.*… db\.service +member +running`)

	r.Type("\x1b[A\x1b[A") // up, but not above the first row
	r.WaitScreen(`(?s)^▸ n1 .*^  n2 \(this node\) `)
	r.Type("\x1b[B") // down
	r.WaitScreen(`(?s)^  n1 .*^▸ n2 `)
	r.Type("\r")
	r.WaitScreen(`(?s)^── explanation of n2 ─.*node +n2 is up, init is complete.*waiting for db\.service`)
	r.Type("j")
	r.WaitScreen(`(?s)^▸ n3 .*^── explanation of n3 ─.*as reported by n3.*node +n3 is initializing`)
	r.Type("?")
	r.WaitScreen(`(?s)^── keys ─.*PgUp PgDn`)
	r.Type("e")
	r.WaitScreen(`^── events ─`)
	r.Type("q")
	r.WaitExit(cli.OK)
	r.WaitOutput(`\x1b\[\?1049l`) // the main screen is restored
	if shown := r.Output(); regexp.MustCompile(`\x1b\[[0-9;]*3[0-7]m`).MatchString(shown) {
		t.Errorf("colour, although it is not wanted: %q", shown)
	}
}

// TestWatchSurvivesAgentRestart checks that the screen reports the missing agent, keeps its content, and
// continues after the restart.
func TestWatchSurvivesAgentRestart(t *testing.T) {
	t.Parallel()
	r := onTerminal(t, clitest.ScenarioCluster(), []string{"NO_COLOR=1"}, "watch")
	r.WaitScreen(`master n1 ready`)
	r.env.stopAgent()
	r.WaitScreen(`(?s)^cssc-agent is not running \(lost .*, retrying.*n1 +master.*the agent of this node is not answering`)
	if err := r.env.startAgent("unix:path=" + r.env.path); err != nil {
		t.Fatal(err)
	}
	r.WaitScreen(`(?s)^plant-7  master n1 ready.*the agent of this node is answering again`)
	r.Type("\x03")
	r.WaitExit(cli.OK)
}

// TestWatchFitsEveryWindowSize shows more nodes than the window has lines, and changes the size of the
// window. The selected node is visible, and no line wraps.
func TestWatchFitsEveryWindowSize(t *testing.T) {
	t.Parallel()
	status := clitest.ScenarioCluster()
	for i := range 40 {
		status.Nodes = append(status.Nodes, levels.NodeView{
			Node: levels.NodeID(fmt.Sprintf("m%02d", i)), Alive: true, InStep: true, Eligible: true, Qualified: true, State: levels.StateUp, Role: levels.RoleSpare,
		})
	}
	r := onTerminal(t, status, []string{"NO_COLOR=1"}, "watch")
	r.WaitScreen(`(?s)^  n1 .*^▸ n2 .*of 44 nodes, ↑↓ shows the others`)
	r.Type("G")
	r.WaitScreen(`^▸ m39 `)
	for _, size := range []struct{ rows, columns int }{{12, 40}, {5, 30}, {3, 10}, {50, 120}} {
		r.Resize(size.columns, size.rows)
		if size.rows >= 12 {
			r.WaitScreen(`(?s)^plant-7 .*^▸ m39 .*^q quit`)
		}
		r.WaitScreen(`^q quit`)
	}
	r.Type("q")
	r.WaitExit(cli.OK)
}

// TestWatchRestoresTerminal ends cssc watch by its timeout, and by a signal.
func TestWatchRestoresTerminal(t *testing.T) {
	t.Parallel()
	r := onTerminal(t, clitest.ScenarioCluster(), nil, "watch", "--timeout", "5s")
	r.WaitScreen(`master n1 ready`)
	r.WaitExit(cli.OK)
	r.WaitOutput(`\x1b\[\?1049l`)
	r = onTerminal(t, clitest.ScenarioCluster(), nil, "watch")
	r.WaitScreen(`master n1 ready`)
	r.Signal(syscall.SIGTERM)
	r.WaitExit(cli.OK)
	r.WaitOutput(`\x1b\[\?1049l`)
}

// TestDoctorOnATerminal shows the failures first, with remedies after arrows, and passes only as a number.
func TestDoctorOnATerminal(t *testing.T) {
	t.Parallel()
	got := screenOf(t, clitest.ScenarioCutOff(), cli.Attention, "doctor")
	for _, want := range []string{
		"\nFAIL quorum          no quorum: 1 of 4 votes are reachable, 3 are needed\n                     → start the agent on the missing nodes, or repair the network to them\n",
		"SKIP logind          InhibitDelayMaxSec= of logind not checked: systemd does not answer\n",
		" checks passed, ",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the screen is\n%s\nwithout %q", got, want)
		}
	}
	if !strings.HasPrefix(got, "FAIL ") || strings.Contains(got, "PASS ") {
		t.Errorf("the screen does not begin with the failures, or has passes:\n%s", got)
	}
	if all := screenOf(t, clitest.ScenarioCutOff(), cli.Attention, "doctor", "--all"); !strings.Contains(all, "\nPASS agent           cssc-agent 1.2.3 answers: n2 is spare, up\n") {
		t.Errorf("the screen with --all is\n%s\nwithout a pass", all)
	}
}

// TestWatchOnADumbTerminalPrintsLines covers a terminal that cannot move the cursor.
func TestWatchOnADumbTerminalPrintsLines(t *testing.T) {
	t.Parallel()
	r := onTerminal(t, clitest.ScenarioCluster(), []string{"TERM=dumb"}, "watch")
	r.WaitOutput(`Z cluster plant-7 master=n1 |cluster plant-7 master=n1 `)
	r.Signal(syscall.SIGTERM)
	r.WaitExit(cli.OK)
}
