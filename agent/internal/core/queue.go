package core

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// InboxSize is the maximum number of waiting requests. Further ones get levels.ErrBusy.
const InboxSize = 1024

// Request is an event for the levels, and those that wait for its result.
type Request struct {
	Event machine.Event
	// Waiters have capacity 1. An event without one is an observation, which is stepped even if it cannot be saved.
	Waiters []chan<- Response
	// Then runs in the loop with the result of the step. It can be nil.
	Then func(error)
	// LeavesUnits belongs to a shutdown in which systemd stops all units.
	LeavesUnits bool
	// Data belongs to the feature that has made the request.
	Data any
}

// Response is the result of a step.
type Response struct {
	Result machine.Result
	Err    error
}

// Reply answers all that wait for the request. It may be called once.
func (r *Request) Reply(given Response) {
	for _, waiter := range r.Waiters {
		waiter <- given
	}
}

// Post adds a request to the next batch. Like Push and PushThen, it is for the loop.
func (c *Core) Post(r Request) { c.Queue = append(c.Queue, r) }

// Push queues events for which no client waits.
func (c *Core) Push(events ...machine.Event) {
	for _, event := range events {
		c.Post(Request{Event: event})
	}
}

// PushThen is Push with a function that receives the result of the step.
func (c *Core) PushThen(event machine.Event, then func(error)) {
	c.Post(Request{Event: event, Then: then})
}

// Ask sends a request to the loop and waits for its response. It returns levels.ErrBusy at once if the inbox is full. If
// ctx ends first, the loop may still process the request.
func (c *Core) Ask(ctx context.Context, r Request) (machine.Result, error) {
	event, err := c.Codec.Normal(r.Event)
	if err != nil {
		return machine.Result{}, err
	}
	response := make(chan Response, 1)
	r.Event = event
	r.Waiters = []chan<- Response{response}
	select {
	case <-c.Tasks.Context().Done():
		return machine.Result{}, levels.ErrAgentStops
	case c.Inbox <- r:
	default:
		return machine.Result{}, fmt.Errorf("%w: %d requests wait already; ask again", levels.ErrBusy, InboxSize)
	}
	got, err := tasks.Await(ctx, c.Tasks, response)

	return got.Result, cmp.Or(err, got.Err)
}

// Observe sends an event that must not be lost. It waits while the inbox is full, so that the event stays behind earlier requests.
func (c *Core) Observe(event machine.Event) {
	async.Send(c.Tasks.Context().Done(), c.Inbox, Request{Event: event})
}

// IsRunning reports whether an operation is in progress.
func IsRunning(operation levels.OperationView) bool { return operation.Result == levels.ResultRunning }
