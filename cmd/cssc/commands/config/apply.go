package config

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
)

// forcedChecks is what --force overrides for a whole text.
const forcedChecks = "a node lacks a new program, user, interface or table, a new or changed check fails, a new address is in use, " +
	"or a removal leaves the master without a successor"

func applyCommand(a *cli.App) *cobra.Command {
	var (
		flags     cli.OperationFlags
		base      *uint64
		keepsKeys bool
	)
	cmd := &cobra.Command{
		Use:   "apply FILE",
		Short: "Replace the configuration on every node; this also adds, removes and changes nodes",
		Long: "Check FILE, show what it changes, and install it as /etc/cssc/cssc.toml on every node. If any " +
			"node rejects it, nothing changes. It needs a majority of the voters, but no master. An absent " +
			"node fetches it when it returns. Each node keeps its own [local] table and its files in " +
			"/etc/cssc/conf.d. The plan warns of changes that stop a service or move a role.",
		Example: "  cssc apply --dry-run cssc.toml\n" +
			"  cssc apply cssc.toml --reason 'n4 is new'",

		ValidArgsFunction: cli.CompleteConfiguration(),
		RunE: func(cmd *cobra.Command, args []string) error {
			wait := cli.BeginWait(cmd.Context(), "the end of the input "+args[0])
			text, err := configure.ReadFile(a.In, args[0])
			wait.End()
			if err != nil {
				return err
			}
			change := configure.Change{Action: "apply", Source: args[0], Text: text, Base: base, KeepsKeys: keepsKeys}

			return a.WithAgent(cmd.Context(), cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) error {
				return configure.Apply(ctx, a, agent, change, flags)
			})
		},
	}
	flags.Add(cmd, forcedChecks)
	configure.AddBaseFlag(a, cmd, &base)
	configure.AddKeepKeysFlag(cmd, &keepsKeys)

	return cmd
}
