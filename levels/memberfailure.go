package levels

import (
	"cmp"
	"slices"
	"time"
)

// FailureAction says what a node does when a member of its role fails after its start. The zero value
// only reports it.
type FailureAction uint8

// The actions.
const (
	FailureReport     FailureAction = iota
	FailureRestart                  // start the member again
	FailureSwitchover               // hand the master role over to a healthy node
)

// ByFailedMember is the requester of a switchover that RequestSwitchover has caused.
const ByFailedMember = "failed member"

// MemberFailure counts what this node has done about failed members of its role.
type MemberFailure struct {
	// Attempts is the number of restarts or requests for a switchover in a row. The next one waits until
	// Next.
	Attempts int     `json:"attempts"`
	Next     Instant `json:"next"`
	// Requested means that a switchover was requested, in the mastership of Term. A node that has lost that
	// mastership requests no other one until an operator acts. Otherwise members that fail on every node would move
	// the role forever.
	Requested bool `json:"requested,omitempty"`
	Term      Term `json:"term"`
	// Unit is the member that failed, for Reason.
	Unit   string `json:"unit"`
	Reason string `json:"reason"`
	// Component is set if the member is a component that reported a failure.
	Component string `json:"component,omitempty"`
}

// Member returns the member that failed.
func (f *MemberFailure) Member() *MemberView {
	return &MemberView{Unit: f.Unit, Component: f.Component, Reason: f.Reason}
}

// maxAttemptDelay bounds the delay between two attempts, which grows like a promote back-off. A member that
// has run for so long after an attempt counts as repaired.
const maxAttemptDelay = initialBackoff * backoffFactor * backoffFactor

// handleFailedMembers restarts the failed members of the role or requests a switchover, as the configuration
// says. It must be called only while the node has nothing else to do.
func (m *Machine) handleFailedMembers() bool {
	if m.state.State != StateUp || m.state.Sync != nil || m.state.Operation != nil || !m.state.Role.Leads() {
		return false
	}
	before := cmp.Or(m.state.MemberFailure, &MemberFailure{Term: m.state.Term})
	failed := m.failedRoleMembers()
	if len(failed) == 0 {
		isRepaired := before.Next != 0 && m.now >= before.Next.Add(maxAttemptDelay)
		if isRepaired {
			m.state.MemberFailure = nil
		}

		return isRepaired
	}
	action := m.state.Config.OnMemberFailure[m.state.Role]
	if action == FailureRestart { // a component that runs is not started
		failed = slices.DeleteFunc(failed, func(member MemberView) bool { return member.Component != "" })
	}
	canAct := action != FailureReport && (action != FailureSwitchover || m.hasOtherVice())
	if len(failed) == 0 || !canAct || m.now < before.Next || m.hasGivenUp(before) {
		return false
	}
	m.state.MemberFailure = &MemberFailure{
		Attempts: before.Attempts + 1, Next: m.now.Add(attemptDelay(before.Attempts)),
		Requested: action == FailureSwitchover, Term: m.state.Term,
		Unit: failed[0].Unit, Reason: failed[0].Reason, Component: failed[0].Component,
	}
	if action == FailureSwitchover {
		m.emit(RequestSwitchover{Reason: failed[0].FailureText()})

		return true
	}
	m.state.Sync = &SyncState{FailedOnly: true}
	for _, member := range failed {
		if !slices.Contains(m.state.Sync.Queue, member.Target) {
			m.state.Sync.Queue = append(m.state.Sync.Queue, member.Target)
		}
	}
	m.syncNext()

	return true
}

// hasGivenUp reports whether a mastership of this node has ended since it requested a switchover.
func (m *Machine) hasGivenUp(failure *MemberFailure) bool {
	return failure.Requested && (!m.isMaster() || failure.Term != m.state.Term)
}

// attemptDelay returns the delay after an attempt that had so many before it.
func attemptDelay(attempts int) time.Duration {
	delay := initialBackoff
	for range attempts {
		delay = min(delay*backoffFactor, maxAttemptDelay)
	}

	return delay
}

// failedRoleMembers returns the failed members of the node's role without which it is not fit for service.
func (m *Machine) failedRoleMembers() []MemberView {
	return slices.DeleteFunc(m.endedMembers(), func(member MemberView) bool {
		return member.Target.Group != m.state.Role.String() || member.Outcome != OutcomeFailed || member.Optional
	})
}
