package machine

import (
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// The recovery acts on the faults of this node until they are gone. If other nodes run the same unit or check, it believes their results.
// Otherwise it tries once, looks, and remembers (recovery_memory.go). The table below says what may be done about a fault. A move then
// needs a node that would serve better (recovery_move.go), and goes before a restart in place (recovery_restart.go).

const (
	// never is the time of a step that is not taken.
	never = levels.Instant(1<<63 - 1)
	// forcedTime is how long the role stays where an operator has forced it, although clients are not served there.
	forcedTime = 30 * time.Second
	// roundTime is the time in which each other node gets a try while no client is served.
	roundTime = 40 * time.Second
	// maxMoveWait bounds how long a restart waits for a move that is not due yet.
	maxMoveWait = time.Second
)

// The rows of the table, and the states in which the recovery does not consult it.
const (
	ruleWeakCheck      levels.Rule = "weak check"
	ruleReportOnly     levels.Rule = "report only"
	ruleShared         levels.Rule = "shared"
	ruleKeptStop       levels.Rule = "kept stop"
	ruleInterrupted    levels.Rule = "interrupted"
	ruleRestartOnly    levels.Rule = "restart only"
	ruleForced         levels.Rule = "forced"
	ruleDownEverywhere levels.Rule = "down everywhere"
	ruleFlapLimit      levels.Rule = "flap limit"
	ruleOwnFault       levels.Rule = "own fault"

	rulePause     levels.Rule = "pause"
	ruleLocked    levels.Rule = "locked"
	ruleOperation levels.Rule = "operation"
	ruleMoveFirst levels.Rule = "move first"
)

// situation is a row of the table in cssc-recovery(7).
type situation struct {
	rule    levels.Rule
	applies func(*Machine, *localFault) bool
	// moveAt returns the earliest time of a move. restartAt adds the row's waits to those that hold for every restart.
	moveAt    func(*Machine, *localFault) levels.Instant
	restartAt func(*Machine, *localFault) levels.Instant
}

func situations() []situation {
	return []situation{
		{ruleWeakCheck, (*Machine).isUnconfirmable, notAtAll, notAtAll},
		{ruleReportOnly, (*Machine).isReportOnly, notAtAll, notAtAll},
		{ruleOptional, func(m *Machine, f *localFault) bool { return f.isOptional }, notAtAll, atOnce},
		{ruleNewService, func(m *Machine, f *localFault) bool { return m.isNew(f.unit) }, notAtAll, atOnce},
		{ruleShared, (*Machine).isSharedWhileServing, notAtAll, (*Machine).sharedRestartTime},
		{ruleKeptStop, (*Machine).wouldUndoStop, notAtAll, atOnce},
		{ruleInterrupted, (*Machine).mayFollowFromStop, notAtAll, atOnce},
		{ruleRestartOnly, (*Machine).isRestartOnly, notAtAll, atOnce},
		{ruleForced, (*Machine).isAccepted, (*Machine).forcedMoveTime, atOnce},
		{ruleDownEverywhere, (*Machine).isDownEverywhere, (*Machine).nextTurn, atOnce},
		{ruleFlapLimit, (*Machine).isDampedFor, func(m *Machine, _ *localFault) levels.Instant { return m.dampedUntil() }, atOnce},
		{ruleOwnFault, func(*Machine, *localFault) bool { return true }, atOnce, atOnce},
	}
}

// situationOf returns the first row that applies.
func (m *Machine) situationOf(fault *localFault) situation {
	table := situations()

	return table[slices.IndexFunc(table, func(row situation) bool { return row.applies(m, fault) })]
}

func notAtAll(*Machine, *localFault) levels.Instant { return never }

func atOnce(*Machine, *localFault) levels.Instant { return 0 }

// moveAllowed returns when the table allows a move. It begins with the fault, so that no wait which had ended before takes the row's place.
func (m *Machine) moveAllowed(fault *localFault) due {
	row := m.situationOf(fault)

	return due{max(fault.since, row.moveAt(m, fault)), row.rule}
}

// restartDue returns when the unit of the fault is restarted.
func (m *Machine) restartDue(fault *localFault) due {
	row := m.situationOf(fault)

	return due{max(fault.since, row.restartAt(m, fault)), row.rule}.after(m.restartTime(fault))
}

// isUnconfirmable reports whether the check is minor or has never passed, and runs on no other node. Such a check may have a typo, which
// must not interrupt a service that works.
func (m *Machine) isUnconfirmable(fault *localFault) bool {
	return isWeak(&fault.check) && m.runsHereAlone(fault)
}

// isReportOnly reports whether a setting says that the fault is only shown.
func (m *Machine) isReportOnly(fault *localFault) bool {
	return m.settingFor(fault) == FailureReport
}

func (m *Machine) isRestartOnly(fault *localFault) bool { return m.settingFor(fault) == FailureRestart }

// settingFor returns on_member_failure, which concerns neither the checks of the node nor a start that has failed.
func (m *Machine) settingFor(fault *localFault) FailureAction {
	isOfNode := fault.Kind != levels.FaultComponent && fault.unit == ""
	if fault.isBlocking || isOfNode || m.isUnstarted(fault.unit) {
		return FailureSwitchover
	}

	return m.memberFailureAction()
}

// memberFailureAction returns on_member_failure. A node without a role follows that of the vice.
func (m *Machine) memberFailureAction() FailureAction {
	if m.state.Role == levels.RoleMaster {
		return m.state.Config.OnMemberFailure[levels.RoleMaster]
	}

	return m.state.Config.OnMemberFailure[levels.RoleVice]
}

// isShared reports whether a failover would not help: the last master had the same fault, or every possible successor has it now. If the
// process still answers here, a successor on which its unit has failed counts too, because a restart here might fail in the same way.
func (m *Machine) isShared(fault *localFault) bool {
	has := func(peer PeerState) bool {
		return peer.has(fault.Fault) || fault.isAtWork() && peer.has(levels.Fault{Kind: levels.FaultUnit, Name: fault.unit})
	}
	lacks := func(peer PeerState) bool { return peer.CanTakeOver && !has(peer) }

	return m.followsFrom(fault) != "" || slices.ContainsFunc(m.peers(), has) && !slices.ContainsFunc(m.peers(), lacks)
}

// followsFrom returns a node that has given up the role for the same fault, or "" if that says nothing about another move.
func (m *Machine) followsFrom(fault *localFault) levels.NodeID {
	former, _ := lists.Find(m.peers(), func(p PeerState) bool { return m.isMaster() && p.hasFailedWith(fault) && m.heedsEarlierTry(fault) })

	return former.Node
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

func (m *Machine) isDownEverywhere(fault *localFault) bool {
	return m.isShared(fault) && (m.dampedUntil() == 0 || !m.followsAddress(fault))
}

// followsAddress reports whether a unit works on the standbys, but fails on each node soon after it has got the clients.
func (m *Machine) followsAddress(fault *localFault) bool {
	hasStarted := fault.unit != "" && fault.Kind != levels.FaultStopped && !m.restartOf(fault.unit).HasFailed
	worksAgain := func(peer PeerState) bool { return peer.hasFailedWith(fault) && !peer.has(fault.Fault) }

	return hasStarted && m.isMeasuredElsewhere(fault) && !m.isAnew(fault) && slices.ContainsFunc(m.peers(), worksAgain)
}

// nextTurn returns when the cluster fails over again to a node that has failed before. That node may have been repaired, but only an
// attempt shows that. While clients are still served there is no such attempt, because each one would interrupt them.
func (m *Machine) nextTurn(fault *localFault) levels.Instant {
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
	recovery := &m.state.Recovery

	return fault.since <= cmp.Or(recovery.ElectedAt, recovery.MasterSince) &&
		slices.ContainsFunc(recovery.Peers, func(peer PeerState) bool { return peer.Standing.Yielded && peer.Node == recovery.FormerMaster })
}

// forcedMoveTime returns when the role leaves an unhealthy node that an operator has chosen. A check may be wrong, so only a certain fault
// that clients notice overrules the operator.
func (m *Machine) forcedMoveTime(fault *localFault) levels.Instant {
	isOfInterface := fault.check.Kind == checkOfLink || fault.check.Kind == checkOfPort
	isCertain := fault.Kind == levels.FaultUnit || fault.Kind == levels.FaultMissing || fault.Kind == levels.FaultStopped || isOfInterface
	if !isCertain || !fault.handicap.AffectsClients() {
		return never
	}

	return m.state.Recovery.MasterSince.Add(forcedTime)
}

func (m *Machine) isDampedFor(fault *localFault) bool {
	return m.dampedUntil() != 0 && (!fault.handicap.AffectsClients() || m.restartMayHelp(fault) || m.followsAddress(fault))
}

// suspension returns the rule by which the recovery does nothing at all, or "".
func (m *Machine) suspension() levels.Rule {
	return due{}.unless(!m.state.Qualified, ruleLocked).unless(m.state.IsPaused, rulePause).unless(m.lettingGo() != nil, ruleOperation).rule
}

// faultsToHandle returns all faults if the node is idle. During a run or an operation, it returns only those that end a start as master.
func (m *Machine) faultsToHandle() (faults []localFault, isIdle bool) {
	hasNoActiveOperation := m.state.Operation == nil || m.isStalled()
	if m.isAtRest() && m.state.Release == nil && hasNoActiveOperation {
		return m.localFaults(), true
	}

	return m.retreatFaults(), false
}

// isImminent reports whether a move for a fault is so near that a restart in place would only delay it.
func (m *Machine) isImminent(move *plannedMove) bool {
	return move.cause != nil && move.at > move.retryAt && move.at <= m.now.Add(maxMoveWait)
}

// planRecovery returns the move or the restarts that are due, or else the time at which that may change without an event.
func (m *Machine) planRecovery() (move *plannedMove, restarts []localFault, wake levels.Instant) {
	if m.suspension() != "" {
		return nil, nil, 0
	}
	faults, isIdle := m.faultsToHandle()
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
	if m.isImminent(&next) || !isIdle {
		return nil, nil, wake
	}
	restarts, later := m.dueRestarts(faults)

	return nil, restarts, wake.Earlier(later)
}

// dueRestarts also returns the time of the first one that is not due yet, or 0.
func (m *Machine) dueRestarts(faults []localFault) (restarts []localFault, wake levels.Instant) {
	_, idle := m.memberFaults()
	for _, fault := range slices.Concat(faults, idle) {
		if at := m.restartDue(&fault).at; at <= m.now {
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
	move, restarts, _ := m.planRecovery()
	if move == nil && len(restarts) == 0 {
		return false
	}
	m.noteStep(m.currentDecisions()...)
	switch {
	case move == nil:
		m.beginRestart(restarts)
	case move.letsGo || m.state.Run != nil || m.state.State == levels.StateInitializing:
		m.giveRoleBack(move)
	default:
		m.requestMove(move)
	}

	return true
}
