package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// checkKept returns an error if one of the nodes had an address that the plan lacks, and that no node has now. The old tool may
// run with an earlier version of its file, so this is how the command learns what else it has served.
func checkKept(plan *migration.Plan, before, now migration.Reports, nodes ...levels.NodeID) error {
	if plan.RunsServices() { // all nodes have the same configuration
		return nil
	}
	for _, node := range nodes {
		if before[node] == nil || now[node] == nil || !before[node].IsActive() {
			continue
		}
		for _, ip := range before[node].IPs {
			if ip.IsGlobalUnicast() && !moves(plan, ip) && !slices.ContainsFunc(plan.Nodes, func(other levels.NodeID) bool {
				return now[other] != nil && slices.Contains(now[other].IPs, ip) // also on lo
			}) {
				return fmt.Errorf("%s has left %s with %s; add it to the file, or give it up with --accept-losses", ip, node, plan.Tool)
			}
		}
	}

	return nil
}

// checkInstalled refuses the way back if a node can no longer start a unit that it ran before the move.
func checkInstalled(plan *migration.Plan, reports migration.Reports) error {
	for _, node := range plan.Nodes {
		report := reports[node]
		if report == nil || report.Record == nil {
			continue
		}
		for _, unit := range report.Units {
			if unit.IsMissing && slices.ContainsFunc(report.Record.Found, func(u migration.Unit) bool { return u.Name == unit.Name && u.IsActive }) {
				return refuse("install or unmask it, or proceed with --force", "%s is missing or masked on %s", unit.Name, node)
			}
		}
	}

	return nil
}

// revived returns a warning for each node on which the old tool has returned after a finished move.
func revived(plan *migration.Plan, reports migration.Reports) (warnings []string) {
	for _, node := range plan.Nodes {
		if reports[node] == nil {
			continue
		}
		if unit, isFound := lists.Find(reports[node].Units, func(u migration.Unit) bool { return u.IsActive || u.IsEnabled }); isFound {
			warnings = append(warnings, fmt.Sprintf("%s runs or is enabled again on %s; "+
				"if its configuration still has the addresses, run there: systemctl disable --now %s", plan.Tool, node,
				shell.Quote(strings.TrimSuffix(unit.Name, ".service"))))
		}
	}

	return warnings
}
