package render

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/lists"
	"github.com/cssc-ha/cssc/levels"
)

// OverviewList returns a command "list" that prints a part of the overview.
func OverviewList(a *cli.App, group, short string, show func(diagnose.Overview) error) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: short, Example: "  cssc " + group + " list",
		RunE: a.OnStatus(cli.CallTimeout, func(ctx context.Context, _ *cli.Agent, status *levels.Status, _ []string) error {
			return show(diagnose.NewOverview(status, cli.AskNodes(ctx, a, status)))
		}),
	}
}

// PrintServices lists either the addresses or the other services.
func PrintServices(a *cli.App, overview diagnose.Overview, wantsAddresses bool, title, nothing string) error {
	services := lists.Filter(overview.Services, func(s levels.ServiceView) bool { return (s.Kind == levels.ServiceAddress) == wantsAddresses })
	g := &cli.Grid{Header: []string{title, "STATE", "NODE", "LEVEL", "WHY"}}
	for _, s := range services {
		g.Add(cli.Printable(s.Name), HealthText(a.Paint(), s.State), cli.Printable(string(s.Node)), s.Target.String(), cli.Printable(s.Reason))
	}

	return a.PrintList(services, g, nothing)
}

// HealthText colors the state of a service or a check.
func HealthText[State ~string](p cli.Painter, health State) string {
	switch state := cli.Printable(string(health)); state {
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
