package levels

import "slices"

// A component that uses the services of the master can register for MasterChange, on any node. It is called when it
// registers, if a master is ready, and whenever another one is.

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
	failover := isNew && m.followsLostMaster()
	m.state.ReadyMaster = ReadyMaster{Node: m.state.Master, Term: m.state.Term}
	for _, id := range slices.Clone(m.registrationsAt[Position{Sequence: MasterChange}]) {
		registration, _ := m.registration(id)
		m.callForMaster(registration, failover)
	}
}

// followsLostMaster reports whether the last master that was ready has not handed over to the present one.
func (m *Machine) followsLostMaster() bool {
	before := m.state.ReadyMaster

	return before.Term != 0 && (before.Lost || before.Node == m.state.Master)
}

// callForMaster opens a call, which replaces an earlier one of the same registration.
func (m *Machine) callForMaster(registration Registration, failover bool) {
	i := slices.IndexFunc(m.state.MasterCalls, func(c MasterCall) bool { return c.Registration.ID == registration.ID })
	if i >= 0 {
		failover = failover || m.state.MasterCalls[i].Failover // the component may not have handled it
		m.state.MasterCalls = slices.Delete(m.state.MasterCalls, i, i+1)
	}
	m.openMasterCall(registration.ID, InvocationView{Failover: failover})
}
