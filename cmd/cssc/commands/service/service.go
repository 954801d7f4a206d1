// Package service has cssc service.
package service

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Command returns cssc service.
func Command(a *cli.App) *cobra.Command {
	return cli.GroupCommand("service", "List, add, remove, restart, stop or start services", serviceListCommand(a), serviceAddCommand(a),
		serviceRemoveCommand(a), serviceRestartCommand(a), serviceStopCommand(a), serviceStartCommand(a))
}

func serviceAddCommand(a *cli.App) *cobra.Command {
	var (
		roles                           []string
		level, check, startPeriod, data string
	)
	cmd := &cobra.Command{
		Use:   "add UNIT",
		Short: "Let the cluster run a systemd unit, by default on the master",
		Long: "Add a [[service]] to the agreed cssc.toml, and apply it as cssc apply does. The unit must be " +
			"installed on every node that can run it. If the service exists, the given options replace its " +
			"settings, and an empty --level, --check, --start-period or --data removes that setting. The command " +
			"waits until the unit runs and its checks pass. " +
			"A service of the master that writes local files keeps the role on its node, unless --data says otherwise. " +
			"Before you add a database or a container, follow postgresql.md, " +
			"mariadb-redis.md, containers.md or drbd.md of the manual (package cssc-doc).",
		Example: "  cssc service add nginx --role all --check http://localhost/\n" +
			"  cssc service add haproxy --role all --check http://localhost:8404/health\n" +
			"  cssc service add report.timer --dry-run",

		ValidArgsFunction: cli.CompleteFirst(cli.CompleteListed(a.Units.Attachable)),
	}
	cmd.Flags().StringSliceVar(&roles, "role", nil,
		"run it on the node with this `ROLE`: "+cli.OneOf(config.ServiceRoles())+" (default master)")
	cmd.Flags().StringVar(&level, "level", "", "start it at this `LEVEL` (default last)")
	cmd.Flags().StringVar(&check, "check", "", "check it at this `URL` of localhost: http://…, https://… or tcp://localhost:PORT")
	cmd.Flags().StringVar(&startPeriod, "start-period", "", "let its checks fail for this `DURATION` after a start "+
		"(default: the level's time limit or 90s, but 10s for a check that has never passed)")
	cmd.Flags().StringVar(&data, "data", "", "fail over without its local files, which are of this `KIND`: "+cli.OneOf(config.DataKinds()))
	cli.SetCompletion(cmd, "data", cli.CompleteFixed(config.DataKinds()...))
	cli.SetCompletion(cmd, "role", cli.CompleteFixed(config.ServiceRoles()...))
	cli.SetCompletion(cmd, "level", cli.CompleteLevel(a, levels.Init, levels.Promote))

	return configure.EditCommand(a, "the check fails, or ", cmd, func(args []string) (edit.Edit, error) {
		wanted := edit.ServiceFlags{Roles: roles, Level: cli.IfGiven(cmd, "level", level), Check: cli.IfGiven(cmd, "check", check)}
		wanted.Group = a.Group
		wanted.IsGroupNamed = a.IsGroupNamed
		wanted.StartPeriod = cli.IfGiven(cmd, "start-period", startPeriod)
		wanted.Data = cli.IfGiven(cmd, "data", data)

		return edit.AddService(args[0], wanted)
	})
}

func serviceRemoveCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "remove UNIT",
		Short:   "Remove a service and its checks from the cluster",
		Example: "  cssc service remove nginx",

		ValidArgsFunction: completeServices(a),
	}

	return configure.EditCommand(a, "", cmd, func(args []string) (edit.Edit, error) {
		return edit.RemoveService(args[0])
	})
}

// completeServices offers the units of the agreed text.
func completeServices(a *cli.App) cobra.CompletionFunc {
	unitOf := func(entry tomltext.Entry) []string { return []string{edit.TextOf(entry, "unit")} }

	return cli.CompleteFirst(configure.CompleteNames(a, edit.ServiceArray, unitOf))
}

func serviceListCommand(a *cli.App) *cobra.Command {
	return render.OverviewList(a, "service", "List the services and resources, and where each runs", func(overview diagnose.Overview) error {
		return render.PrintServices(a, overview, false, "SERVICE", "no services; add one with: cssc service add UNIT")
	})
}
