package fence

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/levels"
)

func fenceHistoryCommand(a *cli.App) *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use:     "history",
		Short:   "Show the attempts of all nodes to switch a node, with each run of an agent",
		Example: "  cssc fence history --limit 5",
		RunE: a.OnStatus(cli.HistoryTimeout, func(ctx context.Context, _ *cli.Agent, status *levels.Status, _ []string) error {
			attempts, missing := render.ReadFenceAttempts(ctx, a, status, limit)
			if err := ctx.Err(); err != nil {
				return err
			}
			a.WarnMissing(missing)

			return printAttempts(a, attempts)
		}),
	}
	cli.AddLimitFlag(cmd, &limit, cli.RecentRuns, "show at most this many `ATTEMPTS`; 0 shows all")

	return cmd
}

func printAttempts(a *cli.App, attempts []levels.FenceAttempt) error {
	if a.AsJSON {
		return a.PrintJSON(attempts)
	}
	p := a.Paint()
	if len(attempts) == 0 && a.TerminalOut {
		a.Printf("%s\n", p.Dim("no node has been fenced"))
	}
	for _, attempt := range attempts {
		a.Printf("%s  %s by %s, %s%s, term %d, cause: %s\n", cli.ClockText(attempt.StartedAt), p.Strong(render.AttemptTitle(attempt)),
			cli.Printable(attempt.Node), cli.Printable(attempt.Outcome), cli.Optional(" after ", render.AttemptDuration(attempt)),
			attempt.Term, cli.Printable(attempt.Cause))
		for _, step := range attempt.Steps {
			a.Printf("  %s\n", fenceStepText(a, step))
		}
		if attempt.Error != "" {
			a.Printf("  %s\n", cli.Printable(attempt.Error))
		}
	}

	return nil
}

func fenceStepText(a *cli.App, step levels.FenceStep) string {
	result := a.Paint().Good("confirmed")
	if step.Error != "" {
		result = a.Paint().Bad("failed")
	}
	detail := step.Error
	if step.Effect == levels.FenceOffOrSuspended {
		detail = "it was already off or suspended"
	}

	return fmt.Sprintf("%s: %s after %s%s", cli.Printable(fmt.Sprintf("%s (%s) %s", step.Device, step.Agent, step.Action)), result,
		cli.DurationText(time.Duration(step.TookUSec)*time.Microsecond), cli.Printable(cli.Optional(": ", detail)))
}
