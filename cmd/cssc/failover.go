package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/levels"
)

func (a *app) voterCommand() *cobra.Command {
	group := &cobra.Command{
		Use:   "voter",
		Short: "Begin a cluster without the silent nodes, or forget the cluster of this node",
		Args:  a.groupArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return newFailure(exitUsage, fmt.Errorf("%s: which command?", cmd.CommandPath()), "one of: reset, forget")
		},
	}
	group.AddCommand(a.voterResetCommand(), a.voterForgetCommand())

	return group
}

func (a *app) voterResetCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "reset",
		Short: "Begin the cluster without the nodes that are silent",
		Long: "Begin the cluster without the nodes that are silent: a new cluster, or one in which every node\n" +
			"has lost its saved votes. You confirm that the silent nodes are off and stay off. If one of\n" +
			"them is master, there are two masters. Refused if a reachable node has a record of the voters.",
		Example: "  cssc voter reset",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withAgent(cmd.Context(), operationTimeout, func(ctx context.Context, agent agentPort) error {
				plan := []string{
					"this node begins the cluster as its only voter; the others get a vote when they answer",
					"if a silent node is master, there are two masters",
				}
				if err := a.confirmPlan(ctx, yes, "voter reset", plan); err != nil {
					return err
				}
				if err := agent.ResetVoter(ctx); err != nil {
					return prefixed("voter reset", err)
				}
				if a.asJSON {
					return a.printJSON(actionDocument{Action: "voter reset"})
				}
				a.printf("this node votes again; details: cssc explain\n")

				return nil
			})
		},
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")

	return cmd
}

func (a *app) failoverCommand() *cobra.Command {
	var yes bool
	var fenced, reason string
	cmd := &cobra.Command{
		Use:   "failover --fenced NODE[,NODE …]",
		Short: "Take over from nodes that you know to be off",
		Long: "Take over from nodes that you know to be off and to stay off. Only needed without a majority;\n" +
			"with one, the cluster does it automatically. Name every node that is unreachable.\n" +
			"If one of them is not off, there are two masters.",
		Example: "  cssc failover --fenced n1 --reason 'power supply removed'\n  cssc failover --fenced n2,n3",
		Args:    arguments(0),

		ValidArgsFunction: completeMissingFlag("fenced"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if fenced == "" {
				return newFailure(exitUsage, errors.New("cssc failover: --fenced NODE is missing"), "usage: "+cmd.UseLine())
			}

			return a.withAgent(cmd.Context(), operationTimeout, func(ctx context.Context, agent agentPort) error {
				return a.failover(ctx, agent, levels.FailoverRequest{Fenced: levels.NodeID(fenced), Reason: reason}, yes)
			})
		},
	}
	cmd.Flags().StringVar(&fenced, "fenced", "", "the `NODE` that is off; separate several by commas")
	cmd.Flags().StringVar(&reason, "reason", "", "the reason, in `WORDS` for the journal and the history")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	setCompletion(cmd, "fenced", a.nodesThat(silentVoter))
	noCompletion(cmd, "reason")

	return cmd
}

func (a *app) failover(ctx context.Context, agent agentPort, request levels.FailoverRequest, yes bool) error {
	status, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	var fenced []levels.NodeView
	for name := range strings.SplitSeq(string(request.Fenced), ",") {
		found, err := onlyNode(status.Nodes, strings.TrimSpace(name))
		if err != nil {
			return err
		}
		fenced = append(fenced, found[0])
	}
	if err := a.confirmPlan(ctx, yes, "failover from "+string(request.Fenced), a.failoverPlan(status, fenced)); err != nil {
		return err
	}
	if err := agent.Failover(ctx, request); err != nil {
		return prefixed("failover from "+string(request.Fenced), err)
	}
	if a.asJSON {
		return a.printJSON(actionDocument{Action: "failover", Node: string(request.Fenced)})
	}
	verb, pronoun := "counts", "it is"
	if len(fenced) > 1 {
		verb, pronoun = "count", "they are"
	}
	a.printf("%s %s as off until %s reachable again; new master: cssc status\n", printable(string(request.Fenced)), verb, pronoun)

	return nil
}

// failoverPlan describes what the operator confirms, and the consequences.
func (a *app) failoverPlan(status *levels.Status, fenced []levels.NodeView) []string {
	var plan []string
	var names []levels.NodeID
	for _, node := range fenced {
		presence := "the node still sends messages, so it is not off; the agent will refuse"
		if !node.Alive {
			presence = a.explainer().SilenceText(node)
		}
		plan = append(plan, fmt.Sprintf("%s (%s) counts as off: %s", node.Node, orDash(node.Address), presence))
		names = append(names, node.Node)
	}
	all, whose := joinNodes(names), "its"
	if len(names) > 1 {
		whose = "their"
	}

	return append(plan,
		fmt.Sprintf("you confirm that no other node is master, and that %s will not run without a connection to this node", all),
		fmt.Sprintf("without a majority, %s becomes master as the only voter; the other nodes get their votes back when they return", status.Node),
		"the new master starts the master's services",
		fmt.Sprintf("if %s is not off, there are two masters: switch %s power off first", all, whose),
	)
}

// confirmPlan prints a plan on a terminal and asks for confirmation.
func (a *app) confirmPlan(ctx context.Context, yes bool, what string, plan []string) error {
	if yes || !a.terminalIn || !a.terminalOut || a.asJSON {
		return nil
	}
	a.printf("%s will do this:\n", a.paint().strong(printable(what)))
	for _, step := range plan {
		a.printf("  %s\n", printable(step))
	}

	return a.readYes(ctx)
}

// readYes asks for confirmation. Only "y" and "yes" confirm.
func (a *app) readYes(ctx context.Context) error {
	a.printf("Continue? [y/N] ")
	answers := make(chan string, 1) // buffered, so that a late answer does not block the goroutine
	go func() {
		line, _ := bufio.NewReader(a.in).ReadString('\n')
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}

		return newFailure(exitFailed, errors.New("nothing was done"))
	case <-ctx.Done():
		a.printf("\n")

		return newFailure(exitFailed, errors.New("nothing was done: no answer"))
	}
}
