package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/eventlog"
	"github.com/cssc-ha/cssc/levels"
)

// logDocument is the output of cssc log.
type logDocument struct {
	Entries  []levels.LogEntry `json:"entries"`
	NotShown []missingNode     `json:"not_shown"`
}

func (a *app) logCommand() *cobra.Command {
	var limit int
	var since string
	cmd := &cobra.Command{
		Use:   "log",
		Short: "Show what has happened in the cluster: failovers, outages, and who changed what",
		Long: "Show the changes of master, the nodes that were lost and came back, failures, outages and their\n" +
			"length, and the changes that operators have made, the oldest first. Each node records what it\n" +
			"sees, and this command joins the logs of those that answer.",
		Example: "  cssc log\n  cssc log --since 12h\n  cssc log --since '2026-03-01 22:00' --json",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			from, err := parseSince(since, a.now())
			switch {
			case err != nil:
				return err
			case limit < 0:
				return cli.Usagef("cssc log: --limit %d: must not be negative", limit)
			case since != "" && !cmd.Flags().Changed("limit"):
				limit = 0
			}
			found, err := ask(cmd.Context(), a, historyTimeout, readLog)
			if err != nil {
				return err
			}
			found.Entries = slices.DeleteFunc(found.Entries, func(entry levels.LogEntry) bool { return entry.Time.Before(from) })
			omitted := max(0, len(found.Entries)-cmp.Or(limit, len(found.Entries)))
			found.Entries = found.Entries[omitted:]

			return a.printLog(found, omitted)
		},
	}
	cmd.Flags().IntVarP(&limit, "limit", "n", 40, "show the newest `COUNT` entries; 0 = all")
	cmd.Flags().StringVar(&since, "since", "", "show all entries since this `TIME`, such as 12h, 7d, yesterday or '2026-03-01 22:00'")
	noCompletion(cmd, "limit", "since")

	return cmd
}

// parseSince reads an age or a local time. A time of day is its latest occurrence. An empty text is the zero time.
func parseSince(text string, now time.Time) (time.Time, error) {
	text, now = strings.TrimSpace(text), now.Local()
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

	return time.Time{}, cli.Usagef("cssc log: --since %.40q: want an age or a time, like 12h, 7d, yesterday or '2026-03-01 22:00'", text)
}

// parseAge reads a duration that may begin with days, like 1d12h.
func parseAge(text string) (age time.Duration, isAge bool) {
	days := "0"
	if before, after, hasDays := strings.Cut(text, "d"); hasDays && strings.Trim(before, "0123456789.") == "" {
		days, text = before, "0s"+after
	}
	daysAsHours, daysErr := time.ParseDuration(days + "h")
	rest, err := time.ParseDuration(text)

	return 24*daysAsHours + rest, daysErr == nil && err == nil && rest >= 0 && max(daysAsHours, rest) < 100_000*time.Hour
}

// readLog joins the logs of all nodes that answer. It fails only without that of this node.
func readLog(ctx context.Context, agent *connection) (found logDocument, _ error) {
	status, err := agent.Status(ctx)
	if err != nil {
		return found, err
	}
	for _, node := range diagnose.Agents(status) {
		texts, err := []string(nil), errors.New("down or unreachable")
		if node.Self || !diagnose.IsSilent(node) && !diagnose.HasLeft(node) {
			texts, err = agent.NodeLog(ctx, node.Node, 0)
		}
		if err != nil && node.Self {
			return found, err
		} else if err != nil {
			name := string(node.Node)
			found.NotShown = append(found.NotShown, missingNode{name, strings.TrimPrefix(err.Error(), "log of "+name+": ")})
		}
		for _, text := range slices.Backward(texts) {
			if entry := new(levels.LogEntry); json.Unmarshal([]byte(text), entry) == nil {
				found.Entries = append(found.Entries, *entry)
			}
		}
	}
	found.Entries = eventlog.Merge(found.Entries)

	return found, nil
}

func (a *app) printLog(found logDocument, omitted int) error {
	for _, node := range found.NotShown {
		a.printWarning(fmt.Sprintf("what only %s has seen is missing: %s", node.Node, node.Reason))
	}
	if a.asJSON || !a.terminalOut || len(found.Entries) == 0 {
		g := &grid{header: []string{"TIME", "KIND", "SEEN BY", "BY", "EVENT"}}
		for _, entry := range found.Entries {
			g.add(entry.Time.Local().Format(eventTimeLayout), logCell(string(entry.Kind)), logCell(diagnose.JoinNodes(entry.SeenBy, ",")),
				logCell(entry.By), logCell(entry.Text))
		}

		return a.printList(found, g, "nothing has happened in that time")
	}
	p, day := a.paint(), ""
	if omitted > 0 {
		a.printf("%s\n", p.dim(fmt.Sprintf("%d older entries; to see all: cssc log -n 0", omitted)))
	}
	for _, entry := range found.Entries {
		if next := entry.Time.Local().Format("Monday, 2006-01-02 (MST)"); next != day {
			day = next
			a.printf("%s\n", p.strong(day))
		}
		a.printf("%s\n", a.logLine(entry, a.width()))
	}

	return nil
}

// logCell keeps the text of another node within its cell.
func logCell(text string) string { return strings.Join(strings.Fields(printable(text)), " ") }

// logLine formats an entry for a terminal.
func (a *app) logLine(entry levels.LogEntry, width int) string {
	p, at, text := a.paint(), entry.Time.Local().Format("15:04:05.000"), entry.Text
	if entry.By != "" {
		text += " (by " + strings.Replace(entry.By+" ", "uid 0 ", "root ", 1)
		text = strings.TrimSpace(text) + ")"
	}
	if entry.Kind == levels.LogNodeLost || entry.Kind == levels.LogNodeBack { // in a partition, each side loses the other
		if others := slices.DeleteFunc(slices.Clone(entry.SeenBy), func(n levels.NodeID) bool { return n == entry.Node }); len(others) > 0 {
			text += " (seen by " + diagnose.JoinNodes(slices.Sorted(slices.Values(others)), ", ") + ")"
		}
	}
	text = wrapped(logCell(text), len(at)+2, width)
	switch entry.Kind { //nolint:exhaustive // the others have no color
	case levels.LogNodeLost, levels.LogNoMaster, levels.LogTwoMasters, levels.LogOutage, levels.LogFailure:
		text = p.bad(text)
	case levels.LogMaster:
		text = p.strong(text)
	case levels.LogServing:
		text = p.good(text)
	}

	return p.dim(at) + "  " + text
}
