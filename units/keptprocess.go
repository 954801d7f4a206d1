package units

import "context"

// KeepsProcess reports whether the start command of a oneshot service has ended, and has left a process in the unit.
func (s *System) KeepsProcess(ctx context.Context, unit string) bool {
	session, err := s.link.session(ctx)
	if err != nil {
		return false
	}
	stamps := func() (changedAt monotonic, isExited bool) {
		found, err := session.unitProperties(ctx, unit, "Unit.SubState", "Unit.StateChangeTimestampMonotonic")

		return stamp(found, "StateChangeTimestampMonotonic"), err == nil && value[string](found, "SubState") == "exited"
	}
	before, isExited := stamps()
	if !isExited {
		return false
	}
	group, _, _ := session.controlGroup(ctx, unit) // it is empty after an error
	pids, _ := group.Processes()
	after, _ := stamps() // or the process may be that of a stop command

	return len(pids) > 0 && after == before
}
