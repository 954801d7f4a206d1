package mastership

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Steps is a set of steps that a node takes on its way into a role and out of it.
type Steps uint16

// The steps. Each comment says what the node does while the step is held.
const (
	// Vote: it asks the master to do without its vote.
	Vote Steps = 1 << iota
	// Stand: it is no candidate for master or vice, see also Hold.Keeps.
	Stand
	// Init: its init waits, for one lease at most.
	Init
	// Start: if elected, it keeps its lease and starts nothing, see also Hold.Yields.
	Start
	// Promote: if elected, it gives the role back.
	Promote
	// Serve: as master, it stops its services and gives the role back.
	Serve
	// Rest: it counts as serving, so that no other node takes its silence for a stop.
	Rest
	// Read: as vice, it has no lease, and so no address.
	Read
	// Precede: it gets a role only after the nodes without a fault.
	Precede
)

// Keeps names the role that a hold on Stand leaves to a node that has it.
type Keeps uint8

// The values of Hold.Keeps.
const (
	KeepsNothing Keeps = iota
	KeepsMaster
	KeepsMasterOrVice
)

// Yields says when a hold on Start makes the node give up its term, so that another node can try.
type Yields uint8

// The values of Hold.Yields.
const (
	YieldsNever Yields = iota
	// YieldsIfUnable is for a wait without a limit: the node waits only while it could serve afterwards.
	YieldsIfUnable
	// YieldsNow needs a hold on Stand too, or something else that keeps the node from being elected again.
	YieldsNow
)

// Hold is a reason why this node does not take some steps now. One that blocks none only informs the other nodes.
type Hold struct {
	Blocks Steps
	Keeps  Keeps
	Yields Yields
	// Problem is what the other nodes show beside this one. It is zero for a wait that is usual.
	Problem levels.Problem
	// Wait says in this node's status why a hold on Start without a problem delays the role, as in "first loads its configuration".
	Wait string
}

// Holds are all holds of one moment.
type Holds []Hold

func (holds Holds) blocked() (steps Steps) {
	for i := range holds {
		steps |= holds[i].Blocks
	}

	return steps
}

// Block reports whether a hold blocks a step.
func (holds Holds) Block(step Steps) bool { return holds.blocked()&step != 0 }

// StartDelay says why an elected node does not start the role, or is empty.
func (holds Holds) StartDelay() string {
	hold, _ := lists.Find(holds, func(hold Hold) bool { return hold.Blocks&Start != 0 })

	return cmp.Or(hold.Problem.Text, hold.Wait)
}

// BarsTakeover reports whether a node that shows a problem of this kind does not take over from a master. Of a hold, only the problem
// reaches the other nodes, so a new one that lasts and blocks Stand, Start or Promote needs its kind here.
func BarsTakeover(kind levels.ProblemKind) bool {
	return slices.Contains([]levels.ProblemKind{
		levels.ProblemLeftoverUnits, levels.ProblemCannotVote, levels.ProblemGuardStopped, levels.ProblemUnitsOutdated,
		levels.ProblemConfigNotInstalled, levels.ProblemHeld, levels.ProblemPromoteFailed, levels.ProblemStandInStopped,
		levels.ProblemSystemdFailed,
	}, kind)
}

// Reason returns the problem that matters most, or zero. Gossip has room for one.
func (holds Holds) Reason() (reason levels.Problem) {
	kinds := []levels.ProblemKind{
		levels.ProblemLeftoverUnits, levels.ProblemAwaitsStop, levels.ProblemCannotVote, levels.ProblemSystemdFailed, levels.ProblemGuardStopped,
		levels.ProblemUnitsOutdated, levels.ProblemConfigNotInstalled, levels.ProblemHeld, levels.ProblemPromoteFailed,
		levels.ProblemStandInStopped, levels.ProblemStrayUnits, levels.ProblemMemberFailed, levels.ProblemDiskSlow,
	}
	best := 0
	for i := range holds {
		hold := &holds[i]
		rank := slices.Index(kinds, hold.Problem.Kind)
		if rank < 0 {
			rank = len(kinds)
		}
		if hold.Problem.Kind == levels.ProblemUnitUnstartable { // it must not hide what prevents a takeover
			rank++
		}
		if hold.Blocks == 0 {
			rank += len(kinds) + 1
		}
		if hold.Problem.Text != "" && (reason.Text == "" || rank < best) {
			reason = hold.Problem
			best = rank
		}
	}

	return reason
}
