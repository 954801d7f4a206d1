package mastership

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// StopInterval is the time between two attempts to stop the leftovers.
	StopInterval = time.Second
	// StuckTime is how long clients wait after a failed stop before the node asks to be powered off.
	StuckTime = 10 * time.Second
)

// leftovers is what may still run of a mastership that this node has given up. Until systemd has stopped it, the node counts as serving:
// it renews its lease, so that no other node starts. If the lease is lost, it keeps the record for the guard, objects to candidates, and
// is not a candidate itself.
type leftovers struct {
	// isUnknown reports that this node was the master, and that no saved state says what runs.
	isUnknown bool
	// isInterrupted reports that the agent has restarted during a role change of the master, and has lost the results of earlier stops.
	isInterrupted bool
	// isFirstStart reports that the node has no trace of a mastership. What runs was started without cssc, and is not killed.
	isFirstStart bool
	// units may still run, because a demote has not stopped them; running are those that systemd could not stop either. Both are sorted.
	units, running []string
	// hasFailed reports that a stop has failed, and that this node has neither stopped nor served all since. stuckAt follows from it.
	hasFailed bool
	stuckAt   levels.Instant
	// isMounted reports that systemd stops a mount, socket or path of the mastership only after the agent, in a shutdown.
	isMounted bool
	// lostTerm is the newest mastership whose demote has outlasted its lease.
	lostTerm levels.Term
	// stopAt is the time of the next attempt. isStopping reports that the result of one is outstanding, isStopWanted that it still counts.
	stopAt                   levels.Instant
	isStopping, isStopWanted bool
	// release is the successor in a request for a release that waits for the attempt; nil if none waits.
	release *levels.NodeID
}

// add records more units. The next attempt covers all of them.
func (l *leftovers) add(units []string) {
	l.units = lists.Union(l.units, units)
	l.stopAt = 0
	l.isStopWanted = false
}

// Traces is what a new agent finds of earlier ones.
type Traces struct {
	// HasVote reports that the state file exists, MayHaveLed that it does not rule out a mastership.
	HasVote, MayHaveLed bool
	// HadLease reports that the last agent of this boot has left a lease.
	HadLease bool
}

// Restore determines whether a new agent must ask systemd what runs.
func (m *Machine) Restore(f *Facts, found Traces) {
	left := &m.leftovers
	wasMaster := f.IsRestored && f.View.Role == levels.RoleMaster
	left.isUnknown = !wasMaster && !f.IsAlone && (found.HadLease || !f.IsRestored && (!found.HasVote || found.MayHaveLed))
	left.isInterrupted = wasMaster && !f.View.MasterReady
	// A promote has left such a unit out, because the demote before it has failed to stop it.
	left.hasFailed = wasMaster && slices.ContainsFunc(f.View.EndedMembers, func(v levels.MemberView) bool { return v.IsStuck && v.Unstarted })
	left.isFirstStart = left.isUnknown && !found.HasVote && !found.HadLease
}

// HasLeftovers reports whether units of an ended mastership may still run.
func (m *Machine) HasLeftovers() bool { return m.leftovers.isUnknown || len(m.leftovers.units) > 0 }

// StillRunning returns the leftovers that systemd could not stop.
func (m *Machine) StillRunning() []string { return m.leftovers.running }

// followStuck reports whether a failed stop has kept clients waiting for StuckTime. A shutdown of the system has its own time limit.
func (m *Machine) followStuck(f *Facts) bool {
	left := &m.leftovers
	view := f.View
	isMaster := view.Role == levels.RoleMaster
	if isMaster && view.MasterReady && !view.Recovery.Standing.Handicap.AffectsClients() || !isMaster && !m.HasLeftovers() {
		left.hasFailed = false
	}
	isRetried := isMaster && view.Run != nil && view.Run.RetriesStop
	if !left.hasFailed && !isRetried || f.IsLeftToSystemd {
		left.stuckAt = 0
	} else if left.stuckAt == 0 {
		left.stuckAt = f.Now.Add(StuckTime)
	}

	return left.stuckAt != 0 && f.Now >= left.stuckAt
}

// StuckAt returns the time from which Stand reports a failed stop, or 0.
func (m *Machine) StuckAt() levels.Instant { return m.leftovers.stuckAt }

// HasMounts reports whether a mount of the mastership is left to a shutdown.
func (m *Machine) HasMounts() bool { return m.leftovers.isMounted }

// TakeBackMounts makes leftovers of the mounts that were left to a shutdown, because that was canceled.
func (m *Machine) TakeBackMounts(masterUnits []string) {
	if m.leftovers.isMounted {
		m.leftovers.isMounted = false
		m.leftovers.add(masterUnits)
	}
}

