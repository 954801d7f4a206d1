package main

import (
	"context"
	"io"

	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/levels"
)

// setupHost gives package setup the agent and the terminal. Each call has a connection of its own.
type setupHost struct{ app *app }

func (a *app) newSetup() *setup.Setup {
	return &setup.Setup{Machine: a.machine, Agent: setupHost{a}, Operator: setupHost{a}}
}

func (h setupHost) Status(ctx context.Context) (*levels.Status, error) { return h.app.status(ctx) }

func (h setupHost) Apply(ctx context.Context, wanted levels.ApplyRequest) (levels.ApplyResult, error) {
	return ask(ctx, h.app, applyTimeout, func(ctx context.Context, agent *connection) (levels.ApplyResult, error) {
		return agent.ApplyConfiguration(ctx, wanted)
	})
}

func (h setupHost) Reload(ctx context.Context) error {
	return h.app.withAgent(ctx, reloadTimeout, func(ctx context.Context, agent *connection) error { return agent.Reload(ctx) })
}

func (h setupHost) RequestStart(ctx context.Context, reason string) error {
	return h.app.withAgent(ctx, callTimeout, func(ctx context.Context, agent *connection) error {
		_, err := agent.RequestOperation(ctx, request{Kind: levels.OperationStart, Reason: reason})

		return err
	})
}

func (h setupHost) Start(ctx context.Context, reason string) error {
	return h.silent().startStep(ctx, reason)
}

func (h setupHost) Shutdown(ctx context.Context, reason string, force bool) error {
	return h.app.withAgent(ctx, operationTimeout, func(ctx context.Context, agent *connection) error {
		return h.silent().follow(ctx, agent, request{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, Force: force, Reason: reason})
	})
}

// silent returns an app that prints no progress and no result, for a step of a larger command.
func (h setupHost) silent() *app {
	step := *h.app
	step.out, step.terminalOut = io.Discard, false

	return &step
}

func (h setupHost) Tell(text string) {
	if !h.app.asJSON {
		h.app.printf("%s\n", printable(text))
	}
}

func (h setupHost) Warn(text string) { h.app.printWarning(text) }

func (h setupHost) Confirm(ctx context.Context, what string, plan []string) error {
	return h.app.confirmPlan(ctx, false, what, plan)
}
