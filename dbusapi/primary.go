package dbusapi

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/busconn"
	"github.com/cssc-ha/cssc/levels"
)

const (
	systemdUnits = systemdPath + "/unit/"
	systemdUnit  = "org.freedesktop.systemd1.Unit"
)

// unitState holds the properties of a unit. It is zero on a bus without systemd, such as that of cssc simulate.
type unitState struct {
	name, loadState, activeState, invocation, jobType string
	// isKeptStopped means that cssc service stop is in force.
	isKeptStopped bool
}

// isComing reports whether the unit is on its way to a new start.
func (u *unitState) isComing() bool {
	return u.activeState == "activating" || u.activeState != "active" && (u.jobType == "start" || u.jobType == "restart")
}

func unitPath(unit string) dbus.ObjectPath {
	return dbus.ObjectPath(systemdUnits + busconn.Escape(unit))
}

func readUnit(ctx context.Context, conn *dbus.Conn, unit string) (unitState, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var state unitState
	var found map[string]dbus.Variant
	err := conn.Object(systemdName, unitPath(unit)).CallWithContext(ctx, propertiesInterface+".GetAll", 0, systemdUnit).Store(&found)
	if isRemote(err, standardErrors+"ServiceUnknown") {
		return state, nil
	}
	if err != nil {
		return state, fmt.Errorf("%w: ask systemd about %s: %v", levels.ErrTryAgain, unit, err) //nolint:errorlint // the caller must not match it
	}
	state.name, _ = found["Id"].Value().(string)
	state.loadState, _ = found["LoadState"].Value().(string)
	state.activeState, _ = found["ActiveState"].Value().(string)
	dropIns, _ := found["DropInPaths"].Value().([]string)
	state.isKeptStopped = slices.ContainsFunc(dropIns, func(file string) bool { return path.Base(file) == names.StoppedDropIn })
	invocation, _ := found["InvocationID"].Value().([]byte)
	state.invocation = string(invocation)
	if job, _ := found["Job"].Value().([]any); len(job) == 2 && job[0] != uint32(0) {
		object, _ := job[1].(dbus.ObjectPath)
		call := conn.Object(systemdName, object).CallWithContext(ctx, propertiesInterface+".Get", 0, systemdName+".Job", "JobType")
		if call.Store(&state.jobType) != nil { // it has just ended
			return readUnit(ctx, conn, unit)
		}
	}

	return state, nil
}

// setUnits completes a registration with the units of the caller. Unit holds the option unit, if that was given.
func (s *Server) setUnits(ctx context.Context, r *levels.Registration) error {
	if r.IsRenewal { // the machine knows them, and systemd is busy with the restart
		return nil
	}
	client := callerIdentity(ctx)
	own := callerUnit(ctx)
	if r.Unit == "" {
		r.Unit = own
		r.EndsWithUnit = strings.HasSuffix(own, ".service") && isProgram(client.pid)
		r.ServesInUnit = r.EndsWithUnit && r.IsPrimary // the first rule of a primary

		return nil
	}
	state, err := readUnit(ctx, ctx.Value(callerKey{}).(caller).session.conn, r.Unit)
	if err != nil {
		return err
	}
	r.Unit = cmp.Or(state.name, r.Unit) // the name may be an alias
	r.EndsWithUnit = true
	r.ServesInUnit = true
	switch {
	case r.Unit == own:
	case own == "" && client.unitTries > 0 && state.name != "":
		return fmt.Errorf("%w: systemd has not named the unit of the caller", levels.ErrTryAgain)
	case !s.privileged(client.uid):
		return fmt.Errorf("%w: only root may name another unit than its own, because cssc may kill %s", ErrAccessDenied, r.Unit)
	case state.loadState == "not-found":
		return fmt.Errorf("%w: there is no unit %s; name the service that the primary runs in", levels.ErrInvalid, r.Unit)
	default:
		r.Caller = own
	}

	return nil
}

// isProgram reports whether a process is known to be an ordinary program. cssc run-callback and the adapters promote something else.
func isProgram(pid uint32) bool {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // a process that cannot be read is unknown
	words := strings.Split(string(text), "\x00")

	return len(text) > 0 && !strings.HasPrefix(path.Base(words[0]), "cssc") && !slices.Contains(words, "run-callback")
}

// calledSequence returns the sequence that a call names. A primary knows only promote and demote.
func calledSequence(r *levels.Registration, at levels.Position) string {
	if r.IsPrimary && at.Sequence == levels.Init {
		return levels.Promote.String()
	}

	return at.Sequence.String()
}

// checkNothingOwed refuses a change of a checkpoint during an owed call. A script makes that change on another connection of its unit.
func (s *Server) checkNothingOwed(ctx context.Context, client levels.ClientID, component string) error {
	now, err := s.status()
	if err != nil {
		return err
	}
	for index := range now.Pending {
		open := &now.Pending[index]
		r := &open.Registration
		unit := cmp.Or(r.Caller, r.Unit)
		if open.IsOwed && (r.Client == client || r.Component == component || unit != "" && unit == callerUnit(ctx)) {
			return fmt.Errorf("save the checkpoint of %s: %w: %s is repeating a demote for a process that was killed, and lacks its state; "+
				"do not save in a call that is owed", component, levels.ErrRefused, r.Component)
		}
	}

	return nil
}
