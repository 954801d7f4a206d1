package machine

import (
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// maxWaits bounds the waits of one level, in case a client retries forever. The last entry then
// covers all further waits.
const maxWaits = 64

// enterPhase changes the phase of the run and records its waits. No other code may set the phase
// within a level.
func (m *Machine) enterPhase(phase levels.Phase, reason string) {
	run := m.state.Run
	if run.Phase == phase && run.Reason == reason {
		return
	}
	m.endWait()
	run.Phase = phase
	run.Reason = reason
	switch {
	case !isWaiting(phase):
	case len(run.Waits) == maxWaits:
		last := &run.Waits[maxWaits-1]
		last.Phase = phase
		last.Reason = reason
		last.Until = 0
	default:
		run.Waits = append(run.Waits, levels.Wait{Phase: phase, Reason: reason, Since: m.now})
	}
}

// isWaiting reports whether a level in this phase waits.
func isWaiting(p levels.Phase) bool {
	return p == levels.PhaseWaiting || p == levels.PhaseHeld || p == levels.PhaseCancelling
}

// waitsInOrder checks an invariant of the run's waits.
func waitsInOrder(run *RunState) bool {
	for i, wait := range run.Waits {
		last := i == len(run.Waits)-1
		switch {
		case !isWaiting(wait.Phase) || i > 0 && wait.Since < run.Waits[i-1].Until:
			return false
		case wait.Until == 0 && (!last || run.Phase != wait.Phase):
			return false
		case wait.Until != 0 && wait.Until <= wait.Since:
			return false
		}
	}

	return true
}

// endWait closes the open wait, and removes it if it took no time.
func (m *Machine) endWait() {
	waits := m.state.Run.Waits
	if len(waits) == 0 || waits[len(waits)-1].Until != 0 {
		return
	}
	last := &waits[len(waits)-1]
	last.Until = m.now
	if last.Until <= last.Since {
		m.state.Run.Waits = waits[:len(waits)-1]
	}
}

// recordLevel adds the current level to the record of the run. The time reached is zero if the run
// ends here.
func (m *Machine) recordLevel(reached levels.Instant) {
	run := m.state.Run
	m.endWait()
	if len(run.Participants) == 0 && len(run.Waits) == 0 {
		return
	}
	run.Levels = append(run.Levels, levels.LevelRecord{
		Level: run.level(), Entered: run.Entered, Reached: reached, Waits: run.Waits, Participants: run.visibleParticipants(),
	})
}

// visibleParticipants returns the participants of the current level without their internal state.
func (r *RunState) visibleParticipants() []levels.Participant {
	return lists.Map(r.Participants, func(p ParticipantState) levels.Participant { return p.Participant })
}

// runRecord returns the record of a run that ends now.
func (m *Machine) runRecord(run *RunState, outcome, reason string) levels.RunRecord {
	operation := m.operationByID(run.OperationID)

	return levels.RunRecord{
		Run: run.Number, Node: run.Info.Node, Sequence: run.Sequence, Role: run.Info.Role,
		From: run.From, To: run.To, Term: run.Info.Term,
		Cause: run.Cause, Operation: run.OperationID, OperationKind: operation.Kind, OperationReason: operation.Reason, LostLease: run.LostLease,
		Outcome: outcome, Reason: reason, Started: run.Started, Ended: m.now, Levels: run.Levels,
	}
}

// operationByID returns the operation in progress or a finished one, or else the zero value.
func (m *Machine) operationByID(id levels.OperationID) levels.OperationView {
	if op := m.state.Operation; op != nil && op.ID == id {
		return op.OperationView
	}
	ended, _ := lists.Find(m.state.Operations, func(o levels.OperationView) bool { return o.ID == id })

	return ended
}
