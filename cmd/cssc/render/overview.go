package render

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// OverviewList returns a command "list" that prints a part of the overview.
func OverviewList(a *cli.App, group, short string, show func(diagnose.Overview) error) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: short, Example: "  cssc " + group + " list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			overview, err := overview(cmd.Context(), a)
			if err != nil {
				return err
			}

			return show(overview)
		},
	}
}

func overview(ctx context.Context, a *cli.App) (diagnose.Overview, error) {
	status, err := a.Status(ctx)
	if err != nil {
		return diagnose.Overview{}, err
	}

	return diagnose.NewOverview(status, cli.AskNodes(ctx, a, status)), nil
}

// PrintServices lists either the addresses or the other services.
func PrintServices(a *cli.App, overview diagnose.Overview, wantsAddresses bool, title, nothing string) error {
	services := slices.DeleteFunc(append([]levels.ServiceView{}, overview.Services...), func(s levels.ServiceView) bool {
		return (s.Kind == levels.ServiceAddress) != wantsAddresses
	})
	g := &cli.Grid{Header: []string{title, "STATE", "NODE", "LEVEL", "WHY"}}
	for _, s := range services {
		g.Add(cli.Printable(s.Name), HealthCell(a, string(s.State)), cli.Printable(string(s.Node)), s.Target.String(), cli.Printable(s.Reason))
	}

	return a.PrintList(services, g, nothing)
}

// HealthCell is HealthText for a table, which has colors only on a terminal.
func HealthCell(a *cli.App, state string) string {
	if a.TerminalOut {
		return HealthText(a.Paint(), cli.Printable(state))
	}

	return cli.Printable(state)
}

// HealthText colors the state of a service or a check.
func HealthText(p cli.Painter, state string) string {
	switch state {
	case string(levels.ServiceRunning), string(levels.CheckPassing):
		return p.Good(state)
	case string(levels.ServiceFailed), string(levels.CheckFailing):
		return p.Bad(state)
	case string(levels.CheckIdle):
		return p.Dim(state)
	default:
		return p.Warn(state)
	}
}
