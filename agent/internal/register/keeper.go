package register

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// RetryInterval is the usual time between two attempts of a Keeper.
const RetryInterval = time.Second

// Keeper makes one kind of change for the event loop, one at a time. Its owner compares the state with what it should be after each batch,
// and writes when Deadline has passed; so a failure needs no handling.
type Keeper struct {
	// Timeout limits an attempt.
	Timeout time.Duration

	register *Register
	name     string
	interval time.Duration
	at       levels.Instant
}

// NewKeeper returns a keeper whose attempts begin at least an interval apart.
func (r *Register) NewKeeper(name string, interval time.Duration) *Keeper {
	return &Keeper{Timeout: Timeout, register: r, name: name, interval: interval}
}

// Deadline returns the time of the next attempt, if one is needed and none runs.
func (k *Keeper) Deadline(isNeeded bool) levels.Instant {
	return timers.If(isNeeded && !k.register.Tasks.IsRunning(k.name), k.at)
}

// Delay lets an interval pass before the next attempt.
func (k *Keeper) Delay() { k.at = k.register.Clock().Add(k.interval) }

// Allow lets the next attempt begin at once.
func (k *Keeper) Allow() { k.at = 0 }

// Write begins an attempt that consists of one Update.
func (k *Keeper) Write(edit func(*agreed.State) error) {
	k.Run(func(ctx context.Context) { _, _ = k.register.Update(ctx, edit) }, nil)
}

// Run begins an attempt as a task. The loop calls then at its end, unless it is nil.
func (k *Keeper) Run(attempt func(context.Context), then func()) {
	k.Delay()
	call := tasks.Call{Name: k.name, Timeout: k.Timeout}
	if then != nil {
		call.Then = func(error) { then() }
	}
	k.register.Tasks.Call(call, func(ctx context.Context) error {
		attempt(ctx)

		return nil
	})
}
