package mastership

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Serving reports whether the election must count this node as running the master's units. isKnown is false while an event in the queue
// can still make it master, by an older decision.
func (m *Machine) Serving(f *Facts, holds Holds) (isServing, isKnown bool) {
	isElected := m.decision.Role == levels.RoleMaster
	isServing = f.View.Role == levels.RoleMaster || isElected || m.HasLeftovers() || holds.Block(Rest)

	return isServing, !f.HasQueuedEvents && (m.followsElection || !isElected)
}

// HasStopped reports whether nothing of the master role runs here, not even a mount that is left to a shutdown.
func (m *Machine) HasStopped(view *levels.View) bool {
	return view.Role != levels.RoleMaster && !m.HasLeftovers() && !m.leftovers.isMounted
}

// BlocksSuccessor reports whether this node must stay in the election, because another node would start beside its leftovers. master is
// the one that the election knows.
func (m *Machine) BlocksSuccessor(f *Facts, master levels.NodeID) bool {
	return (m.HasLeftovers() || m.leftovers.isMounted) && !f.IsAlone && cmp.Or(master, f.View.Node) == f.View.Node
}

// Release handles the request of the levels to give the role back. If isFree is set, the election may release the term. Otherwise the
// levels get the answer, or one after the next EndStop if there is none. masterUnits are those that only a master runs.
func (m *Machine) Release(f *Facts, to levels.NodeID, masterUnits []string) (answer []machine.Event, isFree bool) {
	left := &m.leftovers
	switch {
	case f.IsLeftToSystemd && !f.IsAlone && f.HasLease: // the node keeps its lease; the sequences go on, because systemd waits for them
		isMount := func(unit string) bool {
			return slices.Contains([]string{".mount", ".automount", ".socket", ".path"}, unit[max(0, strings.LastIndexByte(unit, '.')):])
		}
		left.add(masterUnits)
		left.isUnknown = false
		left.isMounted = slices.ContainsFunc(left.units, isMount)
		left.units = slices.DeleteFunc(left.units, isMount)

		return []machine.Event{machine.RoleReleased{Err: "systemd has not stopped its units yet"}}, false
	case m.HasLeftovers():
		left.release = &to

		return nil, false
	default:
		return nil, true
	}
}

// RefuseRelease returns the answer to a release that has waited for a stop in vain. A master that has its lease keeps waiting.
func (m *Machine) RefuseRelease(f *Facts, to levels.NodeID) machine.RoleReleased {
	isLastToLeave := f.IsAlone && f.View.State == levels.StateShuttingDown
	isBlocked := f.HasLease && !isLastToLeave
	if isBlocked {
		m.leftovers.release = &to
	}

	return machine.RoleReleased{Err: strings.Join(m.leftovers.running, ", ") + " still runs", Blocked: isBlocked}
}
