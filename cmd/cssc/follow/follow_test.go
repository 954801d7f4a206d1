package follow

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// fakePort returns its prepared statuses one after the other, and then always the last one. It belongs to one
// test.
type fakePort struct {
	answers []func() (*levels.Status, error)
	events  chan cli.Event
	asked   int
}

func (p *fakePort) Events(context.Context) (<-chan cli.Event, error) { return p.events, nil }

func (p *fakePort) RequestOperation(context.Context, dbusapi.OperationRequest) (levels.OperationID, error) {
	return 5, nil
}

func (p *fakePort) Status(context.Context) (*levels.Status, error) {
	index := min(p.asked, len(p.answers)-1)
	p.asked++

	return p.answers[index]()
}

// running returns the status while operation 5 runs.
func running() (*levels.Status, error) {
	status := clitest.ScenarioUp()
	status.Operations = []levels.OperationView{{ID: 5, Kind: levels.OperationShutdown, Node: "n1", Mode: levels.ModeReboot}}

	return status, nil
}

// NodeStatus fails as on a node of another version.
func (p *fakePort) NodeStatus(context.Context, string) (*levels.Status, error) {
	return nil, levels.ErrRefused
}

// runningThere returns the status while operation 5 runs on another node and this one has its own run.
func runningThere() (*levels.Status, error) {
	status, err := running()
	status.Operations[0].Node, status.Operations[0].Step = "n2", "shut level 4"
	status.Run = clitest.ScenarioHeld().Run

	return status, err
}

func noBus() (*levels.Status, error) { return nil, dbusapi.ErrNoBus }

func noAgent() (*levels.Status, error) { return nil, dbusapi.ErrNoAgent }

func forgotten() (*levels.Status, error) { return clitest.ScenarioUp(), nil }

// followed follows a shutdown with the port, and returns the exit status and the output.
func followed(t *testing.T, mode levels.Mode, port *fakePort, now func() time.Time) (code int, out, complaints string) {
	t.Helper()
	var shown, complained bytes.Buffer
	sys := clitest.NewApp(&shown, &complained)
	if now != nil {
		sys.Now = now
	}
	program := sys
	code = program.Finish(t.Context(), Operation(t.Context(), program, port, dbusapi.OperationRequest{Kind: levels.OperationShutdown, Mode: mode}))

	return code, shown.String(), complained.String()
}

// TestEventsBeforeTheEndOfTheBusStillCount ends the bus before the status is read again, after events with
// the end of shut. That is a success if the mode ends the operating system, and otherwise a failure.
func TestEventsBeforeTheEndOfTheBusStillCount(t *testing.T) {
	t.Parallel()
	for mode, want := range map[levels.Mode]int{levels.ModeReboot: cli.OK, levels.ModeNoboot: cli.Unreachable} {
		port := &fakePort{answers: []func() (*levels.Status, error){running, noBus}, events: make(chan cli.Event, 2)}
		port.events <- cli.Event{Name: "LevelReached", Fields: map[string]any{"sequence": "shut", "level": "last"}}
		port.events <- cli.Event{Name: "SequenceFinished", Fields: map[string]any{"sequence": "shut", "outcome": "completed"}}
		close(port.events)
		code, out, complaints := followed(t, mode, port, nil)
		if code != want {
			t.Errorf("%s: exit status %d, want %d:\n%s%s", mode, code, want, out, complaints)
		}
	}
}

func TestRollingRebootSucceedsWhenThisNodeLeaves(t *testing.T) {
	t.Parallel()
	for state, want := range map[levels.NodeState]int{levels.StateLeaving: cli.OK, levels.StateUp: cli.Failed} {
		port := &fakePort{answers: []func() (*levels.Status, error){func() (*levels.Status, error) {
			status := clitest.ScenarioUp()
			status.State, status.Operations = state, []levels.OperationView{
				{ID: 5, Kind: levels.OperationRollingReboot, Node: "n2", Result: levels.ResultFailed, Error: "n2 left the cluster"},
			}

			return status, nil
		}}, events: make(chan cli.Event)}
		close(port.events)
		var shown bytes.Buffer
		program := clitest.NewApp(&shown, &shown)
		code := program.Finish(t.Context(), Operation(t.Context(), program, port, dbusapi.OperationRequest{Kind: levels.OperationRollingReboot}))
		if code != want || strings.Contains(shown.String(), "which continues on n2") != (want == cli.OK) {
			t.Errorf("%v: exit status %d, want %d:\n%s", state, code, want, &shown)
		}
	}
}

