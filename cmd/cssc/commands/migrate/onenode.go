package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// checksOfOneNode returns the checks that fail on all standbys in a dry run, and not on the holder. Where another standby passes, a
// failure is a fault.
func checksOfOneNode(next *config.Config, plan *migration.Plan, steps []levels.ConfigStep) (found []string) {
	for _, own := range next.WithGroups() {
		for _, check := range own.Checks {
			contradicts := func(node config.Node) bool {
				fails := slices.ContainsFunc(steps, func(step levels.ConfigStep) bool { return isFailureOf(step, check.Name, node.Name) })

				return node.Eligible && fails == (node.Name == plan.Group(own.Group).Holder)
			}
			if check.MayPassOnOne() && next.CanFailOver() && !slices.ContainsFunc(next.Nodes, contradicts) {
				found = append(found, check.Name)
			}
		}
	}

	return found
}

// isFailureOf reports whether a step says that a check fails on a node. A step has no field for the check.
func isFailureOf(step levels.ConfigStep, check string, node levels.NodeID) bool {
	return strings.HasPrefix(step.Text, levels.PlanWarning+agreed.FailedTrialPrefix(check, node))
}

// acceptOneNode sets one_node for those checks, unless the file has that key, and returns a warning for each. In the configuration, an
// operator sees what the move has accepted, and can take it back.
func (m *move) acceptOneNode(plan *migration.Plan, steps []levels.ConfigStep) (warnings []string) {
	const key = "one_node"
	document, err := tomltext.Parse(string(m.text))
	if err != nil {
		return nil
	}
	isMixed := slices.ContainsFunc(m.Cluster.Nodes, func(n levels.NodeView) bool { return !n.Witness && n.Version != release.Version() })
	for _, name := range checksOfOneNode(&m.Next, plan, steps) {
		at := slices.IndexFunc(document.Entries("check"), func(entry tomltext.Entry) bool { return entry["name"] == name && entry[key] == nil })
		if at < 0 {
			continue
		}
		effect := "it gets one_node = true, so its failure on a standby needs no attention; remove that key if it should pass everywhere"
		if isMixed || document.Set("check", at, tomltext.Field{Key: key, Value: true}) != nil {
			effect = "if that is normal, give it one_node = true when all nodes run this version"
		}
		m.text = []byte(document.String())
		warnings = append(warnings, fmt.Sprintf("check %s passes only on the node with the address: %s", name, effect))
	}

	return warnings
}
