package diagnose

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// roleReason explains the role of the node and what prevents a higher one.
func (e Explainer) roleReason(status *levels.Status, node levels.NodeView) Reason {
	name := string(node.Node)
	switch hold := Hold(status, node); {
	case node.Node == status.Master:
		return e.masterOwnReason(status, node)
	case node.Witness:
		return good("role", name+" is the witness: it votes and never holds a role")
	case !node.Eligible && node.Vote:
		return good("role", name+" is a voting-only node: it votes and never holds a role (eligible = false)")
	case !node.Eligible:
		return good("role", name+" never holds a role (eligible = false) and has no vote (vote = false)")
	case !node.Alive:
		return bad("role", levels.ProblemNodeSilent, name+" cannot hold a role while it is unreachable")
	case !node.Qualified:
		return lockReason(status, node)
	case InBackoff(node):
		return bad("role", levels.ProblemPromoteFailed, name+" cannot hold a role: "+node.Problem.Text,
			fmt.Sprintf(advice.RetryPromote, map[bool]string{false: " on " + name}[node.Self]),
			advice.InGroup(status.Group, fmt.Sprintf(advice.Unlock, name), "unlock"))
	case hold.Kind != "" && (hold.Kind != levels.ProblemHeld || node.State == levels.StateUp): // a held init ends before the node is up
		return holdReason(node, hold)
	case node.Self && masterDrift(status) != nil:
		return bad("role", levels.ProblemConfigDiffers,
			name+" takes a role only if no other node can: its configuration differs from the master's")
	case !node.Self && !node.InStep && masterDrift(status) == nil && !lacksConfiguration(FindNode(status.Nodes, status.Node)):
		return bad("role", levels.ProblemConfigDiffers,
			name+" takes a role only if no other node can: its configuration differs from this node's")
	case node.Self && status.Election == electionForming:
		return noVoteReason(status, name)
	case node.Self && status.Election == ElectionAway:
		return bad("role", levels.ProblemNodeLeft, name+" is not in the cluster: it does not vote and cannot become master", startCommand(status))
	case node.Self && status.Election == electionRestoring:
		return bad("role", levels.ProblemMastershipLost,
			name+" lost the master role and is stopping its services; it can be elected again when they have stopped")
	case node.Node == status.Vice:
		return viceReason(status, node)
	case node.State != levels.StateUp:
		return good("role", fmt.Sprintf("%s is %s: it can become vice or master when it is up", name, node.State))
	case node.Self && status.Why != "" && status.Master != "":
		return good("role", name+" cannot become master now: "+status.Why)
	case status.Pause != nil:
		return good("role", name+" takes no other role while the cluster is paused")
	case node.Role == levels.RoleVice && status.Master == "": // it keeps its role and its services until the next election
		return good("role", name+" is still vice, although there is no master, and can become master")
	case status.Vice != "":
		return good("role", fmt.Sprintf("%s is spare: %s is vice", name, status.Vice))
	default:
		return good("role", name+" is spare and can become vice or master")
	}
}

func lockReason(status *levels.Status, node levels.NodeView) Reason {
	switch name := string(node.Node); {
	case node.State == levels.StateShuttingDown, node.State.HasLeft(): // it would refuse an unlock
		return bad("role", levels.ProblemLocked, fmt.Sprintf("%s is %s and cannot hold a role", name, node.State))
	case node.Self && status.Run != nil && status.Run.Sequence == levels.Demote:
		return bad("role", levels.ProblemLocked, name+" is being locked, and stops its services")
	default:
		return bad("role", levels.ProblemLocked, name+" is locked and cannot hold a role", fmt.Sprintf(advice.Unlock, name))
	}
}

// holdReason does not advise the command that shows it.
func holdReason(node levels.NodeView, hold levels.Problem) Reason {
	shown := fmt.Sprintf(advice.ExplainNode, node.Node)

	return bad("role", hold.Kind, hold.Text, slices.DeleteFunc(hold.Commands, func(one string) bool { return node.Self && one == shown })...)
}

// viceReason says whether the vice would take over from the master.
func viceReason(status *levels.Status, node levels.NodeView) Reason {
	name := string(node.Node)
	master := orDash(string(status.Master))
	left, all := takeover.Of(status).VotesWithout(status.Master)
	switch {
	case node.Self && status.Why != "":
		return bad("role", status.WhyKind,
			fmt.Sprintf("%s is vice, but would not take over if %s were lost now: %s", name, master, status.Why))
	case status.Pause != nil:
		return good("role", name+" is vice, and does not take over during the pause")
	case status.Succession != nil: // successionReason has the answer
		return good("role", name+" is vice")
	case HasSeveralVoters(status) && 2*left <= all:
		text := fmt.Sprintf("%s is vice, but would not take over if %s were lost now: %s, which is not a majority",
			name, master, votesLeft(status, left, all))

		return bad("role", levels.ProblemNoQuorum, text, advice.AddWitness)
	case node.State != levels.StateUp:
		return good("role", fmt.Sprintf("%s is vice and %s: it takes over from %s when it is up", name, node.State, master))
	}

	return good("role", name+" is vice: it takes over if "+master+" is lost")
}

func (e Explainer) masterOwnReason(status *levels.Status, node levels.NodeView) Reason {
	text := fmt.Sprintf("%s is master of term %d", node.Node, status.Term)
	switch {
	case !node.Self:
	case status.Election == electionCeasing:
		return bad("role", levels.ProblemNoQuorum,
			text+", and is giving up the role: it cannot reach a majority of the voters", "see the quorum below")
	case status.LeaseRemaining > 0:
		text += "; a majority renews its lease, which lasts " + e.Duration(time.Duration(status.LeaseRemaining)*time.Microsecond) + " from now"
	case status.Succession != nil && status.Succession.ByProbe:
		text += " without a time limit: the other node takes over only if nobody answers for the master's address"
	case status.Succession != nil:
		text += " without a time limit: another node must power it off to take over"
	case HasSeveralVoters(status):
		text += " without a time limit: no other node could take over"
	}

	return good("role", text)
}

// noVoteReason is for a node without a record of the voters. The election's reason names the way out.
func noVoteReason(status *levels.Status, name string) Reason {
	r := bad("role", levels.ProblemNoVote, name+" does not vote and cannot become master: "+orDash(status.Why))
	if len(NodeNames(status.Nodes, func(n levels.NodeView) bool { return !n.Alive })) > 0 {
		r.Do = []string{"start the missing nodes; this node then votes again automatically"}
	}

	return r
}

// startCommand is empty while the machine shuts down, because only a node that is down can be started.
func startCommand(status *levels.Status) string {
	if status.State == levels.StateLeaving {
		return ""
	}

	return advice.Start
}
