package render

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Overview merges the status of this node with those of the others, for one group.
func Overview(a *cli.App, here *levels.Status, others cli.NodeStatuses) diagnose.Overview {
	overview := diagnose.NewOverview(here, others)
	overview.Decisions = Explainer(a).NodeDecisions(here, others)
	for i, d := range overview.Decisions {
		overview.Decisions[i].Advice = a.Advice(d.Advice)
	}

	return overview
}

// OverviewList returns a command "list" that prints a part of the overview.
func OverviewList(a *cli.App, group, short string, show func(diagnose.Overview) error) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: short, Example: "  cssc " + group + " list",
		RunE: a.OnStatus(cli.CallTimeout, func(ctx context.Context, _ *cli.Agent, status *levels.Status, _ []string) error {
			ofGroups, missing := GroupsOverview(ctx, a, status, "")

			return cmp.Or(show(diagnose.Join(diagnose.NewOverview(status, cli.AskNodes(ctx, a, status)), ofGroups)), missing)
		}),
	}
}

// PrintServices lists either the addresses or the other services.
func PrintServices(a *cli.App, overview diagnose.Overview, wantsAddresses bool, title, nothing string) error {
	services := lists.Filter(overview.Services, func(s levels.ServiceView) bool { return (s.Kind == levels.ServiceAddress) == wantsAddresses })
	g := cli.NewGrid(title, "STATE", "NODE", "LEVEL", "WHY")
	for _, s := range services {
		g.Add(cli.Printable(s.Name), HealthText(a.Paint(), s.State), cli.Printable(s.Node), s.Target.String(), cli.Printable(s.Reason))
	}
	g.AddGroups(a, lists.Map(services, func(s levels.ServiceView) string { return s.Group }))
	if a.TerminalOut {
		DropIdleLevels(g, nil)
	}

	return a.PrintList(services, g, nothing)
}

// DropIdleLevels removes the column LEVEL if it has no number, as a busy node or a service with a level would. It stays if the node of a
// status that is not nil has a callback or such a service.
func DropIdleLevels(g *cli.Grid, status *levels.Status) {
	status = cmp.Or(status, &levels.Status{})
	at := slices.Index(g.Header, "LEVEL")
	cells := append(lists.Map(g.Rows, func(row []string) string { return row[at] }),
		lists.Map(status.Services, func(s levels.ServiceView) string { return s.Target.String() })...)
	hasCallback := slices.ContainsFunc(status.Registrations, func(r levels.Registration) bool { return r.Component != names.GroupsComponent })
	if !hasCallback && !strings.ContainsAny(strings.Join(cells, ""), "0123456789") {
		g.Drop("LEVEL")
	}
}

// Untested is what a terminal shows for the check of a port that passes only because it has nobody to ask.
const Untested = "untested"

// HealthText colors the state of a service or a check.
func HealthText[State ~string](p cli.Painter, health State) string {
	switch state := cli.Printable(health); state {
	case string(levels.ServiceRunning), string(levels.CheckPassing):
		return p.Good(state)
	case string(levels.ServiceFailed), string(levels.CheckFailing):
		return p.Bad(state)
	case string(levels.CheckIdle), Untested:
		return p.Dim(state)
	default:
		return p.Warn(state)
	}
}

// ReplicationGrid lists the replicas of all components.
func ReplicationGrid(a *cli.App, views []levels.ReplicationView) *cli.Grid {
	p := a.Paint()
	g := cli.NewGrid("REPLICATION", "NODE", "IN SYNC", "LAG", "STATE")
	var groups []string
	for _, view := range views {
		for _, replica := range view.Replicas {
			inSync := ""
			state := replica.State
			switch {
			case replica.InSync:
				inSync = p.Good("yes")
			case replica.IsExcluded:
				inSync = "excluded"
			case view.HasSet:
				inSync = p.Warn("no")
			}
			if replica.Freshness == levels.FreshnessStale && replica.IsReported() {
				state = strings.TrimPrefix(state+"; too old for readers", "; ")
			}
			if replica.Obstacle != "" {
				state = strings.TrimPrefix(state+"; "+levels.PlanWarning+strings.TrimPrefix(replica.Obstacle, levels.PlanWarning), "; ")
			}
			g.Add(cli.Printable(view.Component), p.Name(replica.Node), inSync, diagnose.SizeText(replica.LagBytes), cli.Printable(state))
			groups = append(groups, view.Group)
		}
	}
	g.AddGroups(a, groups)

	return g
}
