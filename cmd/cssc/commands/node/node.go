// Package node has cssc node and nodes.
package node

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{nodeCommand(a), nodesCommand(a)}
}

func nodeCommand(a *cli.App) *cobra.Command {
	cmd := cli.GroupCommand("node", "List, add or remove nodes", nodeListCommand(a), nodeAddCommand(a), nodeRemoveCommand(a))
	cmd.Long = cmd.Short + ". To replace a dead node, run on any other:\n  " + strings.ReplaceAll(diagnose.ReplaceSteps("NODE"), "; ", "\n  ")

	return cmd
}

func nodeAddCommand(a *cli.App) *cobra.Command {
	var isVotingOnly bool
	cmd := &cobra.Command{
		Use:   "add NAME=ADDRESS",
		Short: "List another node, and print the command with which it joins",
		Long: "Add a [[node]] to the agreed cssc.toml, and apply it as cssc apply does. NAME is the host name of " +
			"the machine. ADDRESS without a port gets the port of the other nodes. If the node exists, the " +
			"address and --voting-only replace its settings. Addresses on further networks follow after commas. " +
			"For a tiebreaker without the cluster's key, use cssc witness add.",
		Example: "  cssc node add n4=192.0.2.4\n  cssc node add n4=192.0.2.4,198.51.100.4",
	}
	cmd.Flags().BoolVar(&isVotingOnly, "voting-only", false, "let the node vote, but never take a role")
	cli.AcceptWitnessFlag(cmd)

	return configure.EditCommand(a, "", cmd, func(args []string) (edit.Edit, error) {
		e, err := edit.AddNode(args[0], cli.IfGiven(cmd, "voting-only", isVotingOnly))
		e.Invite = func(*tomltext.Document) (string, string) {
			invited, err := setup.ThisMachine().Invitation()
			if err != nil { // without root
				a.PrintWarning("the command with which the node joins is unknown: " + err.Error() + "; to print it later: cssc token")
			}

			return invited.Command, "to let the node join, run there"
		}

		return e, err
	})
}

func nodeRemoveCommand(a *cli.App) *cobra.Command {
	var keepsKeys bool
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Stop a node's services and remove it from the cluster",
		Long: "Remove a [[node]] from the agreed cssc.toml, and apply it as cssc apply does. A running node first " +
			"stops its services in order; the machine stays up. Run the command on a node that stays. To " +
			"remove the master, first run cssc switchover. The master then rotates the keys, as soon as all " +
			"remaining nodes answer.",
		Example: "  cssc node remove n4",

		ValidArgsFunction: cli.CompleteFirst(cli.CompleteNodes(a, func(status *levels.Status, node levels.NodeView) bool {
			return !node.Self && node.Node != status.Master
		})),
	}
	configure.AddKeepKeysFlag(cmd, &keepsKeys)

	return configure.EditCommand(a, "most of the remaining voters are unreachable, or ", cmd, func(args []string) (edit.Edit, error) {
		return edit.RemoveNode(levels.NodeID(strings.TrimSpace(args[0])), keepsKeys), nil
	})
}
