package clusterview

import (
	"strings"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
)

// DescribeLeftovers names the units of an ended mastership that this node could not stop.
func DescribeLeftovers(units []string) levels.Problem {
	return gossipProblem(levels.ProblemLeftoverUnits, levels.StillRuns+strings.Join(units, ", "))
}

// DescribeLocal explains to the other nodes why a run of this node is held, why it wants no role, which units run without
// their role, or which of its members failed after the start; until is the text for the end of its promote back-off.
func DescribeLocal(view *levels.View, until func(*levels.PromoteBackoff) string, strays []string) levels.Problem {
	switch run := view.Run; {
	case run != nil && run.Phase == levels.PhaseHeld:
		return gossipProblem(levels.ProblemHeld, fitReason("held: ", run.Reason, run.Step))
	case len(view.StrayPrimaries) > 0:
		return gossipProblem(levels.ProblemStrayUnits, truncate(view.StrayPrimaries[0].Component, 40)+" may still be primary")
	case view.Barred != nil:
		front := "promote failed, no role " + until(view.Barred) + ": "

		return gossipProblem(levels.ProblemPromoteFailed, fitReason(front, view.Barred.Reason, view.Barred.Step))
	case len(strays) > 0:
		return gossipProblem(levels.ProblemStrayUnits, levels.WithoutRole+strings.Join(strays, " "))
	default:
		return failedMember(view)
	}
}

// failedMember names the first fault of a unit, a component or a check.
func failedMember(view *levels.View) levels.Problem {
	for _, member := range view.EndedMembers {
		if member.Outcome == levels.OutcomeFailed && !member.Optional && member.Ended {
			return gossipProblem(levels.ProblemMemberFailed, levels.FailedMemberProblem+member.Name()+": "+member.Reason)
		}
	}
	for _, fault := range view.Faults {
		if fault.Kind == levels.FaultCheck {
			return gossipProblem(levels.ProblemMemberFailed, levels.FailedMemberProblem+"check "+fault.Name+": "+fault.Text)
		}
	}

	return levels.Problem{}
}

// gossipProblem returns a problem whose text fits into a gossip state.
func gossipProblem(kind levels.ProblemKind, text string) levels.Problem {
	return levels.NewProblem(kind, truncate(text, levels.MaxGossipProblem))
}

// BriefReason words the reason of a failed sequence by its failed step, if it has one, as in "naming failed: no disk".
func BriefReason(reason string, step levels.Fault) string {
	if step.Name == "" {
		return reason
	}

	return step.Name + " failed: " + step.Text
}

// fitReason appends the most informative form of a reason that fits into a gossip state. It omits a cause of which little would be left.
func fitReason(front, reason string, step levels.Fault) string {
	const minCauseSize = 24
	name := step.Name
	why := step.Text
	room := levels.MaxGossipProblem - len(front)
	if short := BriefReason(reason, step); name == "" || len(short) <= room {
		return front + short
	}
	name = strings.TrimSuffix(name, ".service")
	if len(name+": ")+min(len(why), minCauseSize) <= room {
		return front + name + ": " + why
	}

	return front + name + " failed"
}

// truncate shortens a text to limit bytes, between characters.
func truncate(text string, limit int) string {
	return plaintext.Shorten(strings.ToValidUTF8(text, "?"), limit, "...") // gossip states are ASCII
}

// DescribeWaitForStop names the nodes for whose stop this master waits.
func DescribeWaitForStop(nodes string) levels.Problem {
	return gossipProblem(levels.ProblemAwaitsStop, "waits for the stop of the services on "+nodes)
}
