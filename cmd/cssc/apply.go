package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// applyTimeout limits the wait until every reachable node has the file and its vote.
const applyTimeout = 2*time.Minute + levels.ReloadTimeout

func (a *app) applyCommand() *cobra.Command {
	var flags operationFlags
	cmd := &cobra.Command{
		Use:   "apply FILE",
		Short: "Replace the configuration on every node; this also adds, removes and changes nodes",
		Long: "Check FILE, show what it changes, and install it as /etc/cssc/cssc.toml on every node. If any\n" +
			"node rejects it, nothing changes. An absent node fetches it when it returns. Each node keeps\n" +
			"its own [local] table and its files in /etc/cssc/conf.d. Votes change one at a time. Services\n" +
			"keep running, except on a running node that FILE removes: that node is shut down first.",
		Example: "  cssc apply --dry-run cssc.toml\n" +
			"  cssc apply cssc.toml --reason 'n4 is new'",
		Args: arguments(1, "FILE"),

		ValidArgsFunction: completeConfiguration(),
		RunE: func(cmd *cobra.Command, args []string) error {
			data, err := readApplied(a.in, args[0])
			if err != nil {
				return err
			}

			return a.withAgent(cmd.Context(), operationTimeout, func(ctx context.Context, agent *connection) error {
				return a.apply(ctx, agent, args[0], data, flags)
			})
		},
	}
	flags.add(cmd, false)
	addYesFlag(cmd, &flags.yes)

	return cmd
}

// readApplied reads a file, or standard input for "-".
func readApplied(in io.Reader, path string) ([]byte, error) {
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, newFailure(exitUsage, fmt.Errorf("apply: %w", err))
		}
		defer func() { _ = file.Close() }()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, dbusapi.MaxFile+1))
	switch {
	case err != nil:
		return nil, newFailure(exitUsage, fmt.Errorf("apply: %w", err))
	case len(data) > dbusapi.MaxFile:
		return nil, newFailure(exitRefused, fmt.Errorf("apply %s: the file is larger than %d bytes", path, dbusapi.MaxFile))
	case len(strings.TrimSpace(string(data))) == 0:
		return nil, newFailure(exitRefused, fmt.Errorf("apply %s: the file is empty", path))
	}
	text, err := config.Normalize(data)
	if err != nil {
		return nil, newFailure(exitRefused, fmt.Errorf("apply %s: %w", path, err))
	}

	return []byte(text), nil
}

func (a *app) apply(ctx context.Context, agent *connection, path string, data []byte, flags operationFlags) error {
	request := levels.ApplyRequest{File: data, Reason: flags.reason, DryRun: true}
	before, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	plan, err := agent.Apply(ctx, request)
	if err != nil {
		return applyError(path, err)
	}
	if flags.dryRun || len(plan) == 0 {
		return a.showApplied(applyDocument{Action: "apply", Plan: plan, Generation: before.Generation})
	}
	if !a.asksFirst(flags.yes) && !a.asJSON {
		a.printf("%s", planText("", plan))
	}
	if err := a.confirmPlan(ctx, flags.yes, "apply "+path, plan); err != nil {
		return err
	}
	if err := a.stopRemoved(ctx, agent, before, data, flags.reason); err != nil {
		return err
	}
	warnings := slices.DeleteFunc(slices.Clone(plan), func(line string) bool { return !strings.HasPrefix(line, levels.PlanWarning) })
	request.DryRun = false // only the dry run has warnings
	if plan, err = agent.Apply(ctx, request); err != nil {
		return applyError(path, err)
	}
	if !flags.noWait {
		if err := a.followApplied(ctx, before.Generation); err != nil {
			return err
		}
	}
	if !a.asJSON {
		return nil
	}
	after, err := a.status(ctx)
	if err != nil {
		after = before // the agent restarts
	}

	return a.printJSON(applyDocument{Action: "apply", Plan: append(plan, warnings...), Generation: after.Generation})
}

