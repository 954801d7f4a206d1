package main

import (
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// stepsOf returns the steps of an operation: two levels of shut with a failure that does not stop it, or one
// level of a role change.
func (f *fakeAgent) stepsOf(operation levels.OperationView) []step {
	if operation.Kind.OfCluster() {
		return f.clusterSteps(operation)
	}
	if operation.Node != f.status.Node && operation.Kind != levels.OperationSwitchover {
		return f.remoteSteps(operation)
	}
	switch operation.Kind {
	case levels.OperationShutdown:
		return f.shutSteps(operation)
	case levels.OperationDisqualify:
		return f.heldSteps()
	case levels.OperationSwitchover:
		return f.waitSteps(operation)
	default:
		return []step{finish(operation, levels.ResultDone, "")}
	}
}

func (f *fakeAgent) shutSteps(operation levels.OperationView) []step {
	const run = levels.RunNumber(9)
	third := levels.Position{Sequence: levels.Shut, Level: 3}
	last := levels.Position{Sequence: levels.Shut, Level: levels.Last}
	failed := levels.Participant{
		Kind: levels.KindCallback, Name: "naming", Position: third, Outcome: levels.OutcomePassed,
		Reason: "not now", Started: clitest.InstantBefore(2 * time.Second), Ended: clitest.InstantBefore(time.Second),
	}
	steps := []step{
		{change: func(status *levels.Status) {
			status.State = levels.StateShuttingDown
			status.Run = shutRun(third,
				levels.Participant{Kind: levels.KindCallback, Name: "naming", Position: third, Outcome: levels.OutcomeRunning, Started: clitest.InstantBefore(0)},
				levels.Participant{Kind: levels.KindMember, Name: "db.service", Position: third, Outcome: levels.OutcomeRunning, Started: clitest.InstantBefore(0)})
		}, notices: []machine.Action{machine.ReportSequenceStarted{Run: run, Sequence: levels.Shut, Term: 4, Cause: "operation"}}},
		{change: func(status *levels.Status) {
			status.Run.Participants[0] = failed
			status.Run.Participants[1].Outcome = levels.OutcomeDone
		}, notices: []machine.Action{machine.ReportFailed{Run: run, Participant: failed, Policy: levels.PolicyContinue}}},
		{change: func(status *levels.Status) {
			status.Run = shutRun(last, levels.Participant{
				Kind: levels.KindMember, Name: "naming.service", Position: last, Outcome: levels.OutcomeRunning, Started: clitest.InstantBefore(0),
			})
		}, notices: []machine.Action{machine.ReportLevelReached{Run: run, Position: third}}},
		{change: func(status *levels.Status) { status.Run, status.State = nil, levels.StateLeaving }, notices: []machine.Action{
			machine.ReportLevelReached{Run: run, Position: last},
			machine.ReportSequenceFinished{Record: levels.RunRecord{
				Run: run, Sequence: levels.Shut, Term: 4, Cause: "operation", Outcome: "completed",
				Started: clitest.InstantBefore(3 * time.Second), Ended: clitest.InstantBefore(0),
			}},
		}},
	}
	if operation.Mode == levels.ModeNoboot {
		operation.Failures = f.shutFailures
		end := finish(operation, levels.ResultDone, "")
		change := end.change
		end.change = func(status *levels.Status) {
			change(status)
			status.State, status.Nodes[0].State, status.Ready = levels.StateDown, levels.StateDown, false
			status.Nodes[0].Why = "not in the cluster; to rejoin: cssc start"
		}

		return append(steps, end)
	}

	return append(steps, step{change: func(*levels.Status) {}, end: f.vanish})
}

// remoteSteps is an operation on another node. An unlock fails because the node is lost.
func (f *fakeAgent) remoteSteps(operation levels.OperationView) []step {
	at := func(text string) step {
		return step{change: func(status *levels.Status) { status.Operations[len(status.Operations)-1].Step = text }}
	}
	if operation.Kind == levels.OperationQualify {
		return []step{at("qualify level 0"), finish(operation, levels.ResultFailed,
			"n3 was lost while it did this: qualify level 0; what it did so far stays; request to n3: not reached")}
	}

	return []step{at("demote level 0"), at("disqualify level last"), finish(operation, levels.ResultDone, "")}
}

// clusterSteps is an operation on every node, this one last. A rolling reboot with the reason "trouble" stops
// at the second node.
func (f *fakeAgent) clusterSteps(operation levels.OperationView) []step {
	at := func(text string) step {
		return step{change: func(status *levels.Status) { status.Operations[len(status.Operations)-1].Step = text }}
	}
	steps := []step{at("n3: shutting-down, 0 of 3 done"), at("n2: asked to stop, 1 of 3 done")}
	if operation.Reason == "trouble" {
		return append(steps, finish(operation, levels.ResultFailed,
			"n2 did not return within 20m0s; it is away; done: n3; not begun: n1"))
	}
	if operation.Mode == levels.ModeNoboot {
		operation.Error = "without n2 (was lost before it left in order)"

		return append(steps, finish(operation, levels.ResultDone, operation.Error))
	}
	down := at("n1: shutting-down, 2 of 3 done")
	last := down.change
	down.change = func(status *levels.Status) {
		last(status)
		status.State = levels.StateShuttingDown
	}

	return append(steps, down, step{change: func(*levels.Status) {}, end: f.vanish})
}

// waitSteps is a switchover that waits for the new master, and has no levels.
func (f *fakeAgent) waitSteps(operation levels.OperationView) []step {
	waits := func(text string) step {
		return step{change: func(status *levels.Status) {
			last := &status.Operations[len(status.Operations)-1]
			last.Step, last.Waiting = text, true
		}}
	}

	return []step{
		waits("waiting for n2 to take over"), waits("waiting for n2 to finish promote, now at level 1"),
		{change: func(status *levels.Status) {
			if f.known("n2") != nil {
				status.Nodes = append(status.Nodes, levels.NodeView{Node: "n2", Alive: true, InStep: true, Role: levels.RoleMaster})
			}
		}},
		finish(operation, levels.ResultDone, ""),
	}
}

// heldSteps is a disqualify that needs an operator to finish.
func (f *fakeAgent) heldSteps() []step {
	position := levels.Position{Sequence: levels.Demote, Level: 0}

	return []step{{change: func(status *levels.Status) {
		status.Run = shutRun(position, levels.Participant{
			Kind: levels.KindCallback, Name: "naming", Position: position, Outcome: levels.OutcomeFailed, Reason: "busy",
			Started: clitest.InstantBefore(time.Second), Ended: clitest.InstantBefore(0),
		})
		status.Run.Phase, status.Run.Reason = levels.PhaseHeld, "naming failed: busy"
		status.Operations[len(status.Operations)-1].Step = "demote level 0"
	}}}
}

func shutRun(position levels.Position, participants ...levels.Participant) *levels.RunView {
	return &levels.RunView{
		Run: 9, Sequence: position.Sequence, Level: position.Level, Top: 10, Phase: levels.PhaseRunning,
		Cause: "operation", Term: 4, Started: clitest.InstantBefore(0), Participants: participants,
	}
}

func finish(operation levels.OperationView, result levels.OperationResult, text string) step {
	operation.Result, operation.Error, operation.Ended, operation.Step = result, text, cli.New().Boot(), "ended"

	return step{change: func(status *levels.Status) {
		for i := range status.Operations {
			if status.Operations[i].ID == operation.ID {
				status.Operations[i] = operation
			}
		}
	}, notices: []machine.Action{machine.ReportOperationFinished{Operation: operation}}}
}
