package checks

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// maxNodes limits the nodes for which checkLoss runs.
const maxNodes = 9

// quorum checks for a majority and a master, and reports the effect of losing each node.
func quorum(f Facts) []Result {
	a := f.Agent.Value
	if len(a.Nodes) < 2 {
		return []Result{pass("a cluster of one is its own majority")}
	}
	if a.WhyKind == levels.ProblemNotListed {
		return []Result{fail("no quorum: "+a.Why, "details: cssc explain")}
	}
	reachable, all := levels.CountVotes(a.Nodes)
	all = max(all, a.Votes)
	need := all/2 + 1
	if disks := diagnose.BadDisks(a.Nodes); len(disks) > 0 && a.Master == "" && reachable >= need {
		return []Result{fail("no master: votes are not saved in time on "+joined(disks),
			"there, make /var/lib/cssc writable, or move it to a faster disk", "details: cssc status")}
	}
	// A node that answers over TCP while its messages of the election are missing is the only evidence against UDP.
	unheard := diagnose.NodeNames(a.Nodes, func(n levels.NodeView) bool { return n.Alive && n.Suspect })
	if master, followers := masterOfOthers(f); a.Master == "" && master != "" {
		if !slices.Contains(unheard, master) {
			return []Result{fail(fmt.Sprintf("this node does not follow the master %s, which %s", master, followers), "details: cssc explain")}
		}

		return []Result{failNetwork(f,
			fmt.Sprintf("this node receives no packets from the master %s, which %s: the election uses UDP", master, followers),
			"check that the cluster port is open for UDP in both directions, starting with this node's firewall", "details: cssc explain")}
	}
	if !a.Quorate {
		return []Result{noQuorum(f, reachable, all, len(unheard) > 0)}
	}
	results := []Result{pass("quorum %d of %d, %d are needed", reachable, all, need)}
	if a.Master == "" {
		results[0] = fail("no master, although a majority is reachable", "details: cssc explain")
	}
	checked := 0
	for _, node := range a.Nodes {
		if !node.Alive || (!node.Vote && node.Node != a.Master && node.Node != a.Vice) {
			continue
		}
		checked++
		if checked <= maxNodes {
			results = append(results, checkLoss(f, node))
		}
	}
	if checked > maxNodes {
		results = append(results, skip(fmt.Sprintf("the loss of %d more nodes", checked-maxNodes), "there are too many to list"))
	}

	return results
}

// masterOfOthers returns the master that other nodes report, and a phrase that names those nodes.
func masterOfOthers(f Facts) (master levels.NodeID, followers string) {
	var names []levels.NodeID
	for _, other := range f.Others {
		if other.Master != "" && (master == "" || master == other.Master) {
			master = other.Master
			names = append(names, other.Node)
		}
	}
	if len(names) == 1 && names[0] == master {
		return master, "answers over TCP"
	}

	return master, "leads " + joined(lists.Except(names, master))
}

