package units

import (
	"cmp"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
)

// fake is a fake systemd on a private bus. It also owns the name of logind. Jobs end at once with
// the scripted result, unless the unit holds them. Safe for concurrent use.
type fake struct {
	bus *privatebus.Bus

	mu    sync.Mutex
	conn  *dbus.Conn
	units map[string]*fakeUnit
	jobs  map[uint32]*fakeJob
	next  uint32
	// calls are the received methods with their arguments, in order.
	calls []string
	// newCall is closed and replaced at every call.
	newCall chan struct{}
	// mute suppresses all signals.
	mute bool
	// loaded is the load time stamp of the unit files. 0 means that the property does not exist.
	loaded uint64
	// answer handles a call first if it is set. If done is false, the fake handles the call itself.
	answer func(method string, args []any) (out []any, done bool, err error)
}

// fakeUnit is one unit with the scripted result of its start.
type fakeUnit struct {
	state state
	// result is the result of its start job, and after the state that follows. They default to
	// "done" and "active".
	result, after string
	// unitResult is the property Result.
	unitResult string
	// typed holds the properties of the interface of the unit's type.
	typed map[string]any
	// hold keeps the start jobs of the unit open until finish.
	hold bool
	// stopHold keeps the stop jobs of the unit open until finish.
	stopHold bool
	// stopState is the state after a stop, by default "inactive".
	stopState string
}

type fakeJob struct {
	id   uint32
	unit string
	verb string
}

func newFake(t *testing.T) *fake {
	t.Helper()
	f := &fake{bus: startBus(t), units: map[string]*fakeUnit{}, jobs: map[uint32]*fakeJob{}, next: 100, newCall: make(chan struct{})}
	f.connect(t)

	return f
}

// connect takes the names on a new connection, like systemd after a daemon-reexec or a restart of
// the bus.
func (f *fake) connect(t *testing.T) {
	t.Helper()
	conn := f.bus.Connect(t, dbus.WithHandler(f))
	for _, name := range []string{systemdName, loginName} {
		reply, err := conn.RequestName(name, dbus.NameFlagDoNotQueue|dbus.NameFlagReplaceExisting|dbus.NameFlagAllowReplacement)
		if err != nil || reply != dbus.RequestNameReplyPrimaryOwner {
			t.Fatalf("own %s: %v, %v", name, reply, err)
		}
	}
	f.mu.Lock()
	f.conn = conn
	f.mu.Unlock()
}

// set changes the fake under its lock.
func (f *fake) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// target adds a level target and its members.
func (f *fake) target(name string, members map[string]*fakeUnit) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for member, unit := range members {
		f.add(member, unit)
	}
	f.add(name, &fakeUnit{state: state{wants: sortedUnits(members)}})
}

func (f *fake) add(name string, unit *fakeUnit) {
	unit.state.id = name
	unit.state.loadState = cmp.Or(unit.state.loadState, "loaded")
	unit.state.activeState = cmp.Or(unit.state.activeState, "inactive")
	unit.state.conditionMet, unit.state.assertMet = true, true
	f.units[name] = unit
}

// finish ends the jobs of a unit.
func (f *fake) finish(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, id := range f.jobsOf(name) {
		f.end(f.jobs[id])
	}
}

func (f *fake) jobsOf(name string) []uint32 {
	var ids []uint32
	for id, job := range f.jobs {
		if job.unit == name {
			ids = append(ids, id)
		}
	}

	return ids
}

// count returns the number of received calls that begin with the given text.
func (f *fake) count(call string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := 0
	for _, c := range f.calls {
		if strings.HasPrefix(c, call) {
			n++
		}
	}

	return n
}

// log returns all received calls.
func (f *fake) log() []string {
	f.mu.Lock()
	defer f.mu.Unlock()

	return slices.Clone(f.calls)
}

// call handles one method call. It holds the lock, so that signals and replies stay in order.
func (f *fake) call(path dbus.ObjectPath, member string, args []any) ([]any, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, strings.TrimSpace(member+" "+fmt.Sprintln(args...)))
	close(f.newCall)
	f.newCall = make(chan struct{})
	if f.answer != nil {
		if out, done, err := f.answer(member, args); done {
			return out, err
		}
	}
	switch member {
	case "Subscribe", "KillUnit", "Reload", "StopUnit", "Reboot":
		return nil, nil
	case "GetAll":
		return f.properties(path), nil
	case "ListUnitsByNames":
		return f.byNames(args[0].([]string)), nil
	case "Get":
		return f.property(path, args)
	case "EnqueueUnitJob":
		return f.enqueue(args[0].(string), args[1].(string), args[2].(string))
	case "ListUnitsByPatterns":
		return f.byNames(f.matching(args[1].([]string))), nil
	case "GetUnitProcesses":
		return []any{[]struct {
			Group   string
			PID     uint32
			Command string
		}{}}, nil
	default:
		return nil, dbus.MakeFailedError(fmt.Errorf("fake has no %s", member))
	}
}

