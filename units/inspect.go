package units

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	timedateName = "org.freedesktop.timedate1"
	timedatePath = "/org/freedesktop/timedate1"
)

// Properties are the D-Bus properties of one unit or of PID 1, by name. They are for display and
// for checks by cssc doctor. Decisions about members do not use them.
type Properties map[string]any

// Text returns a string property, or "" if it is missing or of another type.
func (p Properties) Text(name string) string {
	text, _ := p[name].(string)

	return text
}

// Span returns a time limit, or 0 if it is missing or infinite.
func (p Properties) Span(name string) time.Duration {
	usec, _ := p[name].(uint64)

	return limitOf(usec)
}

// limitOf converts a time limit of systemd, and returns 0 for an infinite one.
func limitOf(usec uint64) time.Duration {
	if usec > math.MaxInt64/uint64(time.Microsecond) {
		return 0
	}

	return time.Duration(usec) * time.Microsecond
}

// ManagerProperties returns the properties of PID 1.
func (s *System) ManagerProperties(ctx context.Context) (Properties, error) {
	all := Properties{}

	return all, s.properties(ctx, all, managerObject(), systemdManager)
}

// UnitProperties returns the properties of a unit and of its type. A unit that does not exist has
// the LoadState "not-found".
func (s *System) UnitProperties(ctx context.Context, name string) (Properties, error) {
	all := Properties{}
	if err := s.properties(ctx, all, unitObject(name), unitInterface); err != nil {
		return nil, err
	}
	iface, typed := unitTypes()[unitType(name)]
	if !typed || all.Text("LoadState") == "not-found" {
		return all, nil
	}

	return all, s.properties(ctx, all, unitObject(name), systemdName+"."+iface)
}

func (s *System) properties(ctx context.Context, into Properties, of object, iface string) error {
	var reply propertyValues
	if err := s.link.call(ctx, of, propertiesGetAll, iface).Store(&reply); err != nil {
		return fmt.Errorf("read the systemd properties of %s: %w", of.path, err)
	}
	for name, value := range reply {
		into[name] = value.Value()
	}

	return nil
}

// EnabledState returns the same text as systemctl is-enabled, and "not-found" without a unit file.
func (s *System) EnabledState(ctx context.Context, name string) (string, error) {
	var state string
	err := callManager(ctx, s.link, "GetUnitFileState", name).Store(&state)
	if isRemote(err, busName+".Error.FileNotFound", systemdName+".NoSuchUnit") {
		return "not-found", nil
	}
	if err != nil {
		return "", fmt.Errorf("read the unit file state of %s: %w", name, err)
	}

	return state, nil
}

// listedJob is an entry of ListJobs.
type listedJob struct {
	ID                uint32
	Unit, Type, State string
	Job, Object       dbus.ObjectPath
}

func (s *System) listJobs(ctx context.Context) ([]listedJob, error) {
	var jobs []listedJob
	if err := callManager(ctx, s.link, "ListJobs").Store(&jobs); err != nil {
		return nil, fmt.Errorf("list the jobs of systemd: %w", err)
	}

	return jobs, nil
}

// HasStopJob reports whether PID 1 has a job that stops the unit for good. That of a restart does not count.
func (s *System) HasStopJob(ctx context.Context, unit string) (bool, error) {
	jobs, err := s.listJobs(ctx)

	return slices.ContainsFunc(jobs, func(job listedJob) bool { return job.Unit == unit && job.Type == "stop" }), err
}

// Jobs returns one line for each job of PID 1: number, unit, type and state.
func (s *System) Jobs(ctx context.Context) ([]string, error) {
	jobs, err := s.listJobs(ctx)
	if err != nil {
		return nil, err
	}
	lines := lists.Map(jobs, func(job listedJob) string { return fmt.Sprintf("%d %s %s %s", job.ID, job.Unit, job.Type, job.State) })
	slices.Sort(lines)

	return lines, nil
}

// ClockSynchronized reports whether the system clock is synchronized, as systemd-timedated sees it.
func (s *System) ClockSynchronized(ctx context.Context) (bool, error) {
	return property[bool](ctx, s.link, object{timedateName, timedatePath}, timedateName, "NTPSynchronized")
}

// Activatable reports whether a bus name has an owner or can be activated.
func (s *System) Activatable(ctx context.Context, name string) (bool, error) {
	var known []string
	for _, method := range []string{".ListNames", ".ListActivatableNames"} {
		var listed []string
		if err := s.link.call(ctx, object{busName, busObject}, busName+method).Store(&listed); err != nil {
			return false, fmt.Errorf("look up bus name %s: %w", name, err)
		}
		known = append(known, listed...)
	}

	return slices.Contains(known, name), nil
}

// Unstartable returns the units that systemd cannot start because of their files, with the reason and
// what to do.
func (d *Driver) Unstartable(ctx context.Context, units []string) (map[string]string, error) {
	problems, err := d.TypedUnstartable(ctx, units)
	if err != nil {
		return nil, err
	}
	reasons := map[string]string{}
	for _, problem := range problems {
		if slices.Contains(units, problem.Unit) {
			reasons[problem.Unit] = problem.Text
		}
	}

	return reasons, nil
}

// TypedUnstartable returns the result of Unstartable as problems, in no particular order. A named group adds the units that are enabled
// for its roles without being listed.
func (d *Driver) TypedUnstartable(ctx context.Context, units []string) ([]levels.Problem, error) {
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, fmt.Errorf("read units: %w", err)
	}
	found := s.readSummary(ctx, units)
	unloaded := lists.Filter(units, func(unit string) bool { return found[unit] == nil || found[unit].loadState != "loaded" })
	states, err := s.readAll(ctx, unloaded)
	if err != nil {
		return nil, err
	}
	out := unlistedProblems(s.group)
	for unit, st := range states {
		switch outcome, reason := classifyLoad(st); {
		case st.loadState == "masked":
			unmask := "systemctl unmask " + shell.Quote(unit)
			out = append(out, levels.NewProblem(levels.ProblemUnitMasked, "it is masked; run there: "+unmask, unmask).WithUnit(unit))
		case st.loadState == "not-found":
			out = append(out, levels.NewProblem(levels.ProblemUnitUnstartable, reason, removeCommand(st.id)).WithUnit(unit))
		case outcome != levels.OutcomeWaiting:
			out = append(out, levels.NewProblem(levels.ProblemUnitUnstartable, reason).WithUnit(unit))
		}
	}

	return out, nil
}

// removeCommand returns the command that takes the unit out of the cluster. cssc detach refuses the unit of a [[service]].
func removeCommand(unit string) string {
	listed := activeListed("", "")
	if listed.Foreign[unit] != "" || slices.ContainsFunc(listed.Entries, func(entry serviceunit.Entry) bool { return entry.Unit == unit }) {
		return serviceunit.RemoveCommand(unit)
	}

	return advice.Detach + shell.Quote(unit)
}
