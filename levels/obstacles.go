package levels

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Obstacles returns the texts of TakeoverObstacles.
func (n *NodeView) Obstacles() []string { return ProblemTexts(n.TakeoverObstacles()) }

// TakeoverObstacles says what in the node's own record keeps it from a forced switchover, and what to do about it. It returns nil if
// nothing does.
func (n *NodeView) TakeoverObstacles() []Problem {
	var list []Problem
	add := func(holds bool, kind ProblemKind, text string, commands ...string) {
		if holds {
			list = append(list, NewProblem(kind, text, commands...).WithNode(n.Node))
		}
	}
	add(!n.Eligible, ProblemNotEligible, "it is not eligible by its configuration; choose another node")
	add(n.OtherCluster, ProblemOtherCluster, "it belongs to another cluster; to see what to do: cssc status", "cssc status")
	hasLeft := n.State.HasLeft() && (n.Problem.Kind == "" || n.Problem.Kind == ProblemNodeLeft) // a node that was never seen is down, too
	add(!n.Alive && hasLeft, ProblemNodeLeft, "it has left the cluster; run there: cssc start", "cssc start")
	add(!n.Alive && !hasLeft, ProblemNodeSilent, "there are no messages from it; check that it is running and reachable")
	if !n.Alive || !n.Eligible {
		return list
	}
	unlock := "cssc unlock " + string(n.Node)
	add(!n.Qualified, ProblemLocked, "it is locked; run: "+unlock, unlock)
	add(n.State != StateUp, ProblemWrongState, fmt.Sprintf("it is %v; wait until it is up", n.State))
	differs := ""
	if len(n.Differs) > 0 {
		differs = " (" + strings.Join(n.Differs, ", ") + ")"
	}
	const apply, retry = "cssc apply /etc/cssc/cssc.toml", "cssc sequence retry"
	kind, explain := n.ReportedProblem().Kind, "cssc explain "+string(n.Node)
	add(!n.InStep && kind != ProblemConfigNotInstalled, // an apply would not help then
		ProblemConfigDiffers, "its configuration differs"+differs+"; on the node with the right file, run: "+apply, apply)
	add(n.Barred, ProblemPromoteFailed,
		cmp.Or(n.Trouble, "promote failed there")+"; wait, or fix the cause and run there: "+retry+" promote", retry+" promote")
	switch kind { //nolint:exhaustive // any other kind is an obstacle, even that of a later release
	case "", ProblemMemberFailed, ProblemStrayUnits, ProblemDiskSlow, ProblemFenceDevice, ProblemPortUnreached, ProblemNoWitness,
		ProblemUnitUnstartable:
	case ProblemConfigNotInstalled:
		add(true, kind, "it "+n.Trouble+"; to find the cause: "+explain, explain)
	case ProblemCannotVote:
		add(true, kind, "it "+n.Trouble+"; make /var/lib/cssc writable there")
	case ProblemLeftoverUnits:
		add(true, kind, "it "+n.Trouble+", although it is no longer master; find out what blocks the stop, or reboot it")
	case ProblemGuardStopped, ProblemUnitsOutdated:
		add(true, kind, "it "+n.Trouble+"; run there: cssc doctor", "cssc doctor")
	default:
		add(!n.Barred, kind, n.Trouble+"; fix the cause, then run there: "+retry, retry)
	}
	add(len(n.OutOfSync) > 0, ProblemNotInSync,
		"it is not in sync for "+strings.Join(n.OutOfSync, ", ")+"; wait until it has caught up, see: cssc insync list", "cssc insync list")
	add(n.StateLags, ProblemStateLags, "it does not catch up with the cluster state; to find the cause: cssc doctor", "cssc doctor")

	return list
}

// ReportedProblem returns Trouble with its kind, or the zero value if the node reports no problem.
func (n *NodeView) ReportedProblem() Problem {
	switch {
	case n.Trouble == "":
		return Problem{}
	case n.TroubleKind == "":
		return NewProblem(legacyKind(n.Trouble), n.Trouble).WithNode(n.Node)
	default:
		return NewProblem(n.TroubleKind, n.Trouble).WithNode(n.Node)
	}
}

// obstacles returns Details, or derives them from the texts.
func (c *TakeoverCandidate) obstacles() []Problem {
	list := slices.Clone(c.Details)
	if len(list) == 0 {
		for _, text := range c.Obstacles {
			list = append(list, NewProblem(legacyKind(text), text))
		}
	}
	for i := range list {
		list[i].Node = c.Node
	}

	return list
}

// IsFit reports whether the node has no known fault.
func (n *NodeView) IsFit() bool { return len(n.Faults) == 0 }

// IsFitterThan reports whether the node would serve better than the other one.
func (n *NodeView) IsFitterThan(other *NodeView) bool { return n.Rank() < other.Rank() }

// Rank returns the handicap of the node, or an estimate if it publishes none.
func (n *NodeView) Rank() Handicap { return n.Handicap.orEstimate(n.Faults, nil) }

// FitnessObstacles returns one obstacle if the node is less fit than the master, and nil otherwise.
func (n *NodeView) FitnessObstacles(master *NodeView) []Problem {
	if !n.Alive || !n.Eligible || n.Barred || !master.IsFitterThan(n) {
		return nil // TakeoverObstacles has the reason, if there is one
	}
	explain := "cssc explain " + string(n.Node)
	obstacle := NewProblem(ProblemNodeUnfit,
		fmt.Sprintf("it is less fit than the master: %s; repair it, or use --force", DescribeFaults(n.Faults)), explain).WithNode(n.Node)
	obstacle.Forceable = true

	return []Problem{obstacle}
}
