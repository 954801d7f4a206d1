package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// endsSystem reports whether the operation ends the operating system.
func endsSystem(r request) bool {
	if r.Kind != levels.OperationShutdown {
		return false
	}
	switch r.Mode {
	case levels.ModeReboot, levels.ModePoweroff, levels.ModeHalt, levels.ModeStandalone, levels.ModeSoftReboot:
		return true
	case levels.ModeNone, levels.ModeNoboot:
		return false
	default:
		return false
	}
}

// isShutDown reports whether all sequences have finished, so that a lost connection is expected.
func (f *follower) isShutDown() bool {
	if f.request.Kind.OfCluster() {
		return f.isNodeLeaving()
	}

	return !f.remote && endsSystem(f.request) && (f.shut || (f.lastStatus != nil && f.lastStatus.State == levels.StateLeaving))
}

// endShutdown reports the success of a shutdown that ended the connection.
func (f *follower) endShutdown() error {
	if f.request.Kind.OfCluster() {
		return f.endWithNode()
	}
	f.print("%s has left the cluster and %s now", f.node, endingText(f.request.Mode))

	return f.document(levels.ResultDone, "")
}

func endingText(mode levels.Mode) string {
	switch mode {
	case levels.ModePoweroff:
		return "powers off"
	case levels.ModeHalt:
		return "halts"
	case levels.ModeStandalone:
		return "reboots for one stand-alone boot"
	case levels.ModeSoftReboot:
		return "restarts its services (soft-reboot)"
	case levels.ModeNone, levels.ModeReboot, levels.ModeNoboot:
		return "reboots"
	default:
		return "reboots"
	}
}

// ended reports the result of the agent.
func (f *follower) ended(operation levels.OperationView) error {
	switch operation.Result {
	case levels.ResultDone:
		if endsSystem(f.request) {
			return f.endShutdown()
		}
		f.print("%s", f.doneText(operation))

		return f.document(operation.Result, "")
	case levels.ResultFailed, levels.ResultCanceled, levels.ResultRunning:
		if err := f.document(operation.Result, operation.Error); err != nil {
			return err
		}

		return newFailure(exitFailed, fmt.Errorf("%s: %s: %s", requestText(f.request), operation.Result, orDash(operation.Error)),
			f.failureHint())
	default:
		return fmt.Errorf("%s: unknown result %d", requestText(f.request), operation.Result)
	}
}

func (f *follower) doneText(operation levels.OperationView) string {
	took := durationText(operation.Ended.Sub(operation.Started))
	where, node := "", ""
	if f.remote {
		where, node = "on "+f.node+": ", " "+f.node
	}
	switch f.request.Kind {
	case levels.OperationShutdown:
		return fmt.Sprintf("%s has left the cluster after %s; its cluster services are stopped, the node stays up; to rejoin: %scssc start",
			operation.Node, took, where)
	case levels.OperationDisqualify:
		return fmt.Sprintf("%s is locked after %s; it can hold no role until: cssc unlock%s", operation.Node, took, node)
	case levels.OperationQualify:
		return fmt.Sprintf("%s is unlocked after %s; it may hold a role again", operation.Node, took)
	case levels.OperationStart:
		return fmt.Sprintf("%s is back in the cluster after %s", operation.Node, took)
	case levels.OperationSwitchover:
		return fmt.Sprintf("%s has handed the mastership over to %s after %s", operation.Node, orDash(string(operation.To)), took)
	case levels.OperationClusterShutdown:
		return "all nodes are shut down after " + took + omittedNodes(operation)
	case levels.OperationRollingReboot:
		return "all nodes were rebooted after " + took + omittedNodes(operation)
	case levels.OperationUnknown:
		return fmt.Sprintf("%s of %s done after %s", operation.Kind, operation.Node, took)
	default:
		return fmt.Sprintf("%s of %s done after %s", operation.Kind, operation.Node, took)
	}
}

// failureHint names the commands that show the cause of a failure.
func (f *follower) failureHint() string {
	if f.remote {
		return "details: cssc status " + f.node + "; on " + f.node + ": cssc history"
	}

	return "details: cssc history; cssc status"
}

// handleUnknownOperation stops tracking an operation that the agent no longer lists.
func (f *follower) handleUnknownOperation() error {
	hint := "see the result with: cssc status; cssc history"
	if f.remote {
		hint = "the local agent was restarted and no longer tracks the operation, which continues: cssc status " + f.node
	}

	return newFailure(exitFailed, fmt.Errorf("%s: the agent no longer knows operation %d", requestText(f.request), f.id), hint)
}

// held stops tracking because the run is held and an operator must decide. The operation continues
// afterwards.
func (f *follower) held(status *levels.Status) error {
	f.progress.printLines()
	run, hints, where := status.Run, diagnose.HeldHints(status.Run.Sequence), ""
	if f.remote {
		where = " on " + f.node + "; run the listed commands on that node"
	}
	if !f.app.asJSON {
		f.app.printf("%s", f.app.runScreen(status))
		hints = nil // the screen shows them
	}
	if err := f.document(levels.ResultRunning, "held at "+run.Sequence.String()+" level "+run.Level.String()); err != nil {
		return err
	}

	return newFailure(exitAttention,
		fmt.Errorf("%s: %s is held at level %s%s; the operation continues when that is resolved",
			requestText(f.request), run.Sequence, run.Level, where), hints...)
}

// handleConnectionLost stops tracking after a lost connection, an expired time limit or a signal.
func (f *follower) handleConnectionLost(ctx context.Context) error {
	switch {
	case f.isShutDown():
		return f.endShutdown()
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("%s: not finished in time: %w", requestText(f.request), context.DeadlineExceeded)
	case ctx.Err() != nil:
		return ctx.Err()
	case f.statusError != nil:
		return f.unknownResult(f.statusError)
	default:
		return f.unknownResult(errNoBus)
	}
}

// unknownResult returns the error for an operation whose end cannot be observed.
func (f *follower) unknownResult(cause error) error {
	where := "before its first step"
	switch {
	case f.remote, f.request.Kind.OfCluster():
		where = "at: " + f.step
	case f.lastStatus != nil && f.lastStatus.Run != nil:
		where = fmt.Sprintf("at %s level %s", f.lastStatus.Run.Sequence, f.lastStatus.Run.Level)
	}

	return newFailure(exitUnreachable,
		fmt.Errorf("%s: connection lost %s, result unknown: %w", requestText(f.request), where, cause),
		"the operation may still be running: cssc status; journalctl -b -u cssc-agent")
}

func (f *follower) print(format string, args ...any) {
	f.progress.printLines(f.app.paint().good("✓") + " " + printable(fmt.Sprintf(format, args...)))
}

func (f *follower) document(outcome levels.OperationResult, text string) error {
	if !f.app.asJSON {
		return nil
	}

	return f.app.printJSONLine(resultDocument{
		Operation: f.id, Kind: f.request.Kind, Node: f.node, Mode: f.request.Mode, Result: outcome, Error: text,
	})
}
