package clusterops

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

// permitRequest is an operation of this node that waits for a permit.
type permitRequest struct {
	id      RequestID
	request levels.OperationRequested
	until   levels.Instant
	// askedMaster is the master that has not replied yet, or empty.
	askedMaster levels.NodeID
	retryAt     levels.Instant
}

// heldPermit is an operation of this node that has a permit.
type heldPermit struct {
	requestID RequestID
	permit    PermitID
	number    levels.OperationID // 0 until levels has accepted the operation
}

// handleOperationRequest begins an operation that needs no permit, and requests a permit for every
// other one.
func (m *Machine) handleOperationRequest(ev OperationRequested) {
	r := ev.Request
	exemption := permitExemption(r)
	switch {
	case exemption != "":
		if others := m.conflictText(m.config.Self); others != "" {
			exemption += "; in progress: " + others
		}
		m.emit(BeginOperation{RequestID: ev.RequestID, Why: exemption})
	case r.Kind == levels.OperationStart, r.By == levels.ByClusterState:
		m.emit(BeginOperation{RequestID: ev.RequestID})
	case r.By == levels.ByFailedMember && m.isRolling(): // clients cannot wait for its end, and the change of master ends it
		m.emit(BeginOperation{RequestID: ev.RequestID})
	case ev.Coordinator != "" && ev.Coordinator != m.config.Self && ev.Coordinator != m.cluster.Master && m.cluster.Master != "":
		// An agent that has just restarted knows no master yet. It obeys, because the coordinator checks its own lease.
		m.reject(ev.RequestID, fmt.Errorf("%v: %w: %s is not the master, which is %s; only the master may coordinate it",
			r.Kind, levels.ErrRefused, ev.Coordinator, m.masterName()))
	case ev.Coordinator != "" && (ev.Coordinator != m.config.Self || m.cluster.IsMaster):
		m.emit(BeginOperation{RequestID: ev.RequestID})
	case ev.Coordinator == "" && m.plan != nil:
		m.reject(ev.RequestID, errInProgress(r.Kind, m.planText()))
	case m.cluster.HasState:
		m.emit(AcquirePermit{RequestID: ev.RequestID, Request: r})
	case len(m.ownRequests) >= maxOwnRequests:
		m.reject(ev.RequestID, fmt.Errorf("%v: %w: %d operations already wait for the operation lock", r.Kind, levels.ErrBusy, maxOwnRequests))
	default:
		m.ownRequests = append(m.ownRequests, permitRequest{id: ev.RequestID, request: r, until: m.now.Add(m.config.Limits.RequestTimeout)})
	}
}

func (m *Machine) isRolling() bool {
	return m.plan != nil && m.plan.Kind == levels.OperationRollingReboot ||
		slices.ContainsFunc(m.cluster.Nodes, func(n Node) bool { return n.Alive && n.Operation == levels.OperationRollingReboot })
}

// permitExemption explains why an operation needs no permit. It is empty if it needs one.
func permitExemption(r levels.OperationRequested) string {
	switch {
	case r.Kind != levels.OperationShutdown:
		return ""
	case r.CallbacksOnly:
		return "systemd is already stopping all units"
	case r.By == "logind" || r.By == "signal":
		return "requested by " + r.By + ", which does not wait"
	case r.Force:
		return "the shutdown is forced"
	default:
		return ""
	}
}

func errInProgress(kind levels.OperationKind, what string) error {
	return fmt.Errorf("%v: %w: %s; wait until it ends", kind, levels.ErrOperationInProgress, what)
}

// masterName returns the master for a message.
func (m *Machine) masterName() levels.NodeID { return cmp.Or(m.cluster.Master, "unknown") }

func (m *Machine) reject(id RequestID, err error) { m.emit(RejectOperation{RequestID: id, Err: err}) }

// retryRequests continues the operations that wait for a permit.
func (m *Machine) retryRequests() {
	for i := 0; i < len(m.ownRequests); {
		if m.retryRequest(&m.ownRequests[i]) {
			m.ownRequests = slices.Delete(m.ownRequests, i, i+1)
		} else {
			i++
		}
	}
}

