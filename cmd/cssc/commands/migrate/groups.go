package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// A group is added and removed only while all nodes answer, and its first election takes time. No client should depend on that. So the
// groups are added empty before the old tool stops anywhere, and are removed only after it has returned.

const emptyGroupHeader = "[[group]] # only during cssc migrate"

var emptyGroupPattern = regexp.MustCompile(`\r?\n` + regexp.QuoteMeta(emptyGroupHeader) + `\r?\nname = .*\n(prefer = .*\n)?`)

// withEmptyGroups adds the groups that a text lacks. Each prefers its holder in the plan, which therefore founds it.
func withEmptyGroups(text string, groups []string, plan *migration.Plan) []byte {
	result := []byte(text)
	own, _ := config.Check(names.ConfigDir, text) // the apply reports its faults
	for _, group := range groups {
		if slices.Contains(own.GroupNames(), group) {
			continue
		}
		result = fmt.Appendf(result, "\n%s\nname = %q\n", emptyGroupHeader, group)
		holder := plan.Group(group).Holder
		if slices.Contains(config.NamesOf(own.EligibleNodes()), holder) {
			result = fmt.Appendf(result, "prefer = %q\n", holder)
		}
	}

	return result
}

func withoutEmptyGroups(file string) string { return emptyGroupPattern.ReplaceAllString(file, "") }

// planGroups returns the named groups of the new configuration. One without an address in service goes to its preferred node.
func (f *facts) planGroups(plan *migration.Plan) (groups []migration.Group) {
	for _, own := range f.Next.WithGroups()[1:] {
		preferred, _ := lists.Find(own.Nodes, func(node config.Node) bool { return node.Eligible })
		groups = append(groups, migration.Group{Name: own.Group, Holder: cmp.Or(holderOf(plan, f.Reports, own.Group), preferred.Name)})
	}

	return groups
}

// holderOf returns the node with the first address of a group's master, or "".
func holderOf(plan *migration.Plan, reports migration.Reports, group string) levels.NodeID {
	for _, address := range plan.Addresses {
		if found := holders(plan, reports, address.IP.Addr()); address.Group == group && !address.OfVice && len(found) > 0 {
			return found[0]
		}
	}

	return ""
}

// failsOnHolder reports whether a step of a dry run is about a check that fails on the holder of its group.
func failsOnHolder(plan *migration.Plan, step levels.ConfigStep) bool {
	return slices.ContainsFunc(append([]migration.Group{plan.Group("")}, plan.Groups...), func(group migration.Group) bool {
		return step.Kind == agreed.StepFailedTrial(group.Name) && slices.Contains(step.Nodes, group.Holder)
	})
}

// foundGroups adds the groups without their entries, and makes their holders their masters.
func (m *move) foundGroups(ctx context.Context) error {
	plan := m.command.Plan
	if text := withEmptyGroups(plan.Previous, m.Next.GroupNames(), plan); string(text) != plan.Previous {
		m.Say("adding the groups")
		if err := m.applyText(ctx, text, &m.agreed.Generation); err != nil {
			return err
		}
	}
	for _, group := range plan.Groups {
		var status *levels.Status
		if err := retry(ctx, "group "+group.Name, returnTimeout, func() (err error) {
			if status, err = masterStatus(ctx, m.InGroup(group.Name)); err == nil {
				err = checkMaster(status)
			}
			if err == nil && status.Vice == "" && m.Cluster.Vice != "" {
				err = errors.New("it has no vice")
			}

			return err
		}); err != nil {
			return m.InGroup(group.Name).GroupError(err)
		}
		m.switchToHolder(ctx, group, status.Master)
	}

	return nil
}

// removeEmptyGroups ends a way back that all nodes have taken.
func (m *move) removeEmptyGroups(ctx context.Context, outcome migration.Outcome) {
	if outcome != migration.Undone || len(m.command.Pending(m.Reports)) > 0 || len(m.command.Plan.Groups)+len(m.Current.Groups) == 0 {
		return
	}
	entry, err := cli.Ask(ctx, m.App, cli.CallTimeout, cli.AgreedEntry)
	if text := withoutEmptyGroups(entry.Text); text != entry.Text {
		err = m.applyText(ctx, []byte(text), &entry.Generation)
	}
	if err != nil {
		m.PrintWarning(fmt.Sprintf("empty groups may be left: %v; remove each with: cssc group remove NAME", err))
	}
}

// eachGroup calls do for each group that has something to serve after the move, until that fails.
func (m *move) eachGroup(do func(a *cli.App, own *config.Config) error) error {
	moved := &m.Next
	if len(moved.Merged().Addresses) == 0 { // an earlier command has applied it
		moved = &m.Current
	}
	for _, own := range moved.WithGroups() {
		if len(own.Addresses)+len(own.Services)+len(own.Resources) == 0 {
			continue
		}
		if err := do(m.InGroup(own.Group), own); err != nil {
			return m.InGroup(own.Group).GroupError(err)
		}
	}

	return nil
}
