package status

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/cmd/cssc/screen"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// minReadInterval is the minimum interval between two status reads.
	minReadInterval = 50 * time.Millisecond
	// maxOtherRuns is the number of other nodes whose runs are shown.
	maxOtherRuns = 3
	// initialEntries is the number of entries of the log that are shown at the start.
	initialEntries = 30
)

// fullScreen implements cssc watch on a terminal. One goroutine owns all fields except latest.
// Signals of the agent trigger a redraw. The ticker updates times, contacts an agent that does not
// answer, and reads the participants on other nodes, for which there are no signals.
type fullScreen struct {
	app    *cli.App
	agent  *cli.Agent
	feed   *overviewFeed
	screen *screen.Screen
	// latest is the last status; nil before the first one.
	latest atomic.Pointer[levels.Status]
	// agentLostAt is the time at which the agent stopped answering, zero while it answers;
	// lostReason is the error.
	agentLostAt time.Time
	lostReason  error
	// otherStatuses holds the status of other nodes with a run in progress.
	otherStatuses []*levels.Status
	// stale means that an open explanation may be outdated.
	stale bool
	// changes and events are the subscriptions; nil without a bus connection. due means that
	// something may have changed, ready that minReadInterval has passed.
	changes    <-chan struct{}
	events     <-chan cli.Event
	due, ready bool
}

// showFullScreen shows the screen until a key or ctx ends it.
func showFullScreen(ctx context.Context, a *cli.App, agent *cli.Agent, overview *overviewFeed) error {
	ctx, cancel := context.WithCancel(ctx)
	f := &fullScreen{app: a, agent: agent, feed: overview}
	f.screen = screen.New(ctx, screen.Options{
		In: a.In, Out: a.Out, Environment: os.Environ(), Colour: a.Paint().On, Ask: f.explain,
	})
	var feed sync.WaitGroup
	var failed error
	feed.Go(func() {
		defer cancel()
		failed = f.followAgent(ctx)
	})
	err := f.screen.Run()
	cancel()
	feed.Wait()

	return errors.Join(failed, err)
}

// followAgent updates the screen until ctx ends. It returns permanent errors only.
func (f *fullScreen) followAgent(ctx context.Context) error {
	ticker := time.NewTicker(watchTick)
	defer ticker.Stop()
	pace := time.NewTimer(0)
	defer pace.Stop()
	for ctx.Err() == nil {
		f.subscribe(ctx)
		if f.due && f.ready {
			f.due = false
			f.ready = false
			pace.Reset(minReadInterval)
			if err := f.readStatus(ctx); err != nil {
				return err
			}
			f.screen.Show(f.buildContent())
		}
		select {
		case <-pace.C:
			f.ready = true
		case _, open := <-f.changes:
			f.feed.noteChange()
			f.due = true
			if !open {
				f.changes = nil
			}
		case <-f.feed.updated:
			f.due = true // a service or a check of this node may change without a signal, too
		case happened, open := <-f.events:
			if open {
				f.screen.Log(eventLine(f.app, happened))
			} else {
				f.events = nil
			}
		case <-ticker.C:
			f.due = f.due || f.changes == nil || !f.agentLostAt.IsZero() || len(f.otherStatuses) > 0
			f.refresh()
		case <-ctx.Done():
		}
	}

	return nil
}

// subscribe restores missing subscriptions. The first time, it also logs past events.
func (f *fullScreen) subscribe(ctx context.Context) {
	if f.changes != nil {
		return
	}
	var err error
	if f.changes, err = f.agent.Changes(ctx); err != nil {
		return
	}
	f.due = true
	if f.events, err = f.agent.Events(ctx); err != nil || f.latest.Load() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cli.NodeTimeout)
	defer cancel()
	log, _ := render.ReadLog(ctx, f.app) // the past is optional
	for _, entry := range log.Entries[max(0, len(log.Entries)-initialEntries):] {
		f.screen.Log(render.LogLine(f.app, entry, 0))
	}
}

// readStatus reads the status. A missing agent or bus is not an error.
func (f *fullScreen) readStatus(ctx context.Context) error {
	asking, cancel := context.WithTimeout(ctx, cli.CallTimeout)
	defer cancel()
	status, err := f.agent.Status(asking)
	switch {
	case ctx.Err() != nil:
	case err == nil:
		f.agentLostAt = time.Time{}
		f.lostReason = nil
		f.stale = true
		f.feed.setStatus(ctx, status)
		f.latest.Store(status)
		f.otherStatuses = f.readBusyNodes(ctx, status)
	case lostText(err) != "":
		f.lostReason = err
		if f.agentLostAt.IsZero() {
			f.agentLostAt = f.app.Now()
		}
	default:
		return err
	}

	return nil
}

// readBusyNodes reads the status of other nodes that seem to have a run in progress.
func (f *fullScreen) readBusyNodes(ctx context.Context, status *levels.Status) (list []*levels.Status) {
	ctx, cancel := context.WithTimeout(ctx, cli.NodeTimeout)
	defer cancel()
	nodes := diagnose.NodeNames(status.Nodes, func(node levels.NodeView) bool { return !node.Self && node.Alive && isBusy(node, status) })
	for _, there := range cli.AskAll(ctx, f.app, lists.Head(nodes, maxOtherRuns), cli.StatusOfNode) {
		if there.Err == nil && there.Value.Run != nil {
			list = append(list, there.Value)
		}
	}

	return list
}

