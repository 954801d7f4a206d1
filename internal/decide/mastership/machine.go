// Package mastership decides whether this node stands for a role, starts it, releases it or yields it, and says why. It lies between the
// election, which knows who is master, and the levels, which run the services. It is pure: the agent passes the time and all facts.
//
// A feature that keeps the node from one of these steps reports a [Hold]. The problem that other nodes see comes from the same
// holds, so the reason that is shown is the one that applies.
package mastership

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Facts is what the agent knows at one moment.
type Facts struct {
	Now levels.Instant
	// View is the state of the levels after the last batch. HasQueuedEvents reports that they have yet to receive events.
	View            *levels.View
	HasQueuedEvents bool
	// Lease is the configured length. HasLease reports that this node has one.
	Lease    time.Duration
	HasLease bool
	// IsAlone is set in a cluster of one.
	IsAlone bool
	// IsFencedPair is set for two nodes with two_node = "fence".
	IsFencedPair bool
	// IsRestored reports that the levels come from the saved state of this boot.
	IsRestored bool
	// KnowsMembers reports that systemd has listed the members of the targets.
	KnowsMembers bool
	// IsLeftToSystemd reports that systemd stops all units itself.
	IsLeftToSystemd bool
	// IsServedElsewhere reports that another live node cannot stop the units of its former mastership.
	IsServedElsewhere bool
	// CannotSave reports that the last save of the vote, or the last test of its disk, has failed.
	CannotSave bool
	// VerdictDelay and Port are those of election.ReadinessChanged.
	VerdictDelay time.Duration
	Port         election.PortState
}

// Machine holds the role of this node. The zero value is that of a new agent.
type Machine struct {
	// isAllowed reports that the levels may receive a role.
	isAllowed bool
	// decision is the newest one of the election, if isDecided is set. Until noMasterAt only a master or a loss counts, so that a
	// restart of the agent does not make the node headless for a moment.
	decision   machine.RoleChanged
	isDecided  bool
	noMasterAt levels.Instant
	// isProvisional reports that the next decision may name this node vice.
	isProvisional bool
	// isUnsent reports that the levels have not received the decision, followsElection that they receive each one at once.
	isUnsent, followsElection bool
	// acceptedTerm is the term in which the levels were told to take the master role, or 0.
	acceptedTerm levels.Term
	// killedTerm is the mastership whose units were killed at the end of its lease.
	killedTerm election.Term
	progress   machine.MasterProgress
	// blocked are the steps that were held at the last Start. initAt is when a hold on init is no longer obeyed, or 0.
	blocked Steps
	initAt  levels.Instant

	leftovers leftovers
}

// Decision returns the newest decision of the election.
func (m *Machine) Decision() machine.RoleChanged { return m.decision }

// IsDecided reports whether there is a decision.
func (m *Machine) IsDecided() bool { return m.isDecided }

// IsAllowed reports whether Allow was called.
func (m *Machine) IsAllowed() bool { return m.isAllowed }

// FollowsElection reports whether the levels have received a role, and so receive each further decision at once.
func (m *Machine) FollowsElection() bool { return m.followsElection }

// IsSettled reports whether the levels have received the newest decision.
func (m *Machine) IsSettled() bool { return m.followsElection && !m.isUnsent }

// HasAccepted reports whether the levels were told to take the master role in a term.
func (m *Machine) HasAccepted(term levels.Term) bool { return m.acceptedTerm == term }

// IsNewMaster reports whether this node is elected, and the levels have not been told to take the role.
func (m *Machine) IsNewMaster(view *levels.View) bool {
	return m.decision.Role == levels.RoleMaster && view.Role != levels.RoleMaster && m.acceptedTerm != m.decision.Term
}

// MayLead reports whether units of the master may start under a lease.
func (m *Machine) MayLead(lease election.Lease, now election.Instant) bool {
	return lease.Valid(now) && lease.Term != m.killedTerm
}

// Allow lets the levels receive their first role.
func (m *Machine) Allow() { m.isAllowed = true }

// Restart begins again for levels that no longer have their role.
func (m *Machine) Restart() {
	m.followsElection = false
	m.acceptedTerm = 0
}

// NoteKilled records that the units of a mastership are being killed.
func (m *Machine) NoteKilled(term election.Term) { m.killedTerm = term }

// ForgetTerms prepares for another cluster, whose terms may be lower.
func (m *Machine) ForgetTerms() {
	m.killedTerm = 0
	m.leftovers.lostTerm = 0
}

// Decide records a decision of the election. hasEnded reports that it ends a mastership of this node.
func (m *Machine) Decide(now levels.Instant, decided election.RoleDecided) (isNew, hasEnded bool) {
	decision := machine.RoleChanged{
		Term: levels.Term(decided.Term), Master: levels.NodeID(decided.Master), Vice: levels.NodeID(decided.Vice), Lost: decided.Lost,
		Unplanned: decided.Unplanned,
	}
	switch decided.Role {
	case election.RoleMaster:
		decision.Role = levels.RoleMaster
	case election.RoleVice:
		decision.Role = levels.RoleVice
	case election.RoleFollower:
		decision.Role = levels.RoleSpare
	case election.RoleUnknown:
		if !m.isDecided && !decision.Lost && now < m.noMasterAt {
			return false, false
		}
	}
	hasEnded = m.decision.Role == levels.RoleMaster && decision.Role != levels.RoleMaster
	if hasEnded && decision.Role == levels.RoleUnknown && levels.Term(m.killedTerm) == m.decision.Term {
		decision.Lost = true // the election omits it if the services stop in the same step; the levels would keep their role
	}
	m.isProvisional = decided.Provisional
	if m.isDecided && m.decision == decision {
		return false, false
	}
	m.decision = decision
	m.isDecided = true
	m.isUnsent = true

	return true, hasEnded
}

// AwaitMaster sets the time until which a new agent expects to hear of a master.
func (m *Machine) AwaitMaster(until levels.Instant) { m.noMasterAt = until }

// NoMasterAt returns the time for DecideNoMaster, which applies until there is a decision.
func (m *Machine) NoMasterAt() levels.Instant { return m.noMasterAt }

// DecideNoMaster decides that there is no master, because none was found in time.
func (m *Machine) DecideNoMaster(term levels.Term) {
	m.decision = machine.RoleChanged{Term: term}
	m.isDecided = true
	m.isUnsent = true
}

// NoteProgress records how far the master is, and returns the events for the levels.
func (m *Machine) NoteProgress(action election.MasterProgressed) []machine.Event {
	m.progress = machine.MasterProgress{
		Master: levels.NodeID(action.Master), Term: levels.Term(action.Term), Started: action.Progress.Started,
		Reached: levels.Level(action.Progress.Reached), Complete: action.Progress.Complete, Ready: action.Progress.Ready,
		Restarts: levels.PrimaryRestarts{Count: action.Progress.Restarts, Rank: action.Progress.RestartRank},
	}
	if !m.followsElection {
		return nil
	}

	return []machine.Event{m.progress}
}
