package render

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/explain/eventlog"
	"github.com/cssc-ha/cssc/levels"
)

// LogDocument is the output of cssc log.
type LogDocument struct {
	Entries  []levels.LogEntry `json:"entries"`
	NotShown []cli.MissingNode `json:"not_shown"`
	// MissingUntil is the result of eventlog.MissingUntil.
	MissingUntil map[levels.NodeID]time.Time `json:"missing_until,omitempty"`
	// Listed has the present nodes and the witness.
	Listed []levels.NodeID `json:"-"`
}

// ReadLog joins the logs of all nodes and groups that answer. It fails only without the log of this node.
func ReadLog(ctx context.Context, a *cli.App) (found LogDocument, _ error) {
	ctx, cancel := a.Limited(ctx, cli.HistoryTimeout)
	defer cancel()
	status, err := a.Status(ctx)
	if err != nil {
		return found, err
	}
	if found, err = readGroupLog(ctx, a, status); err != nil {
		return found, err
	}
	read := func(own *cli.App, status *levels.Status) (LogDocument, error) { return readGroupLog(ctx, own, status) }
	ofCluster := slices.Clone(found.Entries)
	for _, answer := range cli.AskGroups(ctx, a, a.OtherGroups(status), read) {
		if answer.Err != nil {
			found.NotShown = append(found.NotShown, cli.MissingNode{Node: string(status.Node), Reason: answer.Err.Error()})
		}
		found.NotShown = lists.AppendNew(found.NotShown, answer.Value.NotShown...)
		own := lists.Filter(answer.Value.Entries, func(entry levels.LogEntry) bool { return !repeats(entry, ofCluster) })
		found.Entries = interleave(found.Entries, own)
	}

	return found, nil
}

// repeats reports whether a group has only seen what the default group has logged about the machines.
func repeats(entry levels.LogEntry, ofCluster []levels.LogEntry) bool {
	kinds := []levels.LogKind{levels.LogNodeLost, levels.LogNodeLeft, levels.LogNodeBack, levels.LogBoot, levels.LogConfiguration}

	return slices.Contains(kinds, entry.Kind) && slices.ContainsFunc(ofCluster, func(other levels.LogEntry) bool {
		return other.Kind == entry.Kind && other.Node == entry.Node && other.Time.Sub(entry.Time).Abs() < time.Minute
	})
}

// interleave joins two logs by time, and keeps the order of each, which may contradict the clocks.
func interleave(one, other []levels.LogEntry) (all []levels.LogEntry) {
	for _, entry := range one {
		for len(other) > 0 && other[0].Time.Before(entry.Time) {
			all = append(all, other[0])
			other = other[1:]
		}
		all = append(all, entry)
	}

	return append(all, other...)
}

func readGroupLog(ctx context.Context, a *cli.App, status *levels.Status) (found LogDocument, _ error) {
	var ownErr error
	answers, missing := cli.Collect(ctx, a, diagnose.Agents(status),
		func(ctx context.Context, agent *cli.Agent, node levels.NodeID) ([]string, error) {
			texts, err := agent.NodeLog(ctx, node, 0)
			if node == status.Node {
				ownErr = err
			}

			return texts, err
		})
	if ownErr != nil {
		return found, ownErr
	}
	for _, one := range answers {
		for _, text := range slices.Backward(one.Value) {
			if entry := new(levels.LogEntry); json.Unmarshal([]byte(text), entry) == nil {
				found.Entries = append(found.Entries, *entry)
			}
		}
	}
	found.Entries = eventlog.Merge(found.Entries)
	found.NotShown = missing
	for i, entry := range found.Entries {
		found.Entries[i].Group = a.Group
		found.Entries[i].Text = a.Advice(entry.Text)
	}
	found.Listed = lists.Map(status.Nodes, func(n levels.NodeView) levels.NodeID { return n.Node })
	found.MissingUntil = eventlog.MissingUntil(found.Entries, found.Listed)

	return found, nil
}

// LogCell keeps the text of another node within its cell.
func LogCell(text string) string { return strings.Join(strings.Fields(cli.Printable(text)), " ") }

// LogLine formats an entry for a terminal.
func LogLine(a *cli.App, entry levels.LogEntry, width int) string {
	p := a.Paint()
	at := entry.Time.Local().Format("15:04:05.000")
	text := entry.Text
	if entry.Group != a.Group {
		text = "group " + entry.Group + ": " + text
	}
	if entry.By != "" {
		text += " (by " + strings.Replace(entry.By+" ", "uid 0 ", "root ", 1)
		text = strings.TrimSpace(text) + ")"
	}
	if entry.Kind == levels.LogNodeLost || entry.Kind == levels.LogNodeBack { // in a partition, each side loses the other
		if others := lists.Except(entry.SeenBy, entry.Node); len(others) > 0 {
			text += " (seen by " + diagnose.JoinNodes(slices.Sorted(slices.Values(others)), ", ") + ")"
		}
	}
	text = cli.Wrapped(LogCell(text), len(at)+2, width)
	switch entry.Kind { //nolint:exhaustive // the others have no color
	case levels.LogNodeLost, levels.LogNoMaster, levels.LogTwoMasters, levels.LogOutage, levels.LogFailure:
		text = p.Bad(text)
	case levels.LogMaster:
		text = p.Strong(text)
	case levels.LogServing:
		text = p.Good(text)
	}

	return p.Dim(at) + "  " + text
}
