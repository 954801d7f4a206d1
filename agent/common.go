package agent

import (
	"sync/atomic"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/levels"
)

// common is what the loop and all of its parts use. Only the loop assigns its fields and steps the machine.
type common struct {
	// agent is for tasks alone: its methods wait for the loop.
	agent       *Agent
	ports       Ports
	incarnation string
	config      *atomic.Pointer[config.Config]
	journal     journal.Writer
	problems    *problems.Registry
	tasks       *tasks.Runner
	machine     *levels.Machine
	// view is the state of the machine after the last batch.
	view *levels.View
	// post appends to the queue of the loop.
	post func(queuedEvent)
}

// The names of the calls, which are also the topics of their problems.
const (
	callJoin     = "join"
	callLeave    = "leave"
	callRelease  = "release"
	callKill     = "kill"
	callFile     = "newer file"
	callLoadFile = "applied file"
	callStray    = "stop of stray units"
	// callConditions loads the conditions of the units on the files of the roles.
	callConditions = "conditions"
	callGenerate   = "generated units"
)

// push queues an event for which no client waits.
func (c *common) push(event levels.Event) { c.pushThen(event, nil) }

// pushThen is push with a function that receives the result of the step.
func (c *common) pushThen(event levels.Event, then func(error)) {
	c.post(queuedEvent{request: request{event: event}, then: then})
}

// setConfig makes the configuration visible, and moves the endpoints to its address.
func (c *common) setConfig(next *config.Config) {
	c.config.Store(next)
	if c.ports.Endpoints != nil {
		c.ports.Endpoints.Listen(next.Endpoints.Listen)
	}
}
