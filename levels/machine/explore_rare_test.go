package machine

import (
	"errors"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// rareStates returns a counter for every state that the exploration must reach.
func rareStates() map[string]*int {
	states := map[string]*int{}
	for _, name := range []string{
		"canceled at level last",
		"canceled while held",
		"canceled while members start",
		"response after cancellation",
		"second response",
		"late success resumes a held run",
		"late success of one of two, still held",
		"client disconnected while role targets start",
		"new registration replaces a failure",
		"failed promote followed by demote",
		"aborted demote followed by promote",
		"lease lost while a planned demote is held",
		"lease lost while a planned demote runs",
		"elected again while demoting",
		"hung member stopped",
		"hung member killed",
		"member survived SIGKILL",
		"result of a removed task",
		"retry failed again",
		"role not released",
		"shutdown during another cancellation",
		"shutdown forced while held",
		"aborted init retried",
		"bus lost with an open invocation",
	} {
		states[name] = new(int)
	}
	for _, name := range rareClusterStates() {
		states[name] = new(int)
	}

	return states
}

// stateSummary holds what countStates compares with the state after a move.
type stateSummary struct {
	run           RunState
	runs          bool
	busy          int
	pending       int
	held          bool
	failures      int
	tasks         []levels.TaskID
	shutting      bool
	op            OperationState
	successorWait *SuccessorWait
	backoff       *levels.PromoteBackoff
}

func (e *exploredState) summary() stateSummary {
	s := stateSummary{
		busy: e.machine.busyCount, pending: len(e.machine.byTag),
		shutting: e.machine.state.State == levels.StateShuttingDown,
	}
	if op := e.machine.state.Operation; op != nil {
		s.op, s.successorWait = *op, clone(op.SuccessorWait)
	}
	s.backoff = e.machine.memory.Backoff(e.machine.node())
	if run := e.machine.state.Run; run != nil {
		s.run, s.runs, s.held = *run, true, run.Phase == levels.PhaseHeld
		s.run.Participants = slices.Clone(run.Participants)
		for _, participant := range run.Participants {
			if participant.Outcome == levels.OutcomeFailed {
				s.failures++
			}
		}
		for _, task := range run.Tasks {
			s.tasks = append(s.tasks, task.ID)
		}
	}

	return s
}

// countStates counts the rare states that a move has reached.
func countStates(counts map[string]*int, before stateSummary, next move, result Result, after *exploredState) {
	count := func(name string, seen bool) {
		if number := counts[name]; seen && number != nil {
			*number++
		}
	}
	run := after.machine.state.Run
	cancelling := run != nil && run.Phase == levels.PhaseCancelling
	canceled := slices.ContainsFunc(result.Actions, func(a Action) bool {
		finished, ok := a.(ReportSequenceFinished)

		return ok && finished.Record.Outcome == outcomeCanceled
	}) || cancelling && before.run.Phase != levels.PhaseCancelling
	has := func(match func(Action) bool) bool { return slices.ContainsFunc(result.Actions, match) }
	done, isDone := next.event.(CallbackDone)
	role, isRole := next.event.(RoleChanged)
	_, vanished := next.event.(ClientVanished)
	_, ticked := next.event.(Ticked)

	count("canceled at level last", canceled && before.runs && before.run.atLast())
	count("canceled while held", canceled && before.held)
	count("canceled while members start", canceled && len(before.tasks) > 0)
	count("response after cancellation", isDone && errors.Is(result.Err, levels.ErrNoSuchInvocation) && (cancelling || before.run.Phase == levels.PhaseCancelling))
	count("second response", isDone && errors.Is(result.Err, levels.ErrNoSuchInvocation))
	count("late success resumes a held run", isDone && done.OK && before.held && (run == nil || run.Phase != levels.PhaseHeld))
	count("late success of one of two, still held", isDone && done.OK && result.Err == nil && before.held && before.failures > 1)
	count("client disconnected while role targets start", vanished && slices.ContainsFunc(before.run.Participants, func(p ParticipantState) bool {
		return p.Busy && p.Target.Group == "master"
	}))
	if registered, ok := next.event.(Registered); ok {
		count("new registration replaces a failure", slices.ContainsFunc(before.run.Participants, func(p ParticipantState) bool {
			return p.Name == registered.Registration.Component && p.Outcome == levels.OutcomeFailed
		}) && has(func(a Action) bool { _, ok := a.(Invoke); return ok }))
	}
	started := func(sequence levels.Sequence, cause string) bool {
		return has(func(a Action) bool {
			s, ok := a.(ReportSequenceStarted)

			return ok && s.Sequence == sequence && strings.Contains(s.Cause, cause)
		})
	}
	count("failed promote followed by demote", started(levels.Demote, "promote failed"))
	count("aborted demote followed by promote", started(levels.Promote, "master again"))
	count("lease lost while a planned demote is held", isRole && role.Lost && before.held && before.run.Sequence == levels.Demote && before.run.OperationID != 0)
	count("lease lost while a planned demote runs", isRole && role.Lost && before.busy > 0 && before.run.Sequence == levels.Demote && before.run.OperationID != 0)
	count("elected again while demoting", isRole && role.Role == levels.RoleMaster && before.run.Sequence == levels.Demote)
	count("hung member stopped", ticked && has(func(a Action) bool { s, ok := a.(StopUnits); return ok && len(s.Units) > 0 && !s.Kill }))
	count("hung member killed", ticked && has(func(a Action) bool { s, ok := a.(StopUnits); return ok && s.Kill }))
	count("member survived SIGKILL", ticked && has(func(a Action) bool {
		d, ok := a.(ReportDropped)

		return ok && strings.Contains(d.Reason, "forced stop")
	}))
	count("result of a removed task", next.done != 0 && before.runs && !slices.Contains(before.tasks, next.done))
	count("retry failed again", after.spent["retry"] > 0 && run != nil && run.Phase == levels.PhaseHeld && !before.held)
	count("role not released", next.name == "refused")
	count("shutdown during another cancellation", next.name == "shutdown" && before.run.Phase == levels.PhaseCancelling && !before.shutting)
	count("shutdown forced while held", next.name == "force" && before.held && result.Err == nil)
	count("aborted init retried", next.name == "retry" && !before.runs && result.Err == nil && run != nil)
	count("bus lost with an open invocation", next.name == "buslost" && before.pending > 0)
}
