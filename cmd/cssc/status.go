package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) statusCommand() *cobra.Command {
	var check, wait bool
	cmd := &cobra.Command{
		Use:   "status [NODE]",
		Short: "Show the cluster, its nodes, services and checks, the run in progress and problems",
		Example: "  cssc status\n" +
			"  cssc status --check || echo 'the cluster needs attention'\n" +
			"  cssc status --wait --timeout 5m",
		Args:              arguments(0, "NODE"),
		ValidArgsFunction: completeFirst(a.nodesThat(anyNode)),
		RunE: func(cmd *cobra.Command, args []string) error {
			read := a.status
			if wait {
				read = func(ctx context.Context) (*levels.Status, error) { return ask(ctx, a, operationTimeout, waitSettled) }
			}
			status, err := read(cmd.Context())
			if err != nil {
				return err
			}
			var unasked error
			var others nodeStatuses
			if len(args) > 0 {
				status, unasked, err = a.statusOf(cmd.Context(), status, args[0])
			} else if others = a.askNodes(cmd.Context(), status); len(others) < len(diagnose.NodesToAsk(status)) {
				status, err = read(cmd.Context()) // the wait for a node may have taken a second
			}
			if err != nil {
				return err
			}
			if err := a.showStatus(status, diagnose.NewOverview(status, others)); err != nil {
				return err
			}
			if unasked != nil {
				return unasked
			}
			if check && !passesCheck(status) {
				return statusError(cli.Attention)
			}

			return nil
		},
	}
	cmd.Flags().BoolVar(&check, "check", false, "exit with status 6 when the master does not serve or something needs attention")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the agent answers and no run is in progress, or one is held")

	return cmd
}

// statusOf returns the status of one node from its own agent, limited to that node. If the agent
// does not answer, it returns what this node knows, and the error in unasked.
func (a *app) statusOf(ctx context.Context, here *levels.Status, name string) (status *levels.Status, unasked, err error) {
	node, err := findNode(here, name)
	if err != nil {
		return nil, nil, err
	}
	known := []levels.NodeView{node}
	if node.Self || node.Witness {
		here.Nodes = known

		return here, nil, nil
	}
	there, err := a.nodeStatus(ctx, here, name)
	if err != nil {
		bare := *here
		bare.Nodes, bare.Run, bare.Operations, bare.Problems, bare.LostTargets, bare.NeedReload = known, nil, nil, nil, nil, false
		bare.Services, bare.Checks, bare.Faults, bare.RecoveryPlan = nil, nil, nil, nil

		return &bare, err, nil
	}
	node, err = findNode(there, name)
	there.Nodes = []levels.NodeView{node}

	return there, nil, err
}

// nodeStatus returns the status of another node and prints its name as the source.
func (a *app) nodeStatus(ctx context.Context, here *levels.Status, name string) (*levels.Status, error) {
	there, err := ask(ctx, a, callTimeout, func(ctx context.Context, agent *connection) (*levels.Status, error) {
		return agent.NodeStatus(ctx, name)
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: shown as last known on %s: %w", name, here.Node, err)
	case a.asJSON:
	case a.terminalOut:
		a.printf("%s\n", a.paint().dim("as reported by "+printable(name)))
	default:
		a.printf("source %s\n", quoted(name))
	}

	return there, nil
}

func (a *app) showStatus(status *levels.Status, overview diagnose.Overview) error {
	switch {
	case a.asJSON:
		document := statusDocument{Status: *status, Overview: overview}
		document.MasterReady = status.IsServing()
		document.Diagnosis = diagnose.Attention(status) // the status may be limited to one node
		document.Attention = levels.ProblemTexts(document.Diagnosis)

		return a.printJSON(document)
	case a.terminalOut:
		a.printf("%s", a.statusScreen(status, overview))
	default:
		a.printf("%s", a.statusLines(status, overview))
	}

	return nil
}

// findNode returns the named node. For an unknown name, the error lists the nodes.
func findNode(status *levels.Status, name string) (levels.NodeView, error) {
	node := diagnose.FindNode(status.Nodes, levels.NodeID(name))
	if node.Node == "" {
		known := cli.Map(status.Nodes, func(node levels.NodeView) string { return string(node.Node) })

		return node, cli.Fail(cli.Refused, fmt.Errorf("node %q: not a node of this cluster", name), "the nodes are: "+oneOf(known))
	}

	return node, nil
}
