// Package tasks runs the slow work of the event loop in goroutines, and returns the results to the loop.
package tasks

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// resultsSize is the capacity for the results of tasks, so that those of one level need not wait.
const resultsSize = 256

// Result applies the outcome of a task. The loop calls it between two batches. A task without an outcome returns nil.
type Result func()

// Runner starts tasks. The loop owns it; other goroutines may use Context, Send, Enter and Do.
type Runner struct {
	context  context.Context //nolint:containedctx // bounds every task
	stop     context.CancelCauseFunc
	problems *problems.Registry
	group    sync.WaitGroup
	results  chan Result
	// entries is unbuffered, so that a caller can stop waiting.
	entries chan func()
	// calls are the names of the calls in progress.
	calls map[string]bool
}

// Call identifies a task whose only outcome is an error. That error is a problem until the same call succeeds.
type Call struct {
	// Name is also the topic of the problem.
	Name string
	// Kind is levels.ProblemTaskFailed if empty.
	Kind    levels.ProblemKind
	Timeout time.Duration
	// Then runs in the loop after the call has ended. It can be nil.
	Then func(error)
}

// New returns a runner whose tasks end with Stop.
func New(registry *problems.Registry) *Runner {
	ctx, stop := context.WithCancelCause(context.Background())

	return &Runner{
		context: ctx, stop: stop, problems: registry, results: make(chan Result, resultsSize), entries: make(chan func()),
		calls: map[string]bool{},
	}
}

// Stop ends the tasks, and makes all that wait for the loop return levels.ErrAgentStops.
func (r *Runner) Stop() { r.stop(levels.ErrAgentStops) }

// Context ends with the loop.
func (r *Runner) Context() context.Context { return r.context }

// Results receives the results that the loop must apply. It is never closed.
func (r *Runner) Results() <-chan Result { return r.results }

// Wait returns when all tasks have ended.
func (r *Runner) Wait() { r.group.Wait() }

// Send passes a result to the loop, unless it is nil or ctx ends first. A task uses it to report progress.
func (r *Runner) Send(ctx context.Context, result Result) {
	if result != nil {
		async.Send(ctx.Done(), r.results, result)
	}
}

// Go starts a task whose context ends with the loop.
func (r *Runner) Go(do func(context.Context)) { r.group.Go(func() { do(r.context) }) }

// Run starts a task whose context also ends after a timeout.
func (r *Runner) Run(timeout time.Duration, do func(context.Context) Result) {
	r.group.Go(func() {
		ctx, cancel := context.WithTimeout(r.context, timeout)
		defer cancel()
		r.Send(r.context, do(ctx))
	})
}

// Call starts a named task.
func (r *Runner) Call(call Call, do func(context.Context) error) {
	r.calls[call.Name] = true
	r.Run(call.Timeout, func(ctx context.Context) Result {
		err := do(ctx)

		return func() {
			delete(r.calls, call.Name)
			r.problems.Check(call.Name, cmp.Or(call.Kind, levels.ProblemTaskFailed), err)
			if call.Then != nil {
				call.Then(err)
			}
		}
	})
}

// IsRunning reports whether the result of a call is outstanding.
func (r *Runner) IsRunning(name string) bool { return r.calls[name] }
