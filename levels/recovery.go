package levels

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// The recovery acts on the faults of this node until they are gone; docs/services.md has its table. It takes a step only if
// clients gain by it. A master moves the role to a node with a lower Handicap (recovery_move.go). Otherwise a node restarts its units in
// place (recovery_restart.go). recovery_start.go and recovery_stop.go decide about a start that fails and a stop that lasts.

// FailureAction says what a node does about a unit or component that fails after its start. The zero value only reports it.
type FailureAction uint8

// The actions.
const (
	FailureReport     FailureAction = iota
	FailureRestart                  // restart the unit in place
	FailureSwitchover               // hand the master role over to a fitter node, or else restart the unit
)

// The requesters of a switchover that RequestSwitchover has caused.
const (
	ByFailedMember = "failed member" // for any fault
	ByFailback     = "failback"
)

// RecoveryConfig holds the settings of the recovery.
type RecoveryConfig struct {
	// MoveLimit is how often this node may hand over for a fault within MoveWindow; 0 = no limit.
	MoveLimit  int           `json:",omitempty"`
	MoveWindow time.Duration `json:",omitempty"`
	// Failback is how long a preferred node must be fit before it gets the master role back; 0 = never.
	Failback time.Duration `json:",omitempty"`
	// Checks is indexed by the name of the check.
	Checks map[string]CheckTiming `json:",omitempty"`
	// Sequences are those whose OnFailure is only the default, which the recovery may override. HasStopTimeout means that the Timeout of
	// demote is not the default.
	Sequences      []Sequence `json:",omitempty"`
	HasStopTimeout bool       `json:",omitempty"`
	// Listed are the units of the [[service]] entries.
	Listed map[Target][]string `json:",omitempty"`
	// Stopped are the services that no node may run. They are not in Listed.
	Stopped []string `json:",omitempty"`
}

// CheckTiming says how much later than this node another one may notice the same change.
type CheckTiming struct {
	// FallLag lasts from the verdict "failing" here to the first failed attempt there. RiseLag lies between the verdicts "passing".
	FallLag, RiseLag time.Duration
	// HasStartPeriod means that the configuration says how long the unit needs to start.
	HasStartPeriod bool `json:",omitempty"`
}

// Standing is what a master must know about another node, beside its faults, before it moves the role there.
type Standing struct {
	// Doubts counts the checks and units that are no faults but are not known to work.
	Doubts uint8 `json:"doubts,omitempty"`
	// GaveUp means that a service of the master has failed on the node a short time ago.
	GaveUp bool `json:"gave_up,omitempty"`
	// Yielded means that an operator has moved the master role away from the node.
	Yielded bool `json:"yielded,omitempty"`
	// Unsteady means that the node has reached its limit of moves, or that promote has failed on it within the same window.
	Unsteady bool `json:"unsteady,omitempty"`
	// Handicap ranks the faults, and Doubted the doubts. Lacked ranks what the node could not bring to work when it was last master.
	// Versions up to 0.3 publish none of them.
	Handicap Handicap `json:"handicap,omitempty"`
	Doubted  Handicap `json:"doubted,omitempty"`
	Lacked   Handicap `json:"lacked,omitempty"`
}

// IsWorseThan reports whether the node has become less fit than it was.
func (s Standing) IsWorseThan(before Standing) bool {
	return s.Handicap.plus(s.Doubted).plus(s.Lacked) > before.Handicap.plus(before.Doubted).plus(before.Lacked) || s.GaveUp && !before.GaveUp
}

// RecoveryView describes the recovery of this node.
type RecoveryView struct {
	Standing Standing
	// DampedUntil is set while only the limit of moves keeps the role from DampedTarget.
	DampedUntil  Instant
	DampedTarget NodeID
}

