package voters

import (
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// restoreHold blocks nothing. It tells the other nodes that this one has been master with a restored state, or may have the best data.
func (f *Feature) restoreHold() (hold mastership.Hold) {
	switch found := f.Election.Machine.Restore(); {
	case found.HasLed:
		hold.Problem = levels.NewProblem(levels.ProblemStateDamaged, "became master with the old data of a backup")
	case found.HasYielded:
		hold.Problem = levels.NewProblem(levels.ProblemStateDamaged, "was master with the old data of a backup")
	case found.WasLastInSync && f.hasNoValue():
		hold.Problem = levels.NewProblem(levels.ProblemStateDamaged, "was the only node in sync, and may have the newest data")
	}

	return hold
}

func (f *Feature) hasNoValue() bool { return f.Election.Machine.Value().Serial == 0 }

// describeRestore shows that loss on every node. A node that has discarded its vote in time says so until it has a master.
func (f *Feature) describeRestore(report *host.Report) {
	switch found := f.Election.Machine.Restore(); {
	case found.HasLed:
		report.Found.Advise("restored", advice.RestoredMaster, f.Self(), found.By)
	case found.HasYielded:
		report.Found.Advise("restored", advice.RestoredRival, f.Self(), found.By)
	case found.WasLastInSync && f.hasNoValue():
		report.Found.Advise("restored", advice.RestoredLastInSync, f.Self())
	case found.By != "" && f.hasNoValue():
		report.Found.Advise("restored", advice.RestoredNode, f.Self())
	}
	for i := range report.Nodes {
		if node := &report.Nodes[i]; !node.Self && node.Alive && node.ReportedProblem().Kind == levels.ProblemStateDamaged {
			report.Found.Put("restored "+string(node.Node), problems.Of(advice.RestoredPeer, node.Node, node.Trouble).WithNode(node.Node))
		}
	}
}
