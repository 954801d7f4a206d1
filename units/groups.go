package units

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// GenerateGroupVariable renders the drop-ins that tell the services of a group to which one they belong. The keys are paths as in
// [Generated]. A service that reads the role.env of the default group gets that of its own afterwards, whose values take precedence.
func (i *Installed) GenerateGroupVariable() map[string]string {
	if i.group == "" {
		return nil
	}
	out := map[string]string{}
	for _, unit := range i.withStarted(allUnits(i.Wanted)) {
		if isService(unit) && mayKill(unit) {
			out[unit+".d/zz-cssc-group.conf"] = "# Made by cssc-generator.\n[Service]\nEnvironment=" + names.GroupVariable + "=" + i.group + "\n" +
				i.roleEnvironmentLine(unit)
		}
	}

	return out
}

// roleEnvironmentLine returns "" for a unit that is known not to read role.env. The file of another generator cannot be examined.
func (i *Installed) roleEnvironmentLine(unit string) string {
	own := filepath.Join(names.DirOf(i.group, names.RunDir), roleEnvironment) + "\n"
	for _, option := range i.tree.options(unit) {
		if option.Name == "EnvironmentFile" && strings.HasSuffix(option.Value, "/"+filepath.Base(names.RunDir)+"/"+roleEnvironment) {
			return "EnvironmentFile=" + own // without it, the unit would start with the values of the default group
		}
	}
	if !i.tree.has(unit) && !isGeneratedMember(unit) {
		return "EnvironmentFile=-" + own
	}

	return ""
}

// loaded returns the targets that generated units may name, which makes systemd load them. A named group leaves out its empty levels. They
// are never active, and a hundred of them for each group would slow down every reload. Their files exist for whoever else names them.
func (i *Installed) loaded(targets []string) []string {
	return lists.Filter(targets, func(name string) bool {
		target, _ := parseTarget(name)

		return i.group == "" || target.Plain || len(i.Wanted[name]) > 0
	})
}

// extendedTargets returns the targets of a named group to which generators have added something. cssc-generator does not know the members
// of the others at first, so nothing may have loaded their targets.
func extendedTargets(group string) []string {
	if group == "" {
		return nil
	}
	output := openTree("", generatorPath())
	output.group = group

	return output.levelTargets()
}

// foreignMembers returns the group of each unit that is attached to a level of another group, or would be without its [[service]].
func (t *tree) foreignMembers() map[string]string {
	found := map[string]string{}
	for folder := range t.folders {
		target := folderUnit(folder)
		if group, _ := names.SplitUnit(target); group != t.group && isLevelTarget(target) {
			for _, unit := range t.wantedUnless(target, t.needsEntry) {
				found[unit] = group
			}
		}
	}

	return found
}

// withNeeds returns a unit, and those without which it does not run or that it starts, directly or not.
func (t *tree) withNeeds(unit string) []string {
	all := []string{unit}
	for i := 0; i < len(all) && i < maxUnitFiles; i++ {
		if slices.Contains(bootTargets(), all[i]) || isOwnUnit(all[i]) {
			continue
		}
		options := t.options(all[i])
		next := slices.Concat(t.wantedByFiles(all[i]), unitsIn(options, "BindsTo", "Requisite", "PartOf"))
		service := settingsIn(options, "Service")
		for _, path := range append(unitsIn(options, "RequiresMountsFor"), service["WorkingDirectory"], service["RootDirectory"]) {
			for ; filepath.IsAbs(path) && path != "/"; path = filepath.Dir(path) {
				mount, _ := UnitName(path)
				next = append(next, mount)
			}
		}
		if started, ok := t.activates(all[i]); ok {
			next = append(next, started)
		}
		all = lists.AppendNew(all, lists.Map(next, t.canonical)...)
	}

	return all
}

// crossing describes why a unit cannot be in the group of the tree, given the groups of other units, or returns "".
func (t *tree) crossing(unit string, foreign map[string]string) string {
	if len(foreign) == 0 {
		return ""
	}
	const reason = "and groups may run on different nodes; put both into one group, or remove the dependency"
	groupOf := func(other string) string { return cmp.Or(foreign[other], names.DefaultGroup) }
	needs := t.withNeeds(unit)
	for _, other := range sortedUnits(foreign) {
		switch {
		case other == unit:
			return fmt.Sprintf("it is in the group %s already; first remove it there, or detach and stop it", groupOf(other))
		case slices.Contains(needs, other):
			return fmt.Sprintf("it depends on %s of the group %s, %s", other, groupOf(other), reason)
		case slices.Contains(t.withNeeds(other), unit):
			return fmt.Sprintf("%s of the group %s depends on it, %s", other, groupOf(other), reason)
		}
	}

	return ""
}

// foreignUnits adds the listed units of the other groups to foreignMembers.
func (l Listed) foreignUnits(t *tree) map[string]string {
	foreign := t.foreignMembers()
	for unit, group := range l.Foreign {
		foreign[t.canonical(unit)] = group
	}

	return foreign
}

// CheckGroup refuses a unit that is tied to another group. The unit need not exist yet.
func (a Attacher) CheckGroup(unit string) error {
	listed := activeListed(a.Root, a.Group)
	t := listed.open(a.Root, loadPath())
	if text := t.crossing(t.canonical(unit), listed.foreignUnits(t)); text != "" {
		return fmt.Errorf("%w: %s", levels.ErrInvalid, text)
	}

	return nil
}
