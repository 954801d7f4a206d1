package diagnose

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// clusterProblems describes the problems of the cluster as a whole.
func clusterProblems(status *levels.Status) []levels.Problem {
	if status.Election == ElectionAway && status.State == levels.StateLeaving {
		return []levels.Problem{levels.NewProblem(levels.ProblemNodeLeft, "this node has left the cluster, and shuts down").WithNode(status.Node)}
	}
	if status.Election == ElectionAway {
		return []levels.Problem{advise(advice.Left).WithNode(status.Node)}
	}
	if split, exists := SplitOf(status); exists {
		return append(splitProblems(status, split), fitnessProblems(status)...)
	}
	if reason, applies := NotListed(status); applies {
		return append(notListedProblems(status, reason), fitnessProblems(status)...)
	}
	quorum, namesVoters := quorumProblems(status)

	return slices.Concat(masterProblems(status), outageProblems(status), quorum, voterProblems(status), silenceProblems(status, namesVoters),
		witnessProblems(status), networkProblems(status), standbyProblems(status), driftProblems(status), fitnessProblems(status),
		replicationProblems(status), failoverProblems(status))
}

// lacksMaster is Headless, and includes a node that still joins or initializes after its boot, once the election gives a reason. A node
// that has no record yet reports its missing vote instead. One that shuts down is included beside a silent node only, because a shutdown
// of all nodes rightly ends without a master.
func lacksMaster(status *levels.Status) bool {
	isStarting := status.State == levels.StateJoining || status.State == levels.StateInitializing
	isDeserted := status.State == levels.StateShuttingDown && slices.ContainsFunc(Agents(status), IsSilent)
	isWaiting := (isStarting || isDeserted) && status.Master == "" && status.Why != ""

	return status.Headless || isWaiting && !isInTransition(status)
}

// isInTransition reports whether the election's reason concerns the vote or the ending mastership of this node.
func isInTransition(status *levels.Status) bool {
	return slices.Contains([]string{electionForming, electionCeasing, electionRestoring}, status.Election)
}

func masterProblems(status *levels.Status) []levels.Problem {
	if lacksMaster(status) {
		text := "no master"
		if status.Why != "" {
			text += " (" + status.Why + ")"
		}
		text += ": the services of the master role cannot start" + groupsFirst(status)
		commands := []string{advice.Explain}
		if unlock := unlockCommand(status); unlock != "" {
			text = text + "; each reachable node that could be master is locked; run: " + unlock
			commands = append(commands, unlock)
		}
		if HasSeveralVoters(status) {
			text += "; details: " + advice.Explain
		}

		return []levels.Problem{levels.NewProblem(levels.ProblemNoMaster, text, commands...)}
	}
	if status.Why != "" && isInTransition(status) {
		return []levels.Problem{levels.NewProblem(status.WhyKind, status.Why+"; details: "+advice.Explain, advice.Explain).WithNode(status.Node)}
	}

	return heldProblems(status)
}

// heldProblems names the other nodes whose run waits for an operator. A held lock or shutdown blocks the operations of all nodes.
func heldProblems(status *levels.Status) (list []levels.Problem) {
	for _, node := range status.Nodes {
		subject := string(node.Node)
		if node.Node == status.Master {
			subject = "the master " + subject
		}
		if node.Alive && !node.Self && problemKind(node) == levels.ProblemHeld {
			list = append(list, advise(advice.NodeHeld, subject, takeover.Reported(&node).Text, node.Node).WithNode(node.Node))
		}
	}

	return list
}

// unlockCommand unlocks this node, or else another one, if locks leave no candidate. A joining node reports its own lock.
func unlockCommand(status *levels.Status) string {
	servers := NodeNames(status.Nodes, func(n levels.NodeView) bool { return n.Alive && n.Eligible })
	locked := NodeNames(status.Nodes, func(n levels.NodeView) bool { return n.Alive && n.Eligible && isLocked(n) })
	switch {
	case len(locked) == 0 || len(locked) < len(servers) || !HasSeveralVoters(status):
		return ""
	case slices.Contains(locked, status.Node):
		return fmt.Sprintf(advice.Unlock, status.Node)
	default:
		return fmt.Sprintf(advice.Unlock, locked[0])
	}
}

// isLocked also knows the lock of a node that reports a fault instead.
func isLocked(n levels.NodeView) bool {
	return problemKind(n) == levels.ProblemLocked || !n.Qualified && n.State == levels.StateUp && n.Version != ""
}

