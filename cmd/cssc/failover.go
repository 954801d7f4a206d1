package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) voterCommand() *cobra.Command {
	reset := a.actionCommand(action{
		name:  "voter reset",
		short: "Form the cluster without the unreachable nodes",
		long: "Form the cluster without the unreachable nodes. Use this for a new cluster, or for one in which\n" +
			"every node has lost its saved votes. You confirm that those nodes are off and will stay off: if one\n" +
			"of them is master, there will be two masters. Refused if a reachable node has a record of the voters.",
		plan: []string{
			"this node forms the cluster as its only voter; the others get a vote when they answer",
			"if an unreachable node is master, there will be two masters",
		},
		send: (*connection).ResetVoter, limit: operationTimeout,
		done: "this node is forming the cluster; details: cssc explain",
	})
	forget := a.actionCommand(action{
		name:  "voter forget",
		short: "Make this node forget its cluster, so that it can join another one",
		long: "Make this node forget its cluster, votes and promises. The master of the nodes in its configuration\n" +
			"then gives it a vote. If those nodes form several clusters, use \"cssc merge\" instead.",
		plan: []string{
			"this node forgets its cluster, its votes and its promises",
			"it gets a vote from the master of the nodes in its configuration",
			"if other nodes of its old cluster are still running, they lose this vote",
		},
		send: (*connection).ForgetCluster, limit: operationTimeout,
		done: "this node no longer belongs to a cluster and is waiting for a master; details: cssc explain",
	})

	return groupCommand("voter", "Form a cluster without the unreachable nodes, or make this node forget its cluster", reset, forget)
}

func (a *app) failoverCommand() *cobra.Command {
	var yes, acceptsLoss, force bool
	var fenced, reason string
	cmd := &cobra.Command{
		Use:   "failover --fenced NODE[,NODE …]",
		Short: "Take over from nodes that you know are off",
		Long: "Take over from nodes that you know are off and will stay off. This is only needed without a\n" +
			"majority; with one, the cluster fails over automatically. Name every unreachable node.\n" +
			"If one of them is still running, there will be two masters. The command is refused if the fence\n" +
			"device of a silent node reports that it has power, unless --force is given.\n\n" +
			"On the master, it takes the votes of those nodes and ends every wait for them.\n" +
			"With require_stopped, the command also ends the wait of a new master for the last one.\n\n" +
			"A node that may lack acknowledged writes of a replicated service needs --accept-data-loss.\n" +
			"With a majority, that flag needs no --fenced.",
		Example: "  cssc failover --fenced n1 --reason 'power supply removed'\n  cssc failover --fenced n2,n3",
		Args:    arguments(0),

		ValidArgsFunction: completeMissingFlag("fenced"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if fenced == "" && !acceptsLoss {
				return cli.Fail(cli.Usage, errors.New("cssc failover: --fenced NODE is missing"), "usage: "+cmd.UseLine())
			}

			return a.withAgent(cmd.Context(), operationTimeout, func(ctx context.Context, agent *connection) error {
				request := levels.FailoverRequest{Fenced: levels.NodeID(fenced), Reason: reason, AcceptsDataLoss: acceptsLoss, Force: force}

				return a.failover(ctx, agent, request, yes)
			})
		},
	}
	cmd.Flags().StringVar(&fenced, "fenced", "", "the `NODE` that is off; separate several with commas")
	cmd.Flags().BoolVar(&acceptsLoss, "accept-data-loss", false, "promote this node once, although it may not be in sync")
	cmd.Flags().BoolVar(&force, "force", false, "go on although a fence device reports that the node has power")
	addReasonFlag(cmd, &reason)
	addYesFlag(cmd, &yes)
	setCompletion(cmd, "fenced", a.nodesThat(silentVoter))

	return cmd
}

