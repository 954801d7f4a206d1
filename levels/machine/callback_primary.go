package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A program with a demote callback may be primary from the moment at which its node is master, until all such callbacks have succeeded.
// For that time its unit counts as one of the master, so it is ended if the lease ends or the demote goes on without it.

func (m *Machine) undemotedIndex(key registrationKey) int {
	return slices.IndexFunc(m.state.Callbacks.Undemoted, func(r levels.Registration) bool { return keyOf(&r) == key })
}

func (m *Machine) noteDemoted(key registrationKey) {
	if key.position.Sequence != levels.Demote {
		return
	}
	if i := m.undemotedIndex(key); i >= 0 {
		m.state.Callbacks.Undemoted = slices.Delete(m.state.Callbacks.Undemoted, i, i+1)
	}
}

// noteDemoteAnswered applies a call that has succeeded. The program is then not stopping, even if it has just unregistered.
func (m *Machine) noteDemoteAnswered(r *levels.Registration) {
	if m.noteDemoted(keyOf(r)); r.Position.Sequence == levels.Demote {
		m.forgetStopped(r.Unit)
	}
}

func (m *Machine) notePrimaryStopped(unit string) {
	state := &m.state.Callbacks
	state.Undemoted = slices.DeleteFunc(state.Undemoted, func(r levels.Registration) bool { return r.Unit == unit })
	m.forgetStopped(unit)
}

// maxStoppedPrimaries bounds that list, because transient units may have a new name each time.
const maxStoppedPrimaries = 64

// keepStopped precedes forgetCallback for a unit that may be ending without its demote. It stays listed unless it is seen running. With
// KillMode=process, the primary may even outlast the stop.
func (m *Machine) keepStopped(r *levels.Registration) {
	if state := &m.state.Callbacks; m.state.Role == levels.RoleMaster && m.undemotedIndex(keyOf(r)) >= 0 && m.mayEnd(r) {
		m.forgetStopped(r.Unit)
		state.Stopped = append(state.Stopped[max(0, len(state.Stopped)+1-maxStoppedPrimaries):], r.Unit)
	}
}

func (m *Machine) forgetStopped(unit string) {
	m.state.Callbacks.Stopped = slices.DeleteFunc(m.state.Callbacks.Stopped, func(other string) bool { return other == unit })
}

// mayMakePrimaries reports whether the node is master, and has not begun to demote.
func (m *Machine) mayMakePrimaries() bool {
	return m.state.Role == levels.RoleMaster && (m.state.Run == nil || m.state.Run.Sequence != levels.Demote)
}

// notePrimary adds a new registration to the list.
func (m *Machine) notePrimary(r *levels.Registration, mayBeListed bool) {
	if r.Position.Sequence == levels.Demote && m.mayMakePrimaries() && isTracked(r) {
		if m.forgetStopped(r.Unit); mayBeListed {
			m.noteDemoted(keyOf(r))
		}
		m.state.Callbacks.Undemoted = append(m.state.Callbacks.Undemoted, *r)
	}
}

// listPrimaries makes the list anew. It follows the start of a run, and a new configuration.
func (m *Machine) listPrimaries() {
	if !m.mayMakePrimaries() {
		return
	}
	m.state.Callbacks.Undemoted = nil
	for r := range m.knownCallbacks() {
		m.notePrimary(r, false)
	}
}

func (m *Machine) mayEnd(r *levels.Registration) bool {
	return isOwnService(r.Unit) && !m.state.Config.isOptionalCallback(r)
}

// Primaries returns the units that count as the master's because their demote callbacks have not succeeded yet, sorted.
func (m *Machine) Primaries() []string { return m.primariesOf(func(levels.Level) bool { return true }) }

func (m *Machine) hasPrimaries() bool {
	return len(m.state.Callbacks.Stopped) > 0 || slices.ContainsFunc(m.state.Callbacks.Undemoted, func(r levels.Registration) bool { return m.mayEnd(&r) })
}

func (m *Machine) primariesOf(matches func(levels.Level) bool) (units []string) {
	units = slices.Concat(m.state.Callbacks.Stopped)
	decided := "" // a program registers its callbacks in a row, and may have a thousand
	for i := range m.state.Callbacks.Undemoted {
		switch r := &m.state.Callbacks.Undemoted[i]; {
		case r.Unit == decided, !matches(r.Position.Level):
		case m.mayEnd(r):
			decided, units = r.Unit, append(units, r.Unit)
		case !isOwnService(r.Unit):
			decided = r.Unit
		}
	}

	return lists.Union(units)
}

// strayPrimaries returns a callback of each component that may be primary although the mastership has ended.
func (m *Machine) strayPrimaries() (strays []levels.Registration) {
	isMaster := m.state.Role == levels.RoleMaster
	if isMaster && !m.state.ElectionRole.Lost {
		return nil
	}
	isListed := map[string]bool{}
	for _, r := range m.state.Callbacks.Undemoted {
		if !isListed[r.Component] && !m.state.Config.isOptionalCallback(&r) && (!isMaster || !m.mayEnd(&r)) {
			isListed[r.Component], strays = true, append(strays, r)
		}
	}

	return strays
}

// endPrimaries stops the units whose callback at this level of a demote has not succeeded, before the lower levels lose what those use. It
// reports whether there were any.
func (m *Machine) endPrimaries() bool {
	run := m.state.Run
	if run.Sequence != levels.Demote || !run.LevelInvoked || m.unitsLeftToSystemd() {
		return false
	}
	units := m.primariesOf(func(level levels.Level) bool {
		return level == run.level() || run.atLast() && level > run.LevelRange.Top
	})
	units = slices.DeleteFunc(units, func(unit string) bool {
		_, isTried := m.byMember[participantKey{levels.Target{}, unit, true}]

		return isTried
	})
	if len(units) > 0 {
		haveAllFailed := !slices.ContainsFunc(units, func(unit string) bool { return !m.hasClientFailed(unit) })
		m.runStage(Stage{Kind: StageStopUnits, Units: units, Kill: run.LostLease || haveAllFailed})
	}

	return len(units) > 0
}

// hasClientFailed reports whether the unit is down after a failure. systemd no longer stops what is left in it.
func (m *Machine) hasClientFailed(unit string) bool {
	return slices.ContainsFunc(m.state.Callbacks.Absent, func(a absentCallback) bool { return a.Unit == unit && a.Failure != "" })
}

func (m *Machine) primariesAmong(units []string) []string {
	return slices.Concat(slices.DeleteFunc(m.Primaries(), func(unit string) bool { return !slices.Contains(units, unit) }))
}
