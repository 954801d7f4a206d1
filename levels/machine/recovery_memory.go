package machine

import (
	"hash/fnv"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// steadyTime is how long something must work for its next failure to count as a new one.
	steadyTime = 30 * time.Second
	// gaveUpTime is how long a node says that it has just given up the master role.
	gaveUpTime = time.Minute
	// minMemory outlasts the longest back-off, whatever flap_window is.
	minMemory = 90 * time.Second
)

// failureKind says what a failure is about.
type failureKind string

const (
	hasFault       failureKind = "fault"   // the node has the fault, or had it less than steadyTime ago
	lacksComponent failureKind = "absent"  // a required component has not registered
	gaveUpWith     failureKind = "gave up" // the node had the fault when it gave up the master role
	movedForFault  failureKind = "move"    // it has handed over for some fault
	letGoFor       failureKind = "let go"  // it has left the role to a node that it does not hear
	askedInVain    failureKind = "request" // a move was refused by the named node, or has failed; At is ahead while the answer is open
	wasStopped     failureKind = "stop"    // the service was kept stopped or was missing until just now, so it is no new member
	cameUp         failureKind = "up"      // the new service has run here, once RecentUntil has passed
	failedPromote  failureKind = "promote" // promote has failed, or the watchdog has reset the node
)

// failure is an entry in the record of what has failed lately. The back-off, the damping and the node's Standing follow from that record.
type failure struct {
	Kind  failureKind  `json:"kind"`
	Fault levels.Fault `json:"fault,omitzero"`
	Step  levels.Fault `json:"step,omitzero"`
	Unit  string       `json:"unit,omitempty"`
	Role  levels.Role  `json:"role,omitempty"`
	Term  levels.Term  `json:"term,omitempty"`
	// Count is how often it has happened, last at At. It is 0 once the node has had the role again.
	Count int            `json:"count,omitempty"`
	At    levels.Instant `json:"at,omitempty"`
	// RecentUntil is 0 once it has passed. The entry is forgotten at Until, which is 0 while a fault lasts.
	RecentUntil levels.Instant `json:"recent_until,omitempty"`
	Until       levels.Instant `json:"until,omitempty"`
	// Lacked is its part of Standing.Lacked. IsBarring means that the node takes no role.
	Lacked    levels.Handicap `json:"lacked,omitempty"`
	IsBarring bool            `json:"barring,omitempty"`
}

func isSameFault(f levels.Fault, other levels.Fault) bool {
	return f.Kind == other.Kind && f.Name == other.Name
}

// faultBits returns the bits of the fault in Standing.Failed. All versions must agree on them.
func faultBits(f levels.Fault) uint32 {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(string(f.Kind) + " " + f.Name)) // it cannot fail
	sum := hash.Sum32()

	return 1<<(sum%32) | 1<<(sum>>8%32) | 1<<(sum>>16%32)
}

func (m *Machine) recall(kind failureKind, fault levels.Fault) *failure {
	return lists.FindPointer(m.state.Failures, func(f *failure) bool { return f.Kind == kind && isSameFault(f.Fault, fault) })
}

// remember counts a failure that happens now.
func (m *Machine) remember(kind failureKind, fault levels.Fault) *failure {
	if m.recall(kind, fault) == nil {
		m.state.Failures = append(m.state.Failures, failure{Kind: kind, Fault: fault})
	}
	entry := m.recall(kind, fault)
	entry.Fault, entry.Count, entry.At, entry.Until = fault, entry.Count+1, m.now, m.now.Add(m.memory())

	return entry
}

func (m *Machine) memory() time.Duration { return max(m.state.Config.Recovery.MoveWindow, minMemory) }

func (m *Machine) forget(isVoid func(failure) bool) {
	if m.state.Failures = slices.DeleteFunc(m.state.Failures, isVoid); len(m.state.Failures) == 0 {
		m.state.Failures = nil // as after a round trip through JSON
	}
}

