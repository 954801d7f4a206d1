package main

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// overviewList returns a command "list" that prints a part of the overview.
func (a *app) overviewList(group, short string, show func(diagnose.Overview) error) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: short, Example: "  cssc " + group + " list", Args: arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			overview, err := a.overview(cmd.Context())
			if err != nil {
				return err
			}

			return show(overview)
		},
	}
}

func (a *app) overview(ctx context.Context) (diagnose.Overview, error) {
	status, err := a.status(ctx)
	if err != nil {
		return diagnose.Overview{}, err
	}

	return diagnose.NewOverview(status, a.askNodes(ctx, status)), nil
}

func (a *app) serviceListCommand() *cobra.Command {
	return a.overviewList("service", "List the services and resources, and where each runs", func(overview diagnose.Overview) error {
		return a.printServices(overview, false, "SERVICE", "no services; add one with: cssc service add UNIT")
	})
}

func (a *app) addressListCommand() *cobra.Command {
	return a.overviewList("address", "List the addresses, and which node has each", func(overview diagnose.Overview) error {
		return a.printServices(overview, true, "ADDRESS", "no addresses; add one with: cssc address add IP/LENGTH")
	})
}

func (a *app) printServices(overview diagnose.Overview, wantsAddresses bool, title, nothing string) error {
	services := slices.DeleteFunc(append([]levels.ServiceView{}, overview.Services...), func(s levels.ServiceView) bool {
		return (s.Kind == levels.ServiceAddress) != wantsAddresses
	})
	g := &grid{header: []string{title, "STATE", "NODE", "LEVEL", "WHY"}}
	for _, s := range services {
		g.add(printable(s.Name), a.healthCell(string(s.State)), printable(string(s.Node)), s.Target.String(), printable(s.Reason))
	}

	return a.printList(services, g, nothing)
}

func (a *app) checkCommand() *cobra.Command {
	list := a.overviewList("check", "List the checks, and their result on each node", func(overview diagnose.Overview) error {
		g := &grid{header: []string{"CHECK", "STATE", "NODE", "KIND", "TARGET", "OUTPUT"}}
		for _, c := range overview.Checks {
			g.add(printable(c.Name), a.healthCell(string(c.State)), printable(string(c.Node)), printable(c.Kind), printable(c.Target),
				printable(c.Output))
		}

		return a.printList(append([]diagnose.NodeCheck{}, overview.Checks...), g, "no checks; add one with: cssc service add UNIT --check URL")
	})

	return groupCommand("check", "List the checks of the services and nodes", list)
}

func (a *app) healthCell(state string) string {
	if a.terminalOut {
		return healthText(a.paint(), printable(state))
	}

	return printable(state)
}

// nodeListCommand is cssc nodes.
func (a *app) nodeListCommand() *cobra.Command {
	cmd := a.nodesCommand()
	cmd.Use, cmd.Example = "list [NODE ...]", "  cssc node list"

	return cmd
}
