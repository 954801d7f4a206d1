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

// selectSync makes the sync with that task the first one, and reports whether there is one.
func (m *Machine) selectSync(task TaskID) bool {
	for link := &m.state.Sync; *link != nil; link = &(*link).Beside {
		if sync := *link; sync.Task.ID == task {
			*link = sync.Beside
			sync.Beside, m.state.Sync = m.state.Sync, sync

			return true
		}
	}

	return false
}

// isSyncing reports whether a sync in progress may start the unit.
func (m *Machine) isSyncing(unit string) bool {
	return slices.ContainsFunc(m.syncs(), func(s *SyncState) bool { return !s.FailedOnly || s.Units == nil || slices.Contains(s.Units, unit) })
}

// awaitsSync reports whether a sync in progress may start the member, or one that it must follow.
func (m *Machine) awaitsSync(target Target, unit string) bool {
	return m.isSyncing(unit) || slices.ContainsFunc(m.state.Ended, func(below MemberView) bool {
		return m.isSyncing(below.Unit) && m.blocks(below.Target, target, unit)
	})
}

func (s *SyncState) clone() *SyncState {
	if s = clone(s); s != nil {
		s.Queue, s.Task.Units, s.Beside = slices.Clone(s.Queue), slices.Clone(s.Task.Units), s.Beside.clone()
	}

	return s
}
