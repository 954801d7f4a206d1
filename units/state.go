package units

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	systemdName    = "org.freedesktop.systemd1"
	systemdObject  = "/org/freedesktop/systemd1"
	systemdManager = systemdName + ".Manager"
	unitInterface  = systemdName + ".Unit"

	propertiesInterface = "org.freedesktop.DBus.Properties"
	propertiesGetAll    = propertiesInterface + ".GetAll"
	propertiesGet       = propertiesInterface + ".Get"
	propertiesChanged   = propertiesInterface + ".PropertiesChanged"
)

func managerObject() object { return object{systemdName, systemdObject} }

func unitObject(name string) object {
	return object{systemdName, busPath(name)}
}

// state holds the properties of a unit at one moment. A unit that is not loaded is inactive; one
// that does not exist has the load state "not-found".
type state struct {
	id                       string // the primary name, if the unit was read by an alias
	loadState, loadError     string
	activeState, subState    string
	job                      uint32
	jobType                  string // only in a summary
	conditionMet, assertMet  bool
	conditionAt, assertAt    monotonic
	inactiveExit, activeExit monotonic
	activeEnter, changedAt   monotonic
	inactiveEnter            monotonic
	invocation               string   // identifies the last start
	wants                    []string // Wants, Requires, BindsTo and Upholds together, sorted
	after                    []string
	triggeredBy              []string
	triggers                 []string // what a socket, timer or path starts, and the units in a slice
	consistsOf               []string // units with PartOf= this one, which stop with it
	requiredBy               []string // units with Requires= or BindsTo= this one, which also stop with it
	needs                    []string // Requires, BindsTo and PartOf together: it stops with each of them
	bindsTo                  []string
	conflicts                []string // in both directions
	unitFileState            string
}

// down reports whether the unit is inactive and has no job.
func (s *state) down() bool { return s.job == 0 && s.inactive() }

func (s *state) inactive() bool {
	return s.activeState == "inactive" || s.activeState == "failed" || s.activeState == ""
}

func (s *state) active() bool {
	return s.activeState == "active" || s.activeState == "reloading" || s.activeState == "refreshing"
}

// waitsForRestart reports whether the unit failed and systemd will restart it.
func (s *state) waitsForRestart() bool {
	return s.activeState == "activating" && strings.HasPrefix(s.subState, "auto-restart")
}

// isIdle reports whether no job or transition will change the unit.
func (s *state) isIdle() bool {
	return s.job == 0 && (s.inactive() || s.active() || s.waitsForRestart())
}

// startedSince reports whether the unit was started, or its conditions were checked, at or after
// the given time.
func (s *state) startedSince(since monotonic) bool {
	return s.inactiveExit >= since || s.conditionAt >= since || s.assertAt >= since
}

// unitStatus is one element of the reply to ListUnitsByNames, a(ssssssouso).
type unitStatus struct {
	Name, Description, LoadState, ActiveState, SubState, Following string
	Path                                                           dbus.ObjectPath
	Job                                                            uint32
	JobType                                                        string
	JobPath                                                        dbus.ObjectPath
}

// readSummary reads load state, active state, sub state and job of all units with one call. That
// costs PID 1 much less than reading all properties. Units that the reply does not contain are
// missing in the result.
func (s *session) readSummary(ctx context.Context, listed []string) map[string]*state {
	if len(listed) == 0 {
		return map[string]*state{}
	}

	return summaries(s.callAll(ctx, []request{summaryRequest(listed)})[0])
}

func summaryRequest(listed []string) request {
	return managerRequest("ListUnitsByNames", listed)
}

// summaries returns the units in the reply to summaryRequest.
func summaries(reply *dbus.Call) map[string]*state {
	states := map[string]*state{}
	var list []unitStatus
	if reply.Store(&list) != nil {
		return states
	}
	for _, unit := range list {
		states[unit.Name] = &state{
			id: unit.Name, loadState: unit.LoadState, activeState: unit.ActiveState, subState: unit.SubState, job: unit.Job, jobType: unit.JobType,
		}
	}

	return states
}