// RecoveryState is the state of the recovery. The failed promotes and the last role given up are in Snapshot.
type RecoveryState struct {
	// Peers is the last PeersObserved, if HasPeers is set.
	Peers    []PeerState `json:"peers,omitempty"`
	HasPeers bool        `json:"has_peers,omitempty"`
	// FaultSince is when each fault began, and MasterSince when this node became a ready master.
	FaultSince  map[string]Instant `json:"fault_since,omitempty"`
	MasterSince Instant            `json:"master_since,omitempty"`
	// AbsentSince is since when each required component has not been registered, see isAbsent.
	AbsentSince map[string]Instant `json:"absent_since,omitempty"`
	// ElectedAt is when its promote began.
	ElectedAt Instant `json:"elected_at,omitempty"`
	// FormerMaster is the last master other than this node.
	FormerMaster NodeID `json:"former_master,omitempty"`
	// Moves are the times of the moves for a fault within the window, the oldest first.
	Moves    []Instant     `json:"moves,omitempty"`
	Request  MoveRequest   `json:"request,omitzero"`
	Restarts []UnitRestart `json:"restarts,omitempty"`
	// HungUnits are the units that the demote of the current move kills.
	HungUnits []string `json:"hung_units,omitempty"`
	Yielded   bool     `json:"yielded,omitempty"`
	// UnsteadyUntil ends the window after a failed promote to master.
	UnsteadyUntil Instant `json:"unsteady_until,omitempty"`
	// IsUrgent means that clients wait for the current move.
	IsUrgent bool `json:"urgent,omitempty"`
	// Lacked is Standing.Lacked until LackedUntil.
	Lacked      Handicap `json:"lacked,omitempty"`
	LackedUntil Instant  `json:"lacked_until,omitempty"`
	// WorksSince is since when all services of this master work, or 0. HasWorked means that they did for steadyTime in this term.
	WorksSince Instant `json:"works_since,omitempty"`
	HasWorked  bool    `json:"has_worked,omitempty"`

	Interruption Interruption `json:"interruption,omitzero"`
}

func (r *RecoveryState) clone() *RecoveryState {
	if r = clone(r); r != nil {
		r.Peers, r.FaultSince, r.Moves = slices.Clone(r.Peers), maps.Clone(r.FaultSince), slices.Clone(r.Moves)
		r.Restarts, r.HungUnits = slices.Clone(r.Restarts), slices.Clone(r.HungUnits)
		r.Interruption.Units, r.AbsentSince = slices.Clone(r.Interruption.Units), maps.Clone(r.AbsentSince)
	}

	return r
}

// retrySchedule is a delay that doubles with each attempt, up to a limit.
type retrySchedule struct{ first, limit time.Duration }

// after returns the delay after so many attempts.
func (s retrySchedule) after(attempts int) time.Duration {
	delay := s.first
	for i := 1; i < attempts && delay < s.limit; i++ {
		delay *= 2
	}

	return min(delay, s.limit)
}

// retryDelay separates the restarts of a unit, and the requests for a move.
func retryDelay(attempts int) time.Duration {
	return retrySchedule{time.Second, 10 * time.Second}.after(attempts)
}

// recoveryStep is what the recovery does next.
type recoveryStep struct {
	// move is due if its target is set. Otherwise the units of restarts are.
	move     plannedMove
	restarts []localFault
	// wake is when the result may change without an event; 0 = never.
	wake Instant
}

// planRecovery decides the next step. It does nothing during an operation, on a locked node, or in a pause.
func (m *Machine) planRecovery() (step recoveryStep) {
	recovery := m.state.Recovery
	isIdle := m.isAtRest() && m.state.Release == nil && (m.state.Operation == nil || m.isStalled())
	if recovery == nil || !m.state.Qualified || m.state.IsPaused {
		return step
	}
	if !isIdle {
		return m.planRetreat()
	}
	if m.now < recovery.Request.AnswerBy {
		return recoveryStep{wake: recovery.Request.AnswerBy}
	}
	faults := m.localFaults()
	if next := m.planMove(faults); next.to != "" && !next.isDamped && (next.cause != nil || m.state.Run == nil) {
		switch at := max(next.at, recovery.Request.Next); {
		case at <= m.now:
			return recoveryStep{move: next}
		case at == next.at && at <= m.now.Add(maxMoveWait) && next.cause != nil:
			return recoveryStep{wake: at}
		default:
			step.wake = at
		}
	}

	return m.planRestarts(faults, step.wake)
}

