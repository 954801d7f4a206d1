// Package status has cssc status, watch and explain, which show the present.
package status

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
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
	return []*cobra.Command{statusCommand(a), watchCommand(a), explainCommand(a)}
}

func statusCommand(a *cli.App) *cobra.Command {
	var check, wait bool
	cmd := &cobra.Command{
		Use:   "status [NODE]",
		Short: "Show the cluster, its nodes, services and checks, the run in progress and problems",
		Example: "  cssc status\n" +
			"  cssc status --check || echo 'the cluster needs attention'\n" +
			"  cssc status --wait --timeout 5m",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteNodes(a, cli.AnyNode)),
		RunE:              func(cmd *cobra.Command, args []string) error { return runStatus(cmd.Context(), a, args, check, wait) },
	}
	cmd.Flags().BoolVar(&check, "check", false, "exit with status 6 when the master does not serve or something needs attention")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the agent answers and no run is in progress, or one is held")

	return cmd
}

func runStatus(ctx context.Context, a *cli.App, args []string, check, wait bool) error {
	read := a.Status
	if wait {
		read = func(ctx context.Context) (*levels.Status, error) { return waitAllSettled(ctx, a) }
	}
	status, err := read(ctx)
	if err != nil {
		return err
	}
	ofGroups, missing := render.GroupsOverview(ctx, a, status, levels.NodeID(cli.FirstArgument(args)))
	var unasked error
	var others cli.NodeStatuses
	if len(args) > 0 {
		status, unasked, err = statusOf(ctx, a, status, args[0])
	} else if others = cli.AskNodes(ctx, a, status); len(others) < len(diagnose.NodesToAsk(status)) {
		status, err = read(ctx) // the wait for a node may have taken a second
	}
	if err != nil {
		return err
	}
	status.Groups = a.OtherGroups(status)
	if missing != nil {
		a.PrintWarning("not shown: " + missing.Error())
	}
	if err := cmp.Or(showStatus(a, status, diagnose.Join(render.Overview(a, status, others), ofGroups)), unasked); err != nil {
		return err
	}
	if check && (missing != nil || !diagnose.IsHealthy(status) || !diagnose.AreGroupsHealthy(status)) {
		return cli.StatusError(cli.Attention)
	}

	return nil
}

// statusOf returns the status of one node from its own agent, limited to that node. If the agent
// does not answer, it returns what this node knows, and the error in unasked.
func statusOf(ctx context.Context, a *cli.App, here *levels.Status, name string) (status *levels.Status, unasked, err error) {
	node, err := cli.FindNode(here, name)
	if err != nil {
		return nil, nil, notANode(ctx, a, here, name, err)
	}
	known := []levels.NodeView{node}
	if node.Self || node.Witness {
		here.Nodes = known

		return here, nil, nil
	}
	there, err := nodeStatus(ctx, a, here, name)
	if err != nil {
		bare := *here
		bare.Nodes = known
		bare.Run = nil
		bare.Operations = nil
		bare.Problems = nil
		bare.LostTargets = nil
		bare.NeedReload = false
		bare.Services = nil
		bare.Checks = nil
		bare.Faults = nil
		bare.RecoveryPlan = nil
		bare.Decisions = nil

		return &bare, err, nil
	}
	node, err = cli.FindNode(there, name)
	there.Nodes = []levels.NodeView{node}

	return there, nil, err
}

// notANode names the command for a group, an address or a service that was given in place of a node.
func notANode(ctx context.Context, a *cli.App, here *levels.Status, name string, err error) error {
	if slices.ContainsFunc(render.Groups(here), func(group levels.GroupView) bool { return group.Name == name }) {
		return cli.Fail(cli.Refused, err, "for the group: cssc status --group "+shell.Quote(name))
	}
	if isFound, _ := a.FindOwner(ctx, name); !isFound { // only the hint depends on it
		return err
	}
	if ip, _, _ := strings.Cut(name, "/"); net.ParseIP(ip) != nil {
		return cli.Fail(cli.Refused, err, "which node has the address: cssc address list")
	}

	return cli.Fail(cli.Refused, err, "for the unit: cssc explain "+shell.Quote(name), "where each service runs: cssc service list")
}

// nodeStatus returns the status of another node and prints its name as the source.
func nodeStatus(ctx context.Context, a *cli.App, here *levels.Status, name string) (*levels.Status, error) {
	there, err := a.NodeStatus(ctx, levels.NodeID(name))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: shown as last known on %s: %w", name, here.Node, err)
	case a.AsJSON:
	case a.TerminalOut:
		a.Printf("%s\n", a.Paint().Dim("as reported by "+cli.Printable(name)))
	default:
		a.Printf("source %s\n", cli.Quoted(name))
	}

	return there, nil
}

// withDoubts returns a copy of the status with the problems that only the overview shows. They do not count for --check.
func withDoubts(status levels.Status, overview diagnose.Overview) *levels.Status {
	doubts := overview.Doubts(&status)
	status.Diagnosis = slices.Concat(status.Diagnosis, doubts)
	status.Problems = slices.Concat(status.Problems, levels.ProblemTexts(doubts))

	return &status
}

func showStatus(a *cli.App, status *levels.Status, overview diagnose.Overview) error {
	status = withDoubts(*status, overview)
	switch {
	case a.AsJSON:
		document := Document{Status: *status, Overview: overview}
		document.MasterReady = status.IsServing()
		document.Diagnosis = append(diagnose.Attention(status), diagnose.OfGroups(status)...) // the status may be limited to one node
		document.Attention = levels.ProblemTexts(document.Diagnosis)
		document.Reasons = lists.Map(status.Nodes, func(node levels.NodeView) string { return whyText(a, status, node) })

		return a.PrintJSON(document)
	case a.TerminalOut:
		a.Printf("%s", statusScreen(a, status, overview))
	default:
		a.Printf("%s", statusLines(a, status, overview))
	}

	return nil
}

// waitAllSettled is waitSettled for each group that the command covers.
func waitAllSettled(ctx context.Context, a *cli.App) (*levels.Status, error) {
	ctx, cancel := a.Limited(ctx, cli.OperationTimeout)
	defer cancel()
	status, err := cli.Ask(ctx, a, 0, waitSettled)
	if err != nil || len(a.OtherGroups(status)) == 0 {
		return status, err
	}
	for _, group := range status.Groups {
		own := a.InGroup(group.Name)
		if _, err := cli.Ask(ctx, own, 0, waitSettled); err != nil {
			return nil, own.GroupError(err)
		}
	}

	return a.Status(ctx)
}

// waitSettled waits until no run is in progress, and returns the status at that time.
func waitSettled(ctx context.Context, agent *cli.Agent) (status *levels.Status, err error) {
	err = cli.Poll(ctx, "the agent to answer", 0, func(wait *cli.Wait) (bool, error) {
		if status, err = agent.Status(ctx); err == nil {
			wait.Set(cmp.Or(render.AwaitedByNode(status), "the node, which is "+status.State.String()))
		} else if !cli.IsTransient(err) {
			return true, err
		}

		return err == nil && cli.IsSettled(status), nil
	})
	if err != nil {
		return nil, fmt.Errorf("wait for the node to settle: %w", err)
	}

	return status, nil
}

// Document is the status with what needs an operator.
type Document struct {
	levels.Status
	diagnose.Overview

	Attention []string `json:"attention"`
	// Reasons has the column WHY of a terminal, in the order of Nodes.
	Reasons []string `json:"node_reasons,omitempty"`
}
