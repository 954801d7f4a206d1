package levels

import (
	"fmt"
	"slices"
)

// This file requests the move that recovery_move.go has planned, and records what becomes of it.

func (m *Machine) hasGivenUp() bool {
	return m.state.MemberFailure != nil && m.state.MemberFailure.Requested && !m.isMaster()
}

func (m *Machine) requestMove(next plannedMove) {
	request := &m.state.Recovery.Request
	if m.now >= request.Next.Add(gaveUpTime) {
		request.Attempts = 0
	}
	request.Attempts++
	request.To, request.AnswerBy = next.to, m.now.Add(moveAnswerTimeout)
	request.Next = request.AnswerBy.Add(retryDelay(request.Attempts))
	if next.cause == nil {
		reason := fmt.Sprintf("%s is preferred and has been fit for %v", next.to, m.state.Config.Recovery.Failback)
		m.emit(RequestSwitchover{To: next.to, By: ByFailback, Reason: reason})
	} else {
		m.emit(RequestSwitchover{To: next.to, By: ByFailedMember, Reason: next.cause.String()})
	}
}

func isRecoveryRequest(by string) bool { return by == ByFailedMember || by == ByFailback }

// obsoleteMoveReasons refuses a switchover of the recovery if its cause has ended since the request.
func (m *Machine) obsoleteMoveReasons(ev OperationRequested) []Problem {
	if !isRecoveryRequest(ev.By) || m.state.Recovery == nil {
		return nil
	}
	if next := m.planMove(m.localFaults()); next.to == "" || next.isDamped || next.at > m.now || ev.To != "" && ev.To != next.to {
		return obstacle(ProblemNoChange, "the fitness of the nodes has changed since the request")
	}

	return nil
}

// noteSwitchover records a switchover that begins.
func (m *Machine) noteSwitchover(ev OperationRequested) {
	recovery := m.state.Recovery
	if recovery == nil {
		return
	}
	m.noteAnswer()
	recovery.Yielded, recovery.HungUnits = !isRecoveryRequest(ev.By), nil
	faults := m.localFaults()
	recovery.IsUrgent = slices.ContainsFunc(faults, func(fault localFault) bool {
		return fault.handicap.AffectsClients() && m.failureAction(&fault) == FailureSwitchover
	})
	if ev.By != ByFailedMember {
		return
	}
	if m.state.Config.Recovery.MoveLimit > 0 {
		recovery.Moves = append(recovery.Moves, m.now)
	}
	recovery.HungUnits = m.silentUnits(faults)
}

// noteGivingUp remembers the faults that this node cannot see as a standby.
func (m *Machine) noteGivingUp() {
	recovery := m.state.Recovery
	recovery.Lacked, recovery.LackedUntil = 0, 0
	for _, fault := range slices.Backward(m.localFaults()) {
		if !fault.isOfMaster() || m.failureAction(&fault) == FailureReport {
			continue
		}
		failure := &MemberFailure{
			Attempts: 1, Next: m.now.Add(gaveUpTime), Requested: true, Term: m.state.Term, Unit: fault.unit, Reason: fault.Text,
		}
		if m.state.MemberFailure = failure; fault.Kind == FaultComponent {
			failure.Component = fault.Name
		}
		restart := m.restartOf(fault.unit)
		keepsFailing := restart != nil && restart.Attempts >= vainRestarts && m.now < restart.At.Add(steadyTime)
		if fault.Kind != FaultMissing && (m.needsMove(&fault) || keepsFailing || fault.check.hasAnswer()) {
			recovery.Lacked = recovery.Lacked.plus(fault.handicap)
			recovery.LackedUntil = m.now.Add(max(m.state.Config.Recovery.MoveWindow, gaveUpTime))
		}
	}
}

// noteRun begins or ends a mastership. A promote that has failed has called noteGivingUp already.
func (m *Machine) noteRun(run *RunState) {
	switch recovery := m.state.Recovery; {
	case recovery == nil:
	case run.To == RoleMaster:
		recovery.ElectedAt, recovery.MasterSince = m.now, m.now
		recovery.WorksSince, recovery.HasWorked, recovery.Lacked, recovery.LackedUntil = 0, false, 0, 0
	case run.From == RoleMaster && run.Sequence == Demote && !m.state.MustReleaseRole:
		m.noteGivingUp()
	}
}

// noteMasterReady begins a mastership.
func (m *Machine) noteMasterReady() {
	if recovery := m.state.Recovery; recovery != nil {
		m.trackFaults()
		recovery.MasterSince, recovery.Yielded, recovery.HungUnits = m.now, false, nil
	}
}

// noteAnswer begins the delay of the next request, in which units are restarted.
func (m *Machine) noteAnswer() {
	if recovery := m.state.Recovery; recovery != nil && recovery.Request.AnswerBy != 0 {
		recovery.Request.AnswerBy, recovery.Request.Next = 0, m.now.Add(retryDelay(recovery.Request.Attempts))
	}
}

// noteRefusal is noteAnswer for a request that has failed. The first one may be due to this node or to the moment.
func (m *Machine) noteRefusal() {
	m.noteAnswer()
	for i := 0; m.state.Recovery != nil && i < len(m.state.Recovery.Peers); i++ {
		if peer, request := &m.state.Recovery.Peers[i], m.state.Recovery.Request; peer.Node == request.To && request.Attempts > 1 {
			peer.RefusedAt = m.now
		}
	}
}

// noteHandover ends the delay of the requests after a switchover has succeeded.
func (m *Machine) noteHandover() {
	if recovery := m.state.Recovery; recovery != nil {
		recovery.Request = MoveRequest{}
	}
}
