package levels

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// Obstacles returns the texts of TakeoverObstacles.
func (n *NodeView) Obstacles() []string { return ProblemTexts(n.TakeoverObstacles()) }

// TakeoverObstacles says what in the node's own record keeps it from a forced switchover, and what to do about it. It returns nil if
// nothing does.
func (n *NodeView) TakeoverObstacles() []Problem {
	var list []Problem
	add := func(holds bool, problem Problem) {
		if holds {
			list = append(list, problem.WithNode(n.Node))
		}
	}
	add(!n.Eligible, NewProblem(ProblemNotEligible, "it is not eligible by its configuration; choose another node"))
	add(n.OtherCluster, advise(advice.SuccessorOfOtherCluster))
	hasLeft := n.State.HasLeft() && (n.Problem.Kind == "" || n.Problem.Kind == ProblemNodeLeft) // a node that was never seen is down, too
	add(!n.Alive && hasLeft, advise(advice.SuccessorLeft))
	add(!n.Alive && !hasLeft, NewProblem(ProblemNodeSilent, "there are no messages from it; check that it is running and reachable"))
	if !n.Alive || !n.Eligible {
		return list
	}
	add(!n.Qualified, advise(advice.SuccessorLocked, n.Node))
	add(n.State != StateUp, NewProblem(ProblemWrongState, fmt.Sprintf("it is %v; wait until it is up", n.State)))
	differs := ""
	kind := n.ReportedProblem().Kind
	if len(n.Differs) > 0 {
		differs = " (" + strings.Join(n.Differs, ", ") + ")"
	}
	add(!n.InStep && kind != ProblemConfigNotInstalled, advise(advice.SuccessorDiffers, differs)) // an apply would not install it
	add(n.Barred, advise(advice.SuccessorBarred, cmp.Or(n.Trouble, "promote failed there")))
	switch kind { //nolint:exhaustive // any other kind is an obstacle, even that of a later release
	case "", ProblemMemberFailed, ProblemStrayUnits, ProblemDiskSlow, ProblemFenceDevice, ProblemPortUnreached, ProblemNoWitness,
		ProblemUnitUnstartable, ProblemStateDamaged, ProblemPortRefused:
	case ProblemConfigNotInstalled:
		add(true, advise(advice.SuccessorUninstalled, n.Trouble, n.Node))
	case ProblemCannotVote:
		add(true, NewProblem(kind, "it "+n.Trouble+"; make /var/lib/cssc writable there"))
	case ProblemLeftoverUnits:
		add(true, NewProblem(kind, "it "+n.Trouble+", although it is no longer master; find out what blocks the stop, or reboot it"))
	case ProblemGuardStopped, ProblemUnitsOutdated:
		add(true, NewProblem(kind, fmt.Sprintf(advice.SuccessorTakesNoRole, n.Trouble), advice.Doctor))
	case ProblemSystemdFailed: // its text has the cure
		add(true, NewProblem(kind, "it "+n.Trouble))
	case ProblemStandInStopped:
		add(true, advise(advice.SuccessorWithoutStandIn, n.Trouble))
	default:
		add(!n.Barred, NewProblem(kind, n.Trouble+"; fix the cause, then run there: "+advice.Retry, advice.Retry))
	}
	add(len(n.OutOfSync) > 0, advise(advice.SuccessorOutOfSync, strings.Join(n.OutOfSync, ", ")))
	add(n.StateLags, advise(advice.SuccessorLags))

	return list
}

// ReportedProblem returns Trouble with its kind, or the zero value if the node reports no problem.
func (n *NodeView) ReportedProblem() Problem {
	if n.Trouble == "" {
		return Problem{}
	}

	return NewProblem(cmp.Or(n.TroubleKind, ProblemOther), n.Trouble).WithNode(n.Node)
}

// IsFit reports whether the node has no known fault.
func (n *NodeView) IsFit() bool { return len(n.Faults) == 0 }

// IsFitterThan reports whether the node would serve better than the other one.
func (n *NodeView) IsFitterThan(other *NodeView) bool { return n.Handicap < other.Handicap }

// Rank returns the handicap of the node.
func (n *NodeView) Rank() Handicap { return n.Handicap }

// FitnessObstacles returns one obstacle if the node is less fit than the master, and nil otherwise.
func (n *NodeView) FitnessObstacles(master *NodeView) []Problem {
	if !n.Alive || !n.Eligible || n.Barred || !master.IsFitterThan(n) {
		return nil // TakeoverObstacles has the reason, if there is one
	}
	obstacle := advise(advice.SuccessorLessFit, DescribeFaults(n.Faults), n.Node).WithNode(n.Node)
	obstacle.Forceable = true

	return []Problem{obstacle}
}
