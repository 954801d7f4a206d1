package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// endsSystem reports whether the operation ends the operating system.
func endsSystem(r dbusapi.OperationRequest) bool {
	return r.Kind == levels.OperationShutdown && r.Mode != levels.ModeNone && r.Mode != levels.ModeNoboot
}

// isShutDown reports whether all sequences have finished, so that a lost connection is expected.
func (f *follower) isShutDown() bool {
	isIn := func(state levels.NodeState) bool { return f.lastStatus != nil && f.lastStatus.State == state }
	if f.request.Kind.OfCluster() {
		return isIn(levels.StateShuttingDown) || isIn(levels.StateLeaving)
	}

	return !f.remote && endsSystem(f.request) && (f.shut || isIn(levels.StateLeaving))
}

// endShutdown reports the success of a shutdown that ended the connection. An operation on all nodes is still running then.
func (f *follower) endShutdown() error {
	switch {
	case !f.request.Kind.OfCluster():
		return f.succeed(levels.ResultDone, fmt.Sprintf("%s has left the cluster and is now %s", f.node, endingText(f.request.Mode)))
	case f.remote && f.request.Force && f.result != nil && f.result.Error != "":
		return f.succeed(levels.ResultRunning, "this node is going down; "+cli.Printable(f.result.Error))
	case f.remote:
		return f.succeed(levels.ResultRunning, "this node is going down as part of the operation, which continues on "+f.node)
	default:
		return f.succeed(levels.ResultRunning, "this node is the last to go down; once it has booted, see the result with: cssc operations")
	}
}

func endingText(mode levels.Mode) string {
	return cmp.Or(map[levels.Mode]string{
		levels.ModePoweroff:   "powering off",
		levels.ModeHalt:       "halting",
		levels.ModeStandalone: "rebooting for one stand-alone boot",
		levels.ModeSoftReboot: "restarting its services (soft-reboot)",
	}[mode], "rebooting")
}

// ended reports the result of the agent.
func (f *follower) ended(operation levels.OperationView) error {
	leavesFirst := f.remote && operation.Kind == levels.OperationClusterShutdown // and so cannot see the master stop
	switch {
	case f.request.Cancels && operation.Result == levels.ResultCanceled:
		return f.succeed(operation.Result, "the rolling reboot is "+cli.Printable(operation.Error))
	case operation.Result == levels.ResultDone && (endsSystem(f.request) || leavesFirst):
		return f.endShutdown()
	case operation.Result == levels.ResultDone:
		return f.succeed(operation.Result, f.doneText(operation))
	}
	if err := f.document(operation.Result, "", operation.Error); err != nil {
		return err
	}
	hint := "details: cssc status; cssc log"

	return cli.Failedf("%s: %s: %s", RequestText(f.request), operation.Result, cli.OrDash(operation.Error)).WithHints(hint)
}

func (f *follower) doneText(operation levels.OperationView) string {
	took := cli.DurationText(operation.Ended.Sub(operation.Started))
	where := ""
	node := ""
	if f.remote {
		where = "on " + f.node + ": "
		node = " " + f.node
	}
	if f.isStep {
		verb := map[bool]string{true: "started", false: "stopped"}[f.request.Kind == levels.OperationStart]

		return fmt.Sprintf("%s has %s its services after %s", operation.Node, verb, took)
	}
	switch f.request.Kind {
	case levels.OperationShutdown:
		return fmt.Sprintf("%s has left the cluster after %s; its cluster services are stopped, the node stays up; to rejoin: %scssc start",
			operation.Node, took, where)
	case levels.OperationDisqualify:
		return fmt.Sprintf("%s is locked after %s; it cannot hold a role until you run: cssc unlock%s", operation.Node, took, node)
	case levels.OperationQualify:
		return fmt.Sprintf("%s is unlocked after %s; it may hold a role again", operation.Node, took)
	case levels.OperationStart:
		if f.request.IsOfAll {
			return "all nodes are up after " + took
		}

		return fmt.Sprintf("%s is back in the cluster after %s", operation.Node, took)
	case levels.OperationSwitchover:
		return fmt.Sprintf("%s has handed the mastership over to %s after %s", operation.Node, cli.OrDash(string(operation.To)), took)
	case levels.OperationClusterShutdown: // here and below, Error names the nodes that were skipped
		subject := map[bool]string{true: "all nodes", false: "some nodes"}[operation.Error == ""]
		if f.request.Mode == levels.ModeNoboot {
			return subject + " are shut down after " + took + cli.Optional(", ", operation.Error)
		}

		return subject + " have stopped their services after " + took + " and are now " + endingText(f.request.Mode) +
			cli.Optional(", ", operation.Error)
	case levels.OperationRollingReboot:
		return "all nodes were rebooted after " + took + cli.Optional(", ", operation.Error)
	case levels.OperationUnknown:
	}

	return fmt.Sprintf("%s of %s done after %s", operation.Kind, operation.Node, took)
}

