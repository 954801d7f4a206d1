package units

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// starter is one way in which a member is started without waiting for its level.
type starter struct {
	kind starterKind
	// by is the unit that starts the member, or a bus name.
	by string
	// option is the option of by that names the member, such as "Wants". It is set only for
	// startedByOption.
	option string
	// path is the link, or the file with the option or the bus name.
	path string
}

type starterKind int

const (
	// startedByLink is a link in a directory such as multi-user.target.wants.
	startedByLink starterKind = iota
	// startedByOption is a line such as Requires= or OnFailure= of another unit.
	startedByOption
	// startedByTrigger is a socket, timer, path or automount unit.
	startedByTrigger
	// startedByBus is D-Bus activation.
	startedByBus
	// startedByRule is SYSTEMD_WANTS in a rule of udev.
	startedByRule
)

// startOptions are the options of a unit that start the units they name.
func startOptions() []string {
	return []string{"Wants", "Requires", "BindsTo", "Upholds", "OnFailure", "OnSuccess", "Sockets"}
}

// startSearch finds the starters of all members. It follows what systemd starts at boot or on
// demand, and what the members of each level target start.
type startSearch struct {
	tree *tree
	// targets maps each member to the level targets that want it.
	targets map[string][]levels.Target
	found   map[string][]starter
}

// findStarters reads the units installed below root, those of generators included.
func findStarters(root, group string) *startSearch {
	return activeListed(root, group).open(root, loadPath()).findStarters()
}

func (t *tree) findStarters() *startSearch {
	s := &startSearch{tree: t, targets: map[string][]levels.Target{}, found: map[string][]starter{}}
	roots := slices.Concat(sortedUnits(t.files), sortedUnits(t.listed))
	for folder := range t.folders {
		roots = append(roots, folderUnit(folder))
	}
	var atBoot []string
	members := map[levels.Target][]string{}
	for _, name := range lists.Union(roots) {
		target, own := parseTarget(name)
		switch {
		case own && !isTargetOf(t.group, name):
		case own:
			members[target] = t.wanted(name)
			for _, member := range members[target] {
				s.targets[member] = lists.AppendNew(s.targets[member], target)
			}
		case unitType(name) == "target", unitType(name) == "device":
			atBoot = append(atBoot, name)
		}
	}
	for _, started := range append(t.busActivated(), t.udevWants()...) {
		if s.targets[started.unit] == nil {
			atBoot = append(atBoot, started.unit)
		} else {
			s.add(started.unit, started.starter)
		}
	}
	s.follow(atBoot, nil)
	for target, names := range members {
		s.follow(names, &target)
	}

	return s
}

func (s *startSearch) add(member string, way starter) {
	s.found[member] = lists.AppendNew(s.found[member], way)
}

// follow records each member that the units start, directly or through units that are no members.
// With at, the units are the members of that target.
func (s *startSearch) follow(units []string, at *levels.Target) {
	queue := slices.Clone(units)
	seen := map[string]bool{}
	for len(queue) > 0 {
		name := queue[0]
		queue = queue[1:]
		if isLevelTarget(name) || seen[name] || at == nil && s.targets[name] != nil {
			continue
		}
		seen[name] = true
		for _, started := range s.tree.starts(name) {
			switch {
			case s.targets[started.unit] == nil:
				queue = append(queue, started.unit)
			case started.unit != name && !s.follows(started, at, slices.Contains(units, name)):
				s.add(started.unit, started.starter)
			}
		}
	}
}

// follows reports whether the start belongs to the level of the member: the member is already
// running at that target, and what triggers it stops with the target.
func (s *startSearch) follows(started startedUnit, at *levels.Target, triggerIsMember bool) bool {
	if at == nil {
		return false
	}
	lasts := started.kind != startedByTrigger || triggerIsMember || at.Group == levels.Init.String() ||
		slices.Contains(s.tree.partOf(started.by), started.unit)

	return lasts && slices.ContainsFunc(s.targets[started.unit], func(own levels.Target) bool { return runsAt(own, *at) })
}

// runsAt reports whether the members of a target are running when the members of another one start.
func runsAt(own, at levels.Target) bool {
	lower := at.Plain || !own.Plain && own.Level != levels.Last && (at.Level == levels.Last || own.Level <= at.Level)
	role := own.Group == levels.RoleMaster.String() || own.Group == levels.RoleVice.String()
	switch {
	case own == at:
		return true
	case own.Momentary():
		return false
	case at.Momentary():
		return !role || at.Group == levels.Promote.String() || at.Group == levels.Demote.String()
	case own.Group == levels.Init.String(), own.Group == at.Group:
		return lower
	default:
		return false
	}
}

// startedUnit is a unit that another one starts.
type startedUnit struct {
	starter
	unit string
}

