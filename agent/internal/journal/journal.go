// Package journal declares the messages of the agent and writes them.
package journal

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// IDKey is the attribute for the journal field MESSAGE_ID.
const IDKey = "message_id"

// Writer writes messages to a handler. It is safe for concurrent use.
type Writer struct {
	Handler slog.Handler
	// Notes can be nil.
	Notes *Notes
}

// Log writes one message; fields are pairs of key and value as slog takes them.
func (w Writer) Log(message Message, fields ...any) {
	ctx := context.Background()
	if !w.Handler.Enabled(ctx, message.level) {
		return
	}
	record := slog.NewRecord(time.Now(), message.level, message.text, 0)
	record.AddAttrs(slog.String(IDKey, message.ID))
	record.Add(fields...)
	_ = w.Handler.Handle(ctx, record) // a failed write to the journal cannot be reported
}

// LogNotice logs an action of the levels that reports something.
func (w Writer) LogNotice(action machine.Action) {
	switch a := action.(type) {
	case machine.ReportStateChanged:
		w.Log(StateChanged, "state", a.State, "role", a.Role, "old_state", a.OldState, "old_role", a.OldRole)
	case machine.ReportSequenceStarted:
		w.Log(SequenceStarted, "run", a.Run, "sequence", a.Sequence, "term", a.Term, "cause", a.Cause)
	case machine.ReportLevelReached:
		w.Log(LevelReached, "run", a.Run, "sequence", a.Position.Sequence, "level", a.Position.Level)
	case machine.ReportSequenceFinished:
		r := a.Record
		w.Log(choose(r.Outcome == "completed", SequenceCompleted, SequenceEnded), "run", r.Run, "sequence", r.Sequence, "term", r.Term,
			"outcome", r.Outcome, "reason", r.Reason, "duration", r.Ended.Sub(r.Started).Round(time.Millisecond))
	case machine.ReportFailed:
		w.logFailure(a)
	case machine.ReportHeld:
		w.Log(SequenceHeld, "run", a.Run, "sequence", a.Position.Sequence, "level", a.Position.Level, "reason", a.Reason)
	case machine.ReportWaiting:
		w.Log(SequenceWaiting, "run", a.Run, "sequence", a.Position.Sequence, "level", a.Position.Level, "reason", a.Reason)
	case machine.ReportMasterReady:
		w.Log(MasterReady, "node", a.Node, "term", a.Term)
	case machine.ReportQualified:
		w.Log(choose(a.Qualified, NodeQualified, NodeDisqualified), "node", a.Node)
	case machine.ReportOperationStarted:
		w.Log(OperationStarted, operationFields(a.Operation)...)
	case machine.ReportOperationFinished:
		w.Log(choose(a.Operation.Result == levels.ResultDone, OperationFinished, OperationFailed), operationFields(a.Operation)...)
	case machine.ReportNoSuccessor:
		w.Log(NoSuccessor, "operation", a.Operation.ID, "kind", a.Operation.Kind, "by", a.Operation.By, "reason", a.Reason)
	case machine.ReportRestart:
		w.Log(UnitRestarted, "unit", a.Unit, "attempt", a.Attempt, "reason", a.Reason)
	case machine.ReportMissed:
		c := a.Callback
		w.Log(CallbackMissed, "component", c.Component, "sequence", c.Position.Sequence, "level", c.Position.Level,
			"unit", c.Unit, "reason", c.Reason)
	case machine.ReportTargetLost:
		w.Log(TargetLost, "target", a.Target)
	}
}

func choose(isGood bool, good, bad Message) Message {
	if isGood {
		return good
	}

	return bad
}

func (w Writer) logFailure(a machine.ReportFailed) {
	switch p, isAfterStart := a.Participant, a.Run == 0 && a.Policy == levels.PolicyInherit; {
	case isAfterStart && p.Kind == levels.KindCallback:
		w.Log(ComponentUnhealthy, "component", p.Name, "reason", p.Reason)
	case isAfterStart:
		w.Log(MemberFailed, "unit", p.Name, "target", p.Target, "reason", p.Reason)
	default:
		message := ComponentFailed
		if a.Policy == levels.PolicyContinue {
			message.level = warn
		}
		w.Log(message, "run", a.Run, "component", p.Name, "kind", p.Kind,
			"sequence", p.Position.Sequence, "level", p.Position.Level, "policy", a.Policy, "reason", p.Reason)
	}
}

// LogProblems writes each problem to the journal when it appears and when it is solved.
func (w Writer) LogProblems(before, next *levels.Status) {
	old := cmp.Or(before, &levels.Status{}).Problems
	for _, problem := range next.Problems {
		if !slices.Contains(old, problem) {
			w.Log(Problem, "problem", problem)
		}
	}
	for _, problem := range old {
		if !slices.Contains(next.Problems, problem) {
			w.Log(ProblemSolved, "problem", problem)
		}
	}
}

// LogDecisions writes each decision of the recovery to the journal when its rule changes. Each restart has its own message, so those of
// a unit that keeps failing need no second one.
func (w Writer) LogDecisions(before, next *levels.Status, now levels.Instant) {
	explainer := diagnose.Explainer{Now: now, Duration: func(d time.Duration) string { return d.Round(time.Second / 10).String() }}
	for _, d := range levels.ChangedDecisions(cmp.Or(before, &levels.Status{}).Decisions, next.Decisions) {
		if isRepeated := d.Attempt > 2 && d.Action == levels.RecoveryRestart && !d.IsWithheld; !d.IsInProgress() && !isRepeated {
			w.Log(RecoveryDecided, "decision", explainer.Decision(next, d).Text, "rule", d.Rule, "unit", d.Unit, "advice", d.Advice)
		}
	}
}

func operationFields(operation levels.OperationView) []any {
	fields := []any{
		"operation", operation.ID, "kind", operation.Kind, "node", operation.Node, "by", operation.By,
		"reason", operation.Reason, "result", operation.Result, "error", operation.Error,
	}
	if operation.Mode != levels.ModeNone {
		fields = append(fields, "mode", operation.Mode)
	}

	return fields
}
