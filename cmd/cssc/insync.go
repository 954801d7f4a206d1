package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// inSyncDocument is the JSON of "cssc insync add", "remove" and "get".
type inSyncDocument struct {
	Component string          `json:"component"`
	Members   []levels.NodeID `json:"members"`
}

func (a *app) inSyncCommand() *cobra.Command {
	list := listCommand(a, listing[levels.ReplicationView]{
		name: "list", noun: "component", short: "List the replicated services, their nodes in sync, and the lag",
		empty:       "no service has an in-sync set or reports on its replicas",
		entries:     func(status *levels.Status) []levels.ReplicationView { return status.Replication },
		nameOf:      func(view levels.ReplicationView) string { return view.Component },
		completions: replicationOffers,
		table:       func(_ *levels.Status, views []levels.ReplicationView) *grid { return a.replicationGrid(views) },
	})
	list.Example = "  cssc insync list\n  cssc insync list db --json"
	add := a.inSyncChangeCommand(levels.InSyncAdd, &cobra.Command{
		Use:   "add COMPONENT [NODE …]",
		Short: "Record that nodes have every acknowledged write",
		Long: "Record that nodes have every acknowledged write of a service, so that they can be promoted. This is\n" +
			"for the service on the master. From now on it must acknowledge no write without these nodes, even\n" +
			"if the command fails. Without a node, the command only creates the set, with the master as a member.",
		Example: "  cssc insync add db n2 --term 7",
	})
	remove := a.inSyncChangeCommand(levels.InSyncRemove, &cobra.Command{
		Use:   "remove COMPONENT [NODE …]",
		Short: "Prevent the promotion of nodes that fall behind",
		Long: "Prevent the promotion of nodes that fall behind. This is for the service on the master. It may\n" +
			"acknowledge writes without these nodes only after the command has succeeded. Repeat it after a failure.",
		Example: "  cssc insync remove db n2 --term 7",
	})

	return groupCommand("insync", "Show and change which nodes have the data of a replicated service",
		list, a.inSyncGetCommand(), add, remove, a.inSyncReportCommand(), a.inSyncDeleteCommand())
}

// replicationGrid lists the replicas of all components.
func (a *app) replicationGrid(views []levels.ReplicationView) *grid {
	p := a.paint()
	g := &grid{header: []string{"REPLICATION", "NODE", "IN SYNC", "LAG", "STATE"}}
	for _, view := range views {
		for _, replica := range view.Replicas {
			inSync, state := "", replica.State
			switch {
			case replica.InSync:
				inSync = p.good("yes")
			case replica.IsExcluded:
				inSync = "excluded"
			case view.HasSet:
				inSync = p.warn("no")
			}
			if replica.Freshness == levels.FreshnessStale && replica.IsReported() {
				state = strings.TrimPrefix(state+"; too old for readers", "; ")
			}
			if replica.Obstacle != "" {
				state = strings.TrimPrefix(state+"; warning: "+replica.Obstacle, "; ")
			}
			g.add(printable(view.Component), p.name(replica.Node), inSync, lagText(replica.LagBytes), printable(state))
		}
	}

	return g
}

// replicaLines is replicationGrid for the plain status.
func replicaLines(views []levels.ReplicationView) string {
	var lines strings.Builder
	for _, view := range views {
		for _, r := range view.Replicas {
			inSync, lag := "", ""
			if view.HasSet {
				inSync = yesNo(r.InSync)
			}
			if r.LagBytes != levels.LagUnknown {
				lag = strconv.FormatInt(r.LagBytes, 10)
			}
			fmt.Fprintf(&lines, "replica %s node=%s in_sync=%s lag_bytes=%s state=%s obstacle=%s\n",
				quoted(view.Component), quoted(string(r.Node)), orDash(inSync), orDash(lag), quoted(r.State), quoted(r.Obstacle))
		}
	}

	return lines.String()
}