// expireRecovery forgets what is too old to count.
func (m *Machine) expireRecovery() {
	m.expireBackoff()
	for i := range m.state.Failures {
		if f := &m.state.Failures[i]; m.now >= f.RecentUntil && !f.IsBarring {
			f.RecentUntil = 0
		}
	}
	m.forget(func(f failure) bool { return f.Until != 0 && m.now >= f.Until && !f.IsBarring })
	m.followRestarts()
	m.followNewServices()
	m.dropCarriedStops()
	m.followInterruption()
}

// recoveryWake returns the next deadline of the recovery, or 0.
func (m *Machine) recoveryWake() levels.Instant {
	_, _, at := m.planRecovery()
	for _, f := range m.state.Failures {
		if !f.IsBarring {
			at = at.Earlier(f.RecentUntil).Earlier(f.Until)
		} else if !m.isUndoingPromote() {
			at = at.Earlier(m.backoffEnd(&f))
		}
	}

	return at.Earlier(m.state.Recovery.Interruption.Until)
}

// trackFaults records when each fault began and ended, and under which master.
func (m *Machine) trackFaults() {
	if master := m.state.Master; master != "" && master != m.state.Config.Node {
		m.state.Recovery.FormerMaster = master
	}
	faults := m.localFaults()
	for i, f := range m.state.Failures {
		if f.Kind == hasFault && f.Until == 0 && !slices.ContainsFunc(faults, func(now localFault) bool { return isSameFault(now.Fault, f.Fault) }) {
			m.state.Failures[i].Until = m.now.Add(steadyTime)
		}
		isSettledVice := m.state.Role == levels.RoleVice && m.isAtRest()
		if f.Kind == gaveUpWith && isSettledVice && m.wantedBy(levels.RoleVice, f.Unit) { // the vice runs the unit, so its present state counts
			m.state.Failures[i].Lacked, m.state.Failures[i].RecentUntil = 0, 0
		}
	}
	for _, fault := range faults {
		if entry := m.recall(hasFault, fault.Fault); entry == nil || entry.Until != 0 {
			m.remember(hasFault, levels.Fault{Kind: fault.Kind, Name: fault.Name}).Until = 0
		}
	}
}

// isAnew reports whether the fault is a new incident, so that the failures of earlier masters must not delay a failover. That is so if the
// service had worked here for steadyTime. It is also so the first time that a service which did run here no longer starts.
func (m *Machine) isAnew(fault *localFault) bool {
	restart := m.restartOf(fault.unit)
	hasStoppedStarting := fault.since > m.state.Recovery.MasterSince && restart.HasFailed && !restart.IsUnstarted
	isFirstFailedStart := hasStoppedStarting && m.recall(gaveUpWith, fault.Fault) == nil

	return m.state.Run == nil && (m.wasSteady(fault) || isFirstFailedStart)
}

func (m *Machine) wasSteady(fault *localFault) bool {
	return fault.since >= m.state.Recovery.MasterSince.Add(steadyTime) && !fault.isRelapse && !fault.check.SinceStart
}

// noteGivingUp remembers the faults with which this node gives up the role. The faults of the master's services vanish when those stop.
// Without this record, the node would look healthy at once and get the role back.
func (m *Machine) noteGivingUp() {
	isOnlyShown := func(fault localFault) bool { return m.isUnconfirmable(&fault) || m.isReportOnly(&fault) }
	for _, fault := range slices.DeleteFunc(m.localFaults(), isOnlyShown) {
		entry := m.remember(gaveUpWith, fault.Fault)
		if entry.Unit, entry.Term, entry.Lacked = fault.unit, m.state.Term, 0; !fault.isOfMaster() || fault.Kind == levels.FaultMissing {
			continue
		}
		if m.noteLasted(&fault); fault.isSilent() && fault.check.SinceStart && m.runsHereAlone(&fault) {
			m.markFailedStart(fault.target, fault.unit)
		}
		if entry.RecentUntil = m.now.Add(gaveUpTime); m.needsMove(&fault) {
			entry.Lacked = fault.handicap
		}
	}
}

