package diagnose

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func witnessedPair() *levels.Status {
	status := &levels.Status{Quorate: true, Voters: 3, VotersHeard: 3, Votes: 3}
	for _, name := range []levels.NodeID{"n1", "n2", "w"} {
		status.Nodes = append(status.Nodes, levels.NodeView{
			Node: name, State: levels.StateUp, Vote: true, Alive: true, Qualified: true, InStep: true,
			Self: name == "n1", Eligible: name != "w", Witness: name == "w",
		})
	}
	status.Node, status.Master, status.Vice = "n1", "n1", "n2"

	return status
}

// TestStatusSaysWhetherTheWitnessAllowsATakeover checks that each fault is named once, with its effect and without advice for a node.
func TestStatusSaysWhetherTheWitnessAllowsATakeover(t *testing.T) {
	t.Parallel()
	if status := witnessedPair(); len(clusterProblems(status)) > 0 || !SurvivesMasterLoss(status) {
		t.Fatalf("a healthy pair has the problems %v", clusterProblems(status))
	}
	for want, damage := range map[string]func(vice, witness *levels.NodeView){
		"1 of 3 votes would be left;": func(_, w *levels.NodeView) {
			w.Alive, w.Problem = false, levels.NewProblem(levels.ProblemNodeSilent, "the witness cannot be reached")
		},
		"the witness has no token": func(_, w *levels.NodeView) {
			w.Alive, w.Vote, w.VotePending, w.Problem = false, false, true, levels.NewProblem(levels.ProblemWitnessToken, "the witness has no token")
		},
		"votes cannot be saved on w": func(_, w *levels.NodeView) {
			w.Problem = levels.NewProblem(levels.ProblemCannotVote, "the witness has a full disk")
		},
		"n2 does not reach the witness;": func(vice, _ *levels.NodeView) {
			vice.Problem = levels.NewProblem(levels.ProblemNoWitness, "does not reach the witness w")
		},
	} {
		status := witnessedPair()
		damage(&status.Nodes[1], &status.Nodes[2])
		got := levels.ProblemTexts(clusterProblems(status))
		if len(got) != 2 || !strings.Contains(strings.Join(got, "\n"), want) || SurvivesMasterLoss(status) {
			t.Errorf("got %q, want the fault and its effect, with %q", got, want)
		}
	}
}