// lagText formats a number of bytes, or is empty if the lag is unknown.
func lagText(bytes int64) string {
	const step = 1000
	switch {
	case bytes < 0:
		return ""
	case bytes < step:
		return strconv.FormatInt(bytes, 10) + " B"
	}
	size, prefixes := float64(bytes)/step, "kMGTPE"
	for size >= step {
		size, prefixes = size/step, prefixes[1:]
	}

	return fmt.Sprintf("%.1f %cB", size, prefixes[0])
}

func (a *app) printMembers(component string, members []levels.NodeID) error {
	document := inSyncDocument{Component: component, Members: members}
	if len(members) == 0 {
		return a.printResult(document, "")
	}

	return a.printResult(document, "%s\n", printable(joinNodes(members)))
}

func (a *app) inSyncGetCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "get COMPONENT",
		Short: "Print the nodes in sync, as the master confirms them",
		Long: "Print the nodes that have every acknowledged write of a service, or nothing if it has no set.\n" +
			"Unlike \"cssc insync list\", this asks the master, so a service can rely on the answer.",
		Example:           "  cssc insync get db",
		Args:              arguments(1, "COMPONENT"),
		ValidArgsFunction: completeFirst(a.fromStatus(replicationOffers)),
		RunE: func(cmd *cobra.Command, args []string) error {
			members, err := ask(cmd.Context(), a, callTimeout, func(ctx context.Context, agent *connection) ([]levels.NodeID, error) {
				return agent.InSync(ctx, args[0])
			})
			if err != nil {
				return err
			}

			return a.printMembers(args[0], members)
		},
	}
}

// inSyncChangeCommand completes the command for add or remove.
func (a *app) inSyncChangeCommand(verb levels.InSyncVerb, cmd *cobra.Command) *cobra.Command {
	readTerm := a.addTermFlag(cmd)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		return arguments(1, "COMPONENT")(cmd, args[:min(len(args), 1)])
	}
	cmd.ValidArgsFunction = a.completeReplica
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		term, err := readTerm()
		if err != nil {
			return err
		}
		nodes := cli.Map(args[1:], func(name string) levels.NodeID { return levels.NodeID(name) })
		members, err := ask(cmd.Context(), a, callTimeout, func(ctx context.Context, agent *connection) ([]levels.NodeID, error) {
			if verb == levels.InSyncAdd {
				return agent.AddInSync(ctx, args[0], term, nodes...)
			}

			return agent.RemoveInSync(ctx, args[0], term, nodes...)
		})
		if err != nil {
			return err
		}

		return a.printMembers(args[0], members)
	}

	return cmd
}

// addTermFlag adds --term, and returns the function that reads it.
func (a *app) addTermFlag(cmd *cobra.Command) func() (levels.Term, error) {
	given := cmd.Flags().Uint64("term", 0, "the `TERM` in which the service was promoted (default $CSSC_TERM)")
	noCompletion(cmd, "term")

	return func() (levels.Term, error) {
		if cmd.Flags().Changed("term") {
			return levels.Term(*given), nil
		}
		term, err := strconv.ParseUint(a.getenv("CSSC_TERM"), 10, 64)
		if err != nil {
			return 0, cli.Fail(cli.Usage, fmt.Errorf("%s: the term is missing", cmd.CommandPath()),
				"pass the term in which the service was promoted: --term TERM, or $CSSC_TERM")
		}

		return levels.Term(term), nil
	}
}

