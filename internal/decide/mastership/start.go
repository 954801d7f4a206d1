package mastership

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Start returns the events that give the levels the role that the election has decided. It returns none if they have it, or must wait.
func (m *Machine) Start(f *Facts, holds Holds) []machine.Event {
	blocked := holds.blocked()
	isDeclined := m.declines(f.View, blocked)
	m.isUnsent = m.isUnsent || isDeclined != m.declines(f.View, m.blocked)
	m.blocked = blocked
	if !m.HasRoleToSend() || blocked&Start != 0 && m.IsNewMaster(f.View) || m.delaysInit(f, blocked) {
		return nil
	}
	if m.isProvisional && f.View.State == levels.StateJoining { // as a spare it would start what it has to cancel as the vice
		return nil
	}
	decision := m.decision
	decision.Declined = isDeclined
	m.acceptedTerm = 0
	if decision.Role == levels.RoleMaster && !isDeclined {
		m.acceptedTerm = decision.Term
	}
	events := []machine.Event{decision}
	if !m.followsElection && m.progress.Master != "" {
		events = append(events, m.progress)
	}
	m.followsElection = true
	m.isUnsent = false

	return events
}

// HasRoleToSend reports whether the levels lack the decision. They get none before systemd has said what is left of an earlier mastership.
func (m *Machine) HasRoleToSend() bool {
	return m.isAllowed && m.isDecided && !m.IsSettled() && (!m.leftovers.isUnknown || m.decision.Lost)
}

// CorrectMaster replaces the master that a restored view names, if the election has another one. The levels learn of that one only when
// systemd answers.
func (m *Machine) CorrectMaster(view *levels.View) {
	if m.isDecided && !m.followsElection && view.Master != "" && view.Master != m.decision.Master {
		view.Master = m.decision.Master
		view.Vice = m.decision.Vice
		view.MasterReady = false
	}
}

// declines reports whether this node must give the master role back.
func (m *Machine) declines(view *levels.View, blocked Steps) bool {
	step := Promote
	if view.Role == levels.RoleMaster {
		step = Serve
	}

	return m.decision.Role == levels.RoleMaster && blocked&step != 0
}

func (m *Machine) delaysInit(f *Facts, blocked Steps) bool {
	if blocked&Init == 0 || f.View.State != levels.StateJoining {
		m.initAt = 0

		return false
	}
	if m.initAt == 0 {
		m.initAt = f.Now.Add(f.Lease)
	}

	return f.Now < m.initAt
}

// InitAt returns the time at which Start no longer obeys a hold on Init, or 0.
func (m *Machine) InitAt() levels.Instant { return m.initAt }

// MustYield reports whether this node must release a term in which it has started nothing.
func (m *Machine) MustYield(f *Facts, holds Holds) bool {
	if !m.IsNewMaster(f.View) || m.HasLeftovers() {
		return false
	}
	isUnable := !isElectable(f.View) ||
		slices.ContainsFunc(holds, func(hold Hold) bool { return hold.Blocks&Stand != 0 && hold.Keeps == KeepsNothing })

	return slices.ContainsFunc(holds, func(hold Hold) bool {
		return hold.Blocks&Start != 0 && (hold.Yields == YieldsNow || hold.Yields == YieldsIfUnable && isUnable)
	})
}
