package diagnose

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestSplitIsTheOnlyAdvice gives a node of a cluster that must go several problems whose advice would contradict that of the split.
func TestSplitIsTheOnlyAdvice(t *testing.T) {
	t.Parallel()
	for hasOtherKey, want := range map[bool]string{
		false: "the nodes form 2 separate clusters: n1 (master); n2 (master) with n3; " +
			"to keep the cluster of n1 and move n3, n2 into it, run on n1: cssc merge",
		true: "the nodes form 2 separate clusters with different keys: n1 (master); n2 (master) with n3; to keep the cluster of n1, " +
			`take the token that "cssc token" prints there, and run on n3, then on n2: cssc join 192.0.2.1:7946 --force`,
	} {
		status := healthy()
		status.Quorate, status.Headless, status.Nodes[0].InStep, status.Nodes[0].Address = false, true, false, "192.0.2.1:7946"
		status.Clusters = []levels.ClusterView{
			{Nodes: []levels.NodeID{"n1"}, Master: "n1", HasOtherKey: hasOtherKey}, {Nodes: []levels.NodeID{"n2", "n3"}, Master: "n2"},
		}
		status.Problems, status.Diagnosis = []string{"edited"}, []levels.Problem{levels.NewProblem(levels.ProblemConfigDiffers, "edited")}
		if hasOtherKey {
			status.Problems, status.Diagnosis = []string{"keys"}, []levels.Problem{levels.NewProblem(levels.ProblemKeysDiffer, "keys")}
		}
		DropSplitEffects(status)
		got := Attention(status)
		if len(got) != 1 || got[0].Text != want || got[0].Severity != levels.SeverityError || !strings.HasSuffix(want, got[0].Commands[0]) {
			t.Errorf("got %+v, want only the error %q", got, want)
		}
		if reasons := explain(status, 1); len(reasons) != 1 || len(Local(status)) > 0 || IsHealthy(status) {
			t.Errorf("got the reasons %+v and the local problems %+v", reasons, Local(status))
		}
	}
}

// TestMissingQuorumIsNamedTruthfully covers a new cluster that waits for a node, and votes that are lost with their files.
func TestMissingQuorumIsNamedTruthfully(t *testing.T) {
	t.Parallel()
	forming := healthy()
	forming.Quorate, forming.Master, forming.Election, forming.WhyKind = false, "", electionForming, levels.ProblemNoVote
	forming.Nodes[2].Alive, forming.Nodes[2].Problem.Kind = false, levels.ProblemNodeUnseen
	const want = "no quorum: this node has no vote yet, and has not heard from n3"
	if got := levels.ProblemTexts(Attention(forming)); !slices.Contains(got, want) || QuorumShortfall(forming) != "no vote yet" {
		t.Errorf("a new cluster: got %q and %q, want %q", got, QuorumShortfall(forming), want)
	}
	forming.Nodes[2].State = levels.StateDown
	if got := forming.Nodes[2].TakeoverObstacles(); len(got) != 1 || got[0].Kind != levels.ProblemNodeSilent {
		t.Errorf("a node that was never seen: got %+v, want it silent", got)
	}

	lost := healthy()
	lost.Quorate, lost.Votes, lost.Voters, lost.VotersHeard = false, 3, 1, 1
	lost.Nodes[0].Vote, lost.Nodes[2].Vote = false, false
	if got := QuorumShortfall(lost); got != "1 of 3 votes" {
		t.Errorf("lost votes: got %q, want 1 of 3 votes", got)
	}
}
