package recovery

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Doubling returns a delay that doubles with each attempt, up to a limit.
func Doubling(attempts int, first, limit time.Duration) time.Duration {
	return min(first<<min(max(attempts-1, 0), 16), limit)
}

// retryDelay separates the restarts of a unit, and the requests for a move.
func retryDelay(attempts int) time.Duration { return Doubling(attempts, time.Second, 5*time.Second) }

// promote returns the entry of the failed promotes, or nil.
func (m *Memory) promote() *Failure { return m.recall(failedPromote, levels.Fault{}) }

// Backoff returns nil unless promote has failed lately.
func (m *Memory) Backoff(n *Node) *levels.PromoteBackoff {
	f := m.promote()
	if f == nil || f.Count == 0 {
		return nil
	}
	backoff := &levels.PromoteBackoff{
		Failures: f.Count, Role: f.Role, Reason: f.Fault.Text, Step: f.Step, Since: f.At, IsRecent: f.RecentUntil != 0,
	}
	if f.IsBarring {
		backoff.Active = true
		backoff.Until = n.backoffEnd(f)
	} else if f.Fault.Text == levels.ReasonResets {
		backoff.LastUntil = f.Until
	}

	return backoff
}

// HasSoundBackoff reports whether a back-off has a failure, and an end.
func (m *Memory) HasSoundBackoff() bool {
	f := m.promote()

	return f == nil || !f.IsBarring || f.Count > 0 && f.RecentUntil != 0
}

// NotePromoteFailure counts a failed promote and starts the back-off. The role stays master, even if a promote to vice fails later.
// member is the unit of the failed step, if a level wants that unit.
func (m *Memory) NotePromoteFailure(n *Node, role levels.Role, reason string, step levels.Fault, member string) {
	f := m.remember(n, failedPromote, levels.Fault{Text: reason})
	f.Step = step
	f.Unit = member
	f.IsBarring = true
	if f.Count == 1 || role == levels.RoleMaster {
		f.Role = role
	}
	m.RestartBackoff(n)
}

// NoteResets lets the node go last until then, because its watchdog has reset it so often.
func (m *Memory) NoteResets(n *Node, resets int, until levels.Instant) {
	f := m.remember(n, failedPromote, levels.Fault{Text: levels.ReasonResets})
	f.Role = levels.RoleMaster
	f.Count = resets
	f.RecentUntil = until
	f.Until = until
	f.Step = levels.Fault{}
	f.Unit = ""
}

// RestartBackoff lets the time of an active back-off start now. That happens at the failure, and again when the role has been released.
func (m *Memory) RestartBackoff(n *Node) {
	if f := m.promote(); f != nil && f.IsBarring {
		f.At = n.Now
		f.RecentUntil = n.Now.Add(Doubling(f.Count, 10*time.Second, time.Minute))
		f.Until = n.Now.Add(n.memory())
	}
}

// backoffEnd returns when the node takes a role again. That is soon while clients have no other master.
func (n *Node) backoffEnd(f *Failure) levels.Instant {
	if n.Master != n.Name && n.IsMasterReady {
		return f.RecentUntil
	}

	return f.At.Add(Doubling(f.Count, 2*time.Second, 10*time.Second))
}

// EndBackoff ends a back-off whose time is over, and reports whether it did. Its failures still count.
func (m *Memory) EndBackoff(n *Node) bool {
	f := m.promote()
	if f == nil || !f.IsBarring || n.IsUndoingPromote || n.Now < n.backoffEnd(f) {
		return false
	}
	f.IsBarring = false

	return true
}

// ForgetRemoved forgets a failed promote whose service has been removed, or it would still refuse a switchover. A back-off ends first.
func (m *Memory) ForgetRemoved(isMember func(unit string) bool) {
	m.forget(func(f *Failure) bool {
		return f.Kind == failedPromote && f.Unit != "" && !f.IsBarring && !isMember(f.Unit)
	})
}

// ClearBackoff ends the count after a successful promote to the same role or to master.
func (m *Memory) ClearBackoff(n *Node) {
	if f := m.promote(); f != nil && (n.Role == levels.RoleMaster || n.Role == f.Role) {
		f.Count = 0
		f.IsBarring = false
		f.RecentUntil = 0
		f.Until = min(f.Until, f.At.Add(n.MoveWindow))
	}
}
