package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// heldRun returns the held run of the sequence, or an error that names the operator's command.
func (m *Machine) heldRun(verb string, sequence levels.Sequence) (*RunState, error) {
	if sequence == levels.SequenceUnknown || sequence > levels.Qualify {
		return nil, fmt.Errorf("%s: %w: unknown sequence, want one of %q", verb, levels.ErrInvalid, levels.SequenceNames()[1:levels.MasterChange])
	}
	run := m.state.Run
	switch {
	case run == nil:
		return nil, fmt.Errorf("%s %v: %w: no sequence is running", verb, sequence, levels.ErrNotHeld)
	case run.Sequence != sequence:
		return nil, fmt.Errorf("%s %v: %w: the running sequence is %v", verb, sequence, levels.ErrNotHeld, run.Sequence)
	case run.Phase != levels.PhaseHeld:
		return nil, fmt.Errorf("%s %v: %w: level %v is still %v", verb, sequence, levels.ErrNotHeld, run.level(), run.Phase)
	}

	return run, nil
}

// retry repeats the failed participants of a held run, or a run that has failed.
func (m *Machine) retry(sequence levels.Sequence) error {
	failed := m.state.Failed
	hasFailed := m.state.Run == nil && failed != nil && failed.Sequence == sequence
	if hasFailed {
		m.state.Failed = nil

		return nil
	}
	if _, err := m.heldRun("retry", sequence); err != nil {
		return err
	}
	m.repeatFailed(func(p ParticipantState) bool { return p.Outcome == levels.OutcomeFailed })

	return nil
}

// repeatFailed continues a held run with another attempt of the selected participants.
func (m *Machine) repeatFailed(selects func(ParticipantState) bool) {
	run := m.state.Run
	run.RetryAt = 0
	m.leaveWaitingPhase()
	type group struct {
		target levels.Target
		stop   bool
	}
	var order []group
	units := map[group][]string{}
	for i := range run.Participants {
		participant := &run.Participants[i]
		switch {
		case !selects(*participant):
		case participant.Kind == levels.KindCallback:
			m.retryCallback(i)
		default:
			key := group{participant.Target, participant.Stop}
			if units[key] == nil {
				order = append(order, key)
			}
			units[key] = append(units[key], participant.Name)
		}
	}
	for _, key := range order {
		if key.stop {
			m.stopMembers(key.target, Task{Target: key.target, Units: units[key], Kill: run.Fenced})
		} else {
			m.startMembers(key.target, units[key], units[key])
		}
	}
}

// retryCallback invokes a component again. If it is not registered, it gets time to register.
func (m *Machine) retryCallback(i int) {
	participant := &m.state.Run.Participants[i]
	if id, registered := m.callbacks.byKey[registrationKey{participant.Name, participant.Position}]; registered {
		registration, _ := m.callbacks.registration(id)
		m.invoke(i, registration)

		return
	}
	if a := m.callbacks.absent(registrationKey{participant.Name, participant.Position}); a != nil {
		participant.HasStartedUnit = false
		m.await(i, a.Registration, reasonAbsent)

		return
	}
	if participant.WasStopped && !slices.Contains(m.required[participant.Position], participant.Name) {
		m.await(i, participant.Registration, reasonAbsent) // followAbsent skips it

		return
	}
	m.closeInvocation(i)
	participant.Registration = levels.Registration{}
	m.startParticipant(i, max(m.waitLimit(), secondAttemptLimit))
	participant.Reason = "waiting for the component to register"
}

// skip continues a held run without its failed participants.
func (m *Machine) skip(sequence levels.Sequence) error {
	if _, err := m.heldRun("skip", sequence); err != nil {
		if sequence == levels.Demote && m.callbacks.forgiveDebts() {
			return nil
		}

		return err
	}
	m.passFailed()

	return nil
}

func (m *Machine) passFailed() {
	for i := range m.state.Run.Participants {
		m.passIfIdle(i)
	}
	m.leaveWaitingPhase()
}

