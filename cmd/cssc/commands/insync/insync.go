// Package insync has cssc insync.
package insync

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Document is the JSON of "cssc insync add", "remove" and "get".
type Document struct {
	Component string          `json:"component"`
	Members   []levels.NodeID `json:"members"`
}

// Command returns cssc insync.
func Command(a *cli.App) *cobra.Command {
	list := cli.ListCommand(a, cli.Listing[levels.ReplicationView]{
		Name: "list", Noun: "component", Short: "List the replicated services, their nodes in sync, and the lag",
		Empty:       "no service has an in-sync set or reports on its replicas",
		Entries:     func(status *levels.Status) []levels.ReplicationView { return status.Replication },
		NameOf:      func(view levels.ReplicationView) string { return view.Component },
		InGroup:     func(view *levels.ReplicationView, group string) { view.Group = group },
		Completions: replicationOffers,
		Table: func(_ *levels.Status, views []levels.ReplicationView) *cli.Grid {
			return render.ReplicationGrid(a, views)
		},
	})
	list.Example = "  cssc insync list\n  cssc insync list db --json"
	add := inSyncChangeCommand(a, levels.InSyncAdd, &cobra.Command{
		Use:   "add COMPONENT [NODE …]",
		Short: "Record that nodes have every acknowledged write",
		Long: "Record that nodes have every acknowledged write of a service, so that they can be promoted. This is " +
			"for the service on the master. From now on it must acknowledge no write without these nodes, even " +
			"if the command fails. Without a node, the command only creates the set, with the master as a member.",
		Example: "  cssc insync add db n2 --term 7",
	})
	remove := inSyncChangeCommand(a, levels.InSyncRemove, &cobra.Command{
		Use:   "remove COMPONENT [NODE …]",
		Short: "Prevent the promotion of nodes that fall behind",
		Long: "Prevent the promotion of nodes that fall behind. This is for the service on the master. It may " +
			"acknowledge writes without these nodes only after the command has succeeded. Repeat it after a failure.",
		Example: "  cssc insync remove db n2 --term 7",
	})

	return cli.GroupCommand("insync", "Show and change which nodes have the data of a replicated service",
		list, inSyncGetCommand(a), add, remove, inSyncReportCommand(a), inSyncDeleteCommand(a))
}

func printMembers(a *cli.App, component string, members []levels.NodeID) error {
	document := Document{Component: component, Members: members}
	if len(members) == 0 {
		return a.PrintResult(document, "")
	}

	return a.PrintResult(document, "%s\n", cli.Printable(cli.JoinNodes(members)))
}

func inSyncGetCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "get COMPONENT",
		Short: "Print the nodes in sync, as the master confirms them",
		Long: "Print the nodes that have every acknowledged write of a service, or nothing if it has no set. " +
			"Unlike \"cssc insync list\", this asks the master, so a service can rely on the answer.",
		Example:           "  cssc insync get db",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteFromStatus(a, replicationOffers)),
		RunE: a.OnAgent(cli.CallTimeout, func(ctx context.Context, agent *cli.Agent, args []string) error {
			members, err := agent.InSync(ctx, args[0])
			if err != nil {
				return err
			}

			return printMembers(a, args[0], members)
		}),
	}
}

// inSyncChangeCommand completes the command for add or remove.
func inSyncChangeCommand(a *cli.App, verb levels.InSyncVerb, cmd *cobra.Command) *cobra.Command {
	readTerm := cli.AddTermFlag(a, cmd)
	cmd.ValidArgsFunction = completeReplica(a)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		term, err := readTerm()
		if err != nil {
			return err
		}
		nodes := lists.Convert[levels.NodeID](args[1:])
		members, err := cli.Ask(cmd.Context(), a, cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) ([]levels.NodeID, error) {
			if verb == levels.InSyncAdd {
				return agent.AddInSync(ctx, args[0], term, nodes...)
			}

			return agent.RemoveInSync(ctx, args[0], term, nodes...)
		})
		if err != nil {
			return err
		}

		return printMembers(a, args[0], members)
	}

	return cmd
}

