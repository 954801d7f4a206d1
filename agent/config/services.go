package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	maxServices = 256
	// maxServiceUnit leaves room for ".d" in the name of the unit's drop-in directory.
	maxServiceUnit = 253
)

// RoleAll is the role of a [[service]] or a [[resource]] that runs on every eligible node.
const RoleAll = "all"

// Service is one [[service]] entry: an installed unit that is attached to a level on every node.
type Service struct {
	// Unit is the name of the unit with its suffix. It may be an alias.
	Unit string
	// Target wants the unit. For [RoleAll] it is a level of init.
	Target levels.Target
	// Stopped means that the unit runs on no node. All entries of a unit have the same value.
	Stopped bool `json:",omitempty"`
	// Data is one of [DataKinds], or empty if cssc is to observe what the service writes.
	Data string `json:",omitempty"`
}

// DataKinds returns the values of the key data. With either, the role may move to a node that lacks the files of the service.
func DataKinds() []string { return []string{"replicated", "disposable"} }

// String returns the form that released versions hash. A key that they do not know counts only if it is set.
func (s Service) String() string {
	text := fmt.Sprintf("%s %v", s.Unit, s.Target)
	if s.Stopped {
		text += " stopped"
	}
	if s.Data != "" {
		text += " data=" + s.Data
	}

	return "{" + text + "}"
}

// IsStopped reports whether a unit is listed as stopped.
func IsStopped(services []Service, unit string) bool {
	return slices.ContainsFunc(services, func(s Service) bool { return s.Unit == unit && s.Stopped })
}

// ServiceRoles returns the values of the key role. The first one is the default.
func ServiceRoles() []string {
	return []string{levels.RoleMaster.String(), levels.RoleVice.String(), levels.RoleSpare.String(), levels.RoleOffline.String(), RoleAll}
}

// Role returns one of [ServiceRoles].
func (s Service) Role() string {
	if s.Target.Group == levels.Init.String() {
		return RoleAll
	}

	return s.Target.Group
}

// Place describes where the service runs, as in "the master" or "all nodes (level 3)". It omits the default level.
func (s Service) Place() string {
	place := map[string]string{RoleAll: "all nodes", "master": "the master", "vice": "the vice", "spare": "spares", "offline": "locked nodes"}
	if s.Target.Plain || s.Target.Level == levels.Last {
		return place[s.Role()]
	}

	return fmt.Sprintf("%s (level %s)", place[s.Role()], s.Target.Level)
}

// NodeServices returns the services of this node, stopped ones included. A node that is not eligible leaves those of all
// nodes alone. It has the others so that they do not run there.
func (c Config) NodeServices() []Service {
	return lists.Without(c.Services, func(s Service) bool { return s.Role() == RoleAll && !c.Levels.Eligible })
}

// ServicesOf returns the entries of one unit, sorted by role.
func ServicesOf(services []Service, unit string) []Service {
	return sortedServices(lists.Without(services, func(s Service) bool { return s.Unit != unit }))
}

// ChangedServices returns the units that are added, removed, stopped or started, or get another role or level, sorted.
func ChangedServices(now, next []Service) []string {
	withoutData := func(s Service) Service { return Service{Unit: s.Unit, Target: s.Target, Stopped: s.Stopped} }
	now = lists.Map(now, withoutData)
	next = lists.Map(next, withoutData)
	units := lists.FilterMap(slices.Concat(now, next), func(s Service) (string, bool) {
		return s.Unit, !slices.Contains(now, s) || !slices.Contains(next, s)
	})

	return lists.Union(units)
}

// sortedServices returns the entries in an order that does not depend on the files, in which it has no meaning.
func sortedServices(services []Service) []Service {
	return slices.SortedFunc(slices.Values(services), func(a, b Service) int {
		return strings.Compare(a.Unit+" "+a.Role(), b.Unit+" "+b.Role())
	})
}

// serviceChanges returns the lines of [Changes] about services.
func serviceChanges(from, to []Service) []string {
	var lines []string
	for _, unit := range ChangedServices(from, to) {
		switch before, after := places(ServicesOf(from, unit)), places(ServicesOf(to, unit)); {
		case before == after && IsStopped(to, unit):
			lines = append(lines, fmt.Sprintf("service %s is stopped", unit))
		case before == after:
			lines = append(lines, fmt.Sprintf("service %s is started", unit))
		case before == "" && IsStopped(to, unit):
			lines = append(lines, fmt.Sprintf("service %s is added, and stopped", unit))
		case before == "":
			lines = append(lines, fmt.Sprintf("service %s is added: runs on %s", unit, after))
		case after == "":
			lines = append(lines, fmt.Sprintf("service %s is removed", unit))
		default:
			lines = append(lines, fmt.Sprintf("service %s: %s → %s", unit, before, after))
		}
	}
	for _, unit := range ChangedServices(nil, to) {
		switch before, after := DataOf(from, unit), DataOf(to, unit); {
		case before == after:
		case after == "":
			lines = append(lines, fmt.Sprintf("service %s: its data are no longer declared %s", unit, before))
		default:
			lines = append(lines, fmt.Sprintf("service %s: its data are declared %s, so a failover does not wait for its files", unit, after))
		}
	}

	return lines
}