// starts returns the units that a unit starts when it is started, or later on demand.
func (t *tree) starts(name string) []startedUnit {
	var out []startedUnit
	for _, kind := range []string{".wants", ".requires", ".upholds"} {
		links := t.listing(name + kind)
		for _, link := range sortedUnits(links) {
			if hasUnitType(link) && !t.masks(links[link]) {
				out = append(out, startedUnit{starter{kind: startedByLink, by: name, path: links[link]}, t.canonical(link)})
			}
		}
	}
	pathBases := pathOptions()
	for _, path := range t.unitPaths(name) {
		for _, option := range t.read(path) {
			named := t.mountsFor(option.Value, pathBases[option.Name])
			if slices.Contains(startOptions(), option.Name) && option.Section != "Install" {
				named = appendNames(nil, option.Value)
			}
			for _, unit := range named {
				out = append(out, startedUnit{starter{kind: startedByOption, by: name, option: option.Name, path: path}, t.canonical(unit)})
			}
		}
	}
	if service, ok := t.activates(name); ok {
		path, _ := t.path(name)
		out = append(out, startedUnit{starter{kind: startedByTrigger, by: name, path: path}, service})
	}

	return out
}

// partOf returns the units with which a unit stops.
func (t *tree) partOf(name string) []string {
	return unitsIn(t.options(name), "PartOf", "BindsTo", "Requires")
}

// activates returns the unit that a socket, timer, path or automount unit starts.
func (t *tree) activates(name string) (service string, ok bool) {
	if base, isAutomount := strings.CutSuffix(name, ".automount"); isAutomount {
		return base + ".mount", true
	}
	key := map[string]string{"socket": "Service", "timer": "Unit", "path": "Unit"}[unitType(name)]
	if key == "" {
		return "", false
	}
	service = strings.TrimSuffix(name, unitType(name)) + "service"
	for _, option := range t.options(name) {
		switch {
		case option.Section == "Unit" || option.Section == "Install":
		case option.Name == key:
			service = option.Value
		case option.Name == "Accept" && slices.Contains([]string{"yes", "true", "1", "on", "y", "t"}, strings.ToLower(option.Value)):
			return "", false // each connection starts an instance of a template
		}
	}

	return t.canonical(service), true
}

// busActivated returns the services that the system bus starts. The first directory takes precedence, as in dbus-daemon(1).
func (t *tree) busActivated() (out []startedUnit) {
	for _, file := range t.overlay("*.service", busOverrides, "/usr/share/dbus-1/system-services", "/lib/dbus-1/system-services") {
		if service, exists := settingsIn(t.read(file), "D-BUS Service")["SystemdService"]; exists {
			bus := strings.TrimSuffix(filepath.Base(file), ".service")
			out = append(out, startedUnit{starter{kind: startedByBus, by: bus, path: file}, t.canonical(service)})
		}
	}

	return out
}

// texts describes the starters of a member, with the command that ends each of them.
func (s *startSearch) texts(member string) []string {
	var out []string
	targets := s.targets[member]
	attach := func(unit string) string { return attachCommand(unit, targets) }
	if listed := s.tree.listedAt(member); len(listed) > 0 {
		attach = func(unit string) string { return serviceCommand(unit, listed[0]) }
	}
	for _, way := range s.found[member] {
		if s.tree.isMaskedByGenerator(member, way) {
			continue
		}
		switch way.kind {
		case startedByLink:
			fix := "run: " + attachCommand(member, targets[:1])
			if s.tree.isGenerated(member) {
				fix = "remove that from the file that it is generated from: systemctl show -P SourcePath " + shell.Quote(member)
			}
			out = append(out, "also enabled in "+way.by+", which starts it without waiting for its level; "+fix)
		case startedByBus:
			out = append(out, "D-Bus starts it when a program calls "+way.by+", whatever its level; run: "+attachCommand(member, targets[:1]))
		case startedByRule:
			out = append(out, "udev starts it when a device appears, whatever its level; remove SYSTEMD_WANTS from "+s.tree.systemPath(way.path))
		case startedByTrigger:
			out = append(out, way.by+" starts it on demand, whatever its level; run: "+attach(way.by))
		case startedByOption:
			text := way.by + " starts it by " + way.option + "=, whatever its level; "
			if s.targets[way.by] == nil && unitType(way.by) != "target" {
				text += "run: " + attach(way.by)
			} else {
				text += "remove " + member + " there: " + s.tree.editCommand(way)
			}
			out = append(out, text)
		}
	}

	return lists.Union(out)
}

// editCommand returns the command that changes the file with the option of a starter.
func (t *tree) editCommand(way starter) string {
	if strings.HasSuffix(filepath.Dir(way.path), ".d") {
		return "edit " + shell.Quote(t.systemPath(way.path)) + ", then run: systemctl daemon-reload"
	}

	return "systemctl edit --full " + shell.Quote(way.by)
}

// attachCommand returns the command that attaches a unit to the targets.
func attachCommand(unit string, targets []levels.Target) string {
	commands := make([]string, len(targets))
	for i, target := range targets {
		flags := "--" + target.Group
		switch _, err := levels.ParseRole(target.Group); {
		case err == nil && target.Plain:
			flags = "--role " + target.Group
		case err == nil:
			flags = "--role " + target.Group + " --level " + target.Level.String()
		case !target.Plain:
			flags += " " + target.Level.String()
		}
		commands[i] = "cssc attach " + shell.Quote(unit) + " " + flags
	}

	return strings.Join(commands, " && ")
}
