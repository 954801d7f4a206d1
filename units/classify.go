package units

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
)

// startResult is what is known about a unit after its start has finished.
type startResult struct {
	state *state
	// result is the result of the unit's job, such as "done" or "dependency". It is empty if there
	// was no job or its end was not received.
	result string
	// hadJob reports whether systemd created a job for the unit.
	hadJob bool
	// since is the time of the start request.
	since monotonic
	// why explains a failure, for example "exit status 1".
	why string
	// refused reports that a command in ExecCondition= has prevented the start.
	refused bool
}

// classifyStart returns the outcome of a started member. No single value is sufficient, see
// docs/internals/systemd.md.
func classifyStart(e startResult) (levels.Outcome, string) {
	if outcome, reason := classifyLoad(e.state); outcome != levels.OutcomeWaiting {
		return outcome, reason
	}
	if e.refused {
		return levels.OutcomeSkipped, "its ExecCondition= is not met"
	}
	switch e.result {
	case "", "done":
		return classifyState(e)
	case "skipped":
		return levels.OutcomeSkipped, "not needed"
	case "failed":
		return levels.OutcomeFailed, failedText(e)
	case "assert":
		return levels.OutcomeFailed, "an assertion is not met"
	case "dependency":
		return levels.OutcomeFailed, "a unit that it requires did not start"
	case "timeout":
		return levels.OutcomeFailed, "its job timed out (JobTimeoutSec=)"
	case "canceled":
		return levels.OutcomeFailed, "its start job was canceled"
	default:
		return levels.OutcomeFailed, "its job ended with " + e.result
	}
}

// classifyLoad returns the outcome of a unit that cannot be started at all, and OutcomeWaiting for
// any other unit.
func classifyLoad(s *state) (levels.Outcome, string) {
	switch s.loadState {
	case "not-found":
		return levels.OutcomeSkipped, "it has no unit file; install it, or run: " + removeCommand(s.id)
	case "masked":
		return levels.OutcomeSkipped, "masked"
	case "bad-setting", "error":
		return levels.OutcomeFailed, cmp.Or(s.loadError, "its unit file is not valid") + ": see systemd-analyze verify"
	default:
		return levels.OutcomeWaiting, ""
	}
}

func classifyState(e startResult) (levels.Outcome, string) {
	s := e.state
	switch {
	case s.active() && !e.hadJob && s.inactiveExit < e.since:
		return levels.OutcomeAlready, ""
	case s.active():
		return levels.OutcomeDone, ""
	case s.waitsForRestart(), s.activeState == "failed":
		return levels.OutcomeFailed, failedText(e)
	case !s.conditionMet && s.conditionAt >= e.since:
		return levels.OutcomeSkipped, "a condition is not met"
	case !s.assertMet && s.assertAt >= e.since:
		return levels.OutcomeFailed, "an assertion is not met"
	case s.inactiveExit >= e.since || e.result == "done":
		return levels.OutcomeDone, "" // a finished oneshot service
	default:
		return levels.OutcomeFailed, "it was not started: a unit that it requires failed, or its job timed out"
	}
}

func failedText(e startResult) string {
	text := cmp.Or(e.why, "it failed to start")
	if e.state.waitsForRestart() {
		text += "; systemd will restart it"
	}

	return text
}

// classifyStop returns the outcome of a stopped member. An inactive unit counts as stopped, even if
// it failed during the stop; the reason then names the failure.
func classifyStop(s *state, result, why string) (levels.Outcome, string) {
	switch {
	case !s.inactive():
		return levels.OutcomeFailed, "still " + s.activeState + " after its stop job ended with result " + cmp.Or(result, "unknown")
	case s.activeState == "failed":
		return levels.OutcomeDone, why
	default:
		return levels.OutcomeDone, ""
	}
}

// failureReason explains the state of a unit that failed or waits for a restart. It returns "" if
// systemd does not answer.
func (s *session) failureReason(ctx context.Context, name string, state *state) string {
	return resultText(s.typeProperties(ctx, name, "ExecMainCode", "ExecMainStatus", "StatusErrno", "StatusText"), state)
}

// typeProperties returns the property Result of a unit and, if it is a service, the given ones.
// Properties that systemd does not return are missing.
func (s *session) typeProperties(ctx context.Context, name string, ofService ...string) propertyValues {
	iface, ok := unitTypes()[unitType(name)]
	if !ok {
		return nil
	}
	names := []string{iface + ".Result"}
	if iface == "Service" {
		names = append(names, lists.Map(ofService, func(name string) string { return "Service." + name })...)
	}
	properties, _ := s.unitProperties(ctx, name, names...)

	return properties
}

// serviceValue returns one property of a service. It is zero for another unit, and if systemd does not answer.
func serviceValue[T any](ctx context.Context, s *session, unit, name string) T {
	return value[T](s.typeProperties(ctx, unit, name), name)
}

// The codes of waitid(2), as ExecMainCode contains them.
const (
	codeExited = 1
	codeKilled = 2
	codeDumped = 3
)

// ownReason returns what a service has reported about its failure with STATUS= and ERRNO=, see sd_notify(3).
func ownReason(properties propertyValues) string {
	text := value[string](properties, "StatusText")
	if value[int32](properties, "StatusErrno") == 0 || text == "" {
		return ""
	}

	return ": " + plaintext.Excerpt(text, maxOwnReason)
}

// maxOwnReason bounds the text that a service reports, in bytes.
const maxOwnReason = 300

func resultText(properties propertyValues, state *state) string {
	code := value[int32](properties, "ExecMainCode")
	status := value[int32](properties, "ExecMainStatus")
	phase := "start"
	if state.activeEnter >= state.inactiveExit && state.activeEnter > 0 {
		phase = "stop"
		if state.activeExit < state.activeEnter {
			phase = "run"
		}
	}
	switch result := value[string](properties, "Result"); result {
	case "", "success":
		return ""
	case "exit-code":
		if code == codeExited && status != 0 {
			return fmt.Sprintf("exit status %d", status) + ownReason(properties)
		}

		return "one of its commands exited with an error" + ownReason(properties)
	case "signal", "core-dump":
		if code == codeKilled || code == codeDumped {
			return fmt.Sprintf("killed by signal %d", status)
		}

		return "one of its commands was killed"
	case "timeout":
		return phase + " timed out"
	case "watchdog":
		return "watchdog timed out"
	case "oom-kill":
		return "killed: out of memory"
	case "start-limit-hit":
		return "started too often: see StartLimitBurst="
	case "protocol":
		return "it did not report that it is ready (protocol)"
	case "resources":
		return "systemd could not set it up (resources)"
	default:
		return result
	}
}
