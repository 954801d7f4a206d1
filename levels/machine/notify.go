package machine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A notification is a call for MasterChange, Reconnect or NodeChange. It belongs to no run, so no run and no operation
// waits for it. It has a time limit, and its failure is only reported.

// MasterCall is an open notification, a call that catches up, or a demote before a planned end.
type MasterCall struct {
	levels.InvocationView
}

// follower holds the calls that a registration for Reconnect or NodeChange has yet to get.
type follower struct {
	ID       levels.RegistrationID `json:"id"`
	Position levels.Position       `json:"position"`
	// Reconnect belongs to a registration for Reconnect, Changes to one for NodeChange.
	Reconnect reconnectState `json:"reconnect,omitzero"`
	Changes   []queuedChange `json:"changes,omitempty"`
}

func (m *Machine) addFollower(registration levels.Registration) {
	added := follower{ID: registration.ID, Position: registration.Position}
	if registration.Position.Sequence == levels.NodeChange {
		added.Changes = m.watchNodes()
	}
	m.state.Followers = append(m.state.Followers, added)
}

// dropFollowers forgets those whose registration has ended.
func (m *Machine) dropFollowers() {
	m.state.Followers = slices.DeleteFunc(m.state.Followers, func(f follower) bool {
		_, exists := m.callbacks.registration(f.ID)

		return !exists
	})
}

func cloneFollowers(followers []follower) []follower {
	followers = slices.Clone(followers)
	for i := range followers {
		followers[i].Changes = slices.Clone(followers[i].Changes)
	}

	return followers
}

// openMasterCall invokes a registration. The argument call has the flags and the subject.
func (m *Machine) openMasterCall(id levels.RegistrationID, call levels.InvocationView) {
	call.Registration, _ = m.callbacks.registration(id)
	call.Tag = m.state.NextTag
	call.Position = call.Registration.Position
	call.Info = m.info()
	call.Started = m.now
	call.Deadline = m.now.Add(m.masterCallLimit(call.Registration))
	if run := m.state.Run; call.Position.Sequence == levels.Init && run != nil && run.Sequence == levels.Promote {
		call.Info.Role = levels.RoleSpare // the program must not take the new role before its level of promote
	}
	m.state.NextTag++
	opened := MasterCall{call}
	m.state.MasterCalls = append(m.state.MasterCalls, opened)
	m.emit(opened.invoke())
}

func (c *MasterCall) invoke() Invoke {
	return Invoke{
		Tag: c.Tag, Registration: c.Registration, Position: c.Position, Failover: c.Failover, Initial: c.Initial, Peer: c.Peer, Info: c.Info,
		CatchUp: c.CatchUp, IsOwed: c.IsOwed,
	}
}

// failureText adds the subject of a call for NodeChange to the reason of its failure.
func (c *MasterCall) failureText(reason string) string {
	if c.Peer.Node == "" {
		return reason
	}

	return fmt.Sprintf("%s (%s %s)", reason, c.Peer.Node, c.Peer.Event)
}

// masterCallLimit returns the time limit of a call. For a notification, the default is that of init.
func (m *Machine) masterCallLimit(registration levels.Registration) time.Duration {
	config := &m.state.Config
	sequence := SequenceConfig{Timeout: config.Sequences[levels.Init].Timeout}
	if !registration.Position.Sequence.IsNotification() {
		sequence = config.Sequences[registration.Position.Sequence]
	}
	level := sequence.Levels[registration.Position.Level]

	return cmp.Or(config.Components[registration.Component].Timeout, level.Timeout, registration.Timeout, sequence.Timeout)
}

// endMasterCalls ends the calls for which the function returns true. A reason reports them as failed.
func (m *Machine) endMasterCalls(ends func(*MasterCall) bool, reason string) {
	var remaining []MasterCall
	for _, call := range m.state.MasterCalls {
		if !ends(&call) {
			remaining = append(remaining, call)

			continue
		}
		if reason != "" {
			m.emit(ReportFailed{Policy: levels.PolicyContinue, Participant: levels.Participant{
				Kind: levels.KindCallback, Name: call.Registration.Component, Position: call.Position, Outcome: levels.OutcomeFailed,
				Reason: call.failureText(reason), Started: call.Started, Ended: m.now,
			}})
		}
	}
	m.state.MasterCalls = remaining
}

