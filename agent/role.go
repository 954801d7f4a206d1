package agent

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// rolePart passes the decisions of the election on to the machine of the levels.
type rolePart struct {
	// allowed reports that the machine may receive a role: the first resync is done.
	allowed bool
	// decision is the newest decision; decided reports that there is one. Until noMasterAt only a master or a loss
	// counts, so that a restart of the agent does not make the node headless for a moment.
	decision   levels.RoleChanged
	decided    bool
	noMasterAt levels.Instant
	// provisional reports that the next decision may name this node vice.
	provisional bool
	// unsent reports that the machine has not received the decision.
	unsent bool
	// followsElection reports that the machine receives each decision at once.
	followsElection bool
	masterProgress  levels.MasterProgress
}

// applyRoleDecision translates a decision of the election for the machine of the levels.
func (l *loop) applyRoleDecision(decided election.RoleDecided) {
	decision := levels.RoleChanged{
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
		if !l.role.decided && !decision.Lost && l.ports.Clock() < l.role.noMasterAt {
			return
		}
	}
	hasEnded := l.role.decision.Role == levels.RoleMaster && decision.Role != levels.RoleMaster
	if hasEnded && decision.Role == levels.RoleUnknown && levels.Term(l.roleFiles.killedTerm) == l.role.decision.Term {
		decision.Lost = true // the election omits it if the services stop in the same step; the machine would keep its role
	}
	l.election.serving = l.election.serving || decision.Role == levels.RoleMaster
	l.role.provisional = decided.Provisional
	if l.role.decided && l.role.decision == decision {
		return
	}
	l.role.decision, l.role.decided, l.role.unsent = decision, true, true
	l.journal.Log(journal.RoleDecided, "role", decided.Role, "term", decided.Term, "master", decided.Master,
		"vice", decided.Vice, "lost", decided.Lost, "reason", decided.Reason)
	if l.role.followsElection {
		l.sendRole()
		if hasEnded && !l.role.unsent {
			l.prioritizeDecision()
		}
	}
}

// prioritizeDecision moves the end of a mastership to the front of the queue, in place of older decisions. Results and timeouts
// that have piled up during a stall would otherwise start a promote in the old term, or count as failures of its services.
func (l *loop) prioritizeDecision() {
	l.queue = slices.DeleteFunc(l.queue, func(next queuedEvent) bool {
		_, isDecision := next.event.(levels.RoleChanged)

		return isDecision
	})
	l.queue = slices.Insert(l.queue, 0, queuedEvent{request: request{event: l.role.decision}})
}

// sendRole sends the machine its role if it has changed or the machine has lost it. A machine before init waits for
// a decision that is not provisional: as a spare it would start what it has to cancel as the vice.
func (l *loop) sendRole() {
	awaitsLeftovers := l.leftovers.unknown && !l.role.decision.Lost
	if !l.role.allowed || !l.role.decided || awaitsLeftovers || l.role.followsElection && !l.role.unsent {
		return
	}
	if !l.role.followsElection {
		l.updateReadiness()
	}
	if l.role.provisional && l.view.State == levels.StateJoining {
		return
	}
	decision := l.role.decision
	decision.Declined = l.declinesMaster()
	l.push(decision)
	if !l.role.followsElection && l.role.masterProgress.Master != "" {
		l.push(l.role.masterProgress)
	}
	l.role.followsElection, l.role.unsent = true, false
}

// reportNoMaster decides that there is no master if none was found in time.
func (l *loop) reportNoMaster(now levels.Instant) {
	if l.role.decided || now < l.role.noMasterAt {
		return
	}
	l.role.decision, l.role.decided, l.role.unsent = levels.RoleChanged{Term: levels.Term(l.election.machine.View().Term)}, true, true
}