func (a *app) inSyncReportCommand() *cobra.Command {
	var report levels.ReplicaReport
	var standby levels.StandbyReport
	cmd := &cobra.Command{
		Use:   "report COMPONENT",
		Short: "Report the lag and the state of this node's copy",
		Long: "Report the lag and the state of this node's copy of a service's data, for status and metrics.\n" +
			"The report replaces this node's last one, and expires after 30 seconds.",
		Example:           "  cssc insync report db --lag 4096 --state streaming\n  cssc insync report db --obstacle 'replay is paused'",
		Args:              arguments(1, "COMPONENT"),
		ValidArgsFunction: completeFirst(a.fromStatus(replicationOffers)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withAgent(cmd.Context(), callTimeout, func(ctx context.Context, agent *connection) error {
				status, err := agent.Status(ctx)
				if err != nil {
					return err
				}
				report.Node = status.Node
				err = agent.ReportReplicas(ctx, args[0], report)
				if err == nil && (cmd.Flags().Changed("current-for") || standby.IsExcluded) {
					err = agent.ReportStandby(ctx, args[0], standby)
				}
				if err != nil {
					return err
				}

				return a.printResult(actionDocument{Action: "insync report", Node: string(status.Node)}, "")
			})
		},
	}
	cmd.Flags().Int64Var(&report.LagBytes, "lag", levels.LagUnknown, "how many `BYTES` the copy is behind the master's; -1 is unknown")
	cmd.Flags().StringVar(&report.State, "state", "", "a short `TEXT`, such as \"streaming\"")
	cmd.Flags().StringVar(&report.Obstacle, "obstacle", "", "refuse a switchover to this node with this `TEXT`")
	cmd.Flags().DurationVar(&standby.CurrentFor, "current-for", 0, "the copy may serve readers for this `TIME`, at most 30s")
	cmd.Flags().BoolVar(&standby.IsExcluded, "excluded", false, "the copy is never to join the set")
	noCompletion(cmd, "lag", "state", "obstacle", "current-for")

	return cmd
}

func (a *app) inSyncDeleteCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "delete COMPONENT",
		Short: "Delete the in-sync set of a service that the cluster no longer runs",
		Long: "Delete the in-sync set of a service that the cluster no longer runs. Run it on the master.\n" +
			"Any node can then be promoted, whether or not it has the data of that service.",
		Example:           "  cssc insync delete db",
		Args:              arguments(1, "COMPONENT"),
		ValidArgsFunction: completeFirst(a.fromStatus(replicationOffers)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withAgent(cmd.Context(), operationTimeout, func(ctx context.Context, agent *connection) error {
				return a.deleteInSync(ctx, agent, args[0], yes)
			})
		},
	}
	addYesFlag(cmd, &yes)

	return cmd
}

func (a *app) deleteInSync(ctx context.Context, agent *connection, component string, yes bool) error {
	status, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	if status.Master != status.Node {
		return cli.Fail(cli.Refused, errors.New("delete the in-sync set: this node is not the master"), "to find the master: cssc status")
	}
	if view := status.ReplicationOf(component); view != nil && slices.ContainsFunc(view.Replicas, levels.ReplicaView.IsReported) {
		return cli.Fail(cli.Refused, fmt.Errorf("delete the in-sync set: %s still reports on its copies", printable(component)),
			"stop the service on all nodes; its last report expires after 30 s: cssc insync list")
	}
	plan := []string{"any node can be promoted, even if it lacks the data of " + component, "if the service still runs, stop it first"}
	if err = a.confirmPlan(ctx, yes, "delete the in-sync set of "+component, plan); err != nil {
		return err
	}
	if err = agent.DeleteInSync(ctx, component, status.Term); err != nil {
		return err
	}

	return a.printResult(actionDocument{Action: "insync delete", Node: string(status.Node)}, "%s has no in-sync set\n", printable(component))
}

func replicationOffers(status *levels.Status) []completion {
	return cli.Map(status.Replication, func(view levels.ReplicationView) completion {
		return completion{view.Component, "in sync: " + orDash(joinNodes(view.Members()))}
	})
}

// completeReplica offers a component, and then nodes.
func (a *app) completeReplica(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
	if len(given) == 0 {
		return a.fromStatus(replicationOffers)(cmd, given, begun)
	}

	return a.nodesThat(func(_ *levels.Status, node levels.NodeView) bool {
		return node.Eligible && !node.Self && !slices.Contains(given[1:], string(node.Node))
	})(cmd, given, begun)
}
