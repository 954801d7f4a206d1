package machine

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const ruleBackoff levels.Rule = "back-off"

// ResetsCounted reports that so many boots in a row have ended while the node's hardware watchdog was armed. The node has a minor fault
// before Until. So it goes after every node that could serve, but does not leave clients without one.
type ResetsCounted struct {
	Resets int
	Until  levels.Instant
}

func (ResetsCounted) event() {}

// backoff returns nil unless promote has failed lately.
func (m *Machine) backoff() *levels.PromoteBackoff {
	f := m.recall(failedPromote, levels.Fault{})
	if f == nil || f.Count == 0 {
		return nil
	}
	backoff := &levels.PromoteBackoff{Failures: f.Count, Role: f.Role, Reason: f.Fault.Text, Step: f.Step, Since: f.At, IsRecent: f.RecentUntil != 0}
	if f.IsBarring {
		backoff.Active, backoff.Until = true, m.backoffEnd(f)
	} else if f.Fault.Text == levels.ReasonResets {
		backoff.LastUntil = f.Until
	}

	return backoff
}

// recordPromoteFailure counts a failed promote and starts the back-off. The role stays master, even if a promote to vice fails later.
func (m *Machine) recordPromoteFailure(role levels.Role, reason string, step levels.Fault) {
	f := m.remember(failedPromote, levels.Fault{Text: reason})
	f.Step = step
	if f.IsBarring = true; f.Count == 1 || role == levels.RoleMaster {
		f.Role = role
	}
	m.restartBackoff()
}

func (m *Machine) recordResets(ev ResetsCounted) {
	f := m.remember(failedPromote, levels.Fault{Text: levels.ReasonResets})
	f.Role, f.Count, f.RecentUntil, f.Until, f.Step = levels.RoleMaster, ev.Resets, ev.Until, ev.Until, levels.Fault{}
}

// restartBackoff lets the time of an active back-off start now. That happens at the failure, and again when the role has been released.
func (m *Machine) restartBackoff() {
	if f := m.recall(failedPromote, levels.Fault{}); f != nil && f.IsBarring {
		f.At, f.RecentUntil, f.Until = m.now, m.now.Add(doubling(f.Count, 10*time.Second, time.Minute)), m.now.Add(m.memory())
	}
}

// backoffEnd returns when the node takes a role again.
func (m *Machine) backoffEnd(f *failure) levels.Instant {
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
	f := m.recall(failedPromote, levels.Fault{})
	isInBackoff := f != nil && f.IsBarring
	if isInBackoff && !m.isUndoingPromote() && m.now >= m.backoffEnd(f) {
		if f.IsBarring = false; !m.state.Release.isBlocked() { // only an operator starts services again beside a unit that does not stop
			m.repeatPromote()
		}
	}
}

// repeatPromote allows the next promote. A node whose release is blocked keeps the role, because no other node can serve.
func (m *Machine) repeatPromote() {
	if failed := m.state.Failed; failed != nil && failed.Sequence == levels.Promote {
		m.state.Failed = nil
	}
	if m.state.Release.isBlocked() && m.state.Operation == nil {
		m.state.Release, m.state.MustReleaseRole = nil, false
	}
}

// clearBackoff ends the count after a successful promote to the same role or to master.
func (m *Machine) clearBackoff() {
	if f := m.recall(failedPromote, levels.Fault{}); f != nil && (m.state.Role == levels.RoleMaster || m.state.Role == f.Role) {
		f.Count, f.IsBarring, f.RecentUntil, f.Until = 0, false, 0, min(f.Until, f.At.Add(m.state.Config.Recovery.MoveWindow))
	}
}