// checkLoss describes what happens if the node is lost now.
func checkLoss(f Facts, node levels.NodeView) Result {
	a := f.Agent.Value
	left, all := takeover.Of(&a.Status).VotesWithout(node.Node)
	unsaved := diagnose.NodeNames(a.Nodes, func(n levels.NodeView) bool { return n.Node != node.Node && n.Vote && diagnose.CannotVote(n) })
	name := string(node.Node)
	enough := 2*left > all
	words := "if " + name + " is lost: "
	if node.Node == a.Master {
		words = "if " + name + ", the master, is lost: "
	}
	switch {
	case a.Succession != nil && a.Master != "":
		return checkLossOfTwo(f, node, words)
	case a.Voters == 2 && node.Node != a.Master && node.Vote:
		return warn(words+fmt.Sprintf("%s continues alone, and no node can take over from it", a.Master),
			"add a witness, on any small machine: cssc witness add NAME=ADDRESS")
	case !enough && a.Voters == 2:
		return warn(words+"no node takes over automatically", fmt.Sprintf(advice.WhenSureOff, name),
			"add a witness, on any small machine: cssc witness add NAME=ADDRESS", "or see two_node in cssc.toml(5)")
	case !enough && a.VotersHeard == a.Voters && slices.ContainsFunc(a.Nodes, func(n levels.NodeView) bool { return n.StateLags }):
		return warn(words+fmt.Sprintf("no quorum, %d of %d: a change of the voters waits for nodes that lack the cluster state", left, all),
			"details: cssc status")
	case !enough:
		return warn(words+fmt.Sprintf("no quorum, %d of %d: no master; only services without a role keep running", left, all),
			"start the missing voters, or add voters")
	case diagnose.MasterNeedsUnreachedWitness(&a.Status, node.Node):
		return warn(words+fmt.Sprintf("the master %s loses its quorum, because it does not reach the witness", a.Master),
			fmt.Sprintf("on %s: cssc status", a.Master))
	case node.Node == a.Master && len(unsaved) > 0:
		return warn(words+"the election may fail, because votes cannot be saved on "+joined(unsaved), "there, make /var/lib/cssc writable")
	case node.Node != a.Master:
		return pass("%squorum %d of %d, %s stays master", words, left, all, cmp.Or(a.Master, "no node"))
	}

	return checkTakeover(f, words+fmt.Sprintf("quorum %d of %d, ", left, all))
}

// checkTakeover completes the words about the loss of the master, which leaves a quorum.
func checkTakeover(f Facts, words string) Result {
	a := f.Agent.Value
	name := string(a.Master)
	able := successors(a, a.Master)
	if len(able) == 0 {
		return warn(words+"but no node could take over", successorHints(a, a.Master)...)
	}
	switch successor := able[0]; {
	case delayOf(f, successor) != "":
		return warn(words+fmt.Sprintf("but %s would not take over now: %s", successor, delayOf(f, successor)), "cssc explain "+string(successor))
	case a.Holder.NeedsOperator():
		return warn(words+fmt.Sprintf("%s is elected, but starts nothing until %s answers (require_stopped)", successor, name),
			fmt.Sprintf(advice.WhenSureOff, name), "add a [[fence]] entry for it, or a watchdog")
	case weakness(f, successor) != "":
		return warn(words+fmt.Sprintf("%s takes over, but it %s", successor, weakness(f, successor)), "cssc explain "+string(successor))
	case successor == a.Vice && a.Obstacle != "":
		return warn(words + fmt.Sprintf("the vice %s takes over, but cannot run all services: %s", successor, a.Obstacle))
	case successor == a.Vice && a.Pause != nil:
		return pass("%sthe vice %s takes over when the pause ends", words, successor)
	case successor == a.Vice:
		return pass("%sthe vice %s takes over", words, successor)
	case a.Vice == "":
		return warn(words+fmt.Sprintf("%s could take over, but no vice is ready", successor),
			"find out why there is no vice: cssc explain "+string(successor))
	case len(able) > 1:
		return pass("%sone of %s takes over", words, joined(able))
	default:
		return pass("%s%s takes over", words, successor)
	}
}

// weakness says why a successor is not fit, as in "is unfit", or is empty.
func weakness(f Facts, successor levels.NodeID) string {
	if obstacles := diagnose.Obstacles(&f.Agent.Value.Status, nodeOf(f, successor), takeover.Redundancy); len(obstacles) > 0 {
		return obstacles[0].Brief
	}

	return ""
}

// delayOf returns the reason why the node would not take over now, as it reports it itself.
func delayOf(f Facts, node levels.NodeID) string {
	if node == f.Agent.Value.Node {
		return f.Agent.Value.Delayed
	}
	other, _ := lists.Find(f.Others, func(other Other) bool { return other.Node == node })

	return other.Delayed
}