// TestLevelWithFailureIsNoSuccess lets shut continue after a failed callback.
func TestLevelWithFailureIsNoSuccess(t *testing.T) {
	t.Parallel()
	port := &fakePort{answers: []func() (*levels.Status, error){running, noBus}, events: make(chan cli.Event, 3)}
	port.events <- cli.Event{Name: "ComponentFailed", Fields: map[string]any{"sequence": "shut", "level": "0", "component": "dist", "reason": "no"}}
	port.events <- cli.Event{Name: "LevelReached", Fields: map[string]any{"sequence": "shut", "level": "0"}}
	port.events <- cli.Event{Name: "LevelReached", Fields: map[string]any{"sequence": "shut", "level": "1"}}
	close(port.events)
	const want = "✗ shut level 0: dist failed: no\n! shut level 0  (continued after the failure of dist)\n✓ shut level 1"
	if _, out, _ := followed(t, levels.ModeNoboot, port, nil); !strings.Contains(out, want) {
		t.Errorf("got:\n%swant:\n%s", out, want)
	}
}

func TestLevelsOfOtherNodesAreNotShownAsOwn(t *testing.T) {
	t.Parallel()
	port := &fakePort{answers: []func() (*levels.Status, error){running, noBus}, events: make(chan cli.Event, 3)}
	port.events <- cli.Event{Name: "LevelReached", Fields: map[string]any{"node": "n3", "sequence": "init", "level": "last"}}
	port.events <- cli.Event{Name: "SequenceStarted", Fields: map[string]any{"sequence": "init"}}
	port.events <- cli.Event{Name: "LevelReached", Fields: map[string]any{"sequence": "init", "level": "1"}}
	close(port.events)
	if _, out, _ := followed(t, levels.ModeNoboot, port, nil); !strings.HasPrefix(out, "init begins\n✓ init level 1") {
		t.Errorf("got:\n%s", out)
	}
}

