package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) nodeCommand() *cobra.Command {
	cmd := groupCommand("node", "List, add or remove nodes", a.nodeListCommand(), a.nodeAddCommand(), a.nodeRemoveCommand())
	cmd.Long = cmd.Short + ". To replace a dead node, run on any other:\n  " + strings.ReplaceAll(diagnose.ReplaceSteps("NODE"), "; ", "\n  ")

	return cmd
}

func (a *app) nodeAddCommand() *cobra.Command {
	var (
		flags     editFlags
		isWitness bool
	)
	cmd := &cobra.Command{
		Use:   "add NAME=ADDRESS",
		Short: "List another node, and print the command with which it joins",
		Long: "Add a [[node]] to the agreed cssc.toml, and apply it as cssc apply does. NAME is the host name of\n" +
			"the machine. ADDRESS without a port gets the port of the other nodes. If the node exists, the\n" +
			"address and --witness replace its settings. Addresses on further networks follow after commas.",
		Example: "  cssc node add n4=192.0.2.4\n  cssc node add w=192.0.2.9 --witness\n  cssc node add n4=192.0.2.4,198.51.100.4",
		Args:    arguments(1, "NAME=ADDRESS"),

		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := edit.AddNode(args[0], ifGiven(cmd, "witness", isWitness))
			if err != nil {
				return err
			}

			return a.runEdit(cmd.Context(), e, flags)
		},
	}
	cmd.Flags().BoolVar(&isWitness, "witness", false, "let the node vote, but never take a role")
	a.addEditFlags(cmd, &flags, "")

	return cmd
}

func (a *app) nodeRemoveCommand() *cobra.Command {
	var flags editFlags
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Stop a node's services and remove it from the cluster",
		Long: "Remove a [[node]] from the agreed cssc.toml, and apply it as cssc apply does. A running node first\n" +
			"stops its services in order; the machine stays up. Run the command on a node that stays. To\n" +
			"remove the master, first run cssc switchover.",
		Example: "  cssc node remove n4",
		Args:    arguments(1, "NAME"),

		ValidArgsFunction: completeFirst(a.nodesThat(func(status *levels.Status, node levels.NodeView) bool {
			return !node.Self && node.Node != status.Master
		})),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.runEdit(cmd.Context(), edit.RemoveNode(levels.NodeID(strings.TrimSpace(args[0]))), flags)
		},
	}
	a.addEditFlags(cmd, &flags, "most of the remaining voters are unreachable, or ")

	return cmd
}