// successors returns the nodes that could take over from the lost one: only the vice if it can, otherwise all of them,
// the fittest first.
func successors(a Agent, lost levels.NodeID) []levels.NodeID {
	nodes := slices.Clone(a.Nodes)
	slices.SortStableFunc(nodes, func(x, y levels.NodeView) int { return cmp.Compare(x.Rank(), y.Rank()) })
	able := diagnose.NodeNames(nodes, func(node levels.NodeView) bool {
		return node.Node != lost && len(diagnose.Obstacles(&a.Status, node, takeover.Loss)) == 0
	})
	if slices.Contains(able, a.Vice) {
		return []levels.NodeID{a.Vice}
	}

	return able
}

// successorHints lists for each eligible node why it cannot take over. None can.
func successorHints(a Agent, lost levels.NodeID) []string {
	var do []string
	for _, node := range a.Nodes {
		if node.Node == lost || !node.Eligible {
			continue
		}
		switch name, first := string(node.Node), diagnose.Obstacles(&a.Status, node, takeover.Loss)[0]; {
		case !node.Alive:
			do = append(do, name+" is down or unreachable: start it")
		case first.Kind == levels.ProblemLocked:
			do = append(do, name+" is locked: cssc unlock "+name)
		case first.Kind == levels.ProblemPromoteFailed:
			do = append(do, name+" cannot hold a role after a failed promote: cssc explain "+name)
		case first.Kind == levels.ProblemNoWitness:
			do = append(do, name+" does not reach the witness; to see why, run there: cssc status")
		case first.Details != "":
			do = append(do, fmt.Sprintf("%s cannot take over: %s; see: %s", name, first.Hold, first.Details))
		default:
			do = append(do, fmt.Sprintf("%s %s: cssc explain %s", name, first.Brief, name))
		}
	}
	if len(do) == 0 {
		do = append(do, "set eligible = true for another node in cssc.toml")
	}

	return do
}

// noQuorum explains a missing quorum. hasUnheard means that a node answers over TCP, but not in the election.
func noQuorum(f Facts, reachable, all int, hasUnheard bool) Result {
	switch a, need := f.Agent.Value, all/2+1; {
	case a.Succession != nil && a.Succession.ByProbe && a.Master == "" && a.Why != "" && !hasUnheard:
		return fail("no master: "+a.Why, "details: cssc explain")
	case reachable < need:
		return fail(fmt.Sprintf("no quorum: %d of %d votes are reachable, %d are needed", reachable, all, need),
			"start the agent on the missing nodes, or repair the network to them", "details: cssc explain")
	case !hasUnheard && f.Agent.Value.WhyKind == levels.ProblemNoVote:
		return fail("no quorum: "+f.Agent.Value.Why, "details: cssc explain")
	case hasUnheard:
		return failNetwork(f, fmt.Sprintf("no quorum, although %d of %d votes are reachable over TCP: the election uses UDP", reachable, all),
			"check that the cluster port is open for UDP between all nodes", "details: cssc explain")
	default:
		return fail(fmt.Sprintf("no quorum, although %d of %d votes are reachable", reachable, all), "details: cssc explain")
	}
}

// checkLossOfTwo is checkLoss for two voters with fence devices or a probe. words is the start of the text.
func checkLossOfTwo(f Facts, node levels.NodeView, words string) Result {
	a := f.Agent.Value
	switch s, obstacle := a.Succession, diagnose.SuccessionObstacle(&a.Status); {
	case node.Node != a.Master:
		return pass("%s%s continues alone", words, a.Master)
	case !s.Ready || obstacle != "":
		return warn(words+"no node takes over automatically: "+obstacle, fmt.Sprintf(advice.WhenSureOff, node.Node))
	case weakness(f, s.Successor) != "":
		return warn(words+string(s.Successor)+" takes over, but it "+weakness(f, s.Successor), "cssc explain "+string(s.Successor))
	case s.ByProbe:
		return pass("%s%s takes over when nobody answers for the master's address", words, s.Successor)
	default:
		return pass("%s%s powers it off and takes over", words, s.Successor)
	}
}