// DataOf returns the value of the key data in any entry of a unit. That of a service covers the slice with its containers.
func DataOf(services []Service, unit string) string {
	found, _ := lists.Find(services, func(s Service) bool { return s.Data != "" && (s.Unit == unit || serviceunit.SliceFor(s.Unit) == unit) })

	return found.Data
}

func places(services []Service) string {
	return strings.Join(lists.Map(services, Service.Place), " and ")
}

var (
	// serviceUnitPattern matches the names that need no escape in a unit file, and that no command takes for an option.
	serviceUnitPattern = regexp.MustCompile(`^[\w:.\\][\w:.\\-]*(@[\w:.\\@-]*)?\.[a-z]+$`)
	// systemUnitPattern matches the units without which a node does not boot, or its agent does not run.
	systemUnitPattern = regexp.MustCompile(`^((sysinit|basic|multi-user|graphical|default|shutdown|reboot|poweroff|halt|rescue|emergency|` +
		`local-fs|sockets|timers|paths|slices|network)\.target|(dbus|dbus-broker|systemd-(journald|logind))\.(service|socket)|` +
		`(machine|(system|user)(-.*)?)\.slice)$`)
)

// ServiceUnit returns the unit that the key unit of a [[service]] names. A name without a type is that of a service.
func ServiceUnit(text string) (string, error) {
	name := strings.TrimSpace(text)
	if !validUnit("x" + name[max(0, strings.LastIndexByte(name, '.')):]) {
		name += ".service"
	}
	prefix := name[:max(0, strings.LastIndexByte(name, '.'))]
	switch suffix := name[len(prefix):]; {
	case len(name) > maxServiceUnit:
		return "", fmt.Errorf("the name of the unit has %d characters, limit %d", len(name), maxServiceUnit)
	case strings.HasPrefix(name, "/"):
		return "", fmt.Errorf("%.80q is a path; want the name of a unit, like %q or %q", text, "nginx.service", "srv-data.mount")
	case !serviceUnitPattern.MatchString(name):
		return "", fmt.Errorf("%.80q is not a unit name; want one like %q, see: systemctl list-unit-files", text, "nginx.service")
	case strings.IndexByte(prefix, '@') == len(prefix)-1:
		return "", fmt.Errorf("%s is a template; name an instance, like %q", name, prefix+"main"+suffix)
	case suffix == ".device", suffix == ".scope":
		return "", fmt.Errorf("systemd cannot start a unit of the type %s; name the service that uses it", suffix[1:])
	case names.IsInstance(name, names.HooksUnit):
		return "", errors.New(name + " runs while the configuration has a [[hook]]; change that with cssc apply")
	case name == names.RoutesUnit:
		return "", errors.New(name + " runs while the configuration has a table [routing]; change that with cssc apply")
	case serviceunit.AdapterAdvice(name) != "":
		return "", errors.New(name + " is run by cssc itself; " + serviceunit.AdapterAdvice(name))
	case strings.HasPrefix(name, names.UnitPrefix) && name != names.IPVSUnit:
		return "", errors.New(name + " is part of cssc itself; name one of your own units")
	case systemUnitPattern.MatchString(name):
		return "", fmt.Errorf("every node needs %s to run; name one of your own units", name)
	default:
		return name, nil
	}
}

// service reads one [[service]] entry.
func (r *reader) service(t *table) {
	entry := Service{}
	text := ""
	t.require("unit", `every [[service]] needs one, like unit = "nginx.service"`)
	if t.text("unit", &text) {
		var err error
		entry.Unit, err = ServiceUnit(text)
		t.check("unit", err)
	}
	t.flag("stopped", &entry.Stopped)
	t.choice("data", DataKinds(), &entry.Data)
	entry.Target = t.serviceTarget()
	if entry.Unit == "" {
		return
	}
	twin := slices.IndexFunc(r.config.Services, func(other Service) bool {
		return other.Unit == entry.Unit && (other.Role() == entry.Role() || other.Role() == RoleAll || entry.Role() == RoleAll)
	})
	switch {
	case twin >= 0:
		first := r.services[r.config.Services[twin]]
		t.problem("unit", "%s is listed twice, first at %s:%d for %s; remove one",
			entry.Unit, first.File, first.Line, r.config.Services[twin].Place())
	case slices.ContainsFunc(r.config.Services, func(s Service) bool { return s.Unit == entry.Unit && s.Stopped != entry.Stopped }):
		t.problem("stopped", "%s is stopped for only one of its roles; set the same value in each of its entries", entry.Unit)
	case len(r.config.Services) == maxServices:
		t.tooMany("unit", "more than %d services; let one target want several, and list that target", maxServices)
	default:
		r.services[entry] = t.position("unit")
		r.config.Services = append(r.config.Services, entry)
	}
}

