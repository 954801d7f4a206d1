package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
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

// commandGroups has the commands of "cssc help --all", in their order.
func commandGroups() []struct{ title, commands string } {
	return []struct{ title, commands string }{
		{"Set up", "init join token import service address node witness apply config verify keys migrate"},
		{"Look", "status watch explain log check nodes doctor report version"},
		{"Operate", "switchover lock unlock pause resume shutdown start reboot fence alert insync checkpoint"},
		{"Repair", "sync sequence failover merge voter"},
		{"Levels and their runs", "members registrations operations events history plot blame"},
		{"For packages and programs", "attach detach reload run-callback run-hooks completion help"},
	}
}

// addHelp replaces the list of all commands by firstHelp.
func addHelp(root *cobra.Command) {
	var showsAll bool
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Short, help.Example = "Show the usage of a command", "  cssc help switchover\n  cssc help --all"
	help.Flags().BoolVar(&showsAll, "all", false, "list all commands")
	ofCommand := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		switch {
		case cmd.HasParent():
			ofCommand(cmd, args)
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
				root.Printf("  %-14s %s\n", name, root.Commands()[i].Short)
			}
		}
		root.Println()
	}
	root.Print("Flags\n", root.LocalFlags().FlagUsages())
}
