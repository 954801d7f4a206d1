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

func addressArguments(cmd *cobra.Command, args []string) error {
	return arguments(1, "IP")(cmd, args[:min(len(args), 1)])
}

func (a *app) addressAddCommand() *cobra.Command {
	var (
		flags                         editFlags
		role, link, level, label, mac string
		fallback                      bool
	)
	cmd := &cobra.Command{
		Use:   "add IP[/LENGTH]...",
		Short: "Add an IP address that follows the master, or the vice",
		Long: "Add an [[address]] to the agreed cssc.toml, and apply it as cssc apply does. Each node uses its\n" +
			"interface in the network of the address. An address that a machine already uses is refused.\n" +
			"If the address exists, the given options replace its settings, and an empty one removes it.\n" +
			"Several addresses form a list with one unit, and a new address joins a list that has its settings.",
		Example: "  cssc address add 192.0.2.100/24\n  cssc address add 192.0.2.101/24 --role vice --fallback\n" +
			"  cssc address add 192.0.2.102/24 192.0.2.103/24",
		Args: addressArguments,

		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := edit.AddAddress(args, edit.AddressFlags{
				Role: role, Interface: ifGiven(cmd, "interface", link), Level: ifGiven(cmd, "level", level),
				Fallback: ifGiven(cmd, "fallback", fallback), Label: ifGiven(cmd, "label", label), MAC: ifGiven(cmd, "mac", mac),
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
	cmd.Flags().StringVar(&label, "label", "", "the `LABEL` of an IPv4 address, like eth0:web")
	cmd.Flags().StringVar(&mac, "mac", "", "a virtual `MAC` that moves with the address, like 00:00:5e:00:01:33")
	setCompletion(cmd, "label", cobra.NoFileCompletions)
	setCompletion(cmd, "mac", cobra.NoFileCompletions)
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
		Use:     "remove IP...",
		Short:   "Remove an IP address from the cluster",
		Example: "  cssc address remove 192.0.2.100",
		Args:    addressArguments,

		ValidArgsFunction: a.completeNames(edit.AddressArray, edit.AddressesOf),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := edit.RemoveAddress(args)
			if err != nil {
				return err
			}

			return a.runEdit(cmd.Context(), e, flags)
		},
	}
	a.addEditFlags(cmd, &flags, "")

	return cmd
}
