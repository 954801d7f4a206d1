package host

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestLongStatusKeepsLocalProblems checks what remains of the problems, and that the published status does not change.
func TestLongStatusKeepsLocalProblems(t *testing.T) {
	own, differs := levels.NewProblem(levels.ProblemPromoteFailed, "own"), levels.NewProblem(levels.ProblemConfigDiffers, "differs")
	published := levels.Status{
		Problems: []string{own.Text}, Diagnosis: []levels.Problem{differs, own},
		Nodes: []levels.NodeView{{Self: true, Problem: own}, {Alive: true, Problem: differs}},
	}
	short := published
	keepLocalProblems(&short)
	if len(short.Diagnosis) != 1 || short.Diagnosis[0].Kind != own.Kind || short.Nodes[0].Problem.Kind != own.Kind || short.Nodes[1].Problem.Kind != "" {
		t.Errorf("the short status is %+v", short)
	}
	if published.Nodes[1].Problem.Kind != differs.Kind {
		t.Errorf("the published status became %+v", published)
	}
}
