package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A program with a demote callback may be primary from the moment at which its node is master, until all such callbacks have succeeded.
// For that time its unit counts as one of the master, so it is ended if the lease ends or the demote goes on without it.

func (s *callbacks) undemotedIndex(key registrationKey) int {
	return slices.IndexFunc(s.Undemoted, func(r levels.Registration) bool { return keyOf(&r) == key })
}

func (s *callbacks) noteDemoted(key registrationKey) {
	if key.position.Sequence != levels.Demote {
		return
	}
	if i := s.undemotedIndex(key); i >= 0 {
		s.Undemoted = slices.Delete(s.Undemoted, i, i+1)
	}
}

// noteDemoteAnswered applies a call that has succeeded. The program is then not stopping, even if it has just unregistered.
func (s *callbacks) noteDemoteAnswered(r *levels.Registration) {
	s.noteDemoted(keyOf(r))
	if r.Position.Sequence == levels.Demote {
		s.forgetStopped(r.Unit)
		s.settleDebt(keyOf(r))
	}
}

func (s *callbacks) notePrimaryStopped(unit string) {
	s.Undemoted = slices.DeleteFunc(s.Undemoted, func(r levels.Registration) bool { return r.Unit == unit })
	s.forgetStopped(unit)
}

// maxStoppedPrimaries bounds that list, because transient units may have a new name each time.
const maxStoppedPrimaries = 64

// keepStopped precedes forgetCallback for a unit that may be ending without its demote. It stays listed unless it is seen running. With
// KillMode=process, the primary may even outlast the stop.
func (t *tracker) keepStopped(r *levels.Registration) {
	if t.role == levels.RoleMaster && t.undemotedIndex(keyOf(r)) >= 0 && t.mayEnd(r) {
		t.forgetStopped(r.Unit)
		t.Stopped = append(t.Stopped[max(0, len(t.Stopped)+1-maxStoppedPrimaries):], r.Unit)
	}
}

func (s *callbacks) forgetStopped(unit string) {
	s.Stopped = slices.DeleteFunc(s.Stopped, func(other string) bool { return other == unit })
}

// mayMakePrimaries reports whether the node is master, and has not begun to demote.
func (t *tracker) mayMakePrimaries() bool {
	return t.role == levels.RoleMaster && t.run.Sequence != levels.Demote
}

// notePrimary adds a new registration to the list.
func (t *tracker) notePrimary(r *levels.Registration, mayBeListed bool) {
	if r.Position.Sequence == levels.Demote && t.mayMakePrimaries() && isTracked(r) {
		t.forgetStopped(r.Unit)
		if mayBeListed {
			t.noteDemoted(keyOf(r))
		}
		t.Undemoted = append(t.Undemoted, *r)
	}
}

// listPrimaries makes the list anew. It follows the start of a run, and a new configuration.
func (t *tracker) listPrimaries() {
	if !t.mayMakePrimaries() {
		return
	}
	t.Undemoted = nil
	for r := range t.knownCallbacks() {
		t.notePrimary(r, false)
	}
}

func (t *tracker) mayEnd(r *levels.Registration) bool {
	return isOwnService(r.Unit) && !t.config.isOptionalCallback(r)
}

// primaries returns the units that count as the master's because their demote callbacks have not succeeded yet, sorted.
func (t *tracker) primaries() []string { return t.primariesOf(func(levels.Level) bool { return true }) }

func (t *tracker) hasPrimaries() bool {
	return len(t.Stopped) > 0 || slices.ContainsFunc(t.Undemoted, func(r levels.Registration) bool { return t.mayEnd(&r) })
}

func (t *tracker) primariesOf(matches func(levels.Level) bool) (units []string) {
	units = slices.Concat(t.Stopped)
	decided := "" // a program registers its callbacks in a row, and may have a thousand
	for i := range t.Undemoted {
		switch r := &t.Undemoted[i]; {
		case r.Unit == decided, !matches(r.Position.Level):
		case t.mayEnd(r):
			decided = r.Unit
			units = append(units, r.Unit)
			if isOwnService(r.Caller) { // a promote of its script could reach the unit after a restart
				units = append(units, r.Caller)
			}
		case !isOwnService(r.Unit):
			decided = r.Unit
		}
	}

	return lists.Union(units)
}

// strayPrimaries returns a callback of each component that may be primary although the mastership has ended.
func (t *tracker) strayPrimaries() (strays []levels.Registration) {
	isMaster := t.role == levels.RoleMaster
	if isMaster && !t.hasLostLease {
		return nil
	}
	isListed := map[string]bool{}
	for _, r := range t.Undemoted {
		if !isListed[r.Component] && !t.config.isOptionalCallback(&r) && (!isMaster || !t.mayEnd(&r)) {
			strays = append(strays, r)
			isListed[r.Component] = true
		}
	}

	return strays
}

// hasClientFailed reports whether the unit is down after a failure. systemd no longer stops what is left in it.
func (s *callbacks) hasClientFailed(unit string) bool {
	return slices.ContainsFunc(s.Absent, func(a absentCallback) bool { return a.Unit == unit && a.Failure != "" })
}

func (t *tracker) primariesAmong(units []string) []string {
	return slices.Concat(slices.DeleteFunc(t.primaries(), func(unit string) bool { return !slices.Contains(units, unit) }))
}
