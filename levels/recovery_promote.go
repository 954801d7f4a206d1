package levels

import "time"

// PromoteBackoff keeps this node without a role after a failed promote. Its duration grows with each failure, and is short
// while no other node is a ready master. A retry of promote, an unlock, a successful promote and a boot end it.
type PromoteBackoff struct {
	// Failures is the number of promotes to Role that failed in a row.
	Failures int  `json:"failures"`
	Role     Role `json:"role"`
	// Active means that the node takes no role. It ends at Until.
	Active bool    `json:"active"`
	Until  Instant `json:"until"`
	// Reason is that of the last failure.
	Reason string `json:"reason"`
	// Since is when the back-off began. IsRecent means that the failure counts as a fault.
	Since    Instant `json:"since,omitempty"`
	IsRecent bool    `json:"recent,omitempty"`
	// LastUntil is set after ResetsCounted. The node goes last until then.
	LastUntil Instant `json:"last_until,omitempty"`
}

// Bar is the former name of PromoteBackoff.
//
// Deprecated: use PromoteBackoff.
type Bar = PromoteBackoff

// end returns when the failure no longer counts as a fault, and when the node takes a role again beside another master.
func (p *PromoteBackoff) end() Instant {
	return p.Since.Add(retrySchedule{10 * time.Second, time.Minute}.after(p.Failures))
}

// headlessEnd returns when the node takes a role again if no master is ready.
func (p *PromoteBackoff) headlessEnd() Instant {
	return p.Since.Add(retrySchedule{2 * time.Second, 10 * time.Second}.after(p.Failures))
}

// recordPromoteFailure counts a failed promote and starts the back-off.
func (m *Machine) recordPromoteFailure(role Role, reason string) {
	backoff := PromoteBackoff{Role: role}
	if m.state.Backoff != nil {
		backoff = *m.state.Backoff
	}
	backoff.Failures++
	if role == RoleMaster {
		backoff.Role = role // stays master, even if a promote to vice fails later
	}
	if role == RoleMaster && m.state.Recovery != nil {
		m.state.Recovery.UnsteadyUntil = m.now.Add(m.state.Config.Recovery.MoveWindow)
	}
	backoff.Active, backoff.IsRecent, backoff.Reason, backoff.LastUntil = true, true, reason, 0
	m.state.Backoff = &backoff
	m.restartBackoff()
}

// restartBackoff lets the time of an active back-off start now. That happens at the failure, and again when the role has been
// released.
func (m *Machine) restartBackoff() {
	if backoff := m.state.Backoff; backoff != nil && backoff.Active {
		backoff.Since = m.now
		backoff.Until = m.backoffEnd(backoff)
	}
}

// backoffEnd returns when the node takes a role again.
func (m *Machine) backoffEnd(backoff *PromoteBackoff) Instant {
	if m.state.Master != m.state.Config.Node && m.masterReady() {
		return backoff.end()
	}

	return backoff.headlessEnd()
}

// isUndoingPromote reports whether the demote and the release after a failed promote are in progress.
func (m *Machine) isUndoingPromote() bool {
	return m.state.MustReleaseRole && (!m.state.Release.isBlocked() || m.state.Operation != nil)
}

// expireBackoff ends a back-off whose time is over. Its failures still count.
func (m *Machine) expireBackoff() {
	backoff := m.state.Backoff
	if backoff == nil || m.isUndoingPromote() {
		return
	}
	backoff.IsRecent = backoff.IsRecent && m.now < backoff.faultEnd()
	if !backoff.Active {
		return
	}
	if backoff.Since != 0 { // an earlier release has set only Until
		backoff.Until = m.backoffEnd(backoff)
	}
	if m.now >= backoff.Until {
		backoff.Active, backoff.Until = false, 0
	}
	if !backoff.Active && !m.state.Release.isBlocked() { // only an operator starts services again beside a unit that does not stop
		m.repeatPromote()
	}
}

// repeatPromote allows the next promote. A node whose release is blocked keeps the role, because no other node can serve.
func (m *Machine) repeatPromote() {
	if failed := m.state.Failed; failed != nil && failed.Sequence == Promote {
		m.state.Failed = nil
	}
	if m.state.Release.isBlocked() && m.state.Operation == nil {
		m.state.Release, m.state.MustReleaseRole = nil, false
	}
}

func (m *Machine) backoffWake() Instant {
	switch backoff := m.state.Backoff; {
	case backoff == nil || m.isUndoingPromote():
		return 0
	case backoff.Active:
		return backoff.Until
	case backoff.IsRecent:
		return backoff.faultEnd()
	default:
		return 0
	}
}

// clearBackoff forgets the failures after a successful promote to the same role or to master.
func (m *Machine) clearBackoff() {
	if backoff := m.state.Backoff; backoff != nil && (m.state.Role == RoleMaster || m.state.Role == backoff.Role) {
		m.state.Backoff = nil
	}
}
