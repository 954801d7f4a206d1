package failover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// mergeTimeout limits the wait for a master, which a sole voter delays by 35 s after a boot, and for a node that has stopped
// its services.
const mergeTimeout = time.Minute

// MergeDocument is the result of cssc merge.
type MergeDocument struct {
	Action  string `json:"action"`
	Changed bool   `json:"changed"`
	// Nodes are those that move to the cluster of this node.
	Nodes []levels.NodeID `json:"nodes"`
	Plan  []string        `json:"plan"`
}

func mergeCommand(a *cli.App) *cobra.Command {
	var flags cli.OperationFlags
	cmd := &cobra.Command{
		Use:   "merge",
		Short: "Move the listed nodes that form other clusters into the cluster of this node",
		Long: "Nodes that have run alone before they got the same configuration form separate clusters, each with its " +
			"own master. This command keeps the cluster of this node, whose services continue. Every other node stops " +
			"its services, forgets its cluster, and joins this one. \"cssc status\" names the node on which to run it.",
		Example: "  cssc merge --dry-run\n  cssc merge",
		RunE: a.OnStatus(cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent, status *levels.Status, _ []string) error {
			return merge(ctx, a, agent, status, flags)
		}),
	}
	cli.AddDryRunFlag(cmd, &flags.DryRun)
	cmd.Flags().BoolVar(&flags.Force, "force", false, "keep the cluster of this node, although cssc status advises another one")
	cli.AddYesFlag(cmd, &flags.Yes)

	return cmd
}

func merge(ctx context.Context, a *cli.App, agent *cli.Agent, status *levels.Status, flags cli.OperationFlags) error {
	document, err := planMerge(status, flags.Force)
	if err != nil {
		return err
	}
	if !document.Changed {
		return a.PrintResult(document, "nothing to change: no reachable node belongs to another cluster\n")
	}
	if err := checkMerge(ctx, a, agent, status, document.Nodes); err != nil {
		return err
	}
	if flags.DryRun {
		return a.PrintResult(document, "%s", a.PlanText("", document.Plan))
	}
	if err := a.ConfirmPlan(ctx, flags.Yes, "merge", document.Plan); err != nil {
		return err
	}
	lines := cli.Progress{App: a}
	for _, node := range document.Nodes {
		if status, err = mergeNode(ctx, a, agent, node); err != nil {
			return err
		}
		lines.PrintLines(a.Paint().Good("✓") + " " + cli.Printable(node) + " has joined")
	}

	return a.PrintResult(document, "the nodes form one cluster, whose master is %s; details: cssc status\n",
		cli.Printable(status.Master))
}

// planMerge returns the nodes to move and the steps, or the reason why this node is the wrong one for the command.
func planMerge(status *levels.Status, isForced bool) (MergeDocument, error) {
	document := MergeDocument{Action: "merge"}
	split, isSplit := diagnose.SplitOf(status)
	isOwn := func(cluster levels.ClusterView) bool { return slices.Contains(cluster.Nodes, status.Node) }
	switch {
	case status.Election == diagnose.ElectionAway:
		return document, cli.Refusef("merge: this node has left the cluster").WithHints("to rejoin: cssc start")
	case !isSplit:
		return document, nil
	case diagnose.HasOtherKeys(status):
		return document, cli.Refusef("merge: the clusters have different keys").WithHints(split.Advice)
	case !slices.ContainsFunc(status.Clusters, isOwn):
		return document, cli.Refusef("merge: this node belongs to none of the clusters yet").WithHints(split.Advice)
	case !diagnose.IsKept(status) && !isForced:
		return document, cli.Refusef("merge: this node is not in the cluster that should be kept").WithHints(
			split.Advice,
			"to keep the cluster of this node instead: cssc merge --force")
	}
	document.Changed = true
	document.Nodes = diagnose.NodesToMerge(lists.Without(status.Clusters, isOwn))
	for _, node := range document.Nodes {
		services := "its services"
		if slices.ContainsFunc(status.Clusters, func(cluster levels.ClusterView) bool { return cluster.Master == node }) {
			services = "the services that it runs as master"
		}
		document.Plan = append(document.Plan, fmt.Sprintf("%s stops %s, forgets its cluster, and joins this one", node, services))
	}
	document.Plan = append(document.Plan,
		"the cluster of "+string(status.Node)+" keeps its master, its services and its configuration, which the others take",
		"data that services have written in the other clusters is not merged")

	return document, nil
}

// checkMerge waits for a master, and checks that every node would move.
func checkMerge(ctx context.Context, a *cli.App, agent *cli.Agent, status *levels.Status, nodes []levels.NodeID) error {
	if status.Master == "" && diagnose.FindNode(status.Nodes, status.Node).Eligible {
		a.Say("waiting for a master of this cluster")
		waiting, cancel := context.WithTimeout(ctx, mergeTimeout)
		defer cancel()
		hasMaster := func(latest *levels.Status) bool { return latest.Master != "" }
		_ = cli.PollStatus(a.UnlessLive(waiting), "a master of this cluster", agent.Status, hasMaster) // else the agent refuses
	}
	for _, node := range nodes {
		if err := agent.MergeNode(ctx, levels.MergeRequest{Node: node, DryRun: true}); err != nil {
			return cli.Prefixed("merge: nothing was changed", err)
		}
	}

	return nil
}

// mergeNode moves one node, and waits until it takes part in this cluster with its vote.
func mergeNode(ctx context.Context, a *cli.App, agent *cli.Agent, name levels.NodeID) (status *levels.Status, err error) {
	if err := agent.MergeNode(ctx, levels.MergeRequest{Node: name}); err != nil {
		return nil, cli.Prefixed("merge "+string(name), err)
	}
	var hasJoined bool
	deadline := a.Now().Add(mergeTimeout)
	err = cli.PollStatus(ctx, string(name)+" to stop its services and join this cluster", agent.Status, func(latest *levels.Status) bool {
		node := diagnose.FindNode(latest.Nodes, name)
		if node.Alive && node.State == levels.StateShuttingDown {
			deadline = a.Now().Add(mergeTimeout)
		}
		isStarted := node.State == levels.StateInitializing || node.State == levels.StateUp
		status = latest
		hasJoined = node.Alive && isStarted && !node.OtherCluster && !node.VotePending

		return hasJoined || a.Now().After(deadline)
	})
	if err == nil && !hasJoined {
		err = cli.Fail(cli.Timeout, fmt.Errorf("merge: %s has not joined in time", name),
			"on "+cli.Printable(name)+": cssc status; journalctl -b -u cssc-agent", "then run here again: cssc merge")
	}

	return status, err
}
