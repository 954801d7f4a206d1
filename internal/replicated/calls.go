package replicated

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// promoteLevel lies after an address of level 1, which thus moves while the service is promoted.
	promoteLevel levels.Level = 2
	// callbackTimeout limits neither a recovery nor a shutdown. The adapter must notice a hang.
	callbackTimeout = 24 * time.Hour
	// publishDelay separates the reads of a status that does not yet show the run of an invocation.
	publishDelay = 2 * time.Millisecond
)

// Call is a request of the agent to the adapter.
type Call uint8

// The calls.
const (
	// CallPromote allows this node to run the primary in the term of the invocation.
	CallPromote Call = iota + 1
	// CallPrepare begins a demote, while the primary still serves.
	CallPrepare
	// CallDemote asks to stop the primary.
	CallDemote
)

// Register waits for the agent. A spare takes part in no run, but needs a registration to report its health.
func (a *Agent) Register(ctx context.Context, isSpare bool) error {
	err := a.client.Register(ctx, dbusapi.Registration{Component: a.service.Component, Sequence: levels.MasterChange},
		func(_ context.Context, invocation dbusapi.Invocation) { a.Done(ctx, invocation, "") })
	if err != nil || isSpare {
		return err
	}
	tops, err := a.topLevels(ctx)
	if err != nil {
		return err
	}
	// The primary stops at the mirror level of its promotion: after its applications, and before its address.
	stopLevel := levels.Last
	if top := tops[levels.Demote]; top >= promoteLevel && top == tops[levels.Promote] {
		stopLevel = top + 1 - promoteLevel
	}

	return a.register(ctx, []callback{
		{CallDemote, levels.Demote, stopLevel},
		{CallPrepare, levels.Demote, 0},
		{CallPromote, levels.Promote, min(promoteLevel, tops[levels.Promote])},
		{CallPromote, levels.Init, min(promoteLevel, tops[levels.Init])},
	})
}

// RegisterStorage is Register for an adapter below all units. It gets CallPromote before those of level 0 start, and CallDemote before they
// stop.
func (a *Agent) RegisterStorage(ctx context.Context) error {
	// The first registration waits for the agent.
	if err := a.register(ctx, []callback{{CallPromote, levels.Promote, 0}}); err != nil {
		return err
	}
	tops, err := a.topLevels(ctx)
	if err != nil {
		return err
	}
	stopLevel := levels.Last
	if top := max(tops[levels.Init], tops[levels.Promote]); tops[levels.Demote] > top {
		stopLevel = top + 1
	}

	return a.register(ctx, []callback{{CallDemote, levels.Demote, stopLevel}, {CallPromote, levels.Init, 0}})
}

func (a *Agent) topLevels(ctx context.Context) (map[levels.Sequence]levels.Level, error) {
	tops := map[levels.Sequence]levels.Level{}
	for _, sequence := range []levels.Sequence{levels.Init, levels.Promote, levels.Demote} {
		value, err := a.client.Config(ctx, "levels."+sequence.String())
		if err != nil {
			return nil, err
		}
		top, _ := value.(int32)
		tops[sequence] = levels.Level(top)
	}

	return tops, nil
}

type callback struct {
	call     Call
	sequence levels.Sequence
	level    levels.Level
}

func (a *Agent) register(ctx context.Context, callbacks []callback) error {
	for _, r := range callbacks {
		registration := dbusapi.Registration{
			Component: a.service.Component, Sequence: r.sequence, Level: r.level, Timeout: callbackTimeout,
			NoCatchUp: true, // an adapter that restarts reads its role from the status
		}
		err := a.client.Register(ctx, registration, func(_ context.Context, invocation dbusapi.Invocation) { a.handle(ctx, r.call, invocation) })
		if err != nil {
			return fmt.Errorf("register for %v level %v: %w", r.sequence, r.level, err)
		}
	}

	return nil
}

// handle passes on a call after a status that is at least as new. The agent invokes callbacks before it publishes its status.
func (a *Agent) handle(ctx context.Context, call Call, invocation dbusapi.Invocation) {
	if call == CallPromote && invocation.Info.Role != levels.RoleMaster {
		a.Done(ctx, invocation, "")

		return
	}
	for end := time.Now().Add(refreshInterval); time.Now().Before(end) && ctx.Err() == nil; <-time.After(publishDelay) {
		if status := a.refresh(ctx); status != nil && status.Run != nil && status.Run.Sequence == invocation.Sequence {
			break
		}
	}
	a.service.OnCall(call, invocation)
}

// Done answers an invocation. A failed init would wait for an operator; the report of the health makes the master hand over.
func (a *Agent) Done(ctx context.Context, invocation dbusapi.Invocation, failure string) {
	var result error
	if failure != "" && invocation.Sequence != levels.Init {
		result = errors.New(a.service.Group.Advise(failure))
	}
	a.answer(ctx, invocation, result)
}

// Fail answers an invocation with a failure, which holds an init until [Agent.Continue]. It is for an adapter whose units would not fail,
// but wait.
func (a *Agent) Fail(ctx context.Context, invocation dbusapi.Invocation, failure string) {
	a.answer(ctx, invocation, errors.New(a.service.Group.Advise(failure)))
}

func (a *Agent) answer(ctx context.Context, invocation dbusapi.Invocation, result error) {
	if err := a.client.Done(ctx, invocation.Tag, result); err != nil && ctx.Err() == nil && !errors.Is(err, levels.ErrNoSuchInvocation) {
		a.log.WarnContext(ctx, "cannot answer the agent", "error", err)
	}
}
