package levels

import (
	"cmp"
	"slices"
	"time"
)

// The recovery acts on the faults of this node until they are gone. It does not guess from the form of a fault what would help: it tries
// once, looks, and remembers (recovery_failures.go). The table below says what may be done about a fault. A move then needs a node that
// would serve better (recovery_move.go), and goes before a restart in place (recovery_restart.go).

const (
	// never is the time of a step that is not taken.
	never = Instant(1<<63 - 1)
	// forcedTime is how long the role stays where an operator has forced it, although clients are not served there.
	forcedTime = 30 * time.Second
	// roundTime is the time in which each other node gets a try while no client is served.
	roundTime = 40 * time.Second
	// maxMoveWait bounds how long a restart waits for a move that is not due yet.
	maxMoveWait = time.Second
)

// situation is a row of the table in docs/services.md, which has the same names.
type situation struct {
	name    string
	applies func(*Machine, *localFault) bool
	// moveAt and restartAt return the earliest time of that step.
	moveAt, restartAt func(*Machine, *localFault) Instant
}

// The situations that others ask for.
const (
	situationShared = "shared"
	situationDamped = "damped"
)

func situations() []situation {
	return []situation{
		{"report only", (*Machine).isReportOnly, notAtAll, notAtAll},
		{"stopped", (*Machine).isStoppedHereAlone, notAtAll, (*Machine).restartTime},
		{situationShared, (*Machine).isSharedWhileServing, notAtAll, (*Machine).sharedRestartTime},
		{"interrupted", (*Machine).mayFollowFromStop, notAtAll, (*Machine).restartTime},
		{"restart only", (*Machine).isRestartOnly, notAtAll, (*Machine).restartTime},
		{"forced", (*Machine).isAccepted, (*Machine).forcedMoveTime, (*Machine).restartTime},
		{"down everywhere", (*Machine).isShared, (*Machine).nextTurn, (*Machine).restartTime},
		{situationDamped, (*Machine).isDampedFor, atOnce, (*Machine).restartTime}, // planned, but only shown
		{"own fault", func(*Machine, *localFault) bool { return true }, atOnce, (*Machine).restartTime},
	}
}

// situationOf returns the first row that applies.
func (m *Machine) situationOf(fault *localFault) situation {
	table := situations()

	return table[slices.IndexFunc(table, func(row situation) bool { return row.applies(m, fault) })]
}

func notAtAll(*Machine, *localFault) Instant { return never }
func atOnce(*Machine, *localFault) Instant   { return 0 }

// isReportOnly reports whether a setting forbids every step, or no other node could show that a doubtful check is right.
func (m *Machine) isReportOnly(fault *localFault) bool {
	return m.settingFor(fault) == FailureReport || fault.Kind == FaultStopped && m.restartOf(fault.unit).StartAt == never ||
		fault.check.isWeak() && m.runsHereAlone(fault)
}

func (m *Machine) isStoppedHereAlone(fault *localFault) bool {
	return fault.Kind == FaultStopped && m.runsHereAlone(fault)
}

func (m *Machine) isRestartOnly(fault *localFault) bool { return m.settingFor(fault) == FailureRestart }

// settingFor returns on_member_failure, which concerns neither the checks of the node nor a start that has failed.
func (m *Machine) settingFor(fault *localFault) FailureAction {
	if fault.isBlocking || fault.Kind == FaultPromote || fault.Kind == FaultCheck && fault.unit == "" || m.isUnstarted(fault.unit) {
		return FailureSwitchover
	}

	return m.memberFailureAction()
}

// memberFailureAction returns on_member_failure. A node without a role follows that of the vice.
func (m *Machine) memberFailureAction() FailureAction {
	if m.state.Role == RoleMaster {
		return m.state.Config.OnMemberFailure[RoleMaster]
	}

	return m.state.Config.OnMemberFailure[RoleVice]
}

// isShared reports whether the fault has followed the role, or all nodes that could take over have it now.
func (m *Machine) isShared(fault *localFault) bool {
	has := func(peer PeerState) bool { return peer.has(fault.Fault) }
	lacks := func(peer PeerState) bool { return peer.CanTakeOver && !has(peer) }

	return m.followsFrom(fault) != "" || slices.ContainsFunc(m.peers(), has) && !slices.ContainsFunc(m.peers(), lacks)
}

// followsFrom returns a node that has given up the role for the same fault, or "". One try says nothing about further nodes if the fault
// is a fact of this one, such as a unit that does not start.
func (m *Machine) followsFrom(fault *localFault) NodeID {
	for _, peer := range m.peers() {
		if m.isMaster() && peer.hasFailedWith(fault) && !m.isAnew(fault) && !m.isDown(fault) {
			return peer.Node
		}
	}

	return ""
}

