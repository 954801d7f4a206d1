package history

import (
	"slices"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/levels"
)

// addAttempts merges attempts into the table of the records by their times, and keeps limit rows; 0 = all. Both begin with the newest.
func addAttempts(a *cli.App, g *cli.Grid, records []cli.Record, attempts []levels.FenceAttempt, limit int) *cli.Grid {
	for _, attempt := range slices.Backward(attempts) {
		outcome := cli.Printable(string(attempt.Outcome))
		if attempt.Outcome == levels.FenceConfirmed && a.TerminalOut {
			outcome = render.RunMark(a.Paint(), "completed") + " " + outcome
		} else if a.TerminalOut {
			outcome = render.RunMark(a.Paint(), outcome) + " " + outcome
		}
		cells := []string{
			cli.Printable(string(attempt.Node)), "-", "fence " + render.AttemptTitle(attempt), outcome, cli.Decimal(attempt.Term),
			cli.ClockText(attempt.StartedAt), render.AttemptDuration(attempt), cli.Printable(attempt.Cause), cli.Printable(attempt.Error),
		}
		at := slices.IndexFunc(records, func(r cli.Record) bool { return r.Begin().Before(render.AttemptStart(attempt)) })
		if at < 0 {
			at = len(records)
		}
		records = records[:at] // later attempts come before this one
		g.Rows = slices.Insert(g.Rows, at, cells)
	}
	if limit > 0 {
		g.Rows = g.Rows[:min(len(g.Rows), limit)]
	}

	return g
}
