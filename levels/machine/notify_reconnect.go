package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// A registration for Reconnect is called on any node: once for each master, and again after the restart of a primary
// (notify_restart.go). The call at a level begins when
//
//   - the master has reached that level of its promote or init,
//   - this node has reached that level of its init, and
//   - no call of a lower level, and no earlier one of the registration, is open on this node.

// reconnectState is the newest master that a registration has been or will be called for.
type reconnectState struct {
	Master levels.NodeID `json:"master"`
	Term   levels.Term   `json:"term"`
	// IsDue means that the call has not begun. Failover and Initial are its flags.
	IsDue    bool `json:"due,omitempty"`
	Failover bool `json:"failover,omitempty"`
	Initial  bool `json:"initial,omitempty"`
}

// noLevel ranks below level 0.
const noLevel = -1

// advanceReconnect begins the calls of the lowest level that is due, if its conditions hold.
func (m *Machine) advanceReconnect() {
	if !m.state.MasterKnown || len(m.state.Followers) == 0 {
		return
	}
	m.followNewMaster()
	lowest := m.lowestReconnectRank()
	if lowest > min(m.masterRank(), m.initRank()) {
		return
	}
	for i := range m.state.Followers {
		f := &m.state.Followers[i]
		isOpen := func(c MasterCall) bool { return c.Registration.ID == f.ID }
		if state := &f.Reconnect; state.IsDue && f.Position.Level.Rank() == lowest && !slices.ContainsFunc(m.state.MasterCalls, isOpen) {
			m.openMasterCall(f.ID, levels.InvocationView{Failover: state.Failover, Initial: state.Initial})
			*state = reconnectState{Master: state.Master, Term: state.Term}
		}
	}
}

// followNewMaster makes every registration due that has not seen the current term. A call that was canceled or has not
// begun passes its flag Failover on.
func (m *Machine) followNewMaster() {
	canceled := m.cancelReconnect()
	for i := range m.state.Followers {
		f := &m.state.Followers[i]
		before := f.Reconnect
		if f.Position.Sequence != levels.Reconnect || before.Term >= m.state.Term {
			continue
		}
		wasLost := before.Term != 0 && (m.state.ElectionRole.Unplanned || before.Master == m.state.Master)
		f.Reconnect = reconnectState{
			Master: m.state.Master, Term: m.state.Term, IsDue: true,
			Failover: wasLost || before.Failover || canceled[f.ID].Failover, Initial: before.Term == 0,
		}
	}
}

// cancelReconnect closes and returns the calls for a former master. Only their clients get the cancellation, because other
// subscribers may not know this kind of registration.
func (m *Machine) cancelReconnect() map[levels.RegistrationID]MasterCall {
	isOutdated := func(c MasterCall) bool { return c.Position.Sequence == levels.Reconnect && c.Info.Term < m.state.Term }
	if !slices.ContainsFunc(m.state.MasterCalls, isOutdated) {
		return nil
	}
	canceled := map[levels.RegistrationID]MasterCall{}
	notice := NotifyCanceled{Sequence: levels.Reconnect}
	for _, call := range m.state.MasterCalls {
		if !isOutdated(call) {
			continue
		}
		canceled[call.Registration.ID] = call
		notice.LastLevel = call.Position.Level
		if client := call.Registration.Client; slices.Contains(m.state.CancelSubscribers, client) && !slices.Contains(notice.Clients, client) {
			notice.Clients = append(notice.Clients, client)
		}
	}
	m.state.MasterCalls = slices.DeleteFunc(m.state.MasterCalls, isOutdated)
	if len(notice.Clients) > 0 {
		m.emit(notice)
	}

	return canceled
}

// lowestReconnectRank returns the lowest level with a call that is due or open, or a rank above Last.
func (m *Machine) lowestReconnectRank() int {
	lowest := levels.Last.Rank() + 1
	for i := range m.state.Followers {
		if f := &m.state.Followers[i]; f.Reconnect.IsDue {
			lowest = min(lowest, f.Position.Level.Rank())
		}
	}
	for i := range m.state.MasterCalls {
		if position := m.state.MasterCalls[i].Position; position.Sequence == levels.Reconnect {
			lowest = min(lowest, position.Level.Rank())
		}
	}

	return lowest
}

// masterRank returns the highest level that the current master has reached in its role. Only a ready master has reached
// Last: the progress also says Last before promote and during demote.
func (m *Machine) masterRank() int {
	progress := m.state.MasterProgress
	if m.state.Master == m.state.Config.Node {
		progress = m.ownProgress()
	}
	switch {
	case progress.Master != m.state.Master || progress.Term != m.state.Term:
		return noLevel
	case progress.Ready:
		return levels.Last.Rank()
	case progress.Started && progress.Reached != levels.Last:
		return progress.Reached.Rank()
	default:
		return noLevel
	}
}

// ownProgress returns what the other nodes learn from this one while it is master.
func (m *Machine) ownProgress() MasterProgress {
	if m.state.Role != levels.RoleMaster {
		return MasterProgress{}
	}
	progress := MasterProgress{Master: m.state.Config.Node, Term: m.state.Term, Ready: m.masterReady()}
	if run := m.state.Run; run != nil && run.Sequence == levels.Init {
		progress.Reached = m.state.Reached
		progress.Started = m.state.ReachedAny
	} else {
		view := levels.View{Role: m.state.Role, Run: m.runView()}
		progress.Reached, progress.Started = view.PromotedLevel()
	}

	return progress
}

// initRank returns the highest init level that this node has reached.
func (m *Machine) initRank() int {
	if !m.state.ReachedAny {
		return noLevel
	}

	return m.state.Reached.Rank()
}