func (m *Machine) isSharedWhileServing(fault *localFault) bool {
	return m.isShared(fault) && (fault.isAtWork() || m.nextTurn(fault) == never)
}

// nextTurn returns when a node that has failed before gets another try. It may have been repaired, but only a try shows that. While
// clients are served, the try waits until that failure is forgotten.
func (m *Machine) nextTurn(fault *localFault) Instant {
	if fault.awaitsOperator || !fault.handicap.AffectsClients() || !fault.handicap.IsUnreachable() && m.servesClients() {
		return never
	}

	return max(m.state.Recovery.MasterSince, m.faultSince(fault)).Add(roundTime / time.Duration(len(m.peers())))
}

// isAccepted reports whether an operator has made this node master although it had the fault.
func (m *Machine) isAccepted(fault *localFault) bool {
	recovery := m.state.Recovery

	return m.faultSince(fault) <= cmp.Or(recovery.ElectedAt, recovery.MasterSince) &&
		slices.ContainsFunc(recovery.Peers, func(peer PeerState) bool { return peer.Standing.Yielded && peer.Node == recovery.FormerMaster })
}

// forcedMoveTime lets the operator know better than a check, which may be wrong.
func (m *Machine) forcedMoveTime(fault *localFault) Instant {
	isCertain := fault.Kind == FaultUnit || fault.Kind == FaultMissing || fault.check.Kind == checkOfLink || fault.check.Kind == checkOfPort
	if !isCertain || !fault.handicap.AffectsClients() || m.state.Config.Compat.Has(CompatKeepForcedMaster) {
		return never
	}

	return m.state.Recovery.MasterSince.Add(forcedTime)
}

func (m *Machine) isDampedFor(fault *localFault) bool {
	return m.dampedUntil() != 0 && (!fault.handicap.AffectsClients() || m.restartMayHelp(fault))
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
	if m.state.Recovery == nil || !m.state.Qualified || m.state.IsPaused || m.lettingGo() != nil {
		return step
	}
	isIdle := m.isAtRest() && m.state.Release == nil && (m.state.Operation == nil || m.isStalled())
	faults := m.retreatFaults()
	if isIdle {
		faults = m.localFaults()
	}
	next := m.planMove(faults)
	if request := m.openRequest(); request != nil && isIdle && !next.letsGo {
		return recoveryStep{wake: request.At}
	}
	if next.to != "" && !next.isDamped && (next.cause != nil || isIdle && m.state.Run == nil) {
		if step.wake = m.dueTime(next); step.wake <= m.now {
			return recoveryStep{move: next}
		}
		isIdle = isIdle && (next.cause == nil || next.retryAt > next.at || next.at > m.now.Add(maxMoveWait))
	}
	if !isIdle {
		return step
	}
	for _, fault := range m.withIdleMembers(faults) {
		if at := m.situationOf(&fault).restartAt(m, &fault); at <= m.now {
			step.restarts = append(step.restarts, fault)
		} else if at != never {
			step.wake = step.wake.Earlier(at)
		}
	}

	return step
}

// handleFailedMembers performs the next step of the recovery, and reports whether there was one.
func (m *Machine) handleFailedMembers() bool {
	m.trackFaults()
	step := m.planRecovery()
	if step.move.letsGo {
		m.noteLettingGo()
	}
	switch {
	case step.move.to != "" && m.state.Run != nil:
		m.abandonRun(cmp.Or(m.state.Run.Reason, step.move.cause.String()))
	case step.move.to != "" && m.state.State == StateInitializing:
		m.abandonRun(step.move.cause.Text)
	case step.move.letsGo:
		m.noteGivingUp()
		m.state.MustReleaseRole = true
	case step.move.to != "":
		m.requestMove(step.move)
	case len(step.restarts) > 0:
		m.beginRestart(step.restarts)
	default:
		return false
	}

	return true
}

func (m *Machine) recoveryView() RecoveryView {
	faults := m.localFaults()
	view := RecoveryView{Standing: m.standing(faults), LetsGo: m.lettingGo() != nil}
	for i := 0; m.state.Recovery != nil && i < len(faults); i++ {
		fault := &faults[i]
		if node := m.followsFrom(fault); node != "" && fault.handicap.AffectsClients() && m.situationOf(fault).name == situationShared {
			view.SharedFault, view.SharedWith = fault.Fault, node
		}
	}
	if until := m.dampedUntil(); until != 0 && m.state.Recovery != nil {
		if next := m.planMove(faults); next.isDamped {
			view.DampedUntil, view.DampedTarget = until, next.to
		}
	}

	return view
}
