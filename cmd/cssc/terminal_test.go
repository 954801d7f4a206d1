package main

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/integration/terminal"
	"github.com/cssc-ha/cssc/levels"
)

// terminalRun is cssc on a pseudo-terminal with its own agent.
type terminalRun struct {
	*terminal.Terminal

	t   *testing.T
	env *scriptEnv
}

// onTerminal starts cssc on a pseudo-terminal.
func onTerminal(t *testing.T, status *levels.Status, environment []string, args ...string) *terminalRun {
	t.Helper()

	return onTerminalWith(t, newFakeAgent(status), environment, args...)
}

// onTerminalWith is onTerminal for an agent that the test has prepared.
func onTerminalWith(t *testing.T, agent *fakeAgent, environment []string, args ...string) *terminalRun {
	t.Helper()
	dir := t.TempDir()
	s := &scriptEnv{}
	t.Cleanup(s.close)
	address, err := s.startBus(dir)
	if err != nil {
		t.Fatal(err)
	}
	s.agent = agent
	s.agent.history = fakeHistory()
	s.agent.stepped = true
	s.agent.vanish = s.stopBus
	if err := s.startAgent(address); err != nil {
		t.Fatal(err)
	}
	program, err := exec.LookPath("cssc") // installed by testscript.Main
	if err != nil {
		t.Fatal(err)
	}
	command := exec.CommandContext(t.Context(), program, args...)
	command.Env = append(os.Environ(), "DBUS_SYSTEM_BUS_ADDRESS="+address, "TERM=xterm-256color")
	command.Env = append(command.Env, environment...)

	return &terminalRun{terminal.Start(t, command), t, s}
}

func (r *terminalRun) step() {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), scriptPatience)
	defer cancel()
	if err := r.env.agent.wait(ctx, func() bool { return len(r.env.agent.pending) > 0 }); err != nil {
		r.t.Fatalf("no story is told: %v", err)
	}
	r.env.agent.step()
}

// TestShutdownShowsProgress runs a whole shutdown on a terminal. It shows the plan, the confirmation, the
// active participants of each level, and completed levels. The end of the node, which ends the bus, is a
// success.
func TestShutdownShowsProgress(t *testing.T) {
	t.Parallel()
	r := onTerminal(t, clitest.ScenarioUp(), nil, "shutdown", "--poweroff", "--verbose")
	r.WaitOutput(`shut n1: levels 0 to last`)
	r.WaitOutput(`Continue\? \[y/N\] $`)
	r.Type("y\r")
	r.step()
	r.WaitOutput(`shut level 3, running`)
	r.WaitOutput(`naming +.*running`)
	r.WaitOutput(`db\.service +.*running`)
	r.step()
	r.WaitOutput(`✗.* shut level 3: naming failed: .*not now`)
	r.WaitOutput(`✓.* db\.service`)
	r.step()
	r.WaitOutput(`!.* shut level 3 .*naming, db\.service`)
	r.WaitOutput(`\x1b\[3A\x1b\[J`) // three progress lines were erased
	r.WaitOutput(`naming\.service`)
	r.step()
	r.WaitOutput(`shut.* completed`)
	r.step()
	r.WaitExit(cli.OK)
	r.WaitOutput(`n1 has left the cluster and is now powering off`)
}

// TestShutdownCanBeDeclined answers no, answers nothing, and interrupts.
func TestShutdownCanBeDeclined(t *testing.T) {
	t.Parallel()
	for answer, status := range map[string]int{"n\r": cli.Failed, "\r": cli.Failed, "\x04": cli.Failed, "\x03": cli.Failed} {
		r := onTerminal(t, clitest.ScenarioUp(), nil, "shutdown")
		r.WaitOutput(`Continue\? \[y/N\] $`)
		r.Type(answer)
		r.WaitExit(status)
		r.WaitOutput(`nothing was done`)
		r.env.agent.mu.Lock()
		if len(r.env.agent.status.Operations) != 0 {
			t.Errorf("answer %q: an operation was asked for", answer)
		}
		r.env.agent.mu.Unlock()
	}
}

// TestStalePlanIsRefused changes the cluster while the question is open: the master, or only what the plan says.
func TestStalePlanIsRefused(t *testing.T) {
	t.Parallel()
	for args, change := range map[string]func(*levels.Status){
		"shutdown n3":     func(s *levels.Status) { s.Master = "n3" },
		"fence test n3":   func(s *levels.Status) { s.Master = "n3" },
		"lock n2 --force": func(s *levels.Status) { s.Nodes = s.Nodes[1:2] },
	} {
		r := onTerminal(t, clitest.ScenarioCluster(), nil, strings.Fields(args)...)
		r.WaitOutput(`Continue\? \[y/N\] $`)
		r.env.agent.change(change)
		r.Type("y\r")
		r.WaitOutput(`has changed since the plan was made`)
		r.WaitExit(cli.Refused)
	}
}

