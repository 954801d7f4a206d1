package install

import (
	"context"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// setupHost gives package setup the agent and the terminal. Each call has a connection of its own.
type setupHost struct{ app *cli.App }

// installer has the commands that set up a machine, with its files and its service.
type installer struct {
	*cli.App

	machine setup.Machine
	// readSecret reads a line from the terminal without echo.
	readSecret func(ctx context.Context) (string, error)
}

func (a installer) newSetup() *setup.Setup {
	return &setup.Setup{Machine: a.machine, Agent: setupHost{a.App}, Operator: setupHost{a.App}}
}

func (h setupHost) Status(ctx context.Context) (*levels.Status, error) { return h.app.Status(ctx) }

func (h setupHost) Apply(ctx context.Context, wanted levels.ApplyRequest) (levels.ApplyResult, error) {
	return cli.Ask(ctx, h.app, configure.ApplyTimeout, func(ctx context.Context, agent *cli.Agent) (levels.ApplyResult, error) {
		return agent.ApplyConfiguration(ctx, wanted)
	})
}

func (h setupHost) Reload(ctx context.Context) error {
	return h.app.WithAgent(ctx, cli.ReloadTimeout, func(ctx context.Context, agent *cli.Agent) error { return agent.Reload(ctx) })
}

func (h setupHost) RequestStart(ctx context.Context, reason string) error {
	return h.app.WithAgent(ctx, cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) error {
		_, err := agent.RequestOperation(ctx, dbusapi.OperationRequest{Kind: levels.OperationStart, Reason: reason})

		return err
	})
}

func (h setupHost) Start(ctx context.Context, reason string) error {
	return startStep(ctx, h.app.Silent(), reason)
}

func (h setupHost) Shutdown(ctx context.Context, reason string, force bool) error {
	return h.app.WithAgent(ctx, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) error {
		return follow.Operation(ctx, h.app.Silent(), agent,
			dbusapi.OperationRequest{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, Force: force, Reason: reason})
	})
}

func (h setupHost) Tell(text string) {
	if !h.app.AsJSON {
		h.app.Printf("%s\n", cli.Printable(text))
	}
}

func (h setupHost) Warn(text string) { h.app.PrintWarning(text) }

func (h setupHost) Confirm(ctx context.Context, what string, plan []string) error {
	return h.app.ConfirmPlan(ctx, false, what, plan)
}
