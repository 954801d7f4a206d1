// Package failover has cssc failover, voter and merge, with which an operator overrules the election.
package failover

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{failoverCommand(a), voterCommand(a), mergeCommand(a)}
}

func failoverCommand(a *cli.App) *cobra.Command {
	var yes, acceptsLoss, force, isLastResort bool
	var fenced, reason string
	cmd := &cobra.Command{
		Use:   "failover --fenced NODE[,NODE …]",
		Short: "Take over from nodes that you know are off",
		Long: "Take over from nodes that you know are off and will stay off. This is only needed without a " +
			"majority; with one, the cluster fails over automatically. Name every unreachable node. " +
			"If one of them is still running, there will be two masters. The command is refused if the fence " +
			"device of an unreachable node reports that it has power, unless --force is given.\n\n" +
			"On the master, it takes the votes of those nodes and ends every wait for them. " +
			"With require_stopped, the command also ends the wait of a new master for the last one.\n\n" +
			"A node that may lack acknowledged writes of a replicated service needs --accept-data-loss. " +
			"With a majority, that flag needs no --fenced.\n\n" +
			"If nothing else helps, --last-resort makes this node master unless another master answers. " +
			"It counts every unreachable node as off, accepts a loss of data, and ends a pause and this node's lock.",
		Example: "  cssc failover --fenced n1 --reason 'power supply removed'\n  cssc failover --fenced n2,n3",

		ValidArgsFunction: cli.CompleteMissingFlag("fenced"),
		Args: func(cmd *cobra.Command, args []string) error {
			if fenced != "" || acceptsLoss || isLastResort {
				return cli.Arguments(cmd, args)
			}
			to := ""
			if len(args) > 0 {
				to = " --to " + shell.Quote(args[0])
			}

			return cli.Misuse(cmd, "--fenced NODE is missing",
				"to move the master role while the master runs: cssc switchover"+to,
				"only for a node that is off and stays off: "+cmd.UseLine())
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if isLastResort && fenced != "" {
				return cli.Misuse(cmd, "--last-resort stands for all unreachable nodes", "leave out --fenced")
			}
			request := levels.FailoverRequest{Fenced: levels.NodeID(fenced), Reason: reason, AcceptsDataLoss: acceptsLoss, Force: force}
			request.IsLastResort = isLastResort

			return a.WithStatus(cmd.Context(), cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent, status *levels.Status) error {
				return statement{a, agent, status, request, yes}.failover(ctx)
			})
		},
	}
	cmd.Flags().StringVar(&fenced, "fenced", "", "the `NODE` that is off; separate several with commas")
	cmd.Flags().BoolVar(&acceptsLoss, "accept-data-loss", false, "promote this node once, although it may not be in sync")
	cmd.Flags().BoolVar(&force, "force", false, "go on although a fence device or a rejection shows that the node has power")
	cmd.Flags().BoolVar(&isLastResort, "last-resort", false, "make this node master at any cost, unless another master answers")
	cli.AddReasonFlag(cmd, &reason)
	cli.AddYesFlag(cmd, &yes)
	cli.SetCompletion(cmd, "fenced", cli.CompleteNodes(a, silentVoter))

	return cmd
}

// statement is one run of cssc failover, with the status at its start.
type statement struct {
	*cli.App

	agent   *cli.Agent
	status  *levels.Status
	request levels.FailoverRequest
	yes     bool
}

// send lets the operator confirm the plan, and makes the request.
func (s statement) send(ctx context.Context, what string, plan []string) error {
	ofGroups := s.groupPlan(ctx)
	if err := s.ConfirmPlan(ctx, s.yes, what, append(plan, ofGroups...)); err != nil {
		return err
	}
	if err := s.agent.Failover(ctx, s.request); err != nil {
		if code, hints := cli.Classify(err); s.request.AcceptsDataLoss && len(s.OtherGroups(s.status)) > 0 {
			err = cli.Fail(code, err, append(hints, lossScope)...)
		}

		return cli.Prefixed(what, err)
	}
	s.PrintUnasked(s.yes, ofGroups)

	return nil
}

const lossScope = "the loss of data is accepted only for the default group; for another one, add --group NAME"

// groupPlan describes what the statement means for the other groups.
func (s statement) groupPlan(ctx context.Context) (plan []string) {
	if s.request.AcceptsDataLoss && len(s.OtherGroups(s.status)) > 0 {
		plan = []string{lossScope}
	}
	if s.request.Fenced == "" {
		return plan
	}
	for _, group := range cli.GroupStatuses(ctx, s.App, s.status.Groups) {
		switch status, front := group.Value, "group "+group.Group+": "; {
		case group.Err != nil:
			plan = append(plan, levels.PlanWarning+group.Err.Error())
		case mayAwaitStop(status, s.request.Fenced):
			plan = append(plan, front+"its master stops waiting; that destroys a shared disk that is still mounted on "+string(s.request.Fenced))
		case diagnose.FindNode(status.Nodes, status.Master).Alive:
			plan = append(plan, front+string(status.Master)+" stays master")
		default:
			plan = append(plan, front+"without a majority, "+string(status.Node)+" becomes master, and starts the group's services")
		}
	}

	return plan
}

