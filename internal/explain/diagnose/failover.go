package diagnose

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// ShouldSurviveMasterLoss reports whether the configuration lets another node take over without an operator. That takes two
// eligible nodes, and three voters or two with fence devices or a probe. With require_stopped, the master needs a device or a watchdog.
func ShouldSurviveMasterLoss(status *levels.Status) bool {
	if s := status.Succession; len(status.Groups) > 0 && s != nil && !s.Ready && IsIdle(status) { // the groups with clients say why
		return false
	}
	return shouldElectSuccessor(status) && !status.Holder.NeedsOperator()
}

func shouldElectSuccessor(status *levels.Status) bool {
	const minVoters = 3
	voters := NodeNames(status.Nodes, func(n levels.NodeView) bool { return (n.Vote || n.VotePending) && !n.Unlisted })
	eligible := NodeNames(status.Nodes, func(n levels.NodeView) bool { return n.Eligible && !n.Unlisted })

	return (len(voters) >= minVoters || status.Succession != nil) && len(eligible) > 1
}

// SurvivesMasterLoss reports whether a fit node would take over if the master were lost now.
func SurvivesMasterLoss(status *levels.Status) bool {
	if status.Pause != nil {
		return false
	}

	return ShouldSurviveMasterLoss(status) && status.Master != "" && status.Election != ElectionAway && failoverObstacle(status) == ""
}

// WhyNoFailover says why the cluster would not survive the loss of its master. It is empty if SurvivesMasterLoss.
func WhyNoFailover(status *levels.Status) string {
	switch {
	case SurvivesMasterLoss(status):
		return ""
	case status.Master == "" || status.Election == ElectionAway:
		return string(status.Node) + " knows no master"
	case status.Pause != nil || !ShouldSurviveMasterLoss(status):
		return cmp.Or(GuaranteeOf(status).Text, "a takeover needs an operator")
	default:
		return failoverObstacle(status)
	}
}

// failoverProblems reports a cluster that should survive the loss of its master, and would not.
func failoverProblems(status *levels.Status) []levels.Problem {
	if status.Master == "" || status.Pause != nil || !ShouldSurviveMasterLoss(status) {
		return nil
	}
	if obstacle := failoverObstacle(status); obstacle != "" {
		return []levels.Problem{advise(advice.NoFailover, status.Master, obstacle)}
	}

	return nil
}

// failoverObstacle says why no fit node would take over from the master, or is empty.
func failoverObstacle(status *levels.Status) string {
	left, all := takeover.Of(status).VotesWithout(status.Master)
	var unsaved []levels.NodeID
	for i := range status.Nodes {
		if node := &status.Nodes[i]; node.Node != status.Master && node.Vote && CannotVote(*node) {
			left = left - node.Votes()
			unsaved = append(unsaved, node.Node)
		}
	}
	if s := status.Succession; s != nil && !s.Ready {
		return SuccessionObstacle(status)
	}
	if 2*left <= all && status.Succession == nil {
		text := votesLeft(status, left, all)
		if len(unsaved) > 0 {
			text += ", because votes cannot be saved on " + JoinNodes(unsaved, ", ")
		}

		return text
	}

	return successorsObstacle(status, takeover.Redundancy)
}

// votesLeft names the second vote of the master, without which the sum would contradict the number of voters.
func votesLeft(status *levels.Status, left, all int) string {
	text := fmt.Sprintf("%d of %d votes would be left", left, all)
	if FindNode(status.Nodes, status.Master).SecondVote {
		text += " (the master has two)"
	}

	return text
}

// successorsObstacle says why none of the other eligible nodes would take over. It is empty if one is, or if there are none.
func successorsObstacle(status *levels.Status, purpose takeover.Purpose) string {
	const named = 3
	var reasons []string
	for _, node := range status.Nodes {
		if node.Node == status.Master || !node.Eligible || node.Unlisted {
			continue
		}
		obstacles := Obstacles(status, node, purpose)
		if len(obstacles) == 0 {
			return ""
		}
		reasons = append(reasons, string(node.Node)+" "+obstacles[0].Brief)
	}
	if more := len(reasons) - named; more > 0 {
		reasons = append(reasons[:named], fmt.Sprintf("%d more cannot take over", more))
	}

	return strings.Join(reasons, ", ")
}

// CannotVote reports whether the node is alive and cannot save a vote.
func CannotVote(node levels.NodeView) bool {
	return node.Alive && problemKind(node) == levels.ProblemCannotVote
}
