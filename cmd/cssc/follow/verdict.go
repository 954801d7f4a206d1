package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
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
	began := time.Now()
	answeredAt := time.Now()
	printed := ""
	verdict := diagnose.Verdict{Pending: "the status of " + string(node)}
	ctx = w.Progress.App.UnlessLive(ctx)
	err := cli.Poll(ctx, verdict.Pending, 0, func(wait *cli.Wait) (bool, error) {
		status, err := w.Agent.NodeStatus(ctx, string(node))
		if err == nil {
			verdict = w.Judge(status)
			answeredAt = time.Now()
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
	if master := f.lastStatus.Master; operation.Kind == levels.OperationSwitchover {
		successor = cmp.Or(operation.To, master)
	} else {
		wait.FailedCode = cli.Attention // the lock holds
		if operation.Node == f.masterBefore {
			successor = master
		}
	}
	if (successor == "" || successor == operation.Node) && len(f.groupsBefore) == 0 || operation.Result != levels.ResultDone {
		return f.ended(operation)
	}
	began := f.app.Now()
	if err := cmp.Or(f.awaitSuccessor(ctx, wait, operation.Node, successor), f.awaitGroups(ctx, wait, operation.Node)); err != nil {
		result := levels.ResultRunning
		if code, _ := cli.Classify(err); code == wait.FailedCode && ctx.Err() == nil {
			result = levels.ResultFailed
		}

		return cmp.Or(f.document(result, "", err.Error()), err)
	}
	operation.Ended = operation.Ended.Add(f.app.Now().Sub(began))

	return f.ended(operation)
}

func (f *follower) awaitSuccessor(ctx context.Context, wait Verdict, former, successor levels.NodeID) error {
	if successor == "" || successor == former {
		return nil
	}
	wait.Done = fmt.Sprintf("%s: %s has taken over", RequestText(f.request), successor)

	return wait.Run(ctx, successor)
}

// awaitGroups waits for the verdict in each group whose master has been locked.
func (f *follower) awaitGroups(ctx context.Context, wait Verdict, locked levels.NodeID) error {
	for _, group := range lists.Filter(f.groupsBefore, func(group levels.GroupView) bool { return group.Master == locked }) {
		own := f.app.InGroup(group.Name)
		if err := own.WithAgent(ctx, 0, func(ctx context.Context, agent *cli.Agent) error {
			waiting, cancel := context.WithTimeout(ctx, cli.CallTimeout)
			defer cancel()
			var successor levels.NodeID
			wait.Agent = agent
			if cli.PollStatus(waiting, "a master of group "+group.Name, agent.Status, func(now *levels.Status) bool {
				successor = now.Master

				return f.request.Force || successor != "" && successor != locked
			}) != nil {
				return cli.Fail(cli.Attention, fmt.Errorf("%s is locked, but no other node has taken over", locked), "details: cssc explain")
			}

			return f.awaitSuccessor(ctx, wait, locked, successor)
		}); err != nil {
			return own.GroupError(err)
		}
	}

	return nil
}
