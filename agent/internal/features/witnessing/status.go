package witnessing

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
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
	own := f.Election.Machine.State()
	theirs := f.seen.status
	isForeign := own.Cluster != 0 && theirs.Cluster != 0 && own.Cluster != theirs.Cluster
	if f.seen.contact == witness.ContactOpen && len(own.Record.Voters) > 0 { // a follower's election may not know that it is a new voter
		node.Vote = slices.ContainsFunc(own.Record.Voters, func(v election.Voter) bool { return v.ID == theirs.Mark.Voter })
		node.VotePending = !node.Vote && !node.Unlisted
	}
	problem := func(why, format string, args ...any) {
		node.Problem = problems.Of(format, args...).WithNode(node.Node)
		node.Problem.Text = fmt.Sprintf("the witness %s at %s %s", node.Node, node.Address, node.Problem.Text)
		node.Why = why
		node.Trouble = why
		node.TroubleKind = node.Problem.Kind
	}
	node.Alive = f.seen.contact == witness.ContactOpen && !isForeign
	node.Why = "witness: votes only"
	switch disk := f.seen.status.Disk; {
	case f.target.ID == "":
		if node.Alive = f.mastersVerdict() >= liveness.Answering; !node.Alive {
			problem("silent", advice.WitnessSilent)
		} else if slices.ContainsFunc(own.Record.Voters, func(v election.Voter) bool { return v.Node == "" }) {
			node.Vote = true
			node.VotePending = false // without a connection, this node never learns its ID
		}
	case f.seen.contact == witness.ContactPending:
		problem("not seen since the agent started", advice.WitnessUnseen)
	case f.seen.contact == witness.ContactUnreachable:
		problem("unreachable", advice.WitnessUnreachable, f.seen.cause)
	case f.seen.contact == witness.ContactUnknown:
		problem("has no token", advice.WitnessWithoutToken)
	case f.seen.contact == witness.ContactWrongKey:
		problem("has a wrong token", advice.WitnessWrongToken)
	case isForeign:
		problem("votes for another cluster", advice.WitnessForeign)
	case disk == witness.DiskSlow:
		problem("its disk is too slow", advice.WitnessDiskSlow)
	case disk != witness.DiskWorks:
		problem("cannot vote: its disk "+disk.String(), advice.WitnessCannotVote, disk)
	case f.mastersVerdict() == liveness.Silent:
		problem("does not answer the master", advice.WitnessLacksMaster, f.View.Master)
	case f.seen.status.IsRestored && !node.Vote:
		problem("restored from a backup, no vote yet", advice.WitnessRestored)
	}
}
