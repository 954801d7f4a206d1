package config

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/upgrade"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	maxDuration = 24 * time.Hour
	maxNameSize = 128
)

// reader builds one Config from all files.
type reader struct {
	config   Config
	problems []Problem
	// places holds the position of each key that took effect. Later files override earlier ones.
	places map[string]Problem
	// levels holds the position of each table for a single level.
	levels map[levels.Position]Problem
	// nodes and addresses hold the position of each node's name and address.
	nodes, addresses map[levels.NodeID]Problem
	components       map[string]Problem
	// serviceAddresses holds the position of each [[address]] entry.
	serviceAddresses map[netip.Addr]Problem
	// resources holds the position of each [[resource]] entry.
	resources map[string]Problem
	// services holds the position of each [[service]] entry.
	services map[Service]Problem
	// checks holds the position of each [[check]] entry.
	checks map[string]Problem
	// fences holds the position of each of config.Fences.
	fences []Problem
	// witnessPlace is the position of the name of the witness.
	witnessPlace Problem
	groups       []groupEntry
	groupUses    []groupUse
	// ofNode are the entries that name no group, of which readGroups keeps those that can be the node's.
	ofNode NodeEntries
	// ignoresGroups makes it read the entries of all groups.
	ignoresGroups bool
	// early means that the host may not have its name yet.
	early bool
	// host is the default name of this node.
	host levels.NodeID
	// compat is what the files so far say in [compat].
	compat upgrade.Compat
	// convertsNumbers is the last word of compat, from an earlier reading of all files.
	convertsNumbers bool
}

// maxProblems bounds the reported problems; the last one notes that there are more.
const maxProblems = 200

func (r *reader) report(problem Problem) {
	if slices.Contains(r.problems, problem) { // the strings of one list have the same position
		return
	}
	if len(r.problems) == maxProblems {
		problem.Text += "; further problems are omitted"
	}
	if len(r.problems) <= maxProblems {
		r.problems = append(r.problems, problem)
	}
}

// root reads one file.
func (r *reader) root(t *table) {
	t.sub("cluster", r.cluster)
	t.forEachEntry("node", r.node)
	t.forEachEntry("witness", r.witness)
	t.forEachEntry("group", r.group)
	t.sub("sequence", r.sequences)
	t.forEachEntry("component", r.ifOwn(r.component))
	t.forEachEntry("service", r.shared(r.service))
	t.forEachEntry("address", r.shared(r.address))
	t.sub("routing", r.ifOwn(r.routing))
	t.forEachEntry("resource", r.shared(r.resource))
	t.forEachEntry("check", r.ifOwn(r.healthCheck))
	t.forEachEntry("alert", r.alert)
	t.forEachEntry("hook", r.ifOwn(r.hook))
	t.sub("mastership", r.mastership)
	t.sub("fencing", r.fencing)
	t.forEachEntry("fence", r.fence)
	t.sub("role", r.roles)
	t.sub("security", r.security)
	t.sub("local", r.local)
	t.sub("shutdown", r.shutdown)
	t.sub("limits", r.limits)
	t.sub("endpoints", r.endpoints)
	t.reportUnknownKeys()
}

func (r *reader) cluster(t *table) {
	r.name(t, "name", &r.config.Levels.Cluster)
	t.flag("gate_vice", &r.config.Levels.GateVice)
	t.duration("registration_timeout", 0, maxDuration, &r.config.Levels.RegistrationTimeout)
}

// name reads the name of a node or cluster.
func (r *reader) name(t *table, key string, into *string) bool {
	text := ""
	if !t.text(key, &text) {
		return false
	}
	if !validName(text) {
		t.problem(key, "%q is not a name; want 1 to %d letters, digits, '.', '_' or '-', beginning with a letter or digit",
			text, maxNameSize)

		return false
	}
	*into = text

	return true
}

func validName(text string) bool {
	if text == "" || len(text) > maxNameSize || strings.ContainsAny(text[:1], "._-") {
		return false
	}

	return !strings.ContainsFunc(text, func(c rune) bool { return !tomltext.IsBare(c) && c != '.' })
}

func (r *reader) sequences(t *table) {
	for _, sequence := range levels.Sequences() {
		t.sub(sequence.String(), func(t *table) { r.sequence(t, sequence) })
	}
}

