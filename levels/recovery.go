package levels

import (
	"cmp"
	"slices"
	"time"
)

// The recovery acts on the faults of this node until they are gone. If other nodes run the same unit or check, it believes their results.
// Otherwise it tries once, looks, and remembers (recovery_failures.go). The table below says what may be done about a fault. A move then
// needs a node that would serve better (recovery_move.go), and goes before a restart in place (recovery_restart.go).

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

// situation is a row of the table in cssc-recovery(7), which has the same names.
type situation struct {
	name    string
	applies func(*Machine, *localFault) bool
	// moveAt and restartAt return the earliest time of that step.
	moveAt, restartAt func(*Machine, *localFault) Instant
}

func situations() []situation {
	return []situation{
		{"report only", (*Machine).isReportOnly, notAtAll, notAtAll},
		{"shared", (*Machine).isSharedWhileServing, notAtAll, (*Machine).sharedRestartTime},
		{"interrupted", (*Machine).mayFollowFromStop, notAtAll, (*Machine).restartTime},
		{"restart only", (*Machine).isRestartOnly, notAtAll, (*Machine).restartTime},
		{"forced", (*Machine).isAccepted, (*Machine).forcedMoveTime, (*Machine).restartTime},
		{"down everywhere", (*Machine).isShared, (*Machine).nextTurn, (*Machine).restartTime},
		{"flap limit", (*Machine).isDampedFor, func(m *Machine, _ *localFault) Instant { return m.dampedUntil() }, (*Machine).restartTime},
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

// isReportOnly reports whether the fault is only shown. Either a setting says so, or the check is minor or has never passed, and runs on no
// other node. Such a check may have a typo, which must not interrupt a service that works.
func (m *Machine) isReportOnly(fault *localFault) bool {
	isIgnoredStop := fault.Kind == FaultStopped && m.isStopIgnored(fault.unit)
	isUnconfirmable := fault.check.isWeak() && m.runsHereAlone(fault)

	return m.settingFor(fault) == FailureReport || isIgnoredStop || isUnconfirmable
}

func (m *Machine) isRestartOnly(fault *localFault) bool { return m.settingFor(fault) == FailureRestart }

// settingFor returns on_member_failure, which concerns neither the checks of the node nor a start that has failed.
func (m *Machine) settingFor(fault *localFault) FailureAction {
	isOfNode := fault.Kind != FaultComponent && fault.unit == ""
	if fault.isBlocking || isOfNode || m.isUnstarted(fault.unit) {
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

// isShared reports whether a failover would not help: the last master had the same fault, or every possible successor has it now. If the
// process still answers here, a successor on which its unit has failed counts too, because a restart here might fail in the same way.
func (m *Machine) isShared(fault *localFault) bool {
	has := func(peer PeerState) bool {
		return peer.has(fault.Fault) || fault.isAtWork() && peer.has(Fault{Kind: FaultUnit, Name: fault.unit})
	}
	lacks := func(peer PeerState) bool { return peer.CanTakeOver && !has(peer) }

	return m.followsFrom(fault) != "" || slices.ContainsFunc(m.peers(), has) && !slices.ContainsFunc(m.peers(), lacks)
}

// followsFrom returns a node that has given up the role for the same fault, or "" if that says nothing about another move.
func (m *Machine) followsFrom(fault *localFault) NodeID {
	for _, peer := range m.peers() {
		if m.isMaster() && peer.hasFailedWith(fault) && m.heedsEarlierTry(fault) {
			return peer.Node
		}
	}

	return ""
}

// heedsEarlierTry reports whether the failure of an earlier master predicts that of the next one.
func (m *Machine) heedsEarlierTry(fault *localFault) bool {
	switch {
	case m.isDown(fault): // a fact of this node, such as a unit that does not start
		return false
	case m.isMeasuredElsewhere(fault): // the present results count, until flap_limit shows that they mislead
		return m.dampedUntil() != 0 && !m.isAnew(fault)
	default: // each hiccup of a shared backend would otherwise stop a process that still serves its other clients
		return fault.isAtWork() || !m.isAnew(fault)
	}
}

func (m *Machine) isSharedWhileServing(fault *localFault) bool {
	return m.isShared(fault) && (fault.isAtWork() || m.nextTurn(fault) == never)
}

// nextTurn returns when the cluster fails over again to a node that has failed before. That node may have been repaired, but only an
// attempt shows that. While clients are still served there is no such attempt, because each one would interrupt them.
func (m *Machine) nextTurn(fault *localFault) Instant {
	if fault.awaitsOperator || m.servesDespite(fault) {
		return never
	}

	return max(m.state.Recovery.MasterSince, fault.since).Add(roundTime / time.Duration(len(m.peers())))
}

// servesDespite reports whether all clients get something.
func (m *Machine) servesDespite(fault *localFault) bool {
	cutsOffClients := fault.handicap.IsUnreachable() && !m.mayBeEmptyNetwork(&fault.check)

	return !fault.handicap.AffectsClients() || !cutsOffClients && m.servesClients()
}

// isAccepted reports whether an operator has made this node master although it had the fault.
func (m *Machine) isAccepted(fault *localFault) bool {
	recovery := m.state.Recovery

	return fault.since <= cmp.Or(recovery.ElectedAt, recovery.MasterSince) &&
		slices.ContainsFunc(recovery.Peers, func(peer PeerState) bool { return peer.Standing.Yielded && peer.Node == recovery.FormerMaster })
}

// forcedMoveTime returns when the role leaves an unhealthy node that an operator has chosen. A check may be wrong, so only a certain fault
// that clients notice overrules the operator.
func (m *Machine) forcedMoveTime(fault *localFault) Instant {
	isOfInterface := fault.check.Kind == checkOfLink || fault.check.Kind == checkOfPort
	isCertain := fault.Kind == FaultUnit || fault.Kind == FaultMissing || fault.Kind == FaultStopped || isOfInterface
	if !isCertain || !fault.handicap.AffectsClients() || m.state.Config.Compat.Has(CompatKeepForcedMaster) {
		return never
	}

	return m.state.Recovery.MasterSince.Add(forcedTime)
}

func (m *Machine) isDampedFor(fault *localFault) bool {
	return m.dampedUntil() != 0 && (!fault.handicap.AffectsClients() || m.restartMayHelp(fault))
}

// planRecovery returns the move or the restarts that are due, or else the time at which that may change without an event. It does
// nothing during an operation, on a locked node, or in a pause.
func (m *Machine) planRecovery() (move *plannedMove, restarts []localFault, wake Instant) {
	isSuspended := !m.state.Qualified || m.state.IsPaused || m.lettingGo() != nil
	if m.state.Recovery == nil || isSuspended {
		return nil, nil, 0
	}
	hasNoActiveOperation := m.state.Operation == nil || m.isStalled()
	isIdle := m.isAtRest() && m.state.Release == nil && hasNoActiveOperation
	faults := m.retreatFaults()
	if isIdle {
		faults = m.localFaults()
	}
	next := m.planMove(faults)
	if request := m.openRequest(); request != nil && isIdle && !next.letsGo {
		return nil, nil, request.At
	}
	mayMove := next.cause != nil || isIdle && m.state.Run == nil
	if next.to != "" && mayMove {
		if wake = next.at; wake <= m.now {
			return &next, nil, 0
		}
	}
	if isImminent := next.cause != nil && next.at > next.retryAt && next.at <= m.now.Add(maxMoveWait); isImminent || !isIdle {
		return nil, nil, wake
	}
	restarts, later := m.dueRestarts(faults)

	return nil, restarts, wake.Earlier(later)
}

// dueRestarts also returns the time of the first one that is not due yet, or 0.
func (m *Machine) dueRestarts(faults []localFault) (restarts []localFault, wake Instant) {
	_, idle := m.memberFaults()
	for _, fault := range slices.Concat(faults, idle) {
		if at := m.situationOf(&fault).restartAt(m, &fault); at <= m.now {
			restarts = append(restarts, fault)
		} else if at != never {
			wake = wake.Earlier(at)
		}
	}

	return restarts, wake
}

// handleFailedMembers performs the next step of the recovery, and reports whether there was one.
func (m *Machine) handleFailedMembers() bool {
	m.trackFaults()
	switch move, restarts, _ := m.planRecovery(); {
	case len(restarts) > 0:
		m.beginRestart(restarts)
	case move == nil:
		return false
	case move.letsGo || m.state.Run != nil || m.state.State == StateInitializing:
		m.giveRoleBack(move)
	default:
		m.requestMove(move)
	}

	return true
}

func (m *Machine) recoveryView() RecoveryView {
	faults := m.localFaults()
	view := RecoveryView{Standing: m.standing(m.published(faults)), LetsGo: m.lettingGo() != nil}
	if m.state.Recovery == nil {
		return view
	}
	for _, fault := range faults {
		if !m.isMaster() || !fault.handicap.AffectsClients() || !m.isSharedWhileServing(&fault) {
			continue
		}
		if node := m.followsFrom(&fault); node != "" {
			view.SharedFault, view.SharedWith = fault.Fault, node
		}
		if fault.isAtWork() && fault.check.Failure != CheckBusy && m.isRestartable(&fault) {
			view.SparedUnit = fault.unit
		}
	}
	if next := m.planMove(faults); next.isDamped && !m.state.IsPaused {
		view.DampedUntil, view.DampedTarget = m.dampedUntil(), next.to
	}

	return view
}