func (f *fake) byNames(names []string) []any {
	list := []unitStatus{}
	for _, name := range names {
		s := f.unitAt(busPath(name)).state
		one := unitStatus{
			Name: name, LoadState: s.loadState, ActiveState: s.activeState, SubState: s.subState, Path: "/", JobPath: "/",
		}
		if ids := f.jobsOf(s.id); len(ids) > 0 {
			one.Job, one.JobType = ids[0], f.jobs[ids[0]].verb
		}
		list = append(list, one)
	}

	return []any{list}
}

func (f *fake) unitAt(path dbus.ObjectPath) *fakeUnit {
	name, err := url.PathUnescape(strings.ReplaceAll(strings.TrimPrefix(string(path), systemdObject+"/unit/"), "_", "%"))
	if unit := f.units[name]; err == nil && unit != nil {
		return unit
	}

	return &fakeUnit{state: state{loadState: "not-found", activeState: "inactive", conditionMet: true, assertMet: true}}
}

func (f *fake) properties(path dbus.ObjectPath) []any {
	u := f.unitAt(path)
	s := u.state
	job := uint32(0)
	if ids := f.jobsOf(s.id); len(ids) > 0 {
		job = ids[0]
	}
	values := map[string]any{
		"Id": s.id, "LoadState": s.loadState, "ActiveState": s.activeState, "SubState": s.subState,
		"Job": struct {
			ID   uint32
			Path dbus.ObjectPath
		}{job, "/"},
		"ConditionResult": s.conditionMet, "AssertResult": s.assertMet, "Wants": append([]string{}, s.wants...),
		"After": append([]string{}, s.after...), "PartOf": append([]string{}, s.needs...), "BindsTo": append([]string{}, s.bindsTo...),
		"ConsistsOf": append([]string{}, s.consistsOf...), "Triggers": append([]string{}, s.triggers...),
		"ConditionTimestampMonotonic":     uint64(s.conditionAt),
		"AssertTimestampMonotonic":        uint64(s.assertAt),
		"InactiveExitTimestampMonotonic":  uint64(s.inactiveExit),
		"ActiveEnterTimestampMonotonic":   uint64(s.activeEnter),
		"ActiveExitTimestampMonotonic":    uint64(s.activeExit),
		"StateChangeTimestampMonotonic":   uint64(s.changedAt),
		"InactiveEnterTimestampMonotonic": uint64(s.inactiveEnter),
	}
	out := map[string]dbus.Variant{}
	for name, value := range values {
		out[name] = dbus.MakeVariant(value)
	}

	return []any{out}
}

func (f *fake) property(path dbus.ObjectPath, args []any) ([]any, error) {
	u := f.unitAt(path)
	if all, _ := f.properties(path)[0].(map[string]dbus.Variant); args[0] == unitInterface && all[args[1].(string)].Value() != nil {
		return []any{all[args[1].(string)]}, nil
	}
	if v, ok := u.typed[args[1].(string)]; ok {
		return []any{dbus.MakeVariant(v)}, nil
	}
	switch args[1].(string) {
	case "UnitsLoadTimestampMonotonic":
		if f.loaded == 0 {
			break
		}

		return []any{dbus.MakeVariant(f.loaded)}, nil
	case "Result":
		return []any{dbus.MakeVariant(cmp.Or(u.unitResult, "success"))}, nil
	case "ExecMainExitTimestampMonotonic":
		return []any{dbus.MakeVariant(uint64(u.state.activeExit))}, nil
	case "ExecMainCode":
		return []any{dbus.MakeVariant(int32(codeExited))}, nil
	case "ExecMainStatus":
		return []any{dbus.MakeVariant(int32(4))}, nil
	}

	return nil, dbus.NewError(busName+".Error.UnknownProperty", []any{"no such property"})
}

// matching returns the units whose names match one of the patterns.
func (f *fake) matching(patterns []string) []string {
	return slices.DeleteFunc(sortedUnits(f.units), func(name string) bool {
		return !slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, err := filepath.Match(pattern, name)

			return err == nil && matches
		})
	})
}