func (m *Machine) expireMasterCalls() {
	const reason = "no answer within the time limit"
	for i := range m.state.MasterCalls {
		if call := &m.state.MasterCalls[i]; m.now >= call.Deadline {
			m.tracker().endCatchUp(call, reason)
			m.callbacks.skipEnding(call)
			m.tracker().noteUnanswered(call.Registration.Client, call.Tag)
		}
	}
	m.endMasterCalls(func(c *MasterCall) bool { return m.now >= c.Deadline }, reason)
}

// masterCallDone applies a client's response, and reports whether it was for such a call.
func (m *Machine) masterCallDone(ev CallbackDone) (found bool, err error) {
	i := slices.IndexFunc(m.state.MasterCalls, func(c MasterCall) bool { return c.Tag == ev.Tag })
	if i < 0 {
		return false, nil
	}
	if m.state.MasterCalls[i].Registration.Client != ev.Client {
		return true, fmt.Errorf("answer invocation %d: %w: only the invoked client can answer", ev.Tag, levels.ErrNotYours)
	}
	reason := ""
	if !ev.OK {
		reason = givenReason(ev.Message)
	}
	if ending := lists.FindPointer(m.callbacks.Ending, func(e *endingCallback) bool { return e.Tag == ev.Tag }); ending != nil {
		ending.HasSucceeded = ev.OK
	}
	m.tracker().endCatchUp(&m.state.MasterCalls[i], reason)
	m.countRestart(&m.state.MasterCalls[i])
	m.endMasterCalls(func(c *MasterCall) bool { return c.Tag == ev.Tag }, reason)

	return true, nil
}

// A component that uses the services of the master can register for MasterChange, on any node. It is called when it
// registers, if a master is ready, and whenever another one is.

// ReadyMaster is the newest master whose services were ready.
type ReadyMaster struct {
	Node levels.NodeID `json:"node"`
	Term levels.Term   `json:"term"`
	// Lost means that a master was lost since then, Missed that a component has registered while none was ready.
	Lost   bool `json:"lost,omitempty"`
	Missed bool `json:"missed,omitempty"`
}

// announceMaster calls the registered components when the services of a new master are ready.
func (m *Machine) announceMaster() {
	before := m.state.ReadyMaster
	isCurrent := m.state.Role == levels.RoleMaster || m.state.MasterProgress.Term == m.state.Term
	isNew := m.state.Term > before.Term
	if !m.masterReady() || !isCurrent || !isNew && !before.Missed {
		return
	}
	failover := isNew && m.followsLostMaster()
	m.state.ReadyMaster = ReadyMaster{Node: m.state.Master, Term: m.state.Term}
	for _, id := range slices.Clone(m.callbacks.byPosition[levels.Position{Sequence: levels.MasterChange}]) {
		registration, _ := m.callbacks.registration(id)
		m.callForMaster(registration, failover)
	}
}

// followsLostMaster reports whether the last master that was ready has not handed over to the present one.
func (m *Machine) followsLostMaster() bool {
	before := m.state.ReadyMaster

	return before.Term != 0 && (before.Lost || before.Node == m.state.Master)
}

// callForMaster opens a call, which replaces an earlier one of the same registration.
func (m *Machine) callForMaster(registration levels.Registration, failover bool) {
	i := slices.IndexFunc(m.state.MasterCalls, func(c MasterCall) bool { return c.Registration.ID == registration.ID })
	if i >= 0 {
		failover = failover || m.state.MasterCalls[i].Failover // the component may not have handled it
		m.state.MasterCalls = slices.Delete(m.state.MasterCalls, i, i+1)
	}
	m.openMasterCall(registration.ID, levels.InvocationView{Failover: failover})
}
