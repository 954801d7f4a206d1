// Package role performs what package mastership decides: it gathers the facts, and passes the results on to the election, the levels and
// systemd.
package role

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/decide/vacancy"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Role belongs to the event loop.
type Role struct {
	*core.Core
	mastership.Machine

	election *voting.Election
	units    *unitwork.Units
	roster   *roster.Roster
	// featureHolds adds the holds of the features.
	featureHolds func(mastership.Holds) mastership.Holds
	files        roleFiles
	exit         exit
	isStopAtWork bool
	// stopFailures explain the last attempt to stop the leftovers.
	stopFailures []string
	// cancelStop ends the attempt to stop the leftovers. It is nil if there is none.
	cancelStop context.CancelFunc
	// alarmed are the nodes whose leftovers the journal has reported.
	alarmed    map[levels.NodeID]string
	backoffEnd timers.TimeOfDay
	// checkedAt is the time of the last batch, stoodAt that of the last SendReadiness.
	checkedAt, stoodAt levels.Instant
}

// New returns the role of a new agent.
func New(e *voting.Election, units *unitwork.Units, nodes *roster.Roster, files port.RoleFiles,
	holds func(mastership.Holds) mastership.Holds,
) *Role {
	return &Role{
		Core: e.Core, election: e, units: units, roster: nodes, featureHolds: holds,
		files: roleFiles{port: files, exists: map[levels.Role]bool{}, nonlocalBind: map[string]bool{}},
	}
}

// facts is small enough to be inlined, which keeps its result off the heap. Each batch needs it seven times.
func (r *Role) facts() *mastership.Facts { return new(r.readFacts()) }

func (r *Role) readFacts() mastership.Facts {
	c := r.Config()

	return mastership.Facts{
		Now: r.Clock(), View: r.View, HasQueuedEvents: len(r.Queue) > 0, Lease: c.Mastership.Lease,
		HasLease: r.election.HasLease(), IsAlone: c.ClusterOfOne(), IsRestored: r.Startup.IsRestored,
		KnowsMembers: r.units.Members != nil, IsLeftToSystemd: r.units.IsLeftToSystemd, IsServedElsewhere: len(r.roster.StillServing()) > 0,
		CannotSave: !r.Disk.CanSaveVote(), IsFencedPair: c.Mastership.TwoNode == config.TwoNodeFence && len(c.Nodes) == 2,
		VerdictDelay: vacancy.VerdictDelay(r.View.Checks, c.Mastership.Lease), Port: vacancy.PortState(r.View.Checks),
	}
}

// holds returns the holds of the features, and those of the leftovers and the disk.
func (r *Role) holds() mastership.Holds {
	var holds mastership.Holds
	if running := r.StillRunning(); len(running) > 0 { // the election counts the node as serving
		holds = append(holds, mastership.Hold{Blocks: mastership.Rest, Problem: clusterview.DescribeLeftovers(running)})
	}
	if !r.Disk.CanSaveVote() && r.election.Machine.Twin() == "" { // one of such a pair serves without a disk
		hold := mastership.Hold{Blocks: mastership.Stand, Problem: r.Disk.VoteProblem()}
		if r.View.Role == levels.RoleVice && r.election.Machine.IsPaused() { // it would stop its services, and no other node starts them
			hold.Keeps = mastership.KeepsMasterOrVice
		}
		holds = append(holds, hold)
	}

	return r.featureHolds(holds)
}

// Reason returns the problem of this node that the others see.
func (r *Role) Reason() levels.Problem {
	return append(r.holds(),
		mastership.Hold{Problem: clusterview.DescribeLocal(r.View, r.backoffText, nil)}, mastership.Hold{Problem: r.Disk.VoteProblem()},
	).Reason()
}

// ExplainDelay says why there is no master if this node is elected, and has not started the role. The election then has no reason.
func (r *Role) ExplainDelay(status *levels.Status) {
	if status.Master == "" && status.Why == "" && r.IsElected() {
		status.Why = "this node is elected, and " + cmp.Or(r.holds().StartDelay(), "is about to start the role")
		status.WhyKind = levels.ProblemNoMaster
	}
}

// backoffText is the end of a back-off as a time of day.
func (r *Role) backoffText(backoff *levels.PromoteBackoff) string {
	return "until " + r.backoffEnd.Format(backoff.Until, r.Clock())
}

// IsElected reports whether this node is elected, and the levels have not been told to take the role.
func (r *Role) IsElected() bool { return r.IsNewMaster(r.View) }

// IsMaster reports whether this node is the master and has a lease.
func (r *Role) IsMaster() bool {
	return r.Decision().Role == levels.RoleMaster && r.election.HasLease()
}

// Deadline is the time of the next batch that the role needs.
func (r *Role) Deadline() levels.Instant {
	stopAt, isSet := r.StopAt(r.facts())

	return min(timers.If(isSet, stopAt), timers.If(r.InitAt() > r.checkedAt, r.InitAt()),
		timers.If(r.StuckAt() > r.stoodAt, r.StuckAt()))
}

// ApplyDecision passes a decision of the election on.
func (r *Role) ApplyDecision(decided election.RoleDecided) {
	isNew, hasEnded := r.Decide(r.Clock(), decided)
	if !isNew {
		return
	}
	r.Journal.Log(journal.RoleDecided, "role", decided.Role, "term", decided.Term, "master", decided.Master,
		"vice", decided.Vice, "lost", decided.Lost, "reason", decided.Reason)
	if r.FollowsElection() {
		r.Send()
		if hasEnded && r.IsSettled() {
			r.prioritizeDecision()
		}
	}
}

