package witnessing

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/internal/mastership"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	printToken = "cssc witness token"
	replace    = "cssc witness replace NAME=ADDRESS"
)

// mastersVerdict returns whether another node, the master, hears the witness.
func (f *Feature) mastersVerdict() liveness.Verdict {
	if master := f.View.Master; master == "" || master == f.Self() {
		return liveness.Unknown
	}

	return f.Roster.MastersVerdict(f.View.Master, f.Config().Witness.Name)
}

// hold tells the other nodes that only this one lacks the witness, because they count on its vote for a takeover by this one.
func (f *Feature) hold() mastership.Hold {
	if f.seen.contact <= witness.ContactOpen || f.mastersVerdict() < liveness.Answering {
		return mastership.Hold{}
	}

	return mastership.Hold{Problem: levels.NewProblem(levels.ProblemNoWitness, "does not reach the witness "+string(f.gate.Name))}
}

// describe completes the witness in the list of the nodes. It is alive if this node can use it.
func (f *Feature) describe(node *levels.NodeView) {
	own, theirs := f.Election.Machine.State(), f.seen.status
	isForeign := own.Cluster != 0 && theirs.Cluster != 0 && own.Cluster != theirs.Cluster
	if f.seen.contact == witness.ContactOpen && len(own.Record.Voters) > 0 { // a follower's election may not know that it is a new voter
		node.Vote = slices.ContainsFunc(own.Record.Voters, func(v election.Voter) bool { return v.ID == theirs.Mark.Voter })
		node.VotePending = !node.Vote && !node.Unlisted
	}
	problem := func(kind levels.ProblemKind, why, text string, commands ...string) {
		text = fmt.Sprintf("the witness %s at %s %s", node.Node, node.Address, text)
		node.Why, node.Problem = why, levels.NewProblem(kind, text, commands...).WithNode(node.Node)
		node.Trouble, node.TroubleKind = why, kind
	}
	node.Alive, node.Why = f.seen.contact == witness.ContactOpen && !isForeign, "witness: votes only"
	switch disk := f.seen.status.Disk; {
	case f.target.ID == "":
		if node.Alive = f.mastersVerdict() >= liveness.Answering; !node.Alive {
			problem(levels.ProblemNodeSilent, "silent", "answers no master; see the status on a voter")
		}
	case f.seen.contact == witness.ContactPending:
		problem(levels.ProblemNodeUnseen, "not seen since the agent started", "has not answered yet")
	case f.seen.contact == witness.ContactUnreachable:
		problem(levels.ProblemNodeSilent, "unreachable", "cannot be reached: "+f.seen.cause+
			"; start cssc-witness there, and open its TCP port; if it is gone for good: "+replace, replace)
	case f.seen.contact == witness.ContactUnknown:
		problem(levels.ProblemWitnessToken, "has no token", "has no token for this cluster, so it is new or was reinstalled; "+
			"this prints the command to run there: "+printToken, printToken)
	case f.seen.contact == witness.ContactWrongKey:
		problem(levels.ProblemWitnessToken, "has a wrong token", "has a token for another key of this cluster; "+
			"this prints the command to run there: "+printToken, printToken)
	case isForeign:
		problem(levels.ProblemWitnessToken, "votes for another cluster", "votes for another cluster with the same token, "+
			"such as a copy or a predecessor of this one; to get a token for this one: "+replace, replace)
	case disk == witness.DiskSlow:
		problem(levels.ProblemDiskSlow, "its disk is too slow", "takes too long to save a vote, so a takeover may fail; "+
			"move its state directory to a faster disk")
	case disk != witness.DiskWorks:
		problem(levels.ProblemCannotVote, "cannot vote: its disk "+disk.String(), "cannot save a vote: its disk "+disk.String()+
			"; make its state directory writable")
	case f.mastersVerdict() == liveness.Silent:
		problem(levels.ProblemNoWitness, "does not answer the master", "answers this node, but not the master; to see why, run on "+
			string(f.View.Master)+": cssc status")
	case f.seen.status.IsRestored && !node.Vote:
		problem(levels.ProblemNoVote, "restored from a backup, no vote yet", "was restored from a backup and has discarded its vote; "+
			"the next master gives it a new one")
	}
}