// quorumProblems describes a missing quorum. namesVoters means that it names the missing voters.
func quorumProblems(status *levels.Status) (list []levels.Problem, namesVoters bool) {
	if !HasSeveralVoters(status) || status.Quorate {
		return nil, false
	}
	text, enough := votesText(status)
	if disks := BadDisks(status.Nodes); enough && len(disks) > 0 {
		text = "votes are not saved in time on " + JoinNodes(disks, ", ") + deadDiskAdvice(status)
	} else if unseen := NodeNames(status.Nodes, IsUnseen); enough && status.WhyKind == levels.ProblemNoVote && len(unseen) > 0 {
		text = "this node has no vote yet, and has not heard from " + JoinNodes(unseen, ", ")
	} else if enough && status.WhyKind == levels.ProblemNoVote {
		text = "this node has no vote"
	} else if enough {
		text = fmt.Sprintf(advice.VotersUnresponsive, status.VotersHeard, status.Voters)
	} else if missing := NodeNames(status.Nodes, func(n levels.NodeView) bool { return n.Vote && !n.Alive }); len(missing) > 0 {
		text += "; missing: " + JoinNodes(missing, ", ")
	}

	return []levels.Problem{advise(advice.NoQuorum, text)}, !enough
}

// BadDisks returns the live nodes that cannot save a vote, or are too slow to. They may be unable to answer in an election.
func BadDisks(nodes []levels.NodeView) []levels.NodeID {
	return NodeNames(nodes, func(n levels.NodeView) bool {
		kind := problemKind(n)

		return n.Alive && (kind == levels.ProblemCannotVote || kind == levels.ProblemDiskSlow)
	})
}

// voterProblems lists the differences between the votes and the configuration.
func voterProblems(status *levels.Status) []levels.Problem {
	var list []levels.Problem
	for _, node := range status.Nodes {
		switch {
		case node.Unlisted:
			list = append(list, advise(advice.UnlistedVoter, node.Node).WithNode(node.Node))
		case node.OtherCluster:
			list = append(list, advise(advice.OtherCluster, node.Node).WithNode(node.Node))
		case HasNotJoined(node) && mayBeSurvivor(status):
			list = append(list, advise(advice.NoVoteAndOff, node.Node).WithNode(node.Node))
		case HasNotJoined(node):
			list = append(list, advise(advice.NotJoined, node.Node, shell.Quote(memberAddress(status))).WithNode(node.Node))
		}
	}

	return list
}

// silenceProblems names the missing nodes that no other problem names.
func silenceProblems(status *levels.Status, skipVoters bool) []levels.Problem {
	names := NodeNames(Agents(status), func(n levels.NodeView) bool { return IsSilent(n) && (!skipVoters || !n.Vote) && !HasNotJoined(n) })
	switch len(names) {
	case 0:
		return nil
	case 1:
		return []levels.Problem{advise(advice.NodeSilent, names[0]).WithNode(names[0])}
	default:
		return []levels.Problem{advise(advice.NodesSilent, JoinNodes(names, ", "))}
	}
}

func driftProblems(status *levels.Status) []levels.Problem {
	if !slices.ContainsFunc(status.Nodes, func(node levels.NodeView) bool { return !node.InStep }) {
		return nil
	}
	list := Uninstalled(status)
	if lacksConfiguration(FindNode(status.Nodes, status.Node)) { // the others differ because they have it
		return list
	}
	if master := masterDrift(status); master != nil && !lacksConfiguration(*master) {
		return append(list, advise(advice.DiffersFromMaster, master.Node, Differences(*master)).WithNode(status.Node))
	}
	for _, node := range status.Nodes {
		if !node.Alive || node.InStep || lacksConfiguration(node) {
			continue
		}
		effect := ""
		if IsLastResort(status, node) {
			effect = " takes a role only if no other node can"
		}
		list = append(list, advise(advice.NodeDiffers, node.Node, effect, Differences(node)).WithNode(node.Node))
	}

	return list
}

// deadDiskAdvice is for a node without a vote. It can found the cluster again only when those with a record are off.
func deadDiskAdvice(status *levels.Status) string {
	if status.WhyKind != levels.ProblemNoVote || status.Master != "" {
		return ""
	}

	return "; if a disk cannot be repaired, switch that node off"
}
