package config

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
)

const endCompatAction = "config end-compat"

func configEndCompatCommand(a *cli.App) *cobra.Command {
	var flags cli.OperationFlags
	cmd := &cobra.Command{
		Use:   "end-compat",
		Short: "End the behavior of earlier releases that an upgrade has kept",
		Long: "Remove the files compat*.toml from /etc/cssc on every node, and reload. An absent node " +
			"follows when it returns. cssc doctor lists the keys in force; those in cssc.toml stay.",
		Example: "  cssc config end-compat --dry-run\n  cssc config end-compat",
		RunE: a.OnAgent(cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent, _ []string) error {
			return endCompat(ctx, a, agent, flags)
		}),
	}
	cli.AddDryRunFlag(cmd, &flags.DryRun)
	cli.AddYesFlag(cmd, &flags.Yes)

	return cmd
}

func endCompat(ctx context.Context, a *cli.App, agent *cli.Agent, flags cli.OperationFlags) error {
	plan, err := agent.EndCompat(ctx, true)
	if err != nil {
		return cli.Prefixed(endCompatAction, err)
	}
	document := configure.Document{Action: endCompatAction, Plan: plan, Changed: len(plan) > 0}
	switch {
	case !document.Changed:
		return a.PrintResult(document, "nothing to change: no node has a compat file\n")
	case flags.DryRun:
		return configure.ShowApplied(a, document)
	}
	if err := a.ConfirmPlan(ctx, flags.Yes, endCompatAction, plan); err != nil {
		return err
	}
	if _, err := agent.EndCompat(ctx, false); err != nil {
		return cli.Prefixed(endCompatAction, err)
	}

	return a.PrintResult(document, "the compat files are removed from all reachable nodes\n")
}