// abort ends a held run as failed, unless the run cannot be undone. It also ends a shutdown that waits for other nodes.
func (m *Machine) abort(sequence levels.Sequence) error {
	if sequence == levels.Shut && m.abortStandbyWait() {
		return nil
	}
	run, err := m.heldRun("abort", sequence)
	if err != nil {
		return err
	}
	switch {
	case sequence == levels.Shut:
		return fmt.Errorf(advice.AbortShut, levels.ErrRefused)
	case !run.canBeUndone():
		return fmt.Errorf(advice.AbortDemote, levels.ErrRefused)
	}
	m.cancel(outcomeFailed, "aborted by an operator: "+run.failuresText())

	return nil
}

// holdLimit returns when a run of a shutdown of all nodes stops waiting for an operator or a retry, or 0 for any other run. The other nodes
// and groups have stopped their services, and wait for this one. A run that cannot be undone gets the long default of
// shutdown.timeout, because it then continues past the failure.
func (m *Machine) holdLimit() levels.Instant {
	op := m.state.Operation
	run := m.state.Run
	config := &m.state.Config.Recovery
	if op == nil || run.OperationID != op.ID ||
		(&levels.RunRecord{OperationReason: op.Reason}).ClusterOperation() != levels.OperationClusterShutdown {
		return 0
	}
	if config.ShutdownTimeout > 0 && (config.HasShutdownTimeout || !run.canBeUndone()) {
		return op.Started.Add(config.ShutdownTimeout)
	}

	return op.Started.Add(defaultTimeout)
}

func (r *RunState) canBeUndone() bool {
	return r.Sequence != levels.Shut && (r.Sequence != levels.Demote || r.OperationID != 0 && !r.LostLease)
}

// endHoldIfDue does at the holdLimit what the default policy would have done at once, and reports whether it did.
func (m *Machine) endHoldIfDue() bool {
	run := m.state.Run
	limit := m.holdLimit()
	if limit == 0 || m.now < limit || run.failuresText() == "" {
		return false
	}
	if run.canBeUndone() {
		m.cancel(outcomeFailed, "a shutdown of all nodes cannot wait any longer: "+run.failuresText())
	} else {
		m.passFailed()
	}

	return true
}

// The policy retry holds a run like hold does, and the machine then repeats the failed participants by itself.

const (
	firstRetryDelay = time.Second
	maxRetryDelay   = 30 * time.Second
)

// retryDelay returns the delay before the next automatic retry of the level.
func (r *RunState) retryDelay() time.Duration {
	return recovery.Doubling(r.Retries+1, firstRetryDelay, maxRetryDelay)
}

func (p ParticipantState) awaitsRetry() bool {
	return p.Outcome == levels.OutcomeFailed && p.Policy == levels.PolicyRetry
}

// retriesStop reports whether a demote waits for a unit whose stop has failed and is repeated.
func (r *RunState) retriesStop() bool {
	return r.Sequence == levels.Demote && r.Retries > 0 && slices.ContainsFunc(r.Participants, func(p ParticipantState) bool {
		return p.Kind == levels.KindMember && p.Stop && (p.awaitsRetry() || p.Outcome == levels.OutcomeRunning && p.RetryCause != "")
	})
}

// scheduleRetry sets the time of the next automatic retry, if there is one, and returns a suffix for the reason of the held run.
func (m *Machine) scheduleRetry() string {
	run := m.state.Run
	if !slices.ContainsFunc(run.Participants, ParticipantState.awaitsRetry) {
		run.RetryAt = 0

		return ""
	}
	if run.Phase != levels.PhaseHeld || run.RetryAt == 0 {
		run.RetryAt = m.now.Add(run.retryDelay())
		run.Wake = run.Wake.Earlier(run.RetryAt)
	}

	return fmt.Sprintf("; automatic retry %d follows after %v", run.Retries+1, run.retryDelay())
}

// retryIfDue repeats the failed participants whose policy is retry, and reports whether it did.
func (m *Machine) retryIfDue() bool {
	run := m.state.Run
	isDue := run.Phase == levels.PhaseHeld && run.RetryAt != 0 && m.now >= run.RetryAt
	if !isDue || !slices.ContainsFunc(run.Participants, ParticipantState.awaitsRetry) {
		return false
	}
	run.Retries++
	for i := range run.Participants {
		if p := &run.Participants[i]; p.awaitsRetry() {
			p.RetryCause = p.Reason
		}
	}
	m.repeatFailed(ParticipantState.awaitsRetry)
	m.updateWake()

	return true
}
