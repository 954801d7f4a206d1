package recovery

import (
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// A service that is stopped or restarted, by whomever, may break others that need it. They would fail on any node, so their faults move
// no role until it is back, unless a standby shows that they work there.

// interruptionGrace is the time that the other services get to recover. It spans several restarts.
const interruptionGrace = 15 * time.Second

// interruption is a stop, restart or start of services, with the grace after it.
type interruption struct {
	// isActive means that the agent is stopping or restarting units for an operator.
	isActive bool
	// hasJob means that systemd is stopping or restarting a unit on request.
	hasJob bool
	// units is the number of records with isInterrupting.
	units int
	// until is the end of the grace. It is 0 without an interruption.
	until levels.Instant
}

func (s *Units) setInterrupting(u *unit, is bool) {
	if is && !u.isInterrupting {
		s.interruption.units++
	} else if !is && u.isInterrupting {
		s.interruption.units--
	}
	u.isInterrupting = is
}

// noteInterruption begins an interruption, or its grace anew.
func (s *Supervision) noteInterruption(names ...string) {
	s.interruption.until = s.Now.Add(interruptionGrace)
	for _, name := range names {
		s.setInterrupting(s.record(name), true)
	}
}

// ObserveInterruption follows the agent while it stops or restarts units for an operator.
func (s *Supervision) ObserveInterruption(isActive bool, names []string) {
	if isActive || s.interruption.isActive {
		s.interruption.isActive = isActive
		s.noteInterruption(names...)
	}
}

// IsRestartedByOperator reports whether the agent is doing so with this unit.
func (s *Units) IsRestartedByOperator(name string) bool {
	return s.interruption.isActive && s.of(name).isInterrupting
}

// NoteStoppedServices precedes a configuration that stops these services. Clients have had the others, so a failed start is a fault.
func (s *Supervision) NoteStoppedServices(stopped []string) {
	for _, name := range s.Stopped {
		if !slices.Contains(stopped, name) {
			s.record(name).wasAwayUntil = s.Now.Add(s.memory())
		}
	}
	for _, name := range stopped {
		if !slices.Contains(s.Stopped, name) {
			s.noteInterruption(name)
		}
	}
}

// FollowInterruption keeps the grace from running until the units are back, and ends the interruption after it. It must precede each
// change that can end their start. mayLackStopped is the answer of Facts.MayLackStopped.
func (s *Supervision) FollowInterruption(work *Work, mayLackStopped bool) {
	if mayLackStopped {
		s.noteInterruption(s.KeptStopped()...)
	}
	isAway := func(u *unit) bool {
		if !u.isInterrupting {
			return false
		}
		hasJob := s.interruption.hasJob && u.hasEnded() // nothing reports the end of a removed unit's job
		isStarting := work.Syncing[u.name] || work.HasFullSync

		return hasJob || isStarting || s.Checks.awaitsVerdict(u.name) || slices.ContainsFunc(u.ends, s.isAwaited)
	}
	isProlongedByPause := s.IsPaused && s.interruption.until != 0 // nothing is restarted in a pause, so nothing can recover
	if s.interruption.isActive || isProlongedByPause || slices.ContainsFunc(s.all, isAway) {
		s.noteInterruption()
	}
	if s.Now >= s.interruption.until {
		s.endInterruption()
	}
}

func (s *Units) endInterruption() {
	for _, u := range s.all {
		u.isInterrupting = false
	}
	s.interruption = interruption{}
}

// isAwaited reports whether the member is stopped, and the other services wait for it on this node: it will be started again, or no other
// node runs it.
func (n *Node) isAwaited(e *end) bool {
	isRequiredAndStopped := e.Outcome == levels.OutcomeDone && n.hasClients(e.Target, e.Unit)

	return isRequiredAndStopped && (!e.unit.staysStopped() || n.isOfMasterAlone(e.Target, e.Unit))
}

// KeptStopped returns the services that the configuration keeps stopped, and that those of this master may need.
func (s *Supervision) KeptStopped() []string { return lists.Filter(s.Stopped, s.mayBeNeeded) }

// HasKeptStopped reports whether there is such a service.
func (s *Supervision) HasKeptStopped() bool { return slices.ContainsFunc(s.Stopped, s.mayBeNeeded) }

// mayBeNeeded leaves out a timer, an optional service and one that has never run, since nothing needs those.
func (s *Supervision) mayBeNeeded(name string) bool {
	_, policy := s.Members.OwnSettings(name)

	return s.Role == levels.RoleMaster && !strings.HasSuffix(name, ".timer") && policy != levels.PolicyContinue && !s.of(name).novelty.isNew()
}

// isOnlyInterrupting reports whether the interruption concerns this unit alone.
func (s *Units) isOnlyInterrupting(name string) bool {
	return s.interruption.units == 1 && s.of(name).isInterrupting
}

// isBesideStop reports whether a service other than this one is stopped or being restarted, or has just been.
func (s *Units) isBesideStop(name string) bool {
	return s.interruption.until != 0 && layout.IsService(name) && !s.isOnlyInterrupting(name)
}

// stopAwaiting ends the wait for a unit that has failed. Otherwise its restarts would prolong the grace forever.
func (s *Units) stopAwaiting(u *unit) {
	if s.isOnlyInterrupting(u.name) && !s.interruption.isActive {
		s.endInterruption()
	}
	s.setInterrupting(u, false)
}
