package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

const endCompatAction = "config end-compat"

func (a *app) configEndCompatCommand() *cobra.Command {
	var flags operationFlags
	cmd := &cobra.Command{
		Use:   "end-compat",
		Short: "End the behavior of earlier releases that an upgrade has kept",
		Long: "Remove compat.toml and compat-0.4.toml from /etc/cssc on every node, and reload. An absent node\n" +
			"follows when it returns. cssc doctor lists the keys in force; those in cssc.toml stay.",
		Example: "  cssc config end-compat --dry-run\n  cssc config end-compat",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withAgent(cmd.Context(), operationTimeout, func(ctx context.Context, agent *connection) error {
				return a.endCompat(ctx, agent, flags)
			})
		},
	}
	cmd.Flags().BoolVar(&flags.dryRun, "dry-run", false, "print the plan and do nothing")
	addYesFlag(cmd, &flags.yes)

	return cmd
}

func (a *app) endCompat(ctx context.Context, agent *connection, flags operationFlags) error {
	plan, err := agent.EndCompat(ctx, true)
	if err != nil {
		return cli.Prefixed(endCompatAction, err)
	}
	document := applyDocument{Action: endCompatAction, Plan: append([]string{}, plan...), Changed: len(plan) > 0}
	document.Nodes = []levels.NodeRollout{}
	switch {
	case !document.Changed:
		return a.printResult(document, "nothing to change: no node has a compat file\n")
	case flags.dryRun:
		return a.showApplied(document)
	}
	if err := a.confirmPlan(ctx, flags.yes, endCompatAction, plan); err != nil {
		return err
	}
	if _, err := agent.EndCompat(ctx, false); err != nil {
		return cli.Prefixed(endCompatAction, err)
	}

	return a.printResult(document, "the compat files are removed from all reachable nodes\n")
}