// TestFirstJoinIsNoReturn checks the lines of the shutdown and the start within a join or the removal of a node.
func TestFirstJoinIsNoReturn(t *testing.T) {
	t.Parallel()
	for kind, want := range map[levels.OperationKind]string{
		levels.OperationShutdown: "n2 has stopped its services after 0s", levels.OperationStart: "n2 has started its services after 0s",
	} {
		f := follower{request: dbusapi.OperationRequest{Kind: kind}, isStep: true}
		if got := f.doneText(levels.OperationView{Node: "n2"}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestLostAgentEndsWait advances the clock at every call.
func TestLostAgentEndsWait(t *testing.T) {
	t.Parallel()
	now := time.Now()
	port := &fakePort{answers: []func() (*levels.Status, error){running, noAgent}, events: make(chan cli.Event)}
	code, out, complaints := followed(t, levels.ModeReboot, port, func() time.Time {
		now = now.Add(agentTimeout / 3)

		return now
	})
	if code != cli.Unreachable || !strings.Contains(complaints, "connection lost before its first step, result unknown") {
		t.Errorf("exit status %d, want %d: %s", code, cli.Unreachable, complaints)
	}
	if port.asked < 4 || strings.Count(out, "waiting for it to come back") != 1 {
		t.Errorf("asked %d times only, or told more than once:\n%s", port.asked, out)
	}
}

// TestForgottenOperationIsNoSuccess restarts the agent without the operation.
func TestForgottenOperationIsNoSuccess(t *testing.T) {
	t.Parallel()
	port := &fakePort{answers: []func() (*levels.Status, error){forgotten}, events: make(chan cli.Event)}
	code, _, complaints := followed(t, levels.ModeReboot, port, nil)
	if code != cli.Failed || !strings.Contains(complaints, "no longer knows operation 5") {
		t.Errorf("exit status %d, want %d: %s", code, cli.Failed, complaints)
	}
}

// TestFailedOperationIsAFailedCommand covers each failed result.
func TestFailedOperationIsAFailedCommand(t *testing.T) {
	t.Parallel()
	for _, result := range []levels.OperationResult{levels.ResultFailed, levels.ResultCanceled} {
		port := &fakePort{answers: []func() (*levels.Status, error){func() (*levels.Status, error) {
			status, err := running()
			status.Operations[0].Result, status.Operations[0].Error = result, "naming failed at demote:0"

			return status, err
		}}}
		port.events = make(chan cli.Event, 2)
		port.events <- cli.Event{Name: "SequenceFinished", Fields: map[string]any{"sequence": "demote", "outcome": "failed"}}
		port.events <- cli.Event{Name: "OperationRemoved", Fields: map[string]any{"id": uint64(5)}}
		code, out, complaints := followed(t, levels.ModeReboot, port, nil)
		if !strings.Contains(out, "demote failed") {
			t.Errorf("%s: what was on its way is not told: %q", result, out)
		}
		if code != cli.Failed || !strings.Contains(complaints, result.String()+": naming failed at demote:0") {
			t.Errorf("%s: exit status %d, want %d: %s", result, code, cli.Failed, complaints)
		}
	}
}

// TestOtherStatusErrorsEndWait covers permanent errors.
func TestOtherStatusErrorsEndWait(t *testing.T) {
	t.Parallel()
	broken := func() (*levels.Status, error) { return nil, errors.New("read status: unexpected end") }
	port := &fakePort{answers: []func() (*levels.Status, error){running, broken}, events: make(chan cli.Event)}
	now := time.Now()
	code, _, complaints := followed(t, levels.ModeReboot, port, func() time.Time {
		now = now.Add(drainTimeout)

		return now
	})
	if code != cli.Unreachable || !strings.Contains(complaints, "unexpected end") {
		t.Errorf("exit status %d, want %d: %s", code, cli.Unreachable, complaints)
	}
}

// TestLocalEventsDoNotEndRemoteOperation follows an operation on n2 while init is held on this node and its
// shut sequence ends. Then the local agent loses the operation, and then the bus ends. Neither is a result of
// the operation on n2.
func TestLocalEventsDoNotEndRemoteOperation(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		after func() (*levels.Status, error)
		code  int
		want  string
	}{
		{forgotten, cli.Failed, "the local agent was restarted and no longer tracks the operation, which continues: cssc status n2"},
		{noBus, cli.Unreachable, "connection lost at: shut level 4, result unknown"},
	} {
		port := &fakePort{answers: []func() (*levels.Status, error){runningThere, runningThere, row.after}, events: make(chan cli.Event, 2)}
		port.events <- cli.Event{Name: "SequenceFinished", Fields: map[string]any{"sequence": "shut", "outcome": "completed"}}
		now := time.Now()
		code, out, complaints := followed(t, levels.ModeReboot, port, func() time.Time {
			now = now.Add(drainTimeout)

			return now
		})
		if out != "  n2  shut level 4\n" {
			t.Errorf("told %q, want the step there alone", out)
		}
		if code != row.code || !strings.Contains(complaints, row.want) {
			t.Errorf("exit status %d, want %d with %q: %s", code, row.code, row.want, complaints)
		}
	}
}

// TestStandbyDoesNotClaimTheEndOfAllNodes follows a shutdown of all nodes on a node that leaves before the master has stopped.
func TestStandbyDoesNotClaimTheEndOfAllNodes(t *testing.T) {
	t.Parallel()
	request := dbusapi.OperationRequest{Kind: levels.OperationClusterShutdown, Mode: levels.ModeNoboot}
	for master, want := range map[levels.NodeID]string{"n1": "all nodes are shut down", "n2": "continues on n2"} {
		status := clitest.ScenarioUp()
		status.State = levels.StateDown
		status.Operations = []levels.OperationView{{ID: 5, Kind: request.Kind, Node: master, Result: levels.ResultDone}}
		port := &fakePort{answers: []func() (*levels.Status, error){func() (*levels.Status, error) { return status, nil }}}
		var out bytes.Buffer
		if err := Operation(t.Context(), clitest.NewApp(&out, &out), port, request); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("with the master %s: got %q, %v; want %q", master, &out, err, want)
		}
	}
}
