package attach

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

func detachCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:     "detach UNIT",
		Short:   "Undo cssc attach; a running unit keeps running",
		Example: "  cssc detach chrony.service",

		ValidArgsFunction: cli.CompleteFirst(cli.CompleteListed(a.Units.Attached)),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := a.Limited(cmd.Context(), cli.ReloadTimeout)
			defer cancel()
			owner := *a
			owner.IsGroupNamed = false
			if err := owner.SelectOwner(ctx, args[0]); err != nil && !a.IsGroupNamed {
				return cli.Fail(cli.Unreachable, fmt.Errorf("detach %s: find its group: %w", args[0], err), "name it, as in: --group default")
			}
			if a.IsGroupNamed && owner.Group != a.Group {
				return cli.Refusef("detach %s: it is in %s", args[0], config.DescribeGroup(owner.Group)).WithHints("omit --group")
			}
			a := &owner
			if err := cli.Await(ctx, awaitedReload, func(ctx context.Context) error { return a.Units.Detach(ctx, args[0]) }); err != nil {
				return cli.Prefixed("detach "+args[0], err)
			}
			text := "%s is detached from all levels; it was not stopped\n"
			if after, _ := a.Units.Inspect(ctx, args[0]); len(after.Listed) > 0 {
				text = "%s is now attached only by its [[service]]\n"
			}

			return a.PrintResult(cli.ActionDocument{Action: "detach", Unit: args[0]}, text, cli.Printable(args[0]))
		},
	}
}
