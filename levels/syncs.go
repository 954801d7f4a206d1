package levels

import "slices"

// A restart in place is a sync of some units. Several may be in progress, so that a slow unit does not keep another one down.

// syncs returns those in progress.
func (m *Machine) syncs() (all []*SyncState) {
	for sync := m.state.Sync; sync != nil; sync = sync.Beside {
		all = append(all, sync)
	}

	return all
}

// SyncsOnlyRestart reports whether each sync in progress is a restart in place.
func (m *Machine) SyncsOnlyRestart() bool {
	return !slices.ContainsFunc(m.syncs(), func(s *SyncState) bool { return !s.FailedOnly })
}

func hasTask(id TaskID) func(*SyncState) bool {
	return func(s *SyncState) bool { return s.Task.ID == id }
}

// selectSync makes a sync that matches the first one, and reports whether there is one.
func (m *Machine) selectSync(matches func(*SyncState) bool) bool {
	for link := &m.state.Sync; *link != nil; link = &(*link).Beside {
		if sync := *link; matches(sync) {
			*link = sync.Beside
			sync.Beside, m.state.Sync = m.state.Sync, sync

			return true
		}
	}

	return false
}

// isSyncing reports whether a sync restarts the unit, or starts it now.
func (m *Machine) isSyncing(unit string) bool { return m.state.Sync.hasUnit(m, unit) }

// hasUnit is isSyncing for this sync and those beside it. It is false for nil.
func (s *SyncState) hasUnit(m *Machine, unit string) bool {
	if s == nil {
		return false
	}
	isInTask := slices.Contains(s.Task.Units, unit) || len(s.Task.Units) == 0 && m.wants(s.Task.Target, unit)

	return slices.Contains(s.Units, unit) || isInTask && !slices.Contains(s.Settled, unit) || s.Beside.hasUnit(m, unit)
}

// awaitsSync reports whether the restart for a fault must wait for a sync of that unit, or of one that it follows. Nothing starts beside a
// stop: a dependency would cancel its job, and the unit would be killed. A hung one is killed anyway, so it waits for no start.
func (m *Machine) awaitsSync(fault *localFault) bool {
	restart := m.restartOf(fault.unit)
	mustStop := fault.Kind == FaultCheck && !m.isHung(fault) || restart.IsStuck || restart.StoppingSince != 0
	isBelow := func(other MemberView) bool {
		return m.isSyncing(other.Unit) && m.blocks(other.Target, fault.target, fault.unit)
	}

	return m.isSyncing(fault.unit) || slices.ContainsFunc(m.state.Ended, isBelow) ||
		slices.ContainsFunc(m.syncs(), func(s *SyncState) bool { return mustStop || s.Task.Stop })
}

// SyncedUnits returns the observed units whose state a sync is changing.
func (m *Machine) SyncedUnits() []string {
	return slices.DeleteFunc(m.ObservedUnits(), func(unit string) bool { return !m.isSyncing(unit) })
}

func (s *SyncState) clone() *SyncState {
	if s = clone(s); s != nil {
		s.Queue, s.Task.Units, s.Beside = slices.Clone(s.Queue), slices.Clone(s.Task.Units), s.Beside.clone()
	}

	return s
}