// TestProgressDoesNotRefuseACancellation has a plan that differs at each read. The request must reach the agent.
func TestProgressDoesNotRefuseACancellation(t *testing.T) {
	t.Parallel()
	r := onTerminal(t, clitest.ScenarioCluster(), nil, "reboot", "--rolling", "--cancel")
	r.WaitOutput(`Continue\? \[y/N\] $`)
	r.Type("y\r")
	r.WaitOutput(`none is in progress`)
}

// TestInterruptDoesNotStopOperation presses Ctrl-C during the operation.
func TestInterruptDoesNotStopOperation(t *testing.T) {
	t.Parallel()
	r := onTerminal(t, clitest.ScenarioUp(), nil, "shutdown", "--yes")
	r.step()
	r.WaitOutput(`shut level 3, running`)
	r.Type("\x03")
	r.WaitExit(cli.Interrupted)
	r.WaitOutput(`interrupted; the agent is still processing the request`)
}

// TestHeldStatusOnATerminal compares the output without color.
func TestHeldStatusOnATerminal(t *testing.T) {
	t.Parallel()
	r := onTerminal(t, clitest.ScenarioHeld(), []string{"NO_COLOR=1"}, "status", "--check")
	r.WaitExit(cli.Attention)
	got := regexp.MustCompile(`\d+s`).ReplaceAllString(r.Output(), "Ns")
	want := "plant-7  master n1 not ready yet · no vice · term 4 · quorum\r\n" +
		"\r\n" +
		"  NODE            ROLE    STATE         LEVEL         WHY\r\n" +
		"  n1 (this node)  master  initializing  init 3 of 10  held: web.service failed\r\n" +
		"\r\n" +
		"HELD init level 3  run 7, boot, since Ns\r\n" +
		"  ✓ naming                   callback  done  1.Ns\r\n" +
		"  … cache                    callback  running  Ns of 1m Ns\r\n" +
		"  ✗ web.service              member    failed  2.Ns  exit status 1\r\n" +
		"\r\n" +
		"  find the cause:                journalctl -b -u web.service\r\n" +
		"  retry after fixing the cause:  cssc sequence retry init\r\n" +
		"  continue without what failed:  cssc sequence skip init\r\n" +
		"  end the run as failed:         cssc sequence abort init\r\n"
	if got != want {
		t.Errorf("the screen is\n%s\nwant\n%s", got, want)
	}
}

// TestColorOnlyOnTerminals searches for escape sequences.
func TestColorOnlyOnTerminals(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		environment string
		colour      bool
	}{{"TERM=xterm", true}, {"NO_COLOR=1", false}, {"TERM=dumb", false}} {
		r := onTerminal(t, clitest.ScenarioTrouble(), []string{c.environment}, "status")
		r.WaitExit(cli.OK)
		if got := bytes.ContainsRune([]byte(r.Output()), '\x1b'); got != c.colour {
			t.Errorf("%s: colour %v, want %v:\n%q", c.environment, got, c.colour, r.Output())
		}
	}
}

// TestForeignTextIsEscaped gives a participant a reason with escape sequences, as a hostile service could.
func TestForeignTextIsEscaped(t *testing.T) {
	t.Parallel()
	status := clitest.ScenarioHeld()
	status.Run.Participants[2].Reason = "bad\x1b]0;owned\x07\r\nfaked line"
	status.Problems = []string{"\x1b[2Jgone"}
	r := onTerminal(t, status, []string{"NO_COLOR=1"}, "status")
	r.WaitExit(cli.OK)
	if shown := r.Output(); bytes.ContainsAny([]byte(shown), "\x1b\x07") || regexp.MustCompile(`(?m)^faked`).MatchString(shown) {
		t.Errorf("control characters reach the terminal: %q", shown)
	}
}

// TestDumbTerminalGetsPlainLines follows a shutdown on a terminal that cannot move the cursor.
func TestDumbTerminalGetsPlainLines(t *testing.T) {
	t.Parallel()
	r := onTerminal(t, clitest.ScenarioUp(), []string{"TERM=dumb"}, "shutdown", "--yes", "--noboot")
	r.step()
	r.WaitOutput(`shut begins`)
	r.step()
	r.WaitOutput(`naming failed`)
	for range 3 {
		r.step()
	}
	r.WaitExit(cli.OK)
	if bytes.ContainsRune([]byte(r.Output()), '\x1b') {
		t.Errorf("escape sequences on a dumb terminal: %q", r.Output())
	}
}