func (a *app) failover(ctx context.Context, agent *connection, request levels.FailoverRequest, yes bool) error {
	status, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	if request.Fenced == "" {
		return a.acceptDataLoss(ctx, agent, status, request, yes)
	}
	if namesOwnSuccessor(status, request.Fenced) {
		return a.endWaitForSuccessor(ctx, agent, status, request, yes)
	}
	if mayAwaitStop(status, request.Fenced) {
		return a.endWaitForStop(ctx, agent, status, request, yes)
	}
	var fenced []levels.NodeView
	for name := range strings.SplitSeq(string(request.Fenced), ",") {
		node, err := findNode(status, strings.TrimSpace(name))
		if err != nil {
			return err
		}
		fenced = append(fenced, node)
	}
	plan := a.failoverPlan(status, fenced)
	if request.AcceptsDataLoss {
		plan = append(plan, dataLossPlan(status)...)
	}
	if err := a.confirmPlan(ctx, yes, "failover from "+string(request.Fenced), plan); err != nil {
		return err
	}
	if err := agent.Failover(ctx, request); err != nil {
		return cli.Prefixed("failover from "+string(request.Fenced), err)
	}
	if now, err := agent.Status(ctx); err == nil { // a node may have fallen silent during the question
		fenced = cli.Map(fenced, func(node levels.NodeView) levels.NodeView {
			node.Alive = node.Alive && diagnose.FindNode(now.Nodes, node.Node).Alive

			return node
		})
	}

	return a.printResult(actionDocument{Action: "failover", Node: string(request.Fenced)}, "%s\n", printable(failoverResult(status, fenced)))
}

// failoverResult describes an accepted statement. A name under which a node answers then stands for an earlier installation.
func failoverResult(status *levels.Status, fenced []levels.NodeView) string {
	var silent, parts []string
	for _, node := range fenced {
		if node.Alive {
			parts = append(parts, fmt.Sprintf("the earlier installation of %s counts as gone", node.Node))
		} else {
			silent = append(silent, string(node.Node))
		}
	}
	switch {
	case len(silent) == 1:
		parts = append(parts, silent[0]+" counts as off until it is reachable again")
	case len(silent) > 1:
		parts = append(parts, strings.Join(silent, ",")+" count as off until they are reachable again")
	}
	if status.Master == status.Node {
		return strings.Join(parts, "; ") + fmt.Sprintf("; %s stays master", status.Node)
	}

	return strings.Join(parts, "; ") + "; new master: cssc status"
}

// failoverPlan describes what the operator confirms, and the consequences.
func (a *app) failoverPlan(status *levels.Status, fenced []levels.NodeView) []string {
	var plan, names []string
	for _, node := range fenced {
		if node.Alive {
			plan = append(plan, fmt.Sprintf("%s (%s) is sending messages; the agent will refuse, unless it has been reinstalled or replaced",
				node.Node, orDash(node.Address)))
			names = append(names, "the earlier "+string(node.Node))

			continue
		}
		plan = append(plan, fmt.Sprintf("%s (%s) counts as off: %s", node.Node, orDash(node.Address), a.explainer().SilenceText(node)))
		names = append(names, string(node.Node))
	}
	all, whose := strings.Join(names, ", "), "its"
	if len(names) > 1 {
		whose = "their"
	}
	plan = append(plan,
		fmt.Sprintf("you confirm that no other node is master, and that %s will not run while disconnected from this node", all))
	if status.Master == status.Node {
		plan = append(plan,
			fmt.Sprintf("%s stays master, and does without %s; a node gets its vote back when it returns", status.Node, all))
	} else {
		plan = append(plan,
			fmt.Sprintf("without a majority, %s becomes master as the only voter; the other nodes get their votes back when they return",
				status.Node),
			"the new master starts the master's services")
		if s := status.Succession; s != nil && s.ByProbe {
			plan = append(plan, "it does not wait for a probe to show that nobody has the master's address")
		}
	}

	return append(plan, fmt.Sprintf("if %s is not off, there will be two masters: cut %s power first", all, whose))
}
