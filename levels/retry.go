package levels

import (
	"fmt"
	"slices"
	"time"
)

// The policy retry holds a run like hold does, and the machine then repeats the failed participants by itself.

const (
	firstRetryDelay = time.Second
	maxRetryDelay   = 30 * time.Second
)

// doubling returns a delay that doubles with each attempt, up to a limit.
func doubling(attempts int, first, limit time.Duration) time.Duration {
	return min(first<<min(max(attempts-1, 0), 16), limit)
}

// retryDelay returns the delay before the next automatic retry of the level.
func (r *RunState) retryDelay() time.Duration {
	return doubling(r.Retries+1, firstRetryDelay, maxRetryDelay)
}

func (p ParticipantState) awaitsRetry() bool {
	return p.Outcome == OutcomeFailed && p.Policy == PolicyRetry
}

// retriesStop reports whether a demote waits for a unit whose stop has failed and is repeated.
func (r *RunState) retriesStop() bool {
	return r.Sequence == Demote && r.Retries > 0 && slices.ContainsFunc(r.Participants, func(p ParticipantState) bool {
		return p.Kind == KindMember && p.Stop && (p.awaitsRetry() || p.Outcome == OutcomeRunning && p.RetryCause != "")
	})
}

// scheduleRetry sets the time of the next automatic retry, if there is one, and returns a suffix for the reason of the held run.
func (m *Machine) scheduleRetry() string {
	run := m.state.Run
	if !slices.ContainsFunc(run.Participants, ParticipantState.awaitsRetry) {
		run.RetryAt = 0

		return ""
	}
	if run.Phase != PhaseHeld || run.RetryAt == 0 {
		run.RetryAt = m.now.Add(run.retryDelay())
		run.Wake = run.Wake.Earlier(run.RetryAt)
	}

	return fmt.Sprintf("; automatic retry %d follows after %v", run.Retries+1, run.retryDelay())
}

// retryIfDue repeats the failed participants whose policy is retry, and reports whether it did.
func (m *Machine) retryIfDue() bool {
	run := m.state.Run
	isDue := run.Phase == PhaseHeld && run.RetryAt != 0 && m.now >= run.RetryAt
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