// serviceTarget reads role and level. The default level is the last one, which follows the resources and precedes the addresses.
func (t *table) serviceTarget() levels.Target {
	target := levels.RoleTarget(levels.RoleMaster, levels.Last)
	t.choice("role", ServiceRoles(), &target.Group)
	t.level(func(level levels.Level) { target.Level = level })
	switch target.Group {
	case RoleAll:
		target.Group = levels.Init.String()
	case levels.RoleSpare.String(), levels.RoleOffline.String():
		t.requireFor(false, `the roles "master", "vice" and "all"`, "level")

		return levels.PlainTarget(target.Group)
	}

	return target
}

// checkServices checks the levels of the services, and that none would run without its file system.
func (r *reader) checkServices() {
	for _, s := range r.config.Services {
		r.checkLevel(r.services[s], s.Target)
		if i := slices.IndexFunc(r.config.Services, s.mayStoreFor); s.Stopped && i >= 0 {
			place := r.services[s]
			user := r.config.Services[i].Unit
			r.relation(place, place.Key, "%s cannot be stopped while %s runs, which would then write below the mount point; "+
				"stop the services before the mount, and start them after it", s.Unit, user)
		}
	}
}

// checkLevel checks that a sequence reaches the target of a service, a resource or an address.
func (r *reader) checkLevel(place Problem, target levels.Target) {
	sequences := &r.config.Levels.Sequences
	top := sequences[levels.Init].LevelRange.Top
	which := "the sequence init has"
	if target.Group != levels.Init.String() {
		top = max(top, sequences[levels.Promote].LevelRange.Top)
		which = "the sequences init and promote have"
	}
	if level := target.Level; !target.Plain && level != levels.Last && level > top {
		r.relation(place, place.Key, "level %s does not exist, %s levels = %d", level, which, top)
	}
}

// StorageUser returns a running service that may keep its data on a mount or a resource of the target, or "".
func (c Config) StorageUser(unit string, target levels.Target) string {
	user, _ := lists.Find(c.Services, Service{Unit: unit, Target: target}.mayStoreFor)

	return user.Unit
}

func isStorage(unit string) bool {
	return strings.HasSuffix(unit, ".mount") || strings.HasPrefix(unit, names.ResourcePrefix)
}

// mayStoreFor reports whether the entry is a mount or a resource that starts before a running service, or with it.
func (s Service) mayStoreFor(other Service) bool {
	isBefore := other.Target.Plain || other.Target.Level == levels.Last ||
		s.Target.Level != levels.Last && s.Target.Level <= other.Target.Level

	return isStorage(s.Unit) && !isStorage(other.Unit) && !other.Stopped && isBefore && (s.Role() == other.Role() || s.Role() == RoleAll)
}

var (
	tableHeaderPattern    = regexp.MustCompile(`(?m)^[ \t]*\[`)
	inlineServicesPattern = regexp.MustCompile(`(?m)^[ \t]*["']?service["']?[ \t]*=[ \t]*\[`)
)

// SalvageServices returns the units of the [[service]] entries in files that are not valid. It reads each entry by itself,
// without the lines that are not TOML. A role or a level that is not valid has its default.
func SalvageServices(dir string) []Service {
	paths, texts, _ := readFiles(dir, nil)
	r := newReader(nil, "")
	r.ignoresGroups = true
	for i, name := range paths {
		text := strings.ToValidUTF8(texts[i], "?")
		for _, table := range tableHeaderPattern.Split(inlineServices(text)+text, -1) {
			header, _, _ := strings.Cut(table, "]")
			if strings.Trim(header, "[ \t\"'") != "service" {
				continue
			}
			lines := slices.Collect(strings.Lines("[" + table))
			lines = slices.DeleteFunc(lines, func(line string) bool { return !decodes(line, new(map[string]any)) })
			r.file(name, strings.Join(lines, ""))
		}
	}

	return r.config.Services
}

// inlineServices rewrites the entries of service = [{…}] as [[service]], as far as they can be read. A header ends the last one.
func inlineServices(text string) string {
	start := inlineServicesPattern.FindStringIndex(text)
	if start == nil {
		return ""
	}
	text = text[start[0]:]
	if offset, deep := tomltext.FindDeepKey(text); deep {
		text = text[:offset]
	}
	var tables strings.Builder
	last := ""
	for _, value := range tomltext.Scan(text).Values {
		entry, key, _ := strings.Cut(value.Path, ".")
		if !strings.HasPrefix(entry, "service[") {
			break
		}
		if entry != last {
			tables.WriteString("[[service]]\n")
		}
		last = entry
		fmt.Fprintf(&tables, "%s = %s\n", key, text[value.Start:value.End])
	}

	return tables.String() + "[end]\n"
}

// decodes reports whether a text is TOML that is not too deep and fits the destination.
func decodes(text string, into any) bool {
	_, deep := tomltext.FindDeepKey(text)

	return !deep && toml.Unmarshal([]byte(text), into) == nil
}
