package diagnose

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestViceDoesNotTakeOverInAPause(t *testing.T) {
	t.Parallel()
	status := healthy()
	status.Pause = &levels.PauseView{Master: "n1"}
	if reason := viceReason(status, status.Nodes[1]); !strings.Contains(reason.Text, "does not take over") {
		t.Errorf("got %+v", reason)
	}
}

func TestViceWithoutAMasterIsNotCalledSpare(t *testing.T) {
	t.Parallel()
	status := healthy()
	status.Master, status.Vice, status.Nodes[1].Role = "", "", levels.RoleVice
	if reason := (Explainer{}).roleReason(status, status.Nodes[1]); !strings.Contains(reason.Text, "n2 is still vice") {
		t.Errorf("got %+v", reason)
	}
}

func TestSecondVoteOfTheMasterIsNamed(t *testing.T) {
	t.Parallel()
	status := witnessedPair()
	status.Nodes, status.Voters = status.Nodes[:2], 2
	status.Nodes[0].SecondVote = true
	for _, got := range []string{failoverObstacle(status), viceReason(status, status.Nodes[1]).Text} {
		if !strings.Contains(got, "1 of 3 votes would be left (the master has two)") {
			t.Errorf("got %q", got)
		}
	}
}

// TestNoReasonPromisesAHeldTakeover holds the vice n2 of a cluster with a witness, with and without require_stopped and fence devices.
func TestNoReasonPromisesAHeldTakeover(t *testing.T) {
	t.Parallel()
	holds := map[levels.ProblemKind]func(*levels.Status){
		levels.ProblemNotInSync: func(s *levels.Status) { s.Nodes[1].OutOfSync = []string{"db"} },
		levels.ProblemHeld: func(s *levels.Status) { // the election names no such vice, unless only its promote is held
			s.Nodes[1].Problem, s.Vice = levels.NewProblem(levels.ProblemHeld, "cause"), ""
		},
		levels.ProblemLeftoverUnits: func(s *levels.Status) {
			s.Nodes[2].Problem = levels.NewProblem(levels.ProblemLeftoverUnits, "still runs db")
		},
	}
	for _, kind := range []levels.ProblemKind{
		levels.ProblemCannotVote, levels.ProblemGuardStopped, levels.ProblemUnitsOutdated, levels.ProblemConfigNotInstalled,
		levels.ProblemPromoteFailed, levels.ProblemStandInStopped, levels.ProblemSystemdFailed,
	} {
		holds[kind] = func(s *levels.Status) { s.Nodes[1].Problem = levels.NewProblem(kind, "cause") }
	}
	for kind, hold := range holds {
		for setup, change := range map[string]func(*levels.Status){
			"plain":    func(*levels.Status) {},
			"operator": func(s *levels.Status) { s.Holder = &levels.HolderView{Node: "n1"} },
			"device":   func(s *levels.Status) { s.Holder = &levels.HolderView{Node: "n1", HasFenceDevice: true} },
			"two": func(s *levels.Status) {
				s.Succession = &levels.Succession{Master: "n1", Successor: "n2", Ready: true}
			},
			"differs": func(s *levels.Status) { s.Nodes[0].InStep, s.Nodes[2].InStep = false, false },
		} {
			status := healthy()
			status.Nodes[2].Eligible = false
			change(status)
			hold(status)
			reasons := explain(status, 1)
			isWrong := func(r Reason) bool {
				return r.About == "role" && r.Kind != kind || r.About == "failover" && !r.Bad || strings.Contains(r.Text, "only if no other")
			}
			if slices.ContainsFunc(reasons, isWrong) || !slices.ContainsFunc(reasons, func(r Reason) bool { return r.About == "failover" }) {
				t.Errorf("%s, %s: %+v", kind, setup, reasons)
			}
		}
	}
}

func TestPairCountsItsNodesInsteadOfVotes(t *testing.T) {
	t.Parallel()
	status := witnessedPair()
	status.Nodes = status.Nodes[:2]
	status.Voters = 2
	status.Quorate = false
	status.Nodes[1].SecondVote = true
	status.Nodes[1].Alive = false
	const want = "no quorum: 1 of 2 voters is reachable, and the other one has the deciding vote; missing: n2"
	if got, _ := quorumProblems(status); len(got) != 1 || !strings.HasPrefix(got[0].Text, want) {
		t.Errorf("got %+v, want %q", got, want)
	}
	status.Nodes[0].Alive = false
	status.Nodes[1].Alive = true
	if text, isEnough := votesText(status); !isEnough {
		t.Errorf("with the deciding vote: got %q", text)
	}
}
