package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/diagnose"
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
	help.Short, help.Example = "Show the usage of a command", "  cssc help switchover\n  cssc help --all"
	help.Flags().BoolVar(&showsAll, "all", false, "list all commands")
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		switch {
		case cmd.HasParent():
			printHelp(cmd)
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

// expectedCommand returns the hint for a command that users of similar programs expect, or "". A hint names the
// least disruptive command.
func expectedCommand(name string) string {
	switch name {
	case "stop":
		return "stop one service: cssc service stop UNIT; all services of this node: cssc shutdown --noboot"
	case "leave", "down":
		return "stop the services of this node until cssc start: cssc shutdown --noboot"
	case "setup", "create", "bootstrap":
		return "found a cluster on this machine: " + setup.InitUsage
	case "restart":
		return "restart a service: cssc service restart UNIT"
	case "poweroff", "halt":
		return "stop the services of this node in order first: cssc shutdown --" + name
	case "top", "mon", "monitor":
		return "follow the state of the cluster: cssc watch"
	case "logs", "journal", "why", "last":
		return "what has happened in the cluster: cssc log"
	case "replace":
		return "replace a dead node, on any other: " + diagnose.ReplaceSteps("NODE")
	case "promote", "demote", "handover", "move":
		return "hand over the master role: cssc switchover --to NODE"
	case "maintenance", "maintenance-mode", "freeze", "unmanage":
		return "take a node out for maintenance: cssc lock NODE; keep all roles and services as they are: cssc pause"
	case "standby", "drain", "disqualify", "nofailover":
		return "prevent a node from holding a role: cssc lock NODE"
	case "qualify":
		return "allow a node to hold a role again: cssc unlock NODE"
	case "enable", "add":
		return "add to the cluster: cssc service add, cssc address add, cssc node add"
	case "disable", "remove":
		return "remove from the cluster: cssc service remove, cssc address remove, cssc node remove"
	case "list", "ls", "ps", "units", "topology":
		return "show the cluster: cssc status; list one kind: cssc service list, cssc address list, cssc node list, cssc check list"
	case "services", "addresses", "checks":
		return "did you mean: cssc " + map[string]string{"services": "service", "addresses": "address", "checks": "check"}[name] + " list"
	default:
		return counterpartOf(name)
	}
}

// counterpartOf returns the hint for a word of keepalived or Patroni, or "".
func counterpartOf(word string) string {
	switch strings.ReplaceAll(word, "_", "-") {
	case "reinit":
		return "copy the primary's data again, on the replica: cssc-postgresql copy"
	case "edit-config", "show-config", "edit":
		return "print the configuration: cssc config show; apply an edited copy: cssc apply FILE; " +
			"for PostgreSQL's settings, edit postgresql.conf on each node, and run there: cssc-postgresql reload"
	case "validate-config", "config-test":
		return "check the configuration: cssc verify"
	case "vip", "virtual-ip", "floating-ip", "virtual-ipaddress":
		return "add a virtual IP: cssc address add ADDRESS/LENGTH"
	case "track-script", "vrrp-script", "track-interface", "track-process":
		return "check a service: cssc service add UNIT --check URL; other checks: [[check]] in cssc.toml(5)"
	case "notify", "notify-master", "notify-backup", "notify-fault", "on-role-change", "hook":
		return "run a script at a change of role: [[hook]] in cssc.toml(5); send a mail: [[alert]]"
	case "priority", "failover-priority", "preempt", "nopreempt", "failback":
		return "the order of [[node]] in cssc.toml(5) is the priority, and only failback preempts; move the role now: cssc switchover --to NODE"
	case "tiebreaker", "arbiter", "qdevice":
		return "add a third vote: cssc witness add NAME=ADDRESS"
	default:
		return ""
	}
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