// isBusy reports whether the node seems to have a run in progress.
func isBusy(node levels.NodeView, status *levels.Status) bool {
	isMaster := node.Node == status.Master
	if node.State == levels.StateInitializing || node.State == levels.StateShuttingDown || isMaster && !status.MasterReady {
		return true
	}

	return slices.ContainsFunc(runningOperations(status), func(operation levels.OperationView) bool {
		return isMaster || operation.Node == node.Node || operation.To == node.Node
	})
}

// refresh redraws the times and updates an outdated explanation.
func (f *fullScreen) refresh() {
	f.screen.Show(f.buildContent())
	if f.stale {
		f.stale = false
		f.screen.Refresh()
	}
}

// buildContent creates the content from the last status.
func (f *fullScreen) buildContent() screen.Content {
	a := f.app
	status := f.latest.Load()
	p := a.Paint()
	var content screen.Content
	if !f.agentLostAt.IsZero() {
		content.Notice = p.Bad(lostText(f.lostReason)) +
			p.Dim(" (lost "+cli.DurationText(a.Now().Sub(f.agentLostAt))+" ago), retrying; the last known state is shown below")
	}
	if status == nil {
		return content
	}
	content.Title = clusterText(a, status)
	table := nodeGrid(a, status, "")
	for i, node := range status.Nodes {
		if at := slices.IndexFunc(f.otherStatuses, func(there *levels.Status) bool { return there.Node == node.Node }); at >= 0 {
			there := f.otherStatuses[at]
			node.Self = true
			table.Rows[i][3] = reachedText(there)
			table.Rows[i][4] = cli.Printable(render.NodeWhy(node, there))
		}
	}
	render.DropIdleLevels(table, status)
	content.Header = table.Header
	for i, node := range status.Nodes {
		content.Rows = append(content.Rows, screen.Row{Name: string(node.Node), IsDefault: node.Self, Cells: table.Rows[i]})
	}
	if text := lines(attentionScreen(a, status)); len(text) > 1 {
		content.Sections = append(content.Sections, screen.Section{Heading: text[0], Lines: text[1:]})
	}
	if status.Run != nil {
		content.Sections = append(content.Sections, runSection(a, status, ""))
	}
	for _, there := range f.otherStatuses {
		content.Sections = append(content.Sections, runSection(a, there, p.Name(there.Node)+"  "))
	}
	for _, operation := range runningOperations(status) {
		content.Sections = append(content.Sections, screen.Section{Heading: operationText(a, operation)})
	}
	for _, table := range overviewScreens(a, status, f.feed.overview()) {
		text := lines(table)
		content.Sections = append(content.Sections, screen.Section{Heading: text[0], Lines: text[1:]})
	}

	return content
}

// runSection shows a run in progress with its levels and current participants.
func runSection(a *cli.App, status *levels.Status, front string) screen.Section {
	text := lines(a.Advice(render.RunScreen(a, status)))

	return screen.Section{Heading: front + text[0], Lines: append([]string{"  " + levelRangeText(a, status.Run)}, text[1:]...)}
}

// levelRangeText shows the position of a run in its levels: "✓ 0…2  ▸ 3  · 4…10, last".
func levelRangeText(a *cli.App, run *levels.RunView) string {
	p := a.Paint()
	top := int(run.Top)
	at := int(run.Level)
	if run.Level == levels.Last {
		at = top + 1
	}
	var parts []string
	if at > 0 {
		parts = append(parts, p.Good("✓ "+levelSpan(0, at-1)))
	}
	mark := "▸ "
	if run.Phase == levels.PhaseHeld {
		mark = "✗ "
	}
	parts = append(parts, p.Strong(mark+run.Level.String()))
	switch {
	case at < top:
		parts = append(parts, p.Dim("· "+levelSpan(at+1, top)+", last"))
	case at == top:
		parts = append(parts, p.Dim("· last"))
	}

	return "levels  " + strings.Join(parts, "  ")
}

func levelSpan(from, to int) string {
	if from == to {
		return fmt.Sprint(from)
	}

	return fmt.Sprintf("%d…%d", from, to)
}

// explain returns the explanation of a node. The screen calls it on a separate goroutine.
func (f *fullScreen) explain(ctx context.Context, name string, width int) []string {
	a := f.app
	status := f.latest.Load()
	if status == nil {
		return nil
	}
	node, err := cli.FindNode(status, name)
	if err != nil {
		return []string{cli.Printable(err.Error())}
	}
	ctx, cancel := context.WithTimeout(ctx, cli.NodeTimeout)
	defer cancel()
	reasons := render.Explainer(a).Node(status, node)
	from := ""
	if !node.Self && node.Alive {
		there, err := f.agent.NodeStatus(ctx, name)
		if err == nil {
			_, reasons, err = reasonsThere(a, there, nil, name)
		}
		from = "as reported by " + name
		if err != nil {
			from = "as seen from this node; " + err.Error()
		}
	}
	text := lines(a.Advice(reasonScreen(a, reasons, width)))
	if from != "" {
		text = append([]string{a.Paint().Dim(cli.Printable(from))}, text...)
	}

	return text
}