func (s statement) failover(ctx context.Context) error {
	if s.request.IsLastResort {
		return s.lastResort(ctx)
	}
	if s.request.Fenced == "" {
		return s.acceptDataLoss(ctx)
	}
	if _, err := cli.FindNode(s.status, string(s.request.Fenced)); err != nil && s.request.Fenced == s.status.TakenOverBy {
		return s.endWaitForRemovedNode(ctx)
	}
	if namesOwnSuccessor(s.status, s.request.Fenced) {
		return s.endWaitForSuccessor(ctx)
	}
	if mayAwaitStop(s.status, s.request.Fenced) {
		return s.endWaitForStop(ctx)
	}
	var fenced []levels.NodeView
	for name := range strings.SplitSeq(string(s.request.Fenced), ",") {
		node, err := cli.FindNode(s.status, strings.TrimSpace(name))
		if err != nil {
			return err
		}
		fenced = append(fenced, node)
	}
	plan := failoverPlan(s.App, s.status, fenced)
	if s.request.AcceptsDataLoss {
		plan = append(plan, dataLossPlan(s.status)...)
	}
	if err := s.send(ctx, "failover from "+string(s.request.Fenced), plan); err != nil {
		return err
	}
	if now, err := s.agent.Status(ctx); err == nil { // a node may have fallen silent during the question
		fenced = lists.Map(fenced, func(node levels.NodeView) levels.NodeView {
			node.Alive = node.Alive && diagnose.FindNode(now.Nodes, node.Node).Alive

			return node
		})
	}

	return s.PrintResult(cli.ActionDocument{Action: "failover", Node: string(s.request.Fenced)}, "%s\n",
		cli.Printable(failoverResult(s.status, fenced)))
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
		scope := map[bool]string{true: " of the default group; the other masters: cssc group list"}[len(status.Groups) > 0]

		return strings.Join(parts, "; ") + fmt.Sprintf("; %s stays master%s", status.Node, scope)
	}

	return strings.Join(parts, "; ") + "; new master: cssc status"
}

// failoverPlan describes what the operator confirms, and the consequences.
func failoverPlan(a *cli.App, status *levels.Status, fenced []levels.NodeView) []string {
	var plan, names []string
	for _, node := range fenced {
		if node.Alive {
			plan = append(plan, fmt.Sprintf("%s (%s) is sending messages; the agent will refuse, unless it has been reinstalled or replaced",
				node.Node, cli.OrDash(node.Address)))
			names = append(names, "the earlier "+string(node.Node))

			continue
		}
		plan = append(plan, fmt.Sprintf("%s (%s) counts as off: %s", node.Node, cli.OrDash(node.Address), render.Explainer(a).SilenceText(node)))
		names = append(names, string(node.Node))
	}
	all := strings.Join(names, ", ")
	whose := "its"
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

// silentVoter reports whether cssc failover can name the node.
func silentVoter(_ *levels.Status, node levels.NodeView) bool {
	return (node.Vote || node.Eligible) && !node.Self && !node.Alive
}

// dataLossPlan describes what an operator accepts with --accept-data-loss.
func dataLossPlan(status *levels.Status) []string {
	var plan []string
	for _, view := range status.Replication {
		if view.HasSet {
			plan = append(plan, fmt.Sprintf("acknowledged writes of %s that %s lacks are lost; last known to be in sync: %s",
				view.Component, status.Node, cli.OrDash(cli.JoinNodes(view.Members()))))
		}
	}
	if len(plan) == 0 {
		plan = []string{fmt.Sprintf("%s knows of no in-sync set; if there is one, the acknowledged writes that it lacks are lost", status.Node)}
	}

	return append(plan, fmt.Sprintf("%s becomes the only node in sync; the others must take its data, also if theirs is newer", status.Node))
}

// acceptDataLoss promotes this node although it is not in sync, and waits until it is elected.
func (s statement) acceptDataLoss(ctx context.Context) error {
	const what = "failover with a loss of data"
	plan := append([]string{string(s.status.Node) + " becomes master, if no node that is in sync can"}, dataLossPlan(s.status)...)
	if err := s.send(ctx, what, plan); err != nil {
		return err
	}
	waiting, cancel := s.Limited(ctx, cli.CallTimeout)
	defer cancel()
	var master levels.NodeID
	err := cli.PollStatus(waiting, "the election of this node", s.agent.Status, func(now *levels.Status) bool {
		master = now.Master

		return master != ""
	})
	switch {
	case err != nil:
		return cli.Failedf("%s: %s has not become master: %w", what, s.status.Node, err).WithHints("to find the cause: cssc explain")
	case master != s.status.Node:
		return cli.Failedf("%s: %s has become master instead", what, master).WithHints("details: cssc status")
	}

	return s.PrintResult(cli.ActionDocument{Action: "failover"}, "%s is master; details: cssc status\n", cli.Printable(master))
}
