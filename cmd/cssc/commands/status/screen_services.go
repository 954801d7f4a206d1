package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// maxRunningRows bounds the rows of running services on a terminal. The others are always shown.
const maxRunningRows = 20

// overviewRow is a service or a check with all nodes on which it is the same.
type overviewRow struct {
	name, group, about, state, why string
	nodes                          []string
}

// addRow adds a row, or its node to an equal one. Equal names must be added one after the other.
func addRow(rows []overviewRow, row overviewRow, node levels.NodeID) []overviewRow {
	for i := len(rows) - 1; i >= 0 && rows[i].name == row.name; i-- {
		if old := &rows[i]; old.group == row.group && old.about == row.about && old.state == row.state && old.why == row.why {
			old.nodes = append(old.nodes, string(node))

			return rows
		}
	}
	row.nodes = []string{string(node)}

	return append(rows, row)
}

// overviewScreens formats the tables of the groups, the services and the checks for a terminal. It omits an empty table.
func overviewScreens(a *cli.App, status *levels.Status, overview diagnose.Overview) []string {
	var services, checks []overviewRow
	for _, s := range overview.Services {
		name := s.Name
		if s.Kind != levels.ServiceUnit {
			name = string(s.Kind) + " " + name
		}
		row := overviewRow{name: name, group: s.Group, about: s.Target.String(), state: string(s.State), why: s.Reason}
		services = addRow(services, row, s.Node)
	}
	for _, c := range overview.Checks {
		row := overviewRow{name: c.Name, group: c.Group, about: c.Kind + " " + c.Target, state: string(c.State)}
		if c.State != levels.CheckPassing {
			row.why = c.Output
		} else if c.Untested {
			row.state = render.Untested
			row.why = strings.TrimPrefix(c.Output, render.Untested+": ")
		}
		checks = addRow(checks, row, c.Node)
	}
	running := 0
	services = slices.DeleteFunc(services, func(row overviewRow) bool {
		if row.state != string(levels.ServiceRunning) {
			return false
		}
		running++

		return running > maxRunningRows
	})
	var screens []string
	if len(services) > 0 {
		screens = append(screens, overviewTable(a, services, "  SERVICE", "LEVEL"))
	}
	if more := running - maxRunningRows; more > 0 {
		screens[0] += a.Paint().Dim(fmt.Sprintf("  and %d more that are running; to list all: cssc service list", more)) + "\n"
	}
	if len(checks) > 0 {
		screens = append(screens, checksScreen(a, checks))
	}
	if len(status.Groups) > 0 {
		screens = slices.Insert(screens, 0, render.GroupGrid(a, status, "  ").Render(a.Paint(), a.Width())+"\n")
	}

	return screens
}

// checksScreen only counts the checks without a fault. Any other check keeps all its rows, which show on which nodes it differs.
func checksScreen(a *cli.App, rows []overviewRow) string {
	const passing = string(levels.CheckPassing)
	key := func(row overviewRow) string { return row.group + "/" + row.name }
	// worst has the state of each check on its worst node.
	worst := map[string]string{}
	for _, row := range rows {
		if old := worst[key(row)]; old == "" || old == passing || old == render.Untested && row.state != passing {
			worst[key(row)] = row.state
		}
	}
	count := map[string]int{}
	for _, state := range worst {
		count[state]++
	}
	counted := []string{passing, render.Untested}
	summary := strings.Join(lists.FilterMap(counted, func(state string) (string, bool) {
		return fmt.Sprint(count[state], " ", render.HealthText(a.Paint(), state)), count[state] > 0
	}), ", ")
	if summary != "" {
		summary += a.Paint().Dim("; details: cssc check list") + "\n"
	}
	shown := lists.Without(rows, func(row overviewRow) bool { return slices.Contains(counted, worst[key(row)]) })
	if len(shown) == 0 {
		return "  checks: " + summary
	}

	return overviewTable(a, shown, "  CHECK", "TARGET") + cli.Optional("  other checks: ", summary)
}

func overviewTable(a *cli.App, rows []overviewRow, name, about string) string {
	const maxAbout = 32
	p := a.Paint()
	g := cli.NewGrid(name, "STATE", "NODE", about, "WHY")
	for _, row := range rows {
		if text := []rune(row.about); len(text) > maxAbout {
			row.about = string(text[:maxAbout-1]) + "…"
		}
		g.Add("  "+cli.Printable(row.name), render.HealthText(p, row.state), cli.Printable(strings.Join(row.nodes, ", ")),
			cli.Printable(row.about), cli.Printable(row.why))
	}
	g.AddGroups(a, lists.Map(rows, func(row overviewRow) string { return row.group }))
	if about == "LEVEL" {
		render.DropIdleLevels(g, nil)
	}

	return g.Render(p, a.Width()) + "\n"
}
