package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// firstVerdictDelay is the delay before the second read of a status. It grows to cli.PollInterval.
	firstVerdictDelay = 10 * time.Millisecond
	// verdictNoticeDelay is how long a command waits before it says for what.
	verdictNoticeDelay = time.Second
)

// verdictWait waits until the services that a command has started on a node can be used, or have failed.
type verdictWait struct {
	progress *progress
	agent    operationPort
	judge    func(*levels.Status) diagnose.Verdict
	// done says what the command has achieved, and begins each error. failedCode is the exit status after a failure.
	done       string
	failedCode int
	hints      []string
}

func (w verdictWait) run(ctx context.Context, node levels.NodeID) error {
	explain := "details: cssc explain " + string(node)
	began, answeredAt, printed := time.Now(), time.Now(), ""
	verdict := diagnose.Verdict{Pending: "the status of " + string(node)}
	ctx = w.progress.app.unlessLive(ctx)
	wait := cli.BeginWait(ctx, verdict.Pending)
	defer wait.End()
	for delay := firstVerdictDelay; ; delay = min(delay*3/2, cli.PollInterval) {
		status, err := w.agent.NodeStatus(ctx, string(node))
		if err == nil {
			verdict, answeredAt = w.judge(status), time.Now()
			wait.Set(verdict.Pending)
		}
		switch {
		case verdict.Failure != "":
			return cli.Fail(w.failedCode, fmt.Errorf("%s, but %s", w.done, verdict.Failure),
				slices.Concat(verdict.Hints, w.hints, []string{explain})...)
		case verdict.Pending == "":
			return nil
		case err != nil && time.Since(answeredAt) > agentTimeout:
			return cli.Fail(cli.Unreachable, fmt.Errorf("%s, but it is not known whether the services work: %w", w.done, err), explain)
		case verdict.Pending != printed && time.Since(began) >= verdictNoticeDelay:
			printed = verdict.Pending
			w.progress.printLines("  waiting for " + printable(printed))
		}
		if cli.Sleep(ctx, delay) {
			continue
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return cli.Fail(cli.Timeout, fmt.Errorf("%s, but the time ran out while waiting for %s", w.done, verdict.Pending), explain)
		}

		return ctx.Err()
	}
}

// finish reports an ended operation. One that has moved the master role lasts until the new master has a verdict.
func (f *follower) finish(ctx context.Context, operation levels.OperationView) error {
	wait := verdictWait{progress: &f.progress, agent: f.agent, judge: diagnose.MasterVerdict, failedCode: cli.Failed}
	var successor levels.NodeID
	switch master := f.lastStatus.Master; {
	case operation.Result != levels.ResultDone:
	case operation.Kind == levels.OperationSwitchover:
		successor = cmp.Or(operation.To, master)
	case operation.Kind == levels.OperationDisqualify && operation.Node == f.masterBefore:
		successor, wait.failedCode = master, cli.Attention // the lock holds
	}
	if successor == "" || successor == operation.Node {
		return f.ended(operation)
	}
	began := f.app.now()
	wait.done = fmt.Sprintf("%s: %s has taken over", requestText(f.request), successor)
	if err := wait.run(ctx, successor); err != nil {
		result := levels.ResultRunning
		if code, _ := cli.Classify(err); code == wait.failedCode && ctx.Err() == nil {
			result = levels.ResultFailed
		}

		return cmp.Or(f.document(result, err.Error()), err)
	}
	operation.Ended = operation.Ended.Add(f.app.now().Sub(began))

	return f.ended(operation)
}

// awaitSubjects waits for the verdict on the subjects of a change, on each node that has it. A failure is entered in the rollout.
func (f *rolloutFollower) awaitSubjects(ctx context.Context, last rollout, done string) error {
	switch {
	case len(f.subjects) == 0:
		return nil
	case last.status.Master == "":
		return cli.Fail(cli.Attention, fmt.Errorf("%s, but there is no master, so clients are not served", done), "details: cssc explain")
	}

	return f.withAgent(ctx, operationTimeout, func(ctx context.Context, agent *connection) error {
		wait := verdictWait{progress: &progress{app: f.app}, agent: agent, done: done, failedCode: cli.Attention}
		if !f.isUnchanged {
			wait.hints = []string{rollbackHint}
		}
		for i := range last.nodes {
			node := &last.nodes[i]
			if node.State != levels.RolloutActive {
				continue
			}
			wait.judge = func(status *levels.Status) diagnose.Verdict {
				verdict := diagnose.ServiceVerdict(status, func(subject string) bool { return slices.Contains(f.subjects, subject) })
				if node.Node == last.status.Master && status.Role != levels.RoleMaster && len(status.Faults) > 0 {
					verdict = diagnose.MasterVerdict(status)
				}
				if verdict.Failure != "" {
					node.State, node.Detail = levels.RolloutFailed, verdict.Failure
				}

				return verdict
			}
			if err := wait.run(ctx, node.Node); err != nil {
				return err
			}
		}

		return nil
	})
}
