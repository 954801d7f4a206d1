package follow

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

// verdictNoticeDelay is how long a command waits before it says for what.
const verdictNoticeDelay = time.Second

// Verdict waits until the services that a command has started on a node can be used, or have failed.
type Verdict struct {
	Progress *cli.Progress
	Agent    Port
	Judge    func(*levels.Status) diagnose.Verdict
	// Done says what the command has achieved, and begins each error. FailedCode is the exit status after a failure.
	Done       string
	FailedCode int
	Hints      []string
}

// Run waits for the verdict on one node, and returns nil if it is good.
func (w Verdict) Run(ctx context.Context, node levels.NodeID) error {
	explain := "details: cssc explain " + string(node)
	began, answeredAt, printed := time.Now(), time.Now(), ""
	verdict := diagnose.Verdict{Pending: "the status of " + string(node)}
	ctx = w.Progress.App.UnlessLive(ctx)
	err := cli.Poll(ctx, verdict.Pending, 0, func(wait *cli.Wait) (bool, error) {
		status, err := w.Agent.NodeStatus(ctx, string(node))
		if err == nil {
			verdict, answeredAt = w.Judge(status), time.Now()
			wait.Set(verdict.Pending)
		}
		switch {
		case verdict.Failure != "":
			return true, cli.Fail(w.FailedCode, fmt.Errorf("%s, but %s", w.Done, verdict.Failure),
				slices.Concat(verdict.Hints, w.Hints, []string{explain})...)
		case err != nil && time.Since(answeredAt) > agentTimeout:
			return true, cli.Fail(cli.Unreachable, fmt.Errorf("%s, but it is not known whether the services work: %w", w.Done, err), explain)
		case verdict.Pending != "" && verdict.Pending != printed && time.Since(began) >= verdictNoticeDelay:
			printed = verdict.Pending
			w.Progress.PrintLines("  waiting for " + cli.Printable(printed))
		}

		return verdict.Pending == "", nil
	})
	if !cli.HasStatus(err) && errors.Is(err, context.DeadlineExceeded) {
		return cli.Fail(cli.Timeout, fmt.Errorf("%s, but the time ran out while waiting for %s", w.Done, verdict.Pending), explain)
	}

	return err
}

// finish reports an ended operation. One that has moved the master role lasts until the new master has a verdict.
func (f *follower) finish(ctx context.Context, operation levels.OperationView) error {
	wait := Verdict{Progress: &f.progress, Agent: f.agent, Judge: diagnose.MasterVerdict, FailedCode: cli.Failed}
	var successor levels.NodeID
	switch master := f.lastStatus.Master; {
	case operation.Result != levels.ResultDone:
	case operation.Kind == levels.OperationSwitchover:
		successor = cmp.Or(operation.To, master)
	case operation.Kind == levels.OperationDisqualify && operation.Node == f.masterBefore:
		successor, wait.FailedCode = master, cli.Attention // the lock holds
	}
	if successor == "" || successor == operation.Node {
		return f.ended(operation)
	}
	began := f.app.Now()
	wait.Done = fmt.Sprintf("%s: %s has taken over", RequestText(f.request), successor)
	if err := wait.Run(ctx, successor); err != nil {
		result := levels.ResultRunning
		if code, _ := cli.Classify(err); code == wait.FailedCode && ctx.Err() == nil {
			result = levels.ResultFailed
		}

		return cmp.Or(f.document(result, err.Error()), err)
	}
	operation.Ended = operation.Ended.Add(f.app.Now().Sub(began))

	return f.ended(operation)
}
