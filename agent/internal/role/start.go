package role

import (
	"math/rand/v2"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// StartElection creates the machine of the election from what earlier agents have left. hasLeft reports that one of this boot has left
// the cluster; a node with leftovers does so only after their end.
func (r *Role) StartElection(vote *election.State, beforeFirstStep func()) (hasLeft bool) {
	c := r.Config()
	now := r.LeaseClock()
	isRestored := r.Startup.IsRestored
	held := r.election.PreviousLease(vote, isRestored)
	self := election.NodeID(r.Self())
	r.Restore(r.facts(), mastership.Traces{
		HasVote: vote != nil, MayHaveLed: vote != nil && (vote.MayHaveLed(self) || isNamedHolder(vote, r.Self())), HadLease: held.Term != 0,
	})
	hasLeft = r.hasShutDown() && (held.Term == 0 || c.ClusterOfOne())
	own := isRestored && r.View.Role == levels.RoleMaster
	options := election.Options{
		Config: c.Election(), State: vote, MinTerm: election.Term(max(r.Disk.Durable().Term, r.View.Term)),
		Serving: own || r.HasLeftovers() && (vote != nil || held.Term != 0), Left: hasLeft, KnewMaster: isRestored && r.View.Master != "",
		Now: now, FirstRound: election.Round(now), FirstSerial: uint64(max(0, time.Now().UnixNano())),
		Readiness: r.Stand(r.facts(), nil).Readiness, CountsSaves: true, Decode: agreed.DecodeClauses,
		NewVoter: election.VoterID(rand.Uint64() | 1), NewCluster: election.ClusterID(rand.Uint64() | 1), Boot: lease.BootOf(r.Incarnation),
	}
	if held.Term != 0 && !hasLeft && (isRestored || c.ClusterOfOne()) { // else the services start again, in a term of their own
		options.Lease = held
		options.Vice = election.NodeID(r.View.Vice)
		options.AttendedUntil = r.election.PreviousAttendance()
		run := r.Levels.Save().Run
		options.DemoteStarted = own && run != nil && run.LostLease // a planned demote needs renewals until its end
		options.DemoteStarted = options.DemoteStarted || r.election.IsLate()
	}
	r.election.Start(options)
	beforeFirstStep()
	r.AwaitMaster(r.Clock().Add(c.Mastership.Lease * 3 / 2))
	r.election.SendProgress(mastership.Progress(r.View)) // or the first renewal of a restarted master would say that it is not ready
	_ = r.election.Step(election.Ticked{})

	return hasLeft
}

// hasShutDown reports whether the levels have ended a shutdown after which the node does not vote.
func (r *Role) hasShutDown() bool {
	if r.View.State == levels.StateLeaving {
		leaving := r.Levels.Save().Leave

		return leaving == nil || !leaving.KeepVoting
	}

	return r.View.State == levels.StateDown
}

// isNamedHolder reports whether a saved vote names its own node as the holder, so that units of the role may run there.
func isNamedHolder(vote *election.State, self levels.NodeID) bool {
	state, err := agreed.Decode(vote.Value)

	return err == nil && state.Holder.Node == election.NodeID(self)
}
