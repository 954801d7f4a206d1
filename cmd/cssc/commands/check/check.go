// Package check has cssc check.
package check

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
)

// Command returns cssc check.
func Command(a *cli.App) *cobra.Command {
	list := render.OverviewList(a, "check", "List the checks, and their result on each node", func(overview diagnose.Overview) error {
		g := cli.NewGrid("CHECK", "STATE", "NODE", "KIND", "TARGET", "OUTPUT")
		for _, c := range overview.Checks {
			g.Add(cli.Printable(c.Name), render.HealthText(a.Paint(), c.State), cli.Printable(c.Node), cli.Printable(c.Kind),
				cli.Printable(c.Target),
				cli.Printable(c.Output))
		}
		g.AddGroups(a, lists.Map(overview.Checks, func(c diagnose.NodeCheck) string { return c.Group }))

		return a.PrintList(overview.Checks, g, "no checks; add one with: cssc service add UNIT --check URL")
	})

	return cli.GroupCommand("check", "List the checks of the services and nodes", list)
}
