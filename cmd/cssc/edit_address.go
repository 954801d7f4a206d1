package main

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) addressCommand() *cobra.Command {
	return groupCommand("address", "List, add or remove IP addresses that follow the master",
		a.addressListCommand(), a.addressAddCommand(), a.addressRemoveCommand())
}

func (a *app) addressAddCommand() *cobra.Command {
	var (
		flags             editFlags
		role, link, level string
		fallback          bool
	)
	cmd := &cobra.Command{
		Use:   "add IP[/LENGTH]",
		Short: "Add an IP address that follows the master, or the vice",
		Long: "Add an [[address]] to the agreed cssc.toml, and apply it as cssc apply does. Each node uses its\n" +
			"interface in the network of the address. An address that a machine already uses is refused.\n" +
			"If the address exists, the given options replace its settings, and an empty one removes it.",
		Example: "  cssc address add 192.0.2.100/24\n  cssc address add 192.0.2.101/24 --role vice --fallback",
		Args:    arguments(1, "IP"),

		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := edit.AddAddress(args[0], edit.AddressFlags{
				Role: role, Interface: ifGiven(cmd, "interface", link), Level: ifGiven(cmd, "level", level),
				Fallback: ifGiven(cmd, "fallback", fallback),
			})
			if err != nil {
				return err
			}

			return a.runEdit(cmd.Context(), e, flags)
		},
	}
	cmd.Flags().StringVar(&role, "role", "", "the `ROLE` that has the address: master or vice (default master)")
	cmd.Flags().StringVar(&link, "interface", "", "the `NAME` of the interface on every node (default: the one with its network)")
	cmd.Flags().StringVar(&level, "level", "", "add it at this `LEVEL` (default: after all services)")
	cmd.Flags().BoolVar(&fallback, "fallback", false, "give the address of the vice to the master while there is no vice")
	setCompletion(cmd, "role", completeFixed(levels.RoleMaster.String(), levels.RoleVice.String()))
	setCompletion(cmd, "level", a.completeLevel(levels.Init, levels.Promote))
	setCompletion(cmd, "interface", completeListed(func() []string {
		all, _ := config.Interfaces() // without a list nothing is offered

		return cli.Map(all, func(one config.Interface) string { return one.Name })
	}))
	a.addEditFlags(cmd, &flags, "the address is in use, or ")

	return cmd
}

func (a *app) addressRemoveCommand() *cobra.Command {
	var flags editFlags
	cmd := &cobra.Command{
		Use:     "remove IP",
		Short:   "Remove an IP address from the cluster",
		Example: "  cssc address remove 192.0.2.100",
		Args:    arguments(1, "IP"),

		ValidArgsFunction: a.completeEntries(edit.AddressArray, "ip"),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := edit.RemoveAddress(args[0])
			if err != nil {
				return err
			}

			return a.runEdit(cmd.Context(), e, flags)
		},
	}
	a.addEditFlags(cmd, &flags, "")

	return cmd
}
