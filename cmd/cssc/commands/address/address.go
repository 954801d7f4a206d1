// Package address has cssc address.
package address

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Command returns cssc address.
func Command(a *cli.App) *cobra.Command {
	return cli.GroupCommand("address", "List, add or remove IP addresses that follow the master",
		addressListCommand(a), addressAddCommand(a), addressRemoveCommand(a))
}

func addressAddCommand(a *cli.App) *cobra.Command {
	var (
		role, link, level, label, mac string
		fallback                      bool
	)
	cmd := &cobra.Command{
		Use:   "add IP[/LENGTH]...",
		Short: "Add an IP address that follows the master, or the vice",
		Long: "Add an [[address]] to the agreed cssc.toml, and apply it as cssc apply does. Each node uses its " +
			"interface in the network of the address. An address that a machine already uses is refused. " +
			"If the address exists, the given options replace its settings, and an empty one removes it. " +
			"Several addresses form a list with one unit, and a new address joins a list that has its settings.",
		Example: "  cssc address add 192.0.2.100/24\n  cssc address add 192.0.2.101/24 --role vice --fallback\n" +
			"  cssc address add 192.0.2.102/24 192.0.2.103/24",
	}
	cmd.Flags().StringVar(&role, "role", "", "the `ROLE` that has the address: master or vice (default master)")
	cmd.Flags().StringVar(&link, "interface", "", "the `NAME` of the interface on every node (default: the one with its network)")
	cmd.Flags().StringVar(&level, "level", "", "add it at this `LEVEL` (default: after all services)")
	cmd.Flags().BoolVar(&fallback, "fallback", false, "give the address of the vice to the master while there is no vice")
	cmd.Flags().StringVar(&label, "label", "", "the `LABEL` of an IPv4 address, like eth0:web")
	cmd.Flags().StringVar(&mac, "mac", "", "a virtual `MAC` that moves with the address, like 00:00:5e:00:01:33")
	cli.SetCompletion(cmd, "role", cli.CompleteFixed(levels.RoleMaster.String(), levels.RoleVice.String()))
	cli.SetCompletion(cmd, "level", cli.CompleteLevel(a, levels.Init, levels.Promote))
	cli.SetCompletion(cmd, "interface", cli.CompleteListed(func() []string {
		all, _ := config.Interfaces() // without a list nothing is offered

		return lists.Map(all, func(one config.Interface) string { return one.Name })
	}))

	return configure.EditCommand(a, "the address is in use, or ", cmd, func(args []string) (edit.Edit, error) {
		return edit.AddAddress(args, edit.AddressFlags{
			Group: a.Group, Role: role, Interface: cli.IfGiven(cmd, "interface", link), Level: cli.IfGiven(cmd, "level", level),
			Fallback: cli.IfGiven(cmd, "fallback", fallback), Label: cli.IfGiven(cmd, "label", label), MAC: cli.IfGiven(cmd, "mac", mac),
		})
	})
}

func addressRemoveCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "remove IP...",
		Short:   "Remove an IP address from the cluster",
		Example: "  cssc address remove 192.0.2.100",

		ValidArgsFunction: configure.CompleteNames(a, edit.AddressArray, edit.AddressesOf),
	}

	return configure.EditCommand(a, "", cmd, func(args []string) (edit.Edit, error) {
		return edit.RemoveAddress(args)
	})
}

func addressListCommand(a *cli.App) *cobra.Command {
	return render.OverviewList(a, "address", "List the addresses, and which node has each", func(overview diagnose.Overview) error {
		return render.PrintServices(a, overview, true, "ADDRESS", "no addresses; add one with: cssc address add IP/LENGTH")
	})
}
