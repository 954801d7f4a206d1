package agent

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// lastResort makes this node the master of each group in which no other master answers. A refusal comes before any change.
func (a *Agent) lastResort(ctx context.Context, request levels.FailoverRequest) error {
	status := a.cluster.Status()
	inquirer := a.cluster.loop.features.inquiring
	if status == nil || !a.loop.Config().Levels.Eligible {
		return fmt.Errorf("%w: this node is not eligible, or its agent has just started; run the command on another one", levels.ErrRefused)
	}
	if !request.Force {
		if err := inquirer.RequireNoRejecter(ctx); err != nil {
			return err
		}
	}

	return a.repairGroups(ctx, nil, func(group *Agent) error {
		if err := group.loop.features.fencing.RequireNoOtherMaster(ctx); err != nil {
			return err
		}
		heir := levels.FailoverRequest{Fenced: status.TakenOverBy, Reason: request.Reason, By: request.By}
		if _, err := inquirer.ConfirmFormerOff(ctx, heir); err != nil {
			return err
		}
		l := group.loop
		if err := l.Tasks.Do(ctx, func() { l.Election.LogRequest("last resort ("+request.Reason+")", request.By, nil) }); err != nil {
			return err
		}

		return group.takeRole(ctx, request)
	})
}

// takeRole repeats its steps, because each can uncover the next obstacle: a fetched state has a lock, and an elected node awaits a holder.
// The time covers an unlock without a majority, a fetch that fails, and a lease each for the probes, the election and the delay after it.
func (a *Agent) takeRole(ctx context.Context, request levels.FailoverRequest) error {
	fencing := a.loop.features.fencing
	hasFounded := false
	for end := time.Now().Add(2*peer.ResponseTimeout + 3*a.loop.Config().Mastership.Lease); ; {
		unready := a.standAgain(ctx, request)
		err := fencing.TryLastResort(ctx, &hasFounded)
		if err == nil {
			return nil
		}
		if time.Now().After(end) || !async.Sleep(ctx, register.RetryInterval) {
			return fmt.Errorf(advice.LastResortFailed, cmp.Or(unready, err).Error())
		}
	}
}

// standAgain ends a shutdown, a lock or a back-off of this node.
func (a *Agent) standAgain(ctx context.Context, request levels.FailoverRequest) (err error) {
	operation := machine.OperationRequested{Kind: levels.OperationQualify, By: request.By, Reason: request.Reason}
	switch whole, own := a.cluster.Status(), a.Status(); {
	case whole.State == levels.StateDown:
		operation.Kind = levels.OperationStart
		_, _, err = a.cluster.Operation(ctx, operation)
	case !whole.Qualified:
		_, _, err = a.cluster.Operation(ctx, operation)
	case own != nil && own.Barred != nil:
		_, _, err = a.Operation(ctx, operation)
	}

	return err
}
