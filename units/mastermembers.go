package units

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxMasterMembers bounds the number of listed units.
	maxMasterMembers = 4096
	// maxNesting bounds the depth of targets within targets, and of subunits.
	maxNesting = 6
)

// MasterMember is a unit that must not run on a node without a lease.
type MasterMember struct {
	Unit string
	// Group is the path of the unit's control group below the root of the hierarchy, even while the
	// unit is inactive. It is empty for units without processes, such as targets and timers.
	Group string
	// IsActive reports whether the unit is active, activating or waiting for a restart.
	IsActive bool `json:"Up"`
	// IsStopping reports whether the unit is stopping and its main process has ended. Any remaining
	// process is then one of its stop commands.
	IsStopping bool `json:"Ending"`
	// IsIdle reports whether an active service has neither a main process nor a stop command, so that its stop releases nothing.
	// That includes the unit of an address, because the guard and the end of the lease remove the address.
	IsIdle bool `json:"Idle,omitempty"`
	// IsDeactivating reports whether a stop of the unit is in progress. A mount is active again if that fails.
	IsDeactivating bool `json:"Deactivating,omitempty"`
	// Primary is set for a unit that counts only while [RoleFiles.Primaries] names that service.
	Primary string `json:",omitempty"`
}

// MasterMembers returns the master's targets and their members, sorted by name. It includes the units with PartOf= a member, and those
// that a member socket, timer or path starts. A unit that other targets want as well is included, too.
//
// It adds the former members, except those that have stopped and cannot start again, and those that have moved to init or to another group.
func (p *PrivateConn) MasterMembers(ctx context.Context, former []string) ([]MasterMember, error) {
	s, err := p.session(ctx)
	if err != nil {
		return nil, err
	}
	states := map[string]*state{}
	targets, err := s.masterTargets(ctx)
	if err == nil {
		err = s.addMemberStates(ctx, states, targets)
	}
	if err == nil {
		err = s.addFormerStates(ctx, states, former)
	}
	if err != nil {
		return nil, fmt.Errorf("list the members of the master's targets: %w", err)
	}

	return s.groups(ctx, states)
}

// addMemberStates reads the units and what stops with them, level by level of their dependencies.
func (s *session) addMemberStates(ctx context.Context, found map[string]*state, next []string) (err error) {
	for depth := 0; err == nil && len(next) > 0 && depth < maxNesting; depth++ {
		var states map[string]*state
		if states, err = s.readSome(ctx, next, memberProperties); err == nil {
			err = s.addConnections(ctx, states)
			next = add(found, states)
		}
	}

	return err
}

// addFormerStates adds the former members. Closed connections of sockets and transient units are dropped, or they would fill the list.
// So are removed addresses, which cannot start again: systemd would load each of them for every property that is read.
func (s *session) addFormerStates(ctx context.Context, found map[string]*state, former []string) error {
	former = lists.Filter(former, func(name string) bool { return found[name] == nil && mayKill(name) })
	states, err := s.readSummaries(ctx, former)
	if err != nil {
		return err
	}
	former = slices.DeleteFunc(former, func(name string) bool {
		isConnection, _ := path.Match("*@[0-9]*-*.service", name)

		return states[name].inactive() && (isConnection || addressunit.Is(name) || states[name].loadState == "not-found")
	})
	if former, err = s.withoutMovedMembers(ctx, former); err != nil {
		return err
	}

	return s.addMemberStates(ctx, found, lists.Head(former, max(maxMasterMembers-len(found), 0)))
}