// retryRequest returns true if the operation no longer waits.
func (m *Machine) retryRequest(a *permitRequest) bool {
	master := m.cluster.Master
	if a.askedMaster != "" && a.askedMaster != master {
		a.askedMaster, a.retryAt = "", 0 // the mastership has changed: ask the new master at once
	}
	switch {
	case m.cluster.IsMaster && m.othersIdle(m.config.Self):
		return m.applyPermitReply(a, m.grant(m.config.Self, a.request.Kind, a.request.By))
	case m.now >= a.until:
		m.decideWithoutPermit(a)

		return true
	case a.askedMaster == "" && master != "" && master != m.config.Self && m.now >= a.retryAt:
		a.askedMaster = master
		m.emit(RequestPermit{RequestID: a.id, To: master, Kind: a.request.Kind, By: a.request.By})
	}

	return false
}

// handlePermitReply applies the master's reply. A permit that nothing waits for is released.
func (m *Machine) handlePermitReply(ev PermitReplied) {
	index := slices.IndexFunc(m.ownRequests, func(a permitRequest) bool { return a.id == ev.RequestID && a.askedMaster == ev.From })
	if index < 0 {
		if ev.Answer.Outcome == PermitGranted {
			m.emit(ReportEnd{To: ev.From, Permit: ev.Answer.Permit})
		}

		return
	}
	if m.applyPermitReply(&m.ownRequests[index], ev.Answer) {
		m.ownRequests = slices.Delete(m.ownRequests, index, index+1)
	}
}

// applyPermitReply returns true if the operation no longer waits.
func (m *Machine) applyPermitReply(a *permitRequest, answer PermitReply) bool {
	switch answer.Outcome {
	case PermitGranted:
		m.ownPermits = append(m.ownPermits, heldPermit{requestID: a.id, permit: answer.Permit})
		m.emit(BeginOperation{RequestID: a.id})
	case PermitDenied:
		m.reject(a.id, errInProgress(a.request.Kind, answer.Text))
	case PermitUnreachable, PermitNotMaster:
		a.askedMaster, a.retryAt = "", m.now.Add(m.config.Limits.RetryInterval)

		return false
	}

	return true
}

// MayBeginWithoutPermit reports whether an operation begins although no permit can be had. A shutdown may be needed to repair the
// cluster, an unlock to get a master.
func MayBeginWithoutPermit(kind levels.OperationKind) bool {
	return kind == levels.OperationShutdown || kind == levels.OperationClusterShutdown || kind == levels.OperationQualify
}

// decideWithoutPermit decides if no master has replied in time.
func (m *Machine) decideWithoutPermit(a *permitRequest) {
	why := fmt.Sprintf("no master granted the operation lock within %v", m.config.Limits.RequestTimeout)
	if MayBeginWithoutPermit(a.request.Kind) {
		m.emit(BeginOperation{RequestID: a.id, Why: why})
	} else {
		m.reject(a.id, fmt.Errorf(advice.NoPermit, a.request.Kind, levels.ErrRefused, why))
	}
}

func (m *Machine) operationBegun(ev OperationBegun) {
	for i := range m.ownPermits {
		if m.ownPermits[i].requestID == ev.RequestID {
			m.ownPermits[i].number = ev.Number
		}
	}
}

// operationEnded reports every end to the master, also that of an operation without a permit,
// because gossip may still show it.
func (m *Machine) operationEnded(ev OperationEnded) {
	m.handleOwnItemEnd(ev)
	if ev.Number > m.lastOwnEnded.Number {
		m.lastOwnEnded = ev
	}
	if !m.releasePermits(func(h heldPermit) bool { return h.number == ev.Number }, ev.Number) {
		m.reportEnd(PermitID{}, ev.Number)
	}
}

// releasePermits releases the selected permits and reports whether there were any.
func (m *Machine) releasePermits(which func(heldPermit) bool, number levels.OperationID) bool {
	found := false
	m.ownPermits = slices.DeleteFunc(m.ownPermits, func(h heldPermit) bool {
		if !which(h) {
			return false
		}
		found = true
		m.reportEnd(h.permit, number)

		return true
	})

	return found
}

func (m *Machine) reportEnd(id PermitID, number levels.OperationID) {
	switch {
	case m.cluster.Master == "", m.cluster.HasState && id == PermitID{}:
	case m.cluster.Master == m.config.Self:
		m.handlePermitRelease(PermitReleased{From: m.config.Self, Permit: id, Number: number})
	default:
		m.emit(ReportEnd{To: m.cluster.Master, Permit: id, Number: number})
	}
}
