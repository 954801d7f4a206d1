package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A primary that has restarted has lost what its clients had set up in it. So the master counts each one that is primary again, its
// progress carries the count, and every node repeats the calls for Reconnect from the level of that primary on.

// seenRestarts is the count of the newest progress of another master.
type seenRestarts struct {
	Term  levels.Term `json:"term"`
	Count uint32      `json:"count"`
}

// countRestart follows the end of a call. The last catch-up as master makes a component with a promote callback primary again.
func (m *Machine) countRestart(call *MasterCall) {
	component := call.Registration.Component
	isDue := func(c catchUp) bool { return c.Component == component }
	makesMaster := call.CatchUp && call.Info.Role == levels.RoleMaster && call.Position.Sequence != levels.Demote
	if !makesMaster || slices.ContainsFunc(m.callbacks.CatchUps, isDue) {
		return
	}
	var ranks []int
	for r := range m.callbacks.knownCallbacks() {
		if r.Component == component && r.Position.Sequence == levels.Promote {
			ranks = append(ranks, r.Position.Level.Rank())
		}
	}
	if len(ranks) > 0 {
		m.state.Restarts = levels.PrimaryRestarts{Count: m.state.Restarts.Count + 1, Rank: uint8(slices.Min(ranks))}
		m.reconnectFrom(slices.Min(ranks))
	}
}

// noteProgress applies the progress of another master. The first count of a term repeats nothing, so neither does an upgrade.
func (m *Machine) noteProgress(ev MasterProgress) {
	seen := m.state.SeenRestarts
	m.state.MasterProgress = ev
	m.state.SeenRestarts = seenRestarts{Term: ev.Term, Count: ev.Restarts.Count}
	switch {
	case ev.Term != seen.Term, ev.Restarts.Count <= seen.Count:
	case ev.Restarts.Count == seen.Count+1:
		m.reconnectFrom(int(ev.Restarts.Rank))
	default: // the levels of the earlier ones are unknown
		m.reconnectFrom(0)
	}
}

// PrimaryChanges returns a number that changes with the master, and when a primary has restarted there.
func (m *Machine) PrimaryChanges() uint64 {
	return uint64(m.state.Term)<<32 + uint64(m.state.Restarts.Count+m.state.SeenRestarts.Count)
}

// MembersWithoutPrimaries returns the members that have no promote callback.
func (m *Machine) MembersWithoutPrimaries() (units []string) {
	isPrimary := map[string]bool{}
	for r := range m.callbacks.knownCallbacks() {
		isPrimary[r.Unit] = isPrimary[r.Unit] || r.Position.Sequence == levels.Promote
	}
	for _, members := range m.targets.Members {
		units = append(units, lists.Filter(members, func(unit string) bool { return !isPrimary[unit] })...)
	}

	return units
}

func (m *Machine) reconnectFrom(rank int) {
	for i := range m.state.Followers {
		if f := &m.state.Followers[i]; f.Position.Sequence == levels.Reconnect && f.Position.Level.Rank() >= rank {
			f.Reconnect.IsDue = true
		}
	}
}