// withoutMovedMembers drops the former members that now run on all nodes or for another group, and what belongs to them.
func (s *session) withoutMovedMembers(ctx context.Context, former []string) ([]string, error) {
	if len(former) == 0 {
		return nil, nil
	}
	targets, err := s.loadedUnits(ctx, []string{names.UnitPrefix + "*" + targetSuffix})
	if err != nil {
		return nil, err
	}
	targets = slices.DeleteFunc(targets, func(name string) bool {
		target, isTarget := parseTarget(name)

		return !isTarget || target.Momentary() || isTargetOf(s.group, name) && target.Group != levels.Init.String()
	})
	states, err := s.readSome(ctx, targets, func(string) []string { return wantKinds() })
	if err != nil {
		return nil, err
	}
	var moved []string
	for _, target := range states {
		moved = append(moved, slices.DeleteFunc(target.wants, func(name string) bool { return !slices.Contains(former, name) })...)
	}
	spared := map[string]*state{}
	err = s.addMemberStates(ctx, spared, moved)

	return slices.DeleteFunc(former, func(name string) bool { return spared[name] != nil }), err
}

// masterTargets returns the loaded targets of the master role.
func (s *session) masterTargets(ctx context.Context) ([]string, error) {
	listed, err := s.loadedUnits(ctx, []string{names.UnitPrefix + levels.PlainTarget("master").String() + "*" + targetSuffix})

	return slices.DeleteFunc(listed, func(name string) bool { return !isMasterTarget(name) || !isTargetOf(s.group, name) }), err
}

// add stores the states of one generation and returns the names of the next one.
func add(found, generation map[string]*state) []string {
	next := map[string]struct{}{}
	for _, name := range sortedUnits(generation) {
		found[name] = generation[name]
		for _, member := range generation[name].dependents(name) {
			if found[member] == nil && mayKill(member) && len(found)+len(next) < maxMasterMembers {
				next[member] = struct{}{}
			}
		}
	}

	return sortedUnits(next)
}

// dependents returns the units that must stop together with this one.
func (s *state) dependents(name string) []string {
	switch {
	case isMasterTarget(name):
		return append(slices.Clone(s.wants), s.consistsOf...)
	case mayHaveSubunits(name):
		return s.consistsOf
	default:
		return s.triggers
	}
}

// memberProperties are the properties that [state.dependents] and [session.groups] use.
func memberProperties(name string) []string {
	properties := []string{"ActiveState"}
	switch unitType(name) {
	case "slice":
		properties = append(properties, "SliceOf")
	case "socket", "timer", "path", "automount":
		properties = append(properties, "Triggers")
	}
	if isMasterTarget(name) || mayHaveSubunits(name) {
		properties = append(properties, "ConsistsOf")
	}
	if isMasterTarget(name) {
		properties = append(properties, wantKinds()...)
	}

	return properties
}

// isMasterTarget reports whether a unit is a target of the master role.
func isMasterTarget(name string) bool {
	target, ok := parseTarget(name)

	return ok && target.Group == levels.RoleMaster.String()
}

// mayKill reports whether the guard may kill a unit. Units of cssc are excluded, and the slices of the
// system, because they contain units of every role.
func mayKill(name string) bool { return !isOwnUnit(name) && !isSystemSlice(name) }

// isSystemSlice reports whether systemd puts units of all kinds into the slice, such as those of a template.
func isSystemSlice(name string) bool {
	return slices.Contains([]string{"-.slice", "system.slice", "user.slice", "machine.slice"}, name) ||
		unitType(name) == "slice" && (strings.HasPrefix(name, "system-") || strings.HasPrefix(name, "user-"))
}

// groups adds the control group and the main process to each unit.
func (s *session) groups(ctx context.Context, states map[string]*state) ([]MasterMember, error) {
	listed := sortedUnits(states)
	byName, err := s.processes(ctx, listed)
	if err != nil {
		return nil, err
	}
	out := make([]MasterMember, len(listed))
	var withoutMain []*MasterMember
	for i, name := range listed {
		p := byName[name]
		st := states[name]
		if p.group == "" && p.slice != "" {
			p.group = sliceGroup(p.slice) + "/" + escapeGroup(name)
		}
		ending := p.main == 0 && (st.activeState == "deactivating" || st.inactive())
		out[i] = MasterMember{Unit: name, Group: p.group, IsActive: !st.inactive() && st.activeState != "deactivating", IsStopping: ending}
		out[i].IsDeactivating = st.activeState == "deactivating"
		switch {
		case !out[i].IsActive || p.main != 0 || !isService(name):
		case addressunit.Is(name):
			out[i].IsIdle = true
		default:
			withoutMain = append(withoutMain, &out[i])
		}
	}
	s.markIdle(ctx, withoutMain)

	return out, nil
}

