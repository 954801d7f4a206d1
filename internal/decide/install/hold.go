package install

import (
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// Obstacle says how its configuration keeps a node from a role.
type Obstacle uint8

// The obstacles.
const (
	// Loading: the agreed configuration is not active yet. That is usually brief, so an elected node keeps its term.
	Loading Obstacle = iota
	// Failed: the installation has failed or takes too long. The node gives up its term, so that another node can serve.
	Failed
	// Moved: an edit by hand has given this group something that another group may still run. Even a master must stop.
	Moved
	// Disputed: no text is agreed and the nodes' files differ, so two nodes might start one service in different groups.
	Disputed
)

// Hold returns the steps that the obstacle blocks.
func (o Obstacle) Hold() mastership.Hold {
	const takeRole = mastership.Stand | mastership.Promote
	problem := levels.NewProblem(levels.ProblemConfigNotInstalled, levels.TakesNoRole+"the agreed configuration is not installed")

	return [...]mastership.Hold{
		Loading:  {Blocks: mastership.Start, Wait: "first loads the agreed configuration"},
		Failed:   {Blocks: mastership.Start | mastership.Stand, Keeps: mastership.KeepsMaster, Yields: mastership.YieldsNow, Problem: problem},
		Moved:    {Blocks: takeRole | mastership.Serve, Problem: problem},
		Disputed: {Blocks: takeRole, Keeps: mastership.KeepsMasterOrVice, Problem: problem},
	}[o]
}

// Prerequisites says whether systemd is ready for a role: its units match the active configuration, and the guard runs if one is needed.
type Prerequisites struct {
	HasUnits, HasGuard bool
	// A prerequisite is overdue if the agent has not been able to repair it for a while.
	AreUnitsOverdue, IsGuardOverdue bool
}

// Hold lets a node keep its role during a repair, so that a restart of the guard causes no failover. Only a lasting lack of the guard
// stops a master, because nothing would end its services if the agent died. Outdated units do not: a demote stops what was started.
func (p Prerequisites) Hold() (hold mastership.Hold) {
	if !p.HasUnits || !p.HasGuard {
		hold.Blocks = mastership.Stand | mastership.Promote
	}
	if !p.AreUnitsOverdue && !p.IsGuardOverdue {
		hold.Keeps = mastership.KeepsMasterOrVice
	}
	if p.IsGuardOverdue {
		hold.Blocks |= mastership.Serve
	}

	return hold
}