func (r *reader) sequence(t *table, sequence levels.Sequence) {
	settings := &r.config.Levels.Sequences[sequence]
	top := int(settings.LevelRange.Top)
	if t.integer("levels", 0, int(levels.MaxLevel), &top) {
		settings.LevelRange.Top = levels.Level(top)
	}
	t.timeoutAndPolicy(&settings.Timeout, &settings.OnFailure)
	t.sub("level", func(t *table) {
		unknown := 0
		for _, key := range sortedKeys(t.values) {
			level, err := levels.ParseLevel(key)
			if err != nil {
				t.known = append(t.known, key)
				unknown++
				if unknown <= maxUnknownKeys {
					t.problem(key, "no such level; want a number in 0…%d or last", levels.MaxLevel)
				}

				continue
			}
			t.sub(key, func(t *table) { r.level(t, levels.Position{Sequence: sequence, Level: level}) })
		}
	})
}

func (r *reader) level(t *table, position levels.Position) {
	sequence := &r.config.Levels.Sequences[position.Sequence]
	settings := sequence.Levels[position.Level]
	t.timeoutAndPolicy(&settings.Timeout, &settings.OnFailure)
	if sequence.Levels == nil {
		sequence.Levels = map[levels.Level]machine.LevelConfig{}
	}
	sequence.Levels[position.Level] = settings
	r.levels[position] = t.source.at(t.path, "")
}

func (r *reader) component(t *table) {
	name := ""
	t.require("name", `every [[component]] needs the name that it registers under`)
	named := t.text("name", &name)
	var settings machine.ComponentConfig
	t.timeoutAndPolicy(&settings.Timeout, &settings.OnFailure)
	t.text("unit", &settings.Unit)
	if settings.Unit != "" && !validUnit(settings.Unit) {
		t.problem("unit", "%q is not a unit name; want one with its suffix, like %q", settings.Unit, "naming.service")
	}
	t.flag("restart_on_demote", &settings.RestartOnDemote)
	t.texts("required", func(text string) error {
		position, err := levels.ParsePosition(text)
		if err != nil {
			return fmt.Errorf(`%q is not a position; want sequence:level, like "init:0" or "shut:last"`, text)
		}
		settings.Required = append(settings.Required, position)

		return nil
	})
	if !named {
		return
	}
	if name == "" || len(name) > 255 || strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c == 0x7f }) {
		t.problem("name", "%q is not a component name; want 1 to 255 bytes without spaces", name)

		return
	}
	if settings.RestartOnDemote && !validUnit(name) {
		t.problem("restart_on_demote", "applies only to a unit; want its name with the suffix, like name = %q", "postgresql.service")
	}
	if first, twice := r.components[name]; twice {
		t.problem("name", "component %q is listed twice, first at %s:%d; put its settings into one entry", name, first.File, first.Line)

		return
	}
	r.components[name] = t.position("required")
	r.config.Levels.Components[name] = settings
}

// validUnit accepts a unit name with the suffix of a known unit type.
func validUnit(name string) bool {
	dot := strings.LastIndexByte(name, '.')
	if dot <= 0 || len(name) > 255 || strings.ContainsAny(name, "/ \t\n") {
		return false
	}
	suffixes := []string{"service", "socket", "target", "mount", "automount", "swap", "timer", "path", "slice", "scope", "device"}

	return slices.Contains(suffixes, name[dot+1:])
}

func (r *reader) local(t *table) {
	if r.name(t, "node", (*string)(&r.config.Local.Node)) {
		t.recordPlace("node")
	}
	t.choice("log_level", []string{"debug", "info", "warn", "error"}, &r.config.Local.LogLevel)
}

func (r *reader) shutdown(t *table) {
	t.duration("timeout", time.Second, maxDuration, &r.config.Shutdown.Timeout)
	t.duration("margin", 100*time.Millisecond, time.Hour, &r.config.Shutdown.Margin)
	t.duration("emergency", time.Second, time.Hour, &r.config.Shutdown.Emergency)
}

func (r *reader) limits(t *table) {
	core := &r.config.Levels
	t.integer("registrations", 1, 65536, &core.MaxRegistrations)
	t.integer("registrations_per_client", 1, 65536, &core.MaxRegistrationsPerClient)
	t.integer("history_runs", 1, 10000, &r.config.Limits.HistoryRuns)
	t.integer("arp_rate", addressunit.MinARPRate, addressunit.MaxARPRate, &r.config.Limits.ARPRate)
	checksPorts := !r.config.Limits.NoPortCheck
	t.flag("port_check", &checksPorts)
	r.config.Limits.NoPortCheck = !checksPorts
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
