package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func logCommand(a *cli.App) *cobra.Command {
	var limit int
	var since string
	cmd := &cobra.Command{
		Use:   "log",
		Short: "Show what has happened in the cluster: failovers, outages, and who changed what",
		Long: "Show the changes of master, the nodes that were lost and came back, failures, outages and their " +
			"length, and the changes that operators have made, the oldest first. Each node records what it " +
			"sees, and this command joins the logs of those that answer.",
		Example: "  cssc log\n  cssc log --since 12h\n  cssc log --since '2026-03-01 22:00' --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			from, err := parseSince(since, a.Now())
			switch {
			case err != nil:
				return err
			case since != "" && !cmd.Flags().Changed("limit"):
				limit = 0
			}
			found, err := render.ReadLog(cmd.Context(), a)
			if err != nil {
				return err
			}
			found.Entries = slices.DeleteFunc(found.Entries, func(entry levels.LogEntry) bool { return entry.Time.Before(from) })
			omitted := max(0, len(found.Entries)-cmp.Or(limit, len(found.Entries)))
			found.Entries = found.Entries[omitted:]

			return printLog(a, found, omitted)
		},
	}
	cli.AddLimitFlag(cmd, &limit, 40, "show the newest `COUNT` entries; 0 = all")
	cmd.Flags().StringVar(&since, "since", "", "show all entries since this `TIME`, such as 12h, 7d, yesterday or '2026-03-01 22:00'")

	return cmd
}

// parseSince reads an age or a local time. A time of day is its latest occurrence. An empty text is the zero time.
func parseSince(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	now = now.Local()
	midnight := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, time.Local)
	days := map[string]time.Time{"": {}, "today": midnight, "yesterday": midnight.AddDate(0, 0, -1)}
	if named, isNamed := days[text]; isNamed {
		return named, nil
	}
	if day, clock, hasClock := strings.Cut(text, " "); hasClock && !days[day].IsZero() {
		if at, err := parseSince(days[day].Format("2006-01-02 ")+strings.TrimSpace(clock), now); err == nil {
			return at, nil
		}
	}
	if age, isAge := parseAge(strings.TrimPrefix(text, "-")); isAge {
		return now.Add(-age), nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		for _, day := range []string{"", now.Format("2006-01-02 "), now.AddDate(0, 0, -1).Format("2006-01-02 ")} {
			if at, err := time.ParseInLocation(layout, day+text, time.Local); err == nil && (day == "" || !at.After(now)) {
				return at, nil
			}
		}
	}

	return time.Time{}, cli.Usagef("log: --since %.40q: want an age or a time, like 12h, 7d, yesterday or '2026-03-01 22:00'", text)
}

// parseAge reads a duration that may begin with days, like 1d12h.
func parseAge(text string) (age time.Duration, isAge bool) {
	days := "0"
	if before, after, hasDays := strings.Cut(text, "d"); hasDays && strings.Trim(before, "0123456789.") == "" {
		days = before
		text = "0s" + after
	}
	daysAsHours, daysErr := time.ParseDuration(days + "h")
	rest, err := time.ParseDuration(text)

	return 24*daysAsHours + rest, daysErr == nil && err == nil && rest >= 0 && max(daysAsHours, rest) < 100_000*time.Hour
}

func printLog(a *cli.App, found render.LogDocument, omitted int) error {
	for _, node := range found.NotShown {
		a.PrintWarning(fmt.Sprintf("what only %s has seen is missing: %s", node.Node, node.Reason))
	}
	for _, node := range slices.Sorted(maps.Keys(found.MissingUntil)) {
		if until := found.MissingUntil[node]; len(found.Entries) > 0 && !until.Before(found.Entries[0].Time) {
			cause := "it was removed"
			after := until.Local().Add(time.Second).Format(time.DateTime)
			if slices.Contains(found.Listed, node) {
				cause = "it was replaced, or its log was full"
			}
			a.PrintWarning(fmt.Sprintf(advice.LogGap, node, until.Local().Format(time.DateTime), cause, shell.Quote(after)))
		}
	}
	if a.AsJSON || !a.TerminalOut || len(found.Entries) == 0 {
		g := cli.NewGrid("TIME", "KIND", "SEEN BY", "BY", "EVENT")
		for _, entry := range found.Entries {
			g.Add(entry.Time.Local().Format(render.EventTimeLayout), render.LogCell(string(entry.Kind)),
				render.LogCell(diagnose.JoinNodes(entry.SeenBy, ",")),
				render.LogCell(entry.By), render.LogCell(entry.Text))
		}
		g.AddGroups(a, lists.Map(found.Entries, func(entry levels.LogEntry) string { return entry.Group }))

		return a.PrintList(found, g, "nothing has happened in that time")
	}
	p := a.Paint()
	day := ""
	if omitted > 0 {
		a.Printf("%s\n", p.Dim(fmt.Sprintf("%d older entries; to see all: cssc log -n 0", omitted)))
	}
	for _, entry := range found.Entries {
		if next := entry.Time.Local().Format("Monday, 2006-01-02 (MST)"); next != day {
			day = next
			a.Printf("%s\n", p.Strong(day))
		}
		a.Printf("%s\n", render.LogLine(a, entry, a.Width()))
	}

	return nil
}
