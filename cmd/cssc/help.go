package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// firstHelp has the commands of an operator's first year. It must fit a screen of 80 by 30, with the prompt.
const firstHelp = `Usage: cssc COMMAND [--json]          Start with: cssc status

Set up
  init            Found a cluster on this machine
  join            Add this machine to a cluster
  service         List, add, remove, restart, stop or start services
  address         List, add or remove IP addresses that follow the master
  node, witness   Add or remove nodes, or a small third voter
  apply           Replace the whole configuration with a file

Look
  status          Show what runs where, and what needs attention
  explain         Say why a node or a service is as it is, and what to do
  log             Show failovers, outages, and who changed what
  doctor          Check the set-up, and show how to fix it

Operate
  switchover      Move the master role to another node
  lock, unlock    Take a node out for maintenance, and back in
  pause, resume   Keep everything as it is, without a failover
  shutdown        Stop a node in order, and reboot or power off
  reboot          Reboot all nodes, one at a time

Repair
  failover        Take over from nodes that you know are off
  report          Collect the state and the logs for a bug report

One command: cssc COMMAND --help      All commands: cssc help --all
`

// addHelp replaces the list of all commands by firstHelp.
func addHelp(root *cobra.Command) {
	var showsAll bool
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Short = "Show the usage of a command"
	help.Example = "  cssc help switchover\n  cssc help --all"
	help.Flags().BoolVar(&showsAll, "all", false, "list all commands")
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		switch hint := cli.ExpectedBy(help.Flags().Arg(0)); {
		case cmd.HasParent():
			printHelp(cmd)
		case hint != "":
			cmd.Println(cli.Wrapped(hint, 0, helpWidth))
		case showsAll:
			printAllCommands(root)
		default:
			cmd.Print(firstHelp)
		}
	})
}

func printAllCommands(root *cobra.Command) {
	for _, group := range commandGroups() {
		root.Println(group.title)
		for name := range strings.FieldsSeq(group.commands) {
			if i := slices.IndexFunc(root.Commands(), func(cmd *cobra.Command) bool { return cmd.Name() == name }); i >= 0 {
				printSummary(root.Commands()[i])
			}
		}
		root.Println()
	}
	root.Print("Flags\n", root.LocalFlags().FlagUsagesWrapped(helpWidth))
}

// helpWidth is the width of all help, also on a wider terminal.
const helpWidth = 80

func printSummary(cmd *cobra.Command) {
	const indent = 17
	cmd.Printf("  %-14s %s\n", cmd.Name(), cli.Wrapped(cmd.Short, indent, helpWidth))
}

// printHelp prints the help of one command.
func printHelp(cmd *cobra.Command) {
	cmd.Printf("%s\n\nUsage:\n", cli.Wrapped(cmp.Or(cmd.Long, cmd.Short), 0, helpWidth))
	if cmd.HasSubCommands() {
		cmd.Printf("  %s [command]\n\nAvailable Commands:\n", cmd.CommandPath())
	} else {
		cmd.Printf("  %s\n", cmd.UseLine())
	}
	for _, below := range cmd.Commands() {
		printSummary(below)
	}
	if cmd.HasExample() {
		cmd.Printf("\nExamples:\n%s\n", cmd.Example)
	}
	cmd.Print("\nFlags:\n", cmd.LocalFlags().FlagUsagesWrapped(helpWidth))
	cmd.Print("\nGlobal Flags:\n", cmd.InheritedFlags().FlagUsagesWrapped(helpWidth))
}
