package status

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// watchTick is the maximum interval between two status reads.
const watchTick = time.Second

func watchCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "watch",
		Short: "Show the cluster continuously, with events and explanations",
		Long: "Show the cluster continuously. On a terminal, it fills the screen with the nodes, services, " +
			"checks, runs, problems and events. Enter explains the selected node; ? shows all keys. " +
			"Elsewhere, it prints each new or changed fact on a line with a timestamp, and prefixes facts " +
			"that no longer hold with \"gone\". It survives a restart of the agent, and runs until it is " +
			"interrupted or --timeout expires.",
		Example: "  cssc watch\n  cssc watch --json | jq .master",
		RunE: a.OnAgent(0, func(ctx context.Context, agent *cli.Agent, _ []string) error {
			feed, stop := startOverviewFeed(ctx, a)
			defer stop()
			if !a.AsJSON && hasFullScreen(a) {
				return showFullScreen(ctx, a, agent, feed)
			}

			return (&watcher{app: a, agent: agent, feed: feed}).run(ctx)
		}),
	}
}

// hasFullScreen reports whether input and output are a terminal of known size that can move its
// cursor.
func hasFullScreen(a *cli.App) bool {
	columns, rows := a.Size()

	return a.TerminalIn && a.TerminalOut && a.Getenv("TERM") != "dumb" && columns > 0 && rows > 0
}

// watcher prints changes of the status until its context ends. It is not safe for concurrent use.
type watcher struct {
	app   *cli.App
	agent *cli.Agent
	feed  *overviewFeed
	// lastDocument is the last printed document, without values that always change.
	lastDocument string
	// facts holds the current lines of the plain status.
	facts []string
}

func (w *watcher) run(ctx context.Context) error {
	ticker := time.NewTicker(watchTick)
	defer ticker.Stop()
	var changes <-chan struct{} // nil without a bus connection; the ticker then triggers the reads
	for {
		if changes == nil {
			changes, _ = w.agent.Changes(ctx)
		}
		status, err := w.agent.Status(ctx)
		if err == nil {
			w.feed.setStatus(ctx, status)
		}
		switch {
		case ctx.Err() != nil:
			return nil // a planned end
		case err == nil && w.app.AsJSON:
			err = w.showJSON(status)
		case err == nil:
			err = w.printChanges(lines(statusLines(w.app, status, w.feed.overview())))
		case lostText(err) != "" && w.app.AsJSON:
			err = nil
		case lostText(err) != "":
			err = w.printChanges([]string{"attention " + cli.Quoted(lostText(err))})
		}
		if err != nil {
			return err
		}
		select {
		case _, open := <-changes:
			w.feed.noteChange()
			if !open {
				changes = nil
			}
		case <-w.feed.updated:
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// printChanges prints new facts, and "gone" for facts that no longer hold.
func (w *watcher) printChanges(facts []string) error {
	now := w.app.Now().Format(render.EventTimeLayout)
	var out strings.Builder
	before := lists.Map(w.facts, hideElectionRounds)
	keys := lists.Map(facts, keyOf)
	for _, fact := range facts {
		if !slices.Contains(before, hideElectionRounds(fact)) {
			fmt.Fprintf(&out, "%s %s\n", now, fact)
		}
	}
	for _, fact := range w.facts {
		if !slices.Contains(keys, keyOf(fact)) {
			fmt.Fprintf(&out, "%s gone %s\n", now, keyOf(fact))
		}
	}
	w.facts = facts

	return w.app.Write(w.app.Advice(out.String()))
}

// hideElectionRounds replaces the states of a running election with a constant one, because they
// change twice a second.
func hideElectionRounds(fact string) string {
	return strings.NewReplacer(" election=pre-voting ", " election=following ", " election=campaigning ", " election=following ").Replace(fact)
}

// keyOf returns the kind and the name of a fact, such as "node n1". For "attention" and "resume" it
// is the whole line, and for a service or a check it includes the node and the group.
func keyOf(fact string) string {
	kind, rest, _ := strings.Cut(fact, " ")
	if kind == "attention" || kind == "resume" {
		return fact
	}
	name, rest, _ := strings.Cut(rest, " ")
	if node, _, _ := strings.Cut(rest, " "); kind == "service" || kind == "check" {
		name += " " + node
		if last := fact[strings.LastIndexByte(fact, ' ')+1:]; strings.HasPrefix(last, "group=") && !strings.HasSuffix(last, `"`) {
			name += " " + last
		}
	}

	return kind + " " + name
}

// showJSON prints a status if more has changed than times and election rounds.
func (w *watcher) showJSON(status *levels.Status) error {
	document := watchDocument{Status: *status, Overview: w.feed.overview()}
	document.MasterReady = status.IsServing()
	bare := document
	bare.LeaseRemaining = 0
	if bare.Election == "pre-voting" || bare.Election == "campaigning" {
		bare.Election = "following" // constant, as in hideElectionRounds
	}
	bare.Nodes = slices.Clone(bare.Nodes)
	for i := range bare.Nodes {
		bare.Nodes[i].Heard = 0
	}
	text, err := json.Marshal(bare)
	if err != nil || string(text) == w.lastDocument {
		return err
	}
	w.lastDocument = string(text)

	return w.app.PrintJSONLine(document)
}

// lostText says why the agent does not answer, or returns "" if the error is a permanent one.
func lostText(err error) string {
	switch {
	case errors.Is(err, dbusapi.ErrNoBus):
		return dbusapi.ErrNoBus.Error()
	case cli.IsTransient(err):
		return dbusapi.ErrNoAgent.Error()
	default:
		return ""
	}
}

func lines(text string) []string { return strings.Split(strings.TrimSuffix(text, "\n"), "\n") }

// watchDocument is the status with the services and checks of the cluster.
type watchDocument struct {
	levels.Status
	diagnose.Overview
}
