package diagnose

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// masterReason names the master, or explains why there is none.
func masterReason(status *levels.Status) Reason {
	switch {
	case status.Master != "" && status.Outage != "":
		text := fmt.Sprintf("%s is master of term %d, and %s", status.Master, status.Term, OutageText(status))
		if _, step := outageFix(status); step != "" {
			return bad("master", levels.ProblemServiceDown, text, step)
		}

		return bad("master", levels.ProblemServiceDown, text)
	case status.Master != "" && status.MasterReady:
		return good("master", fmt.Sprintf("%s is master of term %d and ready", status.Master, status.Term))
	case status.Master != "":
		return good("master", fmt.Sprintf("%s is master of term %d and not ready yet", status.Master, status.Term))
	case status.WhyKind == levels.ProblemFlapping:
		return bad("master", levels.ProblemFlapping, "no master: "+status.Why,
			advice.ReadLog,
			"elections resume automatically when the oldest change is older than mastership.flap_window",
		)
	case status.Why != "":
		return bad("master", levels.ProblemNoMaster, "no master: "+status.Why)
	default:
		return bad("master", levels.ProblemNoMaster, "no master; election state: "+orDash(status.Election))
	}
}

// startOrderReason names the nodes that must start first after a shutdown of all nodes. Nodes that have left gracefully may
// have no vote.
func startOrderReason(status *levels.Status, node levels.NodeView) []Reason {
	left := NodeNames(status.Nodes, func(n levels.NodeView) bool { return n.VotePending && HasLeft(n) })
	if !node.Self || len(left) == 0 {
		return nil
	}
	voters := JoinNodes(NodeNames(status.Nodes, func(n levels.NodeView) bool { return n.Vote }), ", ")

	text := fmt.Sprintf("left without a vote: %s; after a shutdown of all nodes, start %s first: the others cannot elect a master",
		JoinNodes(left, ", "), voters)

	return []Reason{good("voter", text)}
}

// quorumReason reports the reachable and the missing voters.
func (e Explainer) quorumReason(status *levels.Status) Reason {
	var missing []string
	for _, node := range status.Nodes {
		if node.Vote && !node.Alive {
			missing = append(missing, fmt.Sprintf("%s (%s, %s)", node.Node, orDash(node.Address), e.SilenceText(node)))
		}
	}
	text, _ := votesText(status)
	if len(missing) > 0 {
		text += "; missing: " + strings.Join(missing, ", ")
	}
	if status.Quorate {
		return good("quorum", text)
	}
	if len(NodeNames(status.Nodes, func(n levels.NodeView) bool { return !n.Alive })) == 0 { // masterReason has the way out
		return bad("quorum", levels.ProblemNoQuorum, text)
	}

	return bad("quorum", levels.ProblemNoQuorum, text, "start cssc-agent on the missing nodes, or repair the network to them")
}

// configurationReasons reports differences between the configurations.
func configurationReasons(status *levels.Status, node levels.NodeView) []Reason {
	if !HasSeveralVoters(status) {
		return nil
	}
	if !node.Self {
		if node.InStep {
			return nil
		}
		step := advice.EqualFiles
		if uninstalled := Uninstalled(status); len(uninstalled) > 0 {
			step = uninstalled[0].Text
		}

		return []Reason{bad("configuration", levels.ProblemConfigDiffers, "differs from this node's: "+Differences(node), step)}
	}
	var list []Reason
	for _, problem := range driftProblems(status) {
		list = append(list, bad("configuration", levels.ProblemConfigDiffers, problem.Text))
	}

	return list
}

// voteReason explains a missing vote, or a vote of a node that is not configured.
func voteReason(status *levels.Status, node levels.NodeView) []Reason {
	name := string(node.Node)
	switch {
	case node.Unlisted:
		return []Reason{bad("voter", levels.ProblemUnlistedVoter, name+" has a vote but is not in the configuration", advice.ApplyFile)}
	case node.OtherCluster:
		return []Reason{bad("voter", levels.ProblemOtherCluster,
			name+" has no vote: it belongs to another cluster", "on "+name+": "+advice.JoinFromOther)}
	case HasNotJoined(node) && mayBeSurvivor(status):
		return []Reason{bad("voter", levels.ProblemNotJoined, name+" has no vote: it is off, or has not joined", "start it")}
	case HasNotJoined(node):
		return []Reason{bad("voter", levels.ProblemNotJoined, name+" has no vote: it is off, or has not joined",
			fmt.Sprintf(advice.StartOrJoin, name, shell.Quote(memberAddress(status))))}
	case node.VotePending && status.Master == "":
		return []Reason{bad("voter", levels.ProblemNoVote, name+" has no vote yet: only a master can give it one")}
	case node.VotePending:
		return []Reason{good("voter", fmt.Sprintf("%s has no vote yet: %s gives it one when it answers", name, status.Master))}
	default:
		return nil
	}
}