func inSyncReportCommand(a *cli.App) *cobra.Command {
	var report levels.ReplicaReport
	var standby levels.StandbyReport
	cmd := &cobra.Command{
		Use:   "report COMPONENT",
		Short: "Report the lag and the state of this node's copy",
		Long: "Report the lag and the state of this node's copy of a service's data, for status and metrics. " +
			"The report replaces this node's last one, and expires after 30 seconds.",
		Example:           "  cssc insync report db --lag 4096 --state streaming\n  cssc insync report db --obstacle 'replay is paused'",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteFromStatus(a, replicationOffers)),
	}
	cmd.RunE = a.OnStatus(cli.CallTimeout, func(ctx context.Context, agent *cli.Agent, status *levels.Status, args []string) error {
		report.Node = status.Node
		err := agent.ReportReplicas(ctx, args[0], report)
		if err == nil && (cmd.Flags().Changed("current-for") || standby.IsExcluded) {
			err = agent.ReportStandby(ctx, args[0], standby)
		}
		if err != nil {
			return err
		}

		return a.PrintResult(cli.ActionDocument{Action: "insync report", Node: string(status.Node)}, "")
	})
	cmd.Flags().Int64Var(&report.LagBytes, "lag", levels.LagUnknown, "how many `BYTES` the copy is behind the master's; -1 is unknown")
	cmd.Flags().StringVar(&report.State, "state", "", "a short `TEXT`, such as \"streaming\"")
	cmd.Flags().StringVar(&report.Obstacle, "obstacle", "", "refuse a switchover to this node with this `TEXT`")
	cmd.Flags().DurationVar(&standby.CurrentFor, "current-for", 0, "the copy may serve readers for this `TIME`, at most 30s")
	cmd.Flags().BoolVar(&standby.IsExcluded, "excluded", false, "the copy is never to join the set")

	return cmd
}

func inSyncDeleteCommand(a *cli.App) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "delete COMPONENT",
		Short: "Delete the in-sync set of a service that the cluster no longer runs",
		Long: "Delete the in-sync set of a service that the cluster no longer runs. Run it on the master. " +
			"Any node can then be promoted, whether or not it has the data of that service.",
		Example:           "  cssc insync delete db",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteFromStatus(a, replicationOffers)),
		RunE: a.OnStatus(cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent, status *levels.Status, args []string) error {
			if err := confirmDeletion(ctx, a, status, args[0], yes); err != nil {
				return err
			}
			if err := agent.DeleteInSync(ctx, args[0], status.Term); err != nil {
				return err
			}

			return a.PrintResult(cli.ActionDocument{Action: "insync delete", Node: string(status.Node)}, "%s has no in-sync set\n",
				cli.Printable(args[0]))
		}),
	}
	cli.AddYesFlag(cmd, &yes)

	return cmd
}

func confirmDeletion(ctx context.Context, a *cli.App, status *levels.Status, component string, yes bool) error {
	if status.Master != status.Node {
		return cli.Refusef("delete the in-sync set: this node is not the master").WithHints("to find the master: cssc status")
	}
	if view := status.ReplicationOf(component); view != nil && slices.ContainsFunc(view.Replicas, levels.ReplicaView.IsReported) {
		return cli.Refusef("delete the in-sync set: %s still reports on its copies", cli.Printable(component)).
			WithHints("stop the service on all nodes; its last report expires after 30 s: cssc insync list")
	}
	plan := []string{"any node can be promoted, even if it lacks the data of " + component, "if the service still runs, stop it first"}

	return a.ConfirmPlan(ctx, yes, "delete the in-sync set of "+component, plan)
}

func replicationOffers(status *levels.Status) []cli.Completion {
	return lists.Map(status.Replication, func(view levels.ReplicationView) cli.Completion {
		return cli.Completion{Word: view.Component, About: "in sync: " + cli.OrDash(cli.JoinNodes(view.Members()))}
	})
}

// completeReplica offers a component, and then nodes.
func completeReplica(a *cli.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
		if len(given) == 0 {
			return cli.CompleteFromStatus(a, replicationOffers)(cmd, given, begun)
		}

		return cli.CompleteNodes(a, func(_ *levels.Status, node levels.NodeView) bool {
			return node.Eligible && !node.Self && !slices.Contains(given[1:], string(node.Node))
		})(cmd, given, begun)
	}
}