func (m *Machine) planRestarts(faults []localFault, wake Instant) recoveryStep {
	step := recoveryStep{wake: wake}
	for _, fault := range m.withUnstarted(faults) {
		switch at, canRestart := m.restartTime(&fault); {
		case !canRestart:
		case at <= m.now:
			step.restarts = append(step.restarts, fault)
		default:
			step.wake = step.wake.Earlier(at)
		}
	}

	return step
}

// handleFailedMembers performs the next step of the recovery, and reports whether there was one.
func (m *Machine) handleFailedMembers() bool {
	m.trackFaults()
	switch step := m.planRecovery(); {
	case step.move.to != "" && m.state.Run != nil:
		m.abandonRun(cmp.Or(m.state.Run.Reason, step.move.cause.String()))
	case step.move.to != "" && m.state.State == StateInitializing:
		m.abandonRun(step.move.cause.Text)
	case step.move.to != "":
		m.requestMove(step.move)
	case len(step.restarts) > 0:
		m.beginRestart(step.restarts)
	default:
		return false
	}

	return true
}

// failureAction returns what may be done about a fault. The setting does not concern checks of the node.
func (m *Machine) failureAction(fault *localFault) FailureAction {
	switch {
	case fault.isBlocking:
		return FailureSwitchover
	case fault.Kind == FaultStopped, fault.Kind == FaultMissing && !runsOnMaster(fault.target):
		return FailureReport
	case fault.isOfMaster() && (fault.check.isWeak() || fault.check.Failure == CheckBackendFailed) && !m.wantedBy(RoleVice, fault.unit):
		return FailureReport // no other node shows that it would do better
	case m.staysInPlace(fault) && (m.isUnstarted(fault.unit) || m.memberFailureAction() == FailureSwitchover):
		return FailureRestart
	case fault.Kind == FaultCheck && fault.unit == "", fault.Kind == FaultPromote, m.isUnstarted(fault.unit):
		return FailureSwitchover
	default:
		return m.memberFailureAction()
	}
}

// memberFailureAction returns on_member_failure. A node without a role follows that of the vice.
func (m *Machine) memberFailureAction() FailureAction {
	if m.state.Role == RoleMaster {
		return m.state.Config.OnMemberFailure[RoleMaster]
	}

	return m.state.Config.OnMemberFailure[RoleVice]
}

// trackFaults records when each fault began, and under which master.
func (m *Machine) trackFaults() {
	recovery := m.state.Recovery
	if recovery == nil {
		return
	}
	if master := m.state.Master; master != "" && master != m.state.Config.Node {
		recovery.FormerMaster = master
	}
	var since map[string]Instant
	faults := m.localFaults()
	recovery.HasWorked = recovery.HasWorked || recovery.WorksSince != 0 && m.now >= recovery.WorksSince.Add(steadyTime)
	isStarting := slices.ContainsFunc(m.state.Checks, func(c CheckView) bool { return c.State == CheckUnknown })
	isImpaired := slices.ContainsFunc(faults, func(fault localFault) bool { return fault.isOfMaster() })
	if m.state.Role != RoleMaster || m.state.Run != nil || isStarting || isImpaired {
		recovery.WorksSince = 0
	} else {
		recovery.WorksSince = cmp.Or(recovery.WorksSince, m.now)
	}
	for _, fault := range faults {
		if since == nil {
			since = map[string]Instant{}
		}
		since[fault.key()] = m.now.Earlier(recovery.FaultSince[fault.key()])
	}
	recovery.FaultSince = since
}