// handleUnknownOperation stops tracking an operation that the agent no longer lists.
func (f *follower) handleUnknownOperation() error {
	hint := "see the result with: cssc status; cssc log"
	if f.remote {
		hint = "the local agent was restarted and no longer tracks the operation, which continues: cssc status " + f.node
	}

	return cli.Failedf("%s: the agent no longer knows operation %d", RequestText(f.request), f.id).WithHints(hint)
}

// held stops tracking because the run is held and an operator must decide. The operation continues
// afterwards.
func (f *follower) held(status *levels.Status) error {
	f.progress.PrintLines()
	run := status.Run
	hints := diagnose.HeldHints(status.Run.Sequence)
	where := ""
	if f.remote {
		where = " on " + f.node + "; run the listed commands on that node"
	}
	if !f.app.AsJSON {
		f.app.Printf("%s", render.RunScreen(f.app, status))
		hints = nil // the screen shows them
	}
	if err := f.document(levels.ResultRunning, "", "held at "+render.LevelText(run)); err != nil {
		return err
	}

	return cli.Fail(cli.Attention,
		fmt.Errorf("%s: %s is held at level %s%s; the operation continues when that is resolved",
			RequestText(f.request), run.Sequence, run.Level, where), hints...)
}

// handleConnectionLost stops tracking after a lost connection, an expired time limit or a signal.
func (f *follower) handleConnectionLost(ctx context.Context) error {
	switch {
	case f.isShutDown():
		return f.endShutdown()
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("%s: not finished in time: %w", RequestText(f.request), context.DeadlineExceeded)
	case ctx.Err() != nil:
		return ctx.Err()
	case f.statusError != nil:
		return f.unknownResult(f.statusError)
	default:
		return f.unknownResult(dbusapi.ErrNoBus)
	}
}

// unknownResult returns the error for an operation whose end cannot be observed.
func (f *follower) unknownResult(cause error) error {
	where := "before its first step"
	switch {
	case f.remote, f.request.Kind.OfCluster():
		where = "at: " + f.step
	case f.lastStatus != nil && f.lastStatus.Run != nil:
		where = "at " + render.LevelText(f.lastStatus.Run)
	}

	return cli.Fail(cli.Unreachable,
		fmt.Errorf("%s: connection lost %s, result unknown: %w", RequestText(f.request), where, cause),
		"the operation may still be running: cssc status; journalctl -b -u cssc-agent")
}

// succeed prints the last line of an operation that has reached its goal. A shutdown may have continued after failures.
func (f *follower) succeed(result levels.OperationResult, text string) error {
	f.progress.PrintLines(f.app.DoneLine(text))
	failures := f.failures()
	if err := f.document(result, text, failures); err != nil || failures == "" {
		return err
	}
	if f.isStep { // the removal or the join must go on, because the node has left
		f.progress.PrintLines(f.app.Paint().Warn("!") + " the shutdown has continued after a failure: " + failures)

		return nil
	}

	return cli.Fail(cli.Attention, fmt.Errorf("%s has continued after a failure: %s", RequestText(f.request), failures),
		"for details, run on that node: cssc log")
}

// failures returns what has failed in a shutdown, as far as this node knows.
func (f *follower) failures() string {
	if f.lastStatus == nil {
		return ""
	}
	operation, _ := lists.Find(f.lastStatus.Operations, func(o levels.OperationView) bool { return o.ID == f.id })
	if f.result != nil {
		operation = *f.result
	}
	text := operation.Failures
	own := f.lastStatus.ShutdownFailures()
	switch {
	case !f.request.Kind.OfCluster() && text != "":
		text = levels.FailuresOn(operation.Node, text)
	case f.request.Kind.OfCluster() && own != "" && !strings.Contains(text, levels.FailuresOn(f.lastStatus.Node, "")):
		text = levels.FailuresOn(f.lastStatus.Node, own) + cli.Optional("; ", text) // this node has left before the coordinator knew
	}

	return cli.Printable(text)
}

func (f *follower) document(outcome levels.OperationResult, achieved, failure string) error {
	if !f.app.AsJSON {
		return nil
	}

	return f.app.PrintJSONLine(Result{
		Operation: f.id, Kind: f.request.Kind, Node: f.node, Mode: f.request.Mode, Result: outcome, Text: achieved, Error: failure,
	})
}

// Result is the result of an operation, or its start with --no-wait.
type Result struct {
	Operation levels.OperationID     `json:"operation"`
	Kind      levels.OperationKind   `json:"kind"`
	Node      string                 `json:"node"`
	Mode      levels.Mode            `json:"mode"`
	Result    levels.OperationResult `json:"result"`
	Text      string                 `json:"text,omitempty"`
	Error     string                 `json:"error,omitempty"`
}

// RequestText describes a request, such as "shutdown n1 (reboot)".
func RequestText(r dbusapi.OperationRequest) string {
	words := r.Kind.String() + cli.Optional(" ", string(r.Node))
	if r.Mode != levels.ModeNone {
		words += " (" + r.Mode.String() + ")"
	}

	return cli.Printable(words)
}