// applyError replaces the path of the installed file in the agent's error with the path of the
// applied file.
func applyError(path string, err error) error {
	code, hints := classify(err)
	text := strings.ReplaceAll(err.Error(), configDir+"/cssc.toml:", path+":")

	return newFailure(code, errors.New(text), hints...)
}

func (a *app) showApplied(document applyDocument) error {
	text := cmp.Or(planText("", document.Plan), "no changes: the cluster already has this configuration\n")

	return a.printResult(document, "%s", text)
}

// stopRemoved shuts down the running nodes that the file removes, so that their services stop in
// order.
func (a *app) stopRemoved(ctx context.Context, agent *connection, status *levels.Status, data []byte, reason string) error {
	retained := config.NodeNames(string(data))
	for _, node := range status.Nodes {
		if !node.Alive || slices.Contains(retained, node.Node) {
			continue
		}
		if node.Self {
			return newFailure(exitRefused, fmt.Errorf("apply: the file does not list this node, %s", node.Node),
				"run cssc apply on a node that the file lists")
		}
		err := a.follow(ctx, agent, request{Kind: levels.OperationShutdown, Node: node.Node, Mode: levels.ModeNoboot, Reason: reason})
		if err != nil {
			return err
		}
		leaving, cancel := context.WithTimeout(ctx, applyTimeout)
		defer cancel()
		if err := pollStatus(leaving, agent.Status, func(now *levels.Status) bool {
			return !slices.ContainsFunc(now.Nodes, func(n levels.NodeView) bool { return n.Node == node.Node && n.Alive })
		}); err != nil {
			return fmt.Errorf("apply: wait until %s has left: %w", node.Node, err)
		}
	}

	return nil
}

// followApplied prints the progress, and waits until all reachable nodes have the file and their
// votes. The agent may restart during the wait.
func (a *app) followApplied(ctx context.Context, before uint64) error {
	ctx, cancel := a.limited(ctx, applyTimeout)
	defer cancel()
	printed := ""
	isDone := func(status *levels.Status) bool {
		if status.Generation <= before {
			return false
		}
		progress, done := appliedProgress(status)
		if progress != printed && !a.asJSON {
			a.printf("%s\n", printable(progress))
		}
		printed = progress

		return done
	}
	err := pollStatus(ctx, a.status, isDone)
	for errors.Is(err, dbusapi.ErrNoBus) && sleep(ctx, pollInterval) {
		err = pollStatus(ctx, a.status, isDone)
	}
	if err != nil && ctx.Err() != nil {
		return newFailure(exitTimeout, errors.New("apply: the file was accepted, but not every node has loaded it yet: "+printed),
			"watch the remaining nodes load it: cssc nodes", "see what a node is waiting for: cssc explain NODE")
	}

	return err
}

// appliedProgress describes which nodes have the file and which vote, and reports whether all are
// done.
func appliedProgress(status *levels.Status) (progress string, done bool) {
	var have, wait, vote, pending []levels.NodeID
	for _, node := range status.Nodes {
		switch {
		case node.Unlisted:
			pending = append(pending, node.Node)
		case !node.Alive:
		case node.InStep && (!node.Self || !status.NeedReload):
			have = append(have, node.Node)
		default:
			wait = append(wait, node.Node)
		}
		if node.Vote && !node.Unlisted {
			vote = append(vote, node.Node)
		}
		if node.VotePending && node.Alive && !node.OtherCluster {
			pending = append(pending, node.Node)
		}
	}
	progress = fmt.Sprintf("configuration %d: active on %s", status.Generation, orDash(joinNodes(have)))
	if len(wait) > 0 {
		progress += "; pending on " + joinNodes(wait)
	}
	progress += "; voters: " + orDash(joinNodes(vote))

	return progress, len(wait) == 0 && len(pending) == 0 && status.Master != ""
}
