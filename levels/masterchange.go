package levels

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A component that uses the services of the master can register for MasterChange, on any node. It is called when it
// registers, if a master is ready, and whenever another one is. Such a call belongs to no run: it has a time limit, and
// its failure is reported and has no other effect.

// MasterCall is an open call of a registration for MasterChange.
type MasterCall struct {
	InvocationView
}

// ReadyMaster is the newest master whose services were ready.
type ReadyMaster struct {
	Node NodeID `json:"node"`
	Term Term   `json:"term"`
	// Lost means that a master was lost since then, Missed that a component has registered while none was ready.
	Lost   bool `json:"lost,omitempty"`
	Missed bool `json:"missed,omitempty"`
}

// announceMaster calls the registered components when the services of a new master are ready.
func (m *Machine) announceMaster() {
	before := m.state.ReadyMaster
	isCurrent := m.state.Role == RoleMaster || m.state.MasterProgress.Term == m.state.Term
	isNew := m.state.Term > before.Term
	if !m.masterReady() || !isCurrent || !isNew && !before.Missed {
		return
	}
	m.state.ReadyMaster = ReadyMaster{Node: m.state.Master, Term: m.state.Term}
	failover := isNew && before.Term != 0 && (before.Lost || before.Node == m.state.Master)
	for _, id := range slices.Clone(m.registrationsAt[Position{Sequence: MasterChange}]) {
		registration, _ := m.registration(id)
		m.callForMaster(registration, failover)
	}
}

// callForMaster opens a call, which replaces an earlier one of the same registration.
func (m *Machine) callForMaster(registration Registration, failover bool) {
	i := slices.IndexFunc(m.state.MasterCalls, func(c MasterCall) bool { return c.Registration.ID == registration.ID })
	if i >= 0 {
		failover = failover || m.state.MasterCalls[i].Failover // the component may not have handled it
		m.state.MasterCalls = slices.Delete(m.state.MasterCalls, i, i+1)
	}
	call := MasterCall{InvocationView{
		Tag: m.state.NextTag, Registration: registration, Position: registration.Position, Failover: failover,
		Info: m.info(), Started: m.now, Deadline: m.now.Add(m.masterCallLimit(registration)),
	}}
	m.state.NextTag++
	m.state.MasterCalls = append(m.state.MasterCalls, call)
	m.emit(call.invoke())
}

func (c *MasterCall) invoke() Invoke {
	return Invoke{Tag: c.Tag, Registration: c.Registration, Position: c.Position, Failover: c.Failover, Info: c.Info}
}

// masterCallLimit returns the time limit of a component, of the registration or of init.
func (m *Machine) masterCallLimit(registration Registration) time.Duration {
	config := &m.state.Config

	return cmp.Or(config.Components[registration.Component].Timeout, registration.Timeout, config.Sequences[Init].Timeout)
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
			m.emit(ReportFailed{Policy: PolicyContinue, Participant: Participant{
				Kind: KindCallback, Name: call.Registration.Component, Position: call.Position, Outcome: OutcomeFailed,
				Reason: reason, Started: call.Started, Ended: m.now,
			}})
		}
	}
	m.state.MasterCalls = remaining
}

// masterCallDone applies a client's response, and reports whether it was for such a call.
func (m *Machine) masterCallDone(ev CallbackDone) (found bool, err error) {
	i := slices.IndexFunc(m.state.MasterCalls, func(c MasterCall) bool { return c.Tag == ev.Tag })
	if i < 0 {
		return false, nil
	}
	if m.state.MasterCalls[i].Registration.Client != ev.Client {
		return true, fmt.Errorf("answer invocation %d: %w: only the invoked client can answer", ev.Tag, ErrNotYours)
	}
	reason := ""
	if !ev.OK {
		reason = givenReason(ev.Message)
	}
	m.endMasterCalls(func(c *MasterCall) bool { return c.Tag == ev.Tag }, reason)

	return true, nil
}