// expireRecovery forgets what is too old to count.
func (m *Machine) expireRecovery() {
	m.expireBackoff()
	if failure := m.state.MemberFailure; failure != nil && m.now >= failure.Next {
		m.state.MemberFailure = nil
	}
	recovery := m.state.Recovery
	if recovery == nil {
		return
	}
	recovery.Moves = slices.DeleteFunc(recovery.Moves, func(at Instant) bool { return m.now >= at.Add(m.state.Config.Recovery.MoveWindow) })
	m.forgetStops()
	m.expireInterruption()
	for i := range recovery.Restarts {
		restart := &recovery.Restarts[i]
		restart.IsStuck = restart.IsStuck && (m.state.Role == RoleMaster || m.hasEnded(restart.Unit)) // else the release waits for it
		restart.IsShaky = restart.IsShaky && m.now < restart.At.Add(shakyTime)
	}
	if m.now >= recovery.UnsteadyUntil {
		recovery.UnsteadyUntil = 0
	}
	if m.now >= recovery.LackedUntil {
		recovery.Lacked, recovery.LackedUntil = 0, 0
	}
}

// recoveryWake returns the next deadline of the recovery, or 0.
func (m *Machine) recoveryWake() Instant {
	at := m.backoffWake()
	if failure := m.state.MemberFailure; failure != nil {
		at = at.Earlier(failure.Next)
	}
	recovery := m.state.Recovery
	if recovery == nil {
		return at
	}
	at = at.Earlier(m.absenceWake())
	for _, restart := range recovery.Restarts {
		if restart.IsShaky {
			at = at.Earlier(restart.At.Add(shakyTime))
		}
	}
	if len(recovery.Moves) > 0 {
		at = at.Earlier(recovery.Moves[0].Add(m.state.Config.Recovery.MoveWindow))
	}

	return at.Earlier(recovery.UnsteadyUntil).Earlier(recovery.LackedUntil).Earlier(recovery.Interruption.Until).Earlier(m.planRecovery().wake)
}

// hasRecoveryHistory reports whether forgetRecovery would change what the node does.
func (m *Machine) hasRecoveryHistory() bool {
	recovery := m.state.Recovery

	return m.state.Backoff != nil || m.state.MemberFailure != nil ||
		recovery != nil && (len(recovery.Moves) > 0 || recovery.Yielded || recovery.UnsteadyUntil != 0 || recovery.Lacked != 0)
}

// forgetRecovery ends all delays, because an operator says that their cause is gone.
func (m *Machine) forgetRecovery() {
	m.state.Backoff, m.state.MemberFailure = nil, nil
	if recovery := m.state.Recovery; recovery != nil {
		recovery.Moves, recovery.Yielded, recovery.UnsteadyUntil, recovery.Request.Next = nil, false, 0, 0
		recovery.Lacked, recovery.LackedUntil = 0, 0
	}
}

// retryOrForget is retry. A retry of promote also ends the delays of the recovery.
func (m *Machine) retryOrForget(sequence Sequence) error {
	if run := m.state.Run; m.isStalled() && run.Phase == PhaseWaiting && run.Sequence == sequence {
		return m.sync(SyncRequested{})
	}
	if sequence != Promote || m.state.Run != nil || !m.hasRecoveryHistory() {
		return m.retry(sequence)
	}
	m.forgetRecovery()
	m.repeatPromote()

	return nil
}

func (m *Machine) recoveryView() (view RecoveryView) {
	faults := m.localFaults()
	isPrivate := func(fault localFault) bool { return !m.isPublished(&fault) }
	view.Standing = Standing{GaveUp: m.hasGivenUp(), Handicap: handicapOf(slices.DeleteFunc(slices.Clone(faults), isPrivate))}
	view.Standing.Doubts, view.Standing.Doubted = m.doubts(faults)
	recovery := m.state.Recovery
	if recovery == nil {
		return view
	}
	view.Standing.Yielded, view.Standing.Unsteady = recovery.Yielded, m.isDamped() || recovery.UnsteadyUntil != 0
	if view.Standing.Lacked = recovery.Lacked; !m.isDamped() {
		return view
	}
	if next := m.planMove(faults); next.isDamped {
		config := &m.state.Config.Recovery
		view.DampedUntil, view.DampedTarget = recovery.Moves[len(recovery.Moves)-config.MoveLimit].Add(config.MoveWindow), next.to
	}

	return view
}