// NoteAction records the units that a demote of the master has not stopped. They stay on record until the node serves as master
// again, because a promote that fails early is undone only up to its level. role is that of the levels after the batch.
func (m *Machine) NoteAction(action machine.Action, role levels.Role) {
	left := &m.leftovers
	switch action := action.(type) {
	case machine.ReportSequenceStarted:
		if role == levels.RoleMaster && action.Sequence != levels.Demote {
			left.running = nil
			left.release = nil
			left.isFirstStart = false
			left.isStopWanted = false
			left.isInterrupted = left.isInterrupted || left.isUnknown
			left.isUnknown = false
		}
	case machine.ReportMasterReady:
		left.units = nil
		left.isInterrupted = false
		left.isMounted = false
	case machine.ReportSequenceFinished:
		if action.Record.Sequence == levels.Demote && action.Record.From == levels.RoleMaster {
			left.add(action.Record.Unstopped())
			left.hasFailed = left.hasFailed || len(action.Record.Unstopped()) > 0
			if left.isInterrupted && role != levels.RoleMaster {
				left.isInterrupted = false
				left.isUnknown = true
			}
		}
	default:
	}
}

// Manner is how an attempt stops the leftovers.
type Manner uint8

// The manners.
const (
	// Kill is for the units of a mastership.
	Kill Manner = iota
	// Gently leaves the units the time that systemd gives them.
	Gently
	// Watch only waits, because the units are being killed already.
	Watch
)

// Stop is an attempt to stop the leftovers.
type Stop struct {
	Units  []string
	Manner Manner
	// IsSearch reports that the units are all of the master's, because it is not known which of them run.
	IsSearch bool
}

// StopAt returns the time for BeginStop. isSet is false while there is nothing to stop, an attempt runs, or the master may still stop its
// units gracefully.
func (m *Machine) StopAt(f *Facts) (at levels.Instant, isSet bool) {
	if m.hasNewOverdueDemote(f) {
		return 0, true
	}

	return m.leftovers.stopAt, m.HasLeftovers() && !m.leftovers.isStopping && f.KnowsMembers &&
		(f.View.Role != levels.RoleMaster || m.isDemoteOverdue(f))
}

// isDemoteOverdue reports whether the master still demotes after the end of its lease, so that another node may be master.
func (m *Machine) isDemoteOverdue(f *Facts) bool {
	run := f.View.Run

	return f.View.Role == levels.RoleMaster && run != nil && run.Sequence == levels.Demote && m.decision.Lost && !f.HasLease &&
		!f.IsLeftToSystemd
}

func (m *Machine) hasNewOverdueDemote(f *Facts) bool {
	return m.isDemoteOverdue(f) && f.View.Run.Term != m.leftovers.lostTerm && f.KnowsMembers
}

// BeginStop returns the attempt that is due, if there is one. masterUnits are those that only a master runs.
func (m *Machine) BeginStop(f *Facts, masterUnits []string) (stop Stop, isDue bool) {
	left := &m.leftovers
	if m.hasNewOverdueDemote(f) {
		left.lostTerm = f.View.Run.Term
		left.add(masterUnits)
	}
	if at, isSet := m.StopAt(f); !isSet || f.Now < at {
		return Stop{}, false
	}
	left.isStopping = true
	left.isStopWanted = true
	if stop = (Stop{Units: left.units, IsSearch: left.isUnknown}); stop.IsSearch {
		stop.Units = lists.Union(left.units, masterUnits)
	}
	if m.isDemoteOverdue(f) {
		stop.Manner = Watch
	} else if left.isFirstStart || f.IsLeftToSystemd {
		stop.Manner = Gently
	}

	return stop, true
}

// IsStopWanted reports whether the result of the attempt in progress still counts.
func (m *Machine) IsStopWanted() bool { return m.leftovers.isStopWanted }

// EndStop records the result of an attempt. If a release has waited for it, to is its successor, and Release or RefuseRelease must follow.
func (m *Machine) EndStop(now levels.Instant, retry, running []string) (to levels.NodeID, isAwaited bool) {
	left := &m.leftovers
	left.isStopping = false
	if !left.isStopWanted {
		return "", false
	}
	left.isStopWanted = false
	left.stopAt = now.Add(StopInterval)
	left.hasFailed = left.hasFailed || len(running) > 0
	left.isUnknown = false
	left.units = retry
	left.running = running
	if left.release == nil {
		return "", false
	}
	to = *left.release
	left.release = nil

	return to, true
}

// Unstopped returns the units that need another attempt after a stop, and those that are not known to have stopped.
func Unstopped(units []string, members []levels.Member, err error) (retry, running []string) {
	running = slices.Clone(units)
	for _, member := range members {
		running = slices.DeleteFunc(running, func(unit string) bool { return unit == member.Unit })
		if member.Outcome == levels.OutcomeFailed { // also what a member has started
			running = append(running, member.Unit)
		}
	}
	slices.Sort(running)
	if err == nil {
		return running, running
	}
	if len(running) == 0 { // a socket, for example, has stopped, and its service has not
		running = units
	}

	return lists.Union(units, running), running
}
