package tasks

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// Entries receives the functions that the loop must run between two batches. It is never closed.
func (r *Runner) Entries() <-chan func() { return r.entries }

// Enter passes a function to the loop, which then runs it. The loop itself must call none of the functions in this file.
func (r *Runner) Enter(ctx context.Context, do func()) error {
	select {
	case r.entries <- do:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for the agent: %w", context.Cause(ctx))
	case <-r.context.Done():
		return levels.ErrAgentStops
	}
}

// Do passes a function to the loop and returns when it has ended.
func (r *Runner) Do(ctx context.Context, do func()) error {
	_, err := Query(ctx, r, func(done chan<- struct{}) {
		do()
		close(done)
	})

	return err
}

// Try is Do for a function that can fail.
func (r *Runner) Try(ctx context.Context, do func() error) error {
	failure, err := Get(ctx, r, do)

	return cmp.Or(err, failure)
}

// Get returns the result of a function that the loop runs.
func Get[T any](ctx context.Context, r *Runner, get func() T) (T, error) {
	return Query(ctx, r, func(reply chan<- T) { reply <- get() })
}

// Query passes a function to the loop and waits for the reply. The loop sends at most one, at once or later.
func Query[T any](ctx context.Context, r *Runner, do func(reply chan<- T)) (result T, err error) {
	reply := make(chan T, 1)
	if err := r.Enter(ctx, func() { do(reply) }); err != nil {
		return result, err
	}

	return Await(ctx, r, reply)
}

// Await waits for a reply of the loop.
func Await[T any](ctx context.Context, r *Runner, reply <-chan T) (result T, err error) {
	select {
	case result = <-reply:
	case <-ctx.Done():
		err = fmt.Errorf("wait for the agent: %w", context.Cause(ctx))
	case <-r.context.Done():
		err = levels.ErrAgentStops
	}

	return result, err
}
