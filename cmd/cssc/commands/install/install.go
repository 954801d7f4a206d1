// Package install has cssc init, join and token, which make this machine a member.
package install

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	here := installer{a, setup.ThisMachine(), readSecret}

	return []*cobra.Command{here.initCommand(), here.joinCommand(), here.tokenCommand()}
}

// setupHost gives package setup the agent. Each call has a connection of its own.
type setupHost struct{ *cli.App }

// installer has the commands that set up a machine, with its files and its service.
type installer struct {
	*cli.App

	machine setup.Machine
	// readSecret reads a line from the terminal without echo.
	readSecret func(ctx context.Context) (string, error)
}

func (a installer) newSetup() *setup.Setup {
	return &setup.Setup{App: a.App, Machine: a.machine, Agent: setupHost{a.App}}
}

func (h setupHost) Apply(ctx context.Context, wanted levels.ApplyRequest) (levels.ApplyResult, error) {
	return cli.Ask(ctx, h.App, configure.ApplyTimeout, func(ctx context.Context, agent *cli.Agent) (levels.ApplyResult, error) {
		return agent.ApplyConfiguration(ctx, wanted)
	})
}

func (h setupHost) Reload(ctx context.Context) error {
	return h.WithAgent(ctx, cli.ReloadTimeout, func(ctx context.Context, agent *cli.Agent) error { return agent.Reload(ctx) })
}

func (h setupHost) RequestStart(ctx context.Context, reason string) error {
	return h.WithAgent(ctx, cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) error {
		_, err := agent.RequestOperation(ctx, dbusapi.OperationRequest{Kind: levels.OperationStart, Reason: reason})

		return err
	})
}

func (h setupHost) Start(ctx context.Context, reason string) error {
	return startStep(ctx, h.Silent(), reason)
}

func (h setupHost) Shutdown(ctx context.Context, reason string, force bool) error {
	return h.WithAgent(ctx, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) error {
		return follow.Operation(ctx, h.Silent(), agent,
			dbusapi.OperationRequest{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, Force: force, Reason: reason})
	})
}