// markIdle sets IsIdle for the services that are known to have no stop command.
func (s *session) markIdle(ctx context.Context, services []*MasterMember) {
	keys := []string{"ExecStop", "ExecStopPost"}
	var requests []request
	for _, service := range services {
		for _, key := range keys {
			requests = append(requests, propertyRequest(service.Unit, serviceInterface, key))
		}
	}
	calls := s.callAll(ctx, requests)
	for i, service := range services {
		service.IsIdle = !slices.ContainsFunc(calls[i*len(keys):(i+1)*len(keys)], func(call *dbus.Call) bool {
			return call.Err != nil || len(callValue[[][]any](call)) > 0
		})
	}
}

// processes holds what the interface of a unit's type reports about its processes.
type processes struct {
	group, slice string
	main         uint32
}

// processes reads the control groups and main processes. It asks only about units that can have
// processes, because each call costs PID 1 time.
func (s *session) processes(ctx context.Context, listed []string) (map[string]processes, error) {
	listed = lists.Filter(listed, hasProcesses)
	keys := []string{"ControlGroup", "Slice", "MainPID"}
	var requests []request
	for _, name := range listed {
		iface := systemdName + "." + unitTypes()[unitType(name)]
		for _, key := range keys {
			requests = append(requests, propertyRequest(name, iface, key))
		}
	}
	calls := s.callAll(ctx, requests)
	byName := make(map[string]processes, len(listed))
	for i, name := range listed {
		replies := calls[i*len(keys) : (i+1)*len(keys)]
		for _, call := range replies {
			if call.Err != nil && (ctx.Err() != nil || s.broken(call.Err)) {
				return nil, fmt.Errorf("read unit %s: %w", name, call.Err)
			}
		}
		byName[name] = processes{callValue[string](replies[0]), callValue[string](replies[1]), callValue[uint32](replies[2])}
	}

	return byName, nil
}

// hasProcesses reports whether units of this type have processes that serve. The only ones of a mount and a swap are the
// commands that start and stop it.
func hasProcesses(name string) bool {
	return !slices.Contains([]string{"target", "timer", "path", "device", "automount", "mount", "swap"}, unitType(name))
}

// callValue returns the value of a property, or zero if the unit's type does not have it.
func callValue[T any](call *dbus.Call) T {
	var v dbus.Variant
	_ = call.Store(&v) // after an error, v has no value
	value, _ := v.Value().(T)

	return value
}

// sliceGroup returns the control group path of a slice: "/a.slice/a-b.slice" for "a-b.slice".
func sliceGroup(slice string) string {
	name := strings.TrimSuffix(slice, ".slice")
	if name == "-" {
		return ""
	}
	var group strings.Builder
	for i := range len(name) {
		if name[i] == '-' {
			group.WriteString("/" + escapeGroup(name[:i]+".slice"))
		}
	}

	return group.String() + "/" + escapeGroup(slice)
}

// escapeGroup returns the name of a unit's control group. systemd puts an underscore before names
// that could be files of the kernel. Those are the names of its own list of controllers, before a dot.
func escapeGroup(name string) string {
	first, _, _ := strings.Cut(name, ".")
	reserved := []string{
		"cgroup", "cpu", "cpuacct", "cpuset", "io", "blkio", "memory", "devices", "pids", "bpf-firewall", "bpf-devices", "bpf-foreign",
		"bpf-socket-bind", "bpf-restrict-network-interfaces",
	}
	if strings.HasPrefix(name, "_") || strings.HasPrefix(name, ".") || slices.Contains(reserved, first) {
		return "_" + name
	}

	return name
}
