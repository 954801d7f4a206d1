package levels

import "time"

const ruleBackoff Rule = "back-off"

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
	// Step has the name and the reason of the first member or callback that has failed then, if one has.
	Step Fault `json:"-"`
	// Since is when the back-off began. IsRecent means that the failure counts as a fault.
	Since    Instant `json:"since,omitempty"`
	IsRecent bool    `json:"recent,omitempty"`
	// LastUntil is set after ResetsCounted. The node takes a role, but goes last until then.
	LastUntil Instant `json:"last_until,omitempty"`
}

// ResetsCounted reports that so many boots in a row have ended while the node's hardware watchdog was armed. The node has a minor fault
// before Until. So it goes after every node that could serve, but does not leave clients without one.
type ResetsCounted struct {
	Resets int
	Until  Instant
}

func (ResetsCounted) event() {}

// ReasonResets is the reason of the back-off that ResetsCounted begins.
const ReasonResets = "the node was reset with an armed watchdog"

// backoff returns nil unless promote has failed lately.
func (m *Machine) backoff() *PromoteBackoff {
	f := m.recall(failedPromote, Fault{})
	if f == nil || f.Count == 0 {
		return nil
	}
	backoff := &PromoteBackoff{Failures: f.Count, Role: f.Role, Reason: f.Fault.Text, Step: f.Step, Since: f.At, IsRecent: f.RecentUntil != 0}
	if f.IsBarring {
		backoff.Active, backoff.Until = true, m.backoffEnd(f)
	} else if f.Fault.Text == ReasonResets {
		backoff.LastUntil = f.Until
	}

	return backoff
}

// recordPromoteFailure counts a failed promote and starts the back-off. The role stays master, even if a promote to vice fails later.
func (m *Machine) recordPromoteFailure(role Role, reason string, step Fault) {
	f := m.remember(failedPromote, Fault{Text: reason})
	f.Step = step
	if f.IsBarring = true; f.Count == 1 || role == RoleMaster {
		f.Role = role
	}
	m.restartBackoff()
}

func (m *Machine) recordResets(ev ResetsCounted) {
	f := m.remember(failedPromote, Fault{Text: ReasonResets})
	f.Role, f.Count, f.RecentUntil, f.Until, f.Step = RoleMaster, ev.Resets, ev.Until, ev.Until, Fault{}
}

// restartBackoff lets the time of an active back-off start now. That happens at the failure, and again when the role has been released.
func (m *Machine) restartBackoff() {
	if f := m.recall(failedPromote, Fault{}); f != nil && f.IsBarring {
		f.At, f.RecentUntil, f.Until = m.now, m.now.Add(doubling(f.Count, 10*time.Second, time.Minute)), m.now.Add(m.memory())
	}
}

// backoffEnd returns when the node takes a role again.
func (m *Machine) backoffEnd(f *failure) Instant {
	if m.state.Master != m.state.Config.Node && m.masterReady() {
		return f.RecentUntil
	}

	return f.At.Add(doubling(f.Count, 2*time.Second, 10*time.Second))
}

// isUndoingPromote reports whether the demote and the release after a failed promote are in progress.
func (m *Machine) isUndoingPromote() bool {
	return m.state.MustReleaseRole && (!m.state.Release.isBlocked() || m.state.Operation != nil)
}

// expireBackoff ends a back-off whose time is over. Its failures still count.
func (m *Machine) expireBackoff() {
	f := m.recall(failedPromote, Fault{})
	isInBackoff := f != nil && f.IsBarring
	if isInBackoff && !m.isUndoingPromote() && m.now >= m.backoffEnd(f) {
		if f.IsBarring = false; !m.state.Release.isBlocked() { // only an operator starts services again beside a unit that does not stop
			m.repeatPromote()
		}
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

// clearBackoff ends the count after a successful promote to the same role or to master.
func (m *Machine) clearBackoff() {
	if f := m.recall(failedPromote, Fault{}); f != nil && (m.state.Role == RoleMaster || m.state.Role == f.Role) {
		f.Count, f.IsBarring, f.RecentUntil, f.Until = 0, false, 0, min(f.Until, f.At.Add(m.state.Config.Recovery.MoveWindow))
	}
}