// noteRun begins or ends a mastership. A promote that has failed has called noteGivingUp already.
func (m *Machine) noteRun(run *RunState) {
	m.carryStops(run)
	switch {
	case run.To == levels.RoleMaster:
		m.state.Recovery.ElectedAt, m.state.Recovery.MasterSince = m.now, m.now
		m.countFailedNewMembers()
		faults := m.faults()
		m.forget(func(f failure) bool { // nothing has shown that these last
			mayHavePassed := f.Lacked == 0 && !slices.ContainsFunc(faults, func(now levels.Fault) bool { return isSameFault(now, f.Fault) })

			return f.Kind == gaveUpWith && f.Count > 0 && mayHavePassed
		})
		for i := range m.state.Failures {
			if f := &m.state.Failures[i]; f.Kind == gaveUpWith {
				f.Count, f.RecentUntil, f.Lacked = 0, 0, 0
			}
		}
	case run.From == levels.RoleMaster && run.Sequence == levels.Demote && !m.state.MustReleaseRole:
		m.noteGivingUp()
	}
}

func (m *Machine) noteMasterReady() {
	m.trackFaults()
	m.state.Recovery.MasterSince, m.state.Recovery.Yielded = m.now, false
}

// dampedUntil is 0 unless this node has reached its limit of moves.
func (m *Machine) dampedUntil() levels.Instant {
	moves := slices.DeleteFunc(slices.Clone(m.state.Failures), func(f failure) bool { return f.Kind != movedForFault })
	if config := &m.state.Config.Recovery; config.MoveLimit > 0 && len(moves) >= config.MoveLimit {
		return moves[len(moves)-config.MoveLimit].At.Add(config.MoveWindow)
	}

	return 0
}

// gaveUp returns the first fault for which this node has just given up the master role, or nil.
func (m *Machine) gaveUp() *failure {
	return lists.FindPointer(m.state.Failures, func(f *failure) bool { return f.Kind == gaveUpWith && f.RecentUntil != 0 && !m.isMaster() })
}

func (m *Machine) standing(faults []localFault) levels.Standing {
	standing := levels.Standing{GaveUp: m.gaveUp() != nil, Unsteady: m.dampedUntil() != 0, Answered: m.answeredPorts(), Handicap: handicapOf(faults)}
	standing.Yielded = m.state.Recovery.Yielded
	standing.Doubts, standing.Doubted = m.doubts(faults)
	standing.Unproven = slices.ContainsFunc(m.state.Checks, m.isUnproven)
	for _, f := range m.state.Failures {
		standing.Unsteady = standing.Unsteady || f.Kind == failedPromote && f.Role == levels.RoleMaster
		if standing.Lacked = standing.Lacked.Plus(f.Lacked); f.Kind == gaveUpWith && f.Count > 0 {
			standing.Failed |= faultBits(f.Fault)
		}
	}

	return standing
}

// forgetRecovery ends all delays, because an operator says that their cause is gone. It reports whether there were any.
// isRepaired also clears the failed starts.
func (m *Machine) forgetRecovery(isRepaired bool) bool {
	before, recovery := len(m.state.Failures), &m.state.Recovery
	m.forget(func(f failure) bool { return f.Kind != hasFault && f.Kind != lacksComponent })
	wasMarked := recovery.Yielded || len(recovery.FailedStarts) > 0
	if recovery.Yielded = false; isRepaired {
		recovery.FailedStarts = nil
	}

	return wasMarked || len(m.state.Failures) < before
}

// retryOrForget is retry. A retry of promote also ends the delays of the recovery.
func (m *Machine) retryOrForget(sequence levels.Sequence) error {
	if run := m.state.Run; m.isStalled() && run.Phase == levels.PhaseWaiting && run.Sequence == sequence {
		return m.sync(SyncRequested{})
	}
	isBusy := m.state.Run != nil && m.state.Run.Sequence != levels.Init // init may wait for a master, which the marks keep this node from becoming
	if sequence != levels.Promote || isBusy || !m.forgetRecovery(true) {
		return m.retry(sequence)
	}
	m.repeatPromote()

	return nil
}