// prioritizeDecision moves the end of a mastership to the front of the queue, in place of older decisions. Results and timeouts
// that have piled up during a stall would otherwise start a promote in the old term, or count as failures of its services.
func (r *Role) prioritizeDecision() {
	r.Queue = slices.DeleteFunc(r.Queue, func(next core.Request) bool {
		_, isDecision := next.Event.(machine.RoleChanged)

		return isDecision
	})
	r.Queue = slices.Insert(r.Queue, 0, core.Request{Event: r.Decision()})
}

// Send gives the levels their role, unless they have it or must wait.
func (r *Role) Send() {
	if r.HasRoleToSend() && !r.FollowsElection() { // the election may answer with a better role
		r.SendReadiness()
	}
	facts := r.facts()
	r.checkedAt = facts.Now
	r.Push(r.Start(facts, r.holds())...)
}

// SendReadiness tells the election whether this node stands for a role.
func (r *Role) SendReadiness() {
	facts := r.facts()
	r.stoodAt = facts.Now
	r.election.SendReadiness(r.Stand(facts, r.holds()))
}

// TellElection sends the election what has changed on this node.
func (r *Role) TellElection() {
	r.SendReadiness()
	r.election.SendLeft(r.roster.Left())
	r.election.SendProgress(mastership.Progress(r.View))
	isServing, isKnown := r.Serving(r.facts(), r.holds())
	if isKnown {
		r.election.UpdateServing(isServing)
	}
	if !isServing {
		r.Problems.Clear(unitwork.CallKill) // its units have stopped after all
	}
	r.election.SendVice(r.Levels.MayRunUnitsOf(levels.RoleVice))
}

// Yield releases a term in which this node has started nothing and will not soon.
func (r *Role) Yield() {
	if r.IsElected() && r.MustYield(r.facts(), r.holds()) {
		r.SendReadiness()
		r.releaseUnused()
	}
}

// ReleaseIfStopped releases the term of a node that is about to leave, unless something of it still runs.
func (r *Role) ReleaseIfStopped() {
	if r.election.HasLease() && !r.HasLeftovers() {
		r.releaseUnused()
	}
}

func (r *Role) releaseUnused() {
	r.election.SendServing(false)
	_ = r.election.Step(election.ReleaseRequested{})
}

// GiveBack gives the role back after its last service has stopped.
func (r *Role) GiveBack(to levels.NodeID) {
	answer, isFree := r.Release(r.facts(), to, r.units.MasterMembers())
	r.cancelOutdatedStop()
	if !isFree {
		r.Push(answer...)

		return
	}
	if r.election.HasLease() && !r.election.Machine.HasCandidate() && r.needsSuccessor() { // the cluster might not elect this node again
		r.Push(machine.RoleReleased{Err: "no other node can take over any more"})

		return
	}
	if r.View.Role != levels.RoleMaster {
		r.election.SendServing(false)
	}
	err := r.election.Step(election.ReleaseRequested{To: election.NodeID(to), LetsGo: r.View.Recovery.LetsGo})
	r.Push(machine.RoleReleased{Err: problems.Text(err)})
}

// GiveBackUnless is GiveBack after a delay. An objection fails an operation that needs a successor, and the node promotes again.
func (r *Role) GiveBackUnless(objection string, to levels.NodeID) {
	switch {
	case r.Levels.Save().Release == nil: // the levels no longer wait
	case objection != "" && r.election.HasLease() && r.needsSuccessor():
		r.Push(machine.RoleReleased{Err: objection})
	default:
		r.GiveBack(to)
	}
}

// needsSuccessor reports whether the operation in progress was accepted because another node could take over.
func (r *Role) needsSuccessor() bool {
	op := r.Levels.Save().Operation

	return op != nil && (op.Kind == levels.OperationSwitchover || op.Kind == levels.OperationDisqualify && op.HadTakeoverTarget && !op.Forced)
}

// LeaveElection ends the part of this node in the election.
func (r *Role) LeaveElection() {
	if r.HasStopped(r.View) {
		r.election.SendServing(false)
	}
	_ = r.election.Step(election.LeaveRequested{})
}

// MustStay reports whether this node must stay in the election, because another node would start beside its leftovers.
func (r *Role) MustStay() bool { return r.BlocksSuccessor(r.facts(), r.election.Master()) }

// Describe adds the problems of leftovers and of a back-off to those of a status.
func (r *Role) Describe(view *levels.View, found *problems.Registry) {
	r.describeLeftovers(view, found)
	backoff := view.Barred
	if backoff == nil {
		if resets := view.FailedPromote; resets != nil && resets.IsRecent && resets.LastUntil != 0 && view.Role != levels.RoleMaster {
			found.Advise("promote", advice.LastResort, resets.Reason, resets.Failures, r.backoffEnd.Format(resets.LastUntil, r.Clock()))
		}

		return
	}
	times := "once"
	if backoff.Failures != 1 {
		times = fmt.Sprintf("%d times in a row", backoff.Failures)
	}
	cause := clusterview.BriefReason(backoff.Reason, backoff.Step)
	found.Advise("promote", advice.PromoteFailed, backoff.Role, times, cause, r.backoffText(backoff))
}