// enqueue creates a job for the unit. If a target is started, its members get jobs as well.
func (f *fake) enqueue(name, verb, mode string) ([]any, error) {
	if f.units[name] == nil {
		return nil, dbus.NewError(systemdName+".NoSuchUnit", []any{"Unit " + name + " not found."})
	}
	names := []string{name}
	if verb == "start" && mode != "ignore-dependencies" {
		for _, member := range f.units[name].state.wants {
			if unit := f.units[member]; unit != nil && !unit.state.active() {
				names = append(names, member)
			}
		}
	}
	var infos []jobInfo
	for _, unit := range names {
		f.next++
		for _, old := range f.jobsOf(unit) {
			f.remove(f.jobs[old], "canceled")
		}
		f.jobs[f.next] = &fakeJob{f.next, unit, verb}
		if u := f.units[unit]; verb == "start" && !u.state.active() && unit != name || u.hold && verb == "start" {
			u.state.activeState, u.state.inactiveExit = "activating", monotonicNow()
		}
		infos = append(infos, jobInfo{f.next, dbus.ObjectPath(fmt.Sprintf("/job/%d", f.next)), unit, busPath(unit), verb})
	}
	slices.Reverse(names) // members first, then the target
	go f.runJobs()

	first := infos[0]

	return []any{first.ID, first.Job, first.Unit, first.UnitPath, first.Type, append([]jobInfo{}, infos[1:]...)}, nil
}

// runJobs ends all jobs that are not held, members before targets.
func (f *fake) runJobs() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, target := range []bool{false, true} {
		for _, id := range sortedJobs(f.jobs) {
			job := f.jobs[id]
			u := f.units[job.unit]
			if isTarget := strings.HasSuffix(job.unit, targetSuffix); isTarget == target && (!u.hold || job.verb == "stop") && (!u.stopHold || job.verb != "stop") {
				f.end(job)
			}
		}
	}
}

func sortedJobs(jobs map[uint32]*fakeJob) []uint32 {
	var ids []uint32
	for id := range jobs {
		ids = append(ids, id)
	}
	slices.Sort(ids)

	return ids
}

// end sets the final state of the unit and removes the job.
func (f *fake) end(job *fakeJob) {
	u := f.units[job.unit]
	if strings.HasSuffix(job.unit, targetSuffix) && job.verb == "start" {
		for _, member := range u.state.wants {
			if len(f.jobsOf(member)) > 0 {
				return // the end of the last member's job ends this one
			}
		}
	}
	now := monotonicNow()
	result := "done"
	switch {
	case job.verb == "stop":
		u.state.activeState, u.state.activeExit = cmp.Or(u.stopState, "inactive"), now
	case u.result == "" || u.result == "done" || u.result == "failed":
		u.state.inactiveExit = now
		u.state.activeState, u.state.activeEnter = cmp.Or(u.after, "active"), now
		result = cmp.Or(u.result, "done")
	default: // the unit was not started
		u.state.activeState, u.state.inactiveExit = cmp.Or(u.after, "inactive"), 0
		result = u.result
	}
	f.remove(job, result)
	go f.runJobs()
}

func (f *fake) remove(job *fakeJob, result string) {
	delete(f.jobs, job.id)
	if !f.mute {
		_ = f.conn.Emit(systemdObject, systemdManager+".JobRemoved", job.id, dbus.ObjectPath(fmt.Sprintf("/job/%d", job.id)), job.unit, result)
	}
}

// change changes the active state of a unit and sends the signal.
func (f *fake) change(name, activeState string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	u := f.units[name]
	u.state.activeState, u.state.activeExit = activeState, monotonicNow()
	_ = f.conn.Emit(busPath(name), propertiesChanged, unitInterface,
		map[string]dbus.Variant{"ActiveState": dbus.MakeVariant(activeState)}, []string{})
}

// emit sends a signal of systemd.
func (f *fake) emit(name string, body ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.conn.Emit(systemdObject, name, body...)
}

// LookupObject implements dbus.Handler. Every object has every method.
func (f *fake) LookupObject(path dbus.ObjectPath) (dbus.ServerObject, bool) {
	return fakeObject{f, path, ""}, true
}

type fakeObject struct {
	fake   *fake
	path   dbus.ObjectPath
	member string
}

func (o fakeObject) LookupInterface(string) (dbus.Interface, bool) { return o, true }
func (o fakeObject) LookupMethod(member string) (dbus.Method, bool) {
	return fakeObject{o.fake, o.path, member}, true
}
func (o fakeObject) Call(args ...any) ([]any, error) { return o.fake.call(o.path, o.member, args) }
func (o fakeObject) NumArguments() int               { return 0 }
func (o fakeObject) NumReturns() int                 { return 0 }
func (o fakeObject) ArgumentValue(int) any           { return nil }
func (o fakeObject) ReturnValue(int) any             { return nil }

func (o fakeObject) DecodeArguments(_ *dbus.Conn, _ string, _ *dbus.Message, args []any) ([]any, error) {
	return args, nil
}
