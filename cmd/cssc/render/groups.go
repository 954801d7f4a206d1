package render

import (
	"cmp"
	"context"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/grouping"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// GroupsOverview returns the services and checks of the other groups that a command covers, and why any are missing. With a node, it has
// only those of that node.
func GroupsOverview(ctx context.Context, a *cli.App, status *levels.Status, node levels.NodeID) (all diagnose.Overview, missing error) {
	ctx, cancel := context.WithTimeout(ctx, cli.NodeTimeout)
	defer cancel()
	for _, answer := range cli.AskGroups(ctx, a, a.OtherGroups(status), func(own *cli.App, here *levels.Status) (diagnose.Overview, error) {
		here.Nodes = lists.Filter(here.Nodes, func(n levels.NodeView) bool { return node == "" || n.Node == node })
		overview := Overview(own, here, cli.AskNodes(ctx, own, here))
		for _, view := range here.Replication {
			view.Group = here.Group
			overview.GroupReplication = append(overview.GroupReplication, view)
		}

		return overview, nil
	}) {
		all = diagnose.Join(all, answer.Value)
		missing = cmp.Or(missing, answer.Err)
	}

	return all, missing
}

// Groups returns the default group, followed by the others.
func Groups(status *levels.Status) []levels.GroupView {
	own := grouping.View(status)
	own.Name = names.DefaultGroup
	own.Diagnosis = diagnose.Attention(status)

	return append([]levels.GroupView{own}, status.Groups...)
}

// GroupGrid lists all groups. indent begins each line.
func GroupGrid(a *cli.App, status *levels.Status, indent string) *cli.Grid {
	p := a.Paint()
	g := cli.NewGrid(indent+"GROUP", "STATE", "MASTER", "VICE", "TERM", "WHY")
	for _, group := range Groups(status) {
		state := p.Bad("down")
		if group.IsServing {
			state = p.Good("serving")
		} else if group.Master == "" && group.State != levels.StateUp {
			state = p.Warn("unknown")
		}
		g.Add(indent+cli.Printable(group.Name), state, p.Name(group.Master), p.Name(group.Vice), cli.Decimal(group.Term), LogCell(group.Outage))
	}

	return g
}
