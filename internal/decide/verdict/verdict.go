// Package verdict derives the state of a check from its attempts. It is a pure machine.
package verdict

import (
	"cmp"
	"time"

	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// outputInterval bounds how often the output changes while the state does not. The agent saves each change.
const outputInterval = 30 * time.Second

// Attempt is the outcome of one run of a check.
type Attempt struct {
	At time.Time
	// Failure is empty if the attempt has passed. Kind says how it has failed.
	Failure string
	Kind    levels.CheckFailure
	// Idle is the reason for which the attempt gives no verdict, such as a unit that was stopped. ServesAnyway means that it has passed.
	Idle         string
	ServesAnyway bool
	// UnitStarted is when the unit of the check became active. It is zero if that was not read.
	UnitStarted time.Time
	// IsReloading means that the unit is busy with a reload, whose time systemd limits.
	IsReloading bool
	// HasExited means that the unit has no process, so it is not at work, whatever this attempt and earlier ones have seen.
	HasExited bool
	// HasBacklog means that connections to the checked port were waiting to be accepted.
	HasBacklog bool
	// CPUTime is what the unit has used so far, or 0 if that was not read.
	CPUTime time.Duration
	// IsOccupied, IsDormant, StartTime and StopTime are those of units.Activity.
	IsOccupied, IsDormant bool
	StartTime, StopTime   time.Duration
}

// Machine judges one order.
type Machine struct {
	order  checkwire.Order
	result checkwire.Result
	// streak counts the attempts in a row that contradict the state, otherKinds those that contradict the kind of its failure.
	streak, otherKinds int
	// isUp means that the check has been passing since the unit started.
	isUp    bool
	cpuTime time.Duration
	// occupiedFor is the number of further attempts for which the unit counts as occupied. One look may meet a short pause in its work.
	occupiedFor int
	// attemptedAt and outputAt are the times of the last attempt, and of the one with the output.
	attemptedAt, outputAt time.Time
	// missedSince is the time of the first of the attempts in a row that have not passed, for whatever reason.
	missedSince time.Time
}

// New returns a machine that continues from the state in the order.
func New(order checkwire.Order) *Machine {
	m := &Machine{order: order, isUp: order.State == levels.CheckPassing || order.State == levels.CheckFailing && !order.SinceStart}
	m.result = checkwire.Result{
		ID: order.ID, State: cmp.Or(order.State, levels.CheckUnknown), Output: order.Output, Failure: order.Failure, StopTime: order.StopTime,
	}
	if order.IsOccupied {
		m.occupiedFor = order.Check.Fall + 1
	}

	return m
}

// Step counts an attempt.
func (m *Machine) Step(a Attempt) {
	isRestarted := !m.attemptedAt.IsZero() && a.UnitStarted.After(m.attemptedAt)
	if a.HasExited {
		a.Kind = ""
		m.result.Failure = ""
	} else if a.Kind == "" && (a.IsOccupied || m.cpuTime > 0 && a.CPUTime > m.cpuTime) { // it may obey SIGTERM, and save its data
		a.Kind = levels.CheckBusy
	}
	if !a.UnitStarted.IsZero() || a.HasExited {
		m.result.StopTime = a.StopTime
	}
	if a.ServesAnyway || a.Idle == "" && a.Failure == "" {
		m.missedSince = time.Time{}
	} else if m.missedSince.IsZero() {
		m.missedSince = a.At
	}
	m.attemptedAt = a.At
	m.cpuTime = a.CPUTime
	if a.Idle != "" {
		m.enter(levels.CheckIdle, a.Idle)
		m.occupiedFor = 0

		return
	}
	if isRestarted || m.result.State == levels.CheckIdle {
		m.enter(levels.CheckUnknown, "")
		m.isUp = false
	}
	if a.Failure == "" {
		m.pass()
	} else {
		m.fail(a)
	}
}

// pass counts a passed attempt. Only a failing check must rise, so that a start is not delayed.
func (m *Machine) pass() {
	m.cpuTime = 0 // the work for this answer says nothing about a hang after it
	m.streak++
	if m.result.State != levels.CheckFailing || m.streak >= m.order.Check.Rise {
		m.isUp = true
		m.order.HasPassed = true
		m.occupiedFor = 0
		m.result.HasBacklog = false
		m.enter(levels.CheckPassing, "")
	}
}

func (m *Machine) fail(a Attempt) {
	m.result.HasBacklog = m.result.HasBacklog || a.HasBacklog
	m.occupiedFor = max(m.occupiedFor-1, 0)
	if a.IsOccupied && !isAnswer(a.Kind) {
		m.occupiedFor = m.order.Check.Fall + 1
	}
	switch {
	case m.result.State == levels.CheckFailing:
		m.failAgain(a)
	case !m.isUp && a.At.Sub(a.UnitStarted) < m.startPeriod(a):
		if m.result.State != levels.CheckUnknown || m.result.Output == "" || isAnswer(a.Kind) && !isAnswer(m.result.Failure) {
			m.enter(levels.CheckUnknown, "in its start period: "+a.Failure)
			m.result.Failure = a.Kind // its first answer says more than the silence before
		}
	default:
		m.streak++
		if m.streak == 1 || m.result.Failure == "" { // one answer shows that the process is not silent
			m.result.Failure = a.Kind
		}
		if a.IsReloading && (m.streak >= m.order.Check.Fall || m.result.State == levels.CheckUnknown) {
			m.enter(levels.CheckUnknown, "its unit is reloading")
		} else if m.streak >= m.order.Check.Fall {
			m.enter(levels.CheckFailing, a.Failure)
		}
	}
}

func isAnswer(kind levels.CheckFailure) bool {
	return kind == levels.CheckWrongAnswer || kind == levels.CheckBackendFailed
}

func (m *Machine) failAgain(a Attempt) {
	m.streak = 0
	m.otherKinds++
	if a.Kind == m.result.Failure {
		m.otherKinds = 0
	}
	if m.otherKinds >= m.order.Check.Fall || m.otherKinds == 0 && a.At.Sub(m.outputAt) >= outputInterval {
		m.result.Failure = a.Kind
		m.enter(levels.CheckFailing, a.Failure)
	}
}

// startPeriod gives a unit the time of its level if a verdict would end its start, and its own time to start while it is occupied, as with
// loading its data. A check that has never passed ends nothing, and should tell of a mistake soon. A dormant unit waits for nothing.
func (m *Machine) startPeriod(a Attempt) time.Duration {
	switch {
	case !m.order.HasPassed || m.order.StartTimeout == 0 || a.IsDormant:
		return m.order.Check.StartPeriod
	case m.occupiedFor > 0:
		return max(m.order.Check.StartPeriod, m.order.StartTimeout, a.StartTime)
	case m.order.Check.Wait: // the start has ended with a pass, which only the unit has seen
		return m.order.Check.StartPeriod
	default:
		return max(m.order.Check.StartPeriod, m.order.StartTimeout)
	}
}

func (m *Machine) enter(state levels.CheckState, output string) {
	m.result.State = state
	m.result.Output = output
	m.outputAt = m.attemptedAt
	m.streak = 0
	m.otherKinds = 0
}

// Result returns the verdict. By the failed attempts of a check that still passes, a master recognizes a fault that this node is about
// to share.
func (m *Machine) Result() checkwire.Result {
	result := m.result
	if result.State == levels.CheckPassing {
		result.Failures = m.streak
	}
	result.AnswersWrongly = isAnswer(result.Failure) && (result.State == levels.CheckFailing || result.State == levels.CheckUnknown)
	if result.State == levels.CheckFailing {
		result.SinceStart = !m.isUp && m.order.Check.Unit != ""
		result.IsOccupied = m.occupiedFor > 0
	} else {
		result.Failure = ""
		result.StopTime = 0
		result.HasBacklog = false
	}
	// The attempts on a unit that comes up follow each other quickly, so their time counts and not their number.
	fallTime := max(time.Duration(m.order.Check.Fall-1)*m.order.Check.Interval, time.Second)
	result.IsNotServing = m.isMissing() && m.attemptedAt.Sub(m.missedSince) >= fallTime

	return result
}

// isMissing reports whether the unit does not serve, and other nodes are compared with it although it has no verdict.
func (m *Machine) isMissing() bool {
	hasVerdict := m.result.State == levels.CheckPassing || m.result.State == levels.CheckFailing

	return m.order.IsCompared && m.order.HasPassed && !hasVerdict && !m.missedSince.IsZero()
}

// AwaitsUnit reports whether the check waits for its unit to start or to come up, so that attempts count for nothing yet.
func (m *Machine) AwaitsUnit() bool {
	return m.result.State == levels.CheckIdle || m.result.State == levels.CheckUnknown && m.streak == 0 && !m.isUp
}

// IsSteady reports whether more attempts like the last one would change nothing.
func (m *Machine) IsSteady() bool {
	isFading := m.occupiedFor > 0 && m.occupiedFor <= m.order.Check.Fall

	return m.result.State != levels.CheckUnknown && m.streak == 0 && m.otherKinds == 0 && !isFading &&
		m.isMissing() == m.Result().IsNotServing
}