// readSummaries is readSummary followed by a full read of the missing units.
func (s *session) readSummaries(ctx context.Context, listed []string) (map[string]*state, error) {
	states := s.readSummary(ctx, listed)
	whole, err := s.readAll(ctx, lists.Filter(listed, func(name string) bool { return states[name] == nil }))
	if err != nil {
		return nil, err
	}
	maps.Copy(states, whole)

	return states, nil
}

// loadedUnits returns the loaded units whose names match one of the patterns.
func (s *session) loadedUnits(ctx context.Context, patterns []string) ([]string, error) {
	var list []unitStatus
	err := callManager(ctx, s, "ListUnitsByPatterns", []string{}, patterns).Store(&list)
	switch {
	case err == nil:
	case ctx.Err() == nil && s.broken(err):
		return nil, fmt.Errorf("%w: list units: %w", errLost, err)
	default:
		return nil, fmt.Errorf("list units: %w", err)
	}

	return lists.Map(list, func(unit unitStatus) string { return unit.Name }), nil
}

// addConnections adds the services of the open connections to the triggers of each socket with
// Accept=yes. systemd forgets them when it loads its units again.
func (s *session) addConnections(ctx context.Context, states map[string]*state) error {
	sockets := map[string]*state{}
	var patterns []string
	for name, st := range states {
		if base, isSocket := strings.CutSuffix(name, ".socket"); isSocket {
			sockets[base] = st
			// systemd numbers the connections. A backslash in the name is no escape character.
			patterns = append(patterns, strings.ReplaceAll(base, `\`, `\\`)+"@[0-9]*-*.service")
		}
	}
	if len(patterns) == 0 {
		return nil
	}
	services, err := s.loadedUnits(ctx, patterns)
	for _, service := range services {
		base, _, _ := strings.Cut(service, "@")
		if st := sockets[base]; st != nil {
			st.triggers = lists.AppendNew(st.triggers, service)
		}
	}

	return err
}

// triggeredUnits returns what the sockets, timers and paths among the units start, and what the slices
// among them contain, without members.
func (s *session) triggeredUnits(ctx context.Context, units []string, isMember func(unit string) bool) ([]string, error) {
	states, err := s.readAll(ctx, lists.Filter(units, func(unit string) bool {
		return slices.Contains([]string{"socket", "timer", "path", "slice"}, unitType(unit))
	}))
	if err == nil {
		err = s.addConnections(ctx, states)
	}
	if err != nil {
		return nil, err
	}
	var triggered []string
	for _, name := range sortedUnits(states) {
		triggered = append(triggered, states[name].triggers...)
	}

	return slices.DeleteFunc(triggered, func(unit string) bool { return !mayKill(unit) || isMember(unit) }), nil
}

// readAll reads all properties of the units in parallel. A unit for which systemd returns an error
// gets the load state "error". An error of readAll means that the bus did not answer.
func (s *session) readAll(ctx context.Context, listed []string) (map[string]*state, error) {
	requests := lists.Map(listed, func(name string) request { return request{unitObject(name), propertiesGetAll, []any{unitInterface}} })
	states := make(map[string]*state, len(listed))
	var calls []*dbus.Call
	for i := range listed {
		if i == len(calls) { // batch by batch, so that a systemd that hangs costs one time limit
			calls = append(calls, s.callBatch(ctx, requests[i:min(i+callsPerBatch, len(requests))])...)
		}
		var properties propertyValues
		err := calls[i].Store(&properties)
		switch {
		case err == nil:
			states[listed[i]] = parseState(properties)
			states[listed[i]].id = cmp.Or(states[listed[i]].id, listed[i])
		case ctx.Err() != nil:
			return nil, fmt.Errorf("read unit %s: %w", listed[i], ctx.Err())
		case s.broken(err):
			return nil, fmt.Errorf("%w: read unit %s: %w", errLost, listed[i], err)
		default:
			states[listed[i]] = &state{id: listed[i], loadState: "error", loadError: err.Error()}
		}
	}

	return states, nil
}

// readSome reads some properties of each unit. Only those are set in the result. For a reply with all properties, systemd
// also looks for changed files of the unit, which takes version 257 2 ms.
func (s *session) readSome(ctx context.Context, listed []string, propertiesOf func(name string) []string) (map[string]*state, error) {
	var requests []request
	for _, name := range listed {
		for _, property := range propertiesOf(name) {
			requests = append(requests, propertyRequest(name, unitInterface, property))
		}
	}
	calls := s.callAll(ctx, requests)
	states := make(map[string]*state, len(listed))
	for _, name := range listed {
		found := propertyValues{}
		for _, property := range propertiesOf(name) {
			var value dbus.Variant
			err := calls[0].Store(&value)
			calls = calls[1:]
			if isRemote(err, busName+".Error.UnknownProperty") {
				continue // as Upholds before version 251
			}
			if err != nil {
				return nil, fmt.Errorf("read %s of unit %s: %w", property, name, err)
			}
			found[property] = value
		}
		states[name] = parseState(found)
	}

	return states, nil
}

// wantKinds are the properties of the dependencies by which a unit starts others.
func wantKinds() []string { return []string{"Wants", "Requires", "BindsTo", "Upholds"} }

func (s *session) read(ctx context.Context, name string) (*state, error) {
	states, err := s.readAll(ctx, []string{name})

	return states[name], err
}

func parseState(properties propertyValues) *state {
	s := &state{
		id:            value[string](properties, "Id"),
		loadState:     value[string](properties, "LoadState"),
		activeState:   value[string](properties, "ActiveState"),
		subState:      value[string](properties, "SubState"),
		conditionMet:  value[bool](properties, "ConditionResult"),
		assertMet:     value[bool](properties, "AssertResult"),
		conditionAt:   stamp(properties, "ConditionTimestampMonotonic"),
		assertAt:      stamp(properties, "AssertTimestampMonotonic"),
		inactiveExit:  stamp(properties, "InactiveExitTimestampMonotonic"),
		activeEnter:   stamp(properties, "ActiveEnterTimestampMonotonic"),
		activeExit:    stamp(properties, "ActiveExitTimestampMonotonic"),
		inactiveEnter: stamp(properties, "InactiveEnterTimestampMonotonic"),
		changedAt:     stamp(properties, "StateChangeTimestampMonotonic"),
		invocation:    string(value[[]byte](properties, "InvocationID")),
		after:         value[[]string](properties, "After"),
		triggeredBy:   value[[]string](properties, "TriggeredBy"),
		triggers:      related(properties, "Triggers", "SliceOf"),
		consistsOf:    value[[]string](properties, "ConsistsOf"),
		requiredBy:    related(properties, "RequiredBy", "BoundBy"),
		needs:         related(properties, "Requires", "BindsTo", "PartOf"),
		bindsTo:       related(properties, "BindsTo"),
		conflicts:     related(properties, "Conflicts", "ConflictedBy"),
		wants:         lists.Union(related(properties, wantKinds()...)),
		unitFileState: value[string](properties, "UnitFileState"),
	}
	if job := value[[]any](properties, "Job"); len(job) > 0 {
		s.job, _ = job[0].(uint32)
	}
	if loadError := value[[]any](properties, "LoadError"); len(loadError) > 1 {
		s.loadError, _ = loadError[1].(string)
	}

	return s
}

// members returns the units that a target wants, without the targets and services of cssc.
func (s *state) members() []string {
	return lists.Without(s.wants, isOwnUnit)
}

// propertyValues has the properties that systemd has sent, by their names.
type propertyValues = map[string]dbus.Variant

// value returns one property, or zero if it is missing or of another type.
func value[T any](properties propertyValues, name string) T {
	v, _ := properties[name].Value().(T)

	return v
}

// related returns the units of several kinds of dependencies.
func related(properties propertyValues, kinds ...string) []string {
	return slices.Concat(lists.Map(kinds, func(kind string) []string { return value[[]string](properties, kind) })...)
}

func stamp(properties propertyValues, name string) monotonic {
	return monotonic(value[uint64](properties, name))
}
