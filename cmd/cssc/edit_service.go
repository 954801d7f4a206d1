package main

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) serviceCommand() *cobra.Command {
	return groupCommand("service", "List, add, remove, restart, stop or start services", a.serviceListCommand(), a.serviceAddCommand(),
		a.serviceRemoveCommand(), a.serviceRestartCommand(), a.serviceStopCommand(), a.serviceStartCommand())
}

func (a *app) serviceAddCommand() *cobra.Command {
	var (
		flags                     editFlags
		roles                     []string
		level, check, startPeriod string
	)
	cmd := &cobra.Command{
		Use:   "add UNIT",
		Short: "Let the cluster run a systemd unit, by default on the master",
		Long: "Add a [[service]] to the agreed cssc.toml, and apply it as cssc apply does. The unit must be\n" +
			"installed on every node that can run it. If the service exists, the given options replace its\n" +
			"settings, and an empty --level, --check or --start-period removes that setting. The command\n" +
			"waits until the unit runs and its checks pass.",
		Example: "  cssc service add nginx --check http://localhost/\n" +
			"  cssc service add postgresql@17-main --role master,vice --level 1 --check tcp://localhost:5432",
		Args: arguments(1, "UNIT"),

		ValidArgsFunction: completeFirst(completeListed(a.attachable)),
		RunE: func(cmd *cobra.Command, args []string) error {
			wanted := edit.ServiceFlags{Roles: roles, Level: ifGiven(cmd, "level", level), Check: ifGiven(cmd, "check", check)}
			wanted.StartPeriod = ifGiven(cmd, "start-period", startPeriod)
			e, err := edit.AddService(args[0], wanted)
			if err != nil {
				return err
			}

			return a.runEdit(cmd.Context(), e, flags)
		},
	}
	cmd.Flags().StringSliceVar(&roles, "role", nil, "run it on the node with this `ROLE`: "+oneOf(config.ServiceRoles())+" (default master)")
	cmd.Flags().StringVar(&level, "level", "", "start it at this `LEVEL` (default last)")
	cmd.Flags().StringVar(&check, "check", "", "check it at this `URL`: http://…, https://… or tcp://HOST:PORT")
	cmd.Flags().StringVar(&startPeriod, "start-period", "", "let its checks fail for this `DURATION` after a start (default 10s)")
	setCompletion(cmd, "role", completeFixed(config.ServiceRoles()...))
	setCompletion(cmd, "level", a.completeLevel(levels.Init, levels.Promote))
	noCompletion(cmd, "check")
	noCompletion(cmd, "start-period")
	a.addEditFlags(cmd, &flags, "the check fails, or ")

	return cmd
}

func (a *app) serviceRemoveCommand() *cobra.Command {
	var flags editFlags
	cmd := &cobra.Command{
		Use:     "remove UNIT",
		Short:   "Remove a service and its checks from the cluster",
		Example: "  cssc service remove nginx",
		Args:    arguments(1, "UNIT"),

		ValidArgsFunction: a.completeServices(),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := edit.RemoveService(args[0])
			if err != nil {
				return err
			}

			return a.runEdit(cmd.Context(), e, flags)
		},
	}
	a.addEditFlags(cmd, &flags, "")

	return cmd
}
