package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A kill ends only the processes of a unit. If what a program has promoted may run elsewhere, a demote that has ended that way is owed. The
// debt is a catch-up, which the next process gets before all others.

func (c *catchUp) isOwed() bool { return c.Position.Sequence == levels.Demote }

// beginDemote notes the callbacks that may leave a debt. That of a script may, even if it has named its unit: a server may save its role.
func (t *tracker) beginDemote() {
	t.Demoting = slices.Concat(lists.Filter(t.Undemoted, func(r levels.Registration) bool {
		return t.mayEnd(&r) && (!r.EndsWithUnit || r.Caller != "")
	}))
}

// endDemote turns the callbacks into debts whose program has ended without their success.
func (t *tracker) endDemote() {
	for _, r := range t.Demoting {
		isOwed := func(c catchUp) bool { return keyOf(&c.Registration) == keyOf(&r) }
		staysDown := r.EndsWithUnit && t.isSwitchedOff(r.Unit)
		if t.undemotedIndex(keyOf(&r)) < 0 && !staysDown && !slices.ContainsFunc(t.CatchUps, isOwed) {
			t.CatchUps = append(t.CatchUps, catchUp{Registration: r})
		}
	}
	t.Demoting = nil
}

// settleDebt applies a demote that has succeeded.
func (s *callbacks) settleDebt(key registrationKey) {
	s.Demoting = slices.DeleteFunc(s.Demoting, func(r levels.Registration) bool { return keyOf(&r) == key })
	s.CatchUps = slices.DeleteFunc(s.CatchUps, func(c catchUp) bool { return keyOf(&c.Registration) == key })
}

// forgiveDebts applies the word of an operator, and reports whether there were any.
func (s *callbacks) forgiveDebts() bool {
	before := len(s.CatchUps)
	s.CatchUps = slices.DeleteFunc(s.CatchUps, func(c catchUp) bool { return c.isOwed() })

	return len(s.CatchUps) < before
}

// isEndedByKill reports whether the node can end all that a program has promoted, so that a demote may go on without it.
func (t *tracker) isEndedByKill(r *levels.Registration) bool {
	promotes := func(other levels.Registration) bool {
		return (other.Component == r.Component || other.Unit == r.Unit) && (other.Position.Sequence == levels.Promote || other.MakesMaster)
	}
	hasPromoted := slices.ContainsFunc(t.Registrations, promotes) ||
		slices.ContainsFunc(t.Absent, func(a absentCallback) bool { return promotes(a.Registration) })

	return isTracked(r) && t.mayEnd(r) && (r.ServesInUnit || !hasPromoted)
}
