package checks

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// witnessedPair returns the facts of one node of a healthy pair with the master n1, the vice n2 and the witness w.
func witnessedPair(self levels.NodeID) Facts {
	f := healthy()
	f.Config.Value.Nodes, f.Config.Value.Witness = f.Config.Value.Nodes[:2], config.Witness{Name: "w"}
	f.Agent.Value.Node, f.Others = self, nil
	witness := node(&f, "n3")
	witness.Node, witness.Witness, witness.Eligible = "w", true, false
	node(&f, "n1").Self, node(&f, "n2").Self = self == "n1", self == "n2"

	return f
}

func TestWitnessCountsAsAVoter(t *testing.T) {
	t.Parallel()
	if got := voters(witnessedPair("n1"))[0].Text; got != "3 voters, 2 eligible nodes" {
		t.Errorf("got %q", got)
	}
}

func TestMissingLinkToTheWitness(t *testing.T) {
	t.Parallel()
	unreachable := func(f *Facts) {
		node(f, "w").Alive, node(f, "w").Problem = false, levels.NewProblem(levels.ProblemNodeSilent, "w cannot be reached")
	}
	for _, c := range []struct {
		name string
		self levels.NodeID
		make func(f *Facts)
		want []string
	}{
		{"none", "n1", func(*Facts) {}, nil},
		{"of the vice, on the master", "n1", func(f *Facts) {
			node(f, "n2").Problem = levels.NewProblem(levels.ProblemNoWitness, "does not reach the witness w")
		}, []string{"n2 does not reach the witness w", "if n1, the master, is lost: quorum 2 of 3, but no node could take over → n2 does not reach"}},
		{"of the master, on the vice", "n2", func(f *Facts) {
			node(f, "w").Problem = levels.NewProblem(levels.ProblemNoWitness, "w answers this node, but not the master")
		}, []string{"but not the master", "if n2 is lost: the master n1 loses its quorum"}},
		{"of the vice, there", "n2", unreachable, []string{"w cannot be reached", "the master, is lost: no quorum", "if n2 is lost: no quorum"}},
		{"of the master, there", "n1", unreachable, []string{"w cannot be reached", "the master, is lost: no quorum", "if n2 is lost: no quorum"}},
	} {
		f := witnessedPair(c.self)
		c.make(&f)
		got := slices.Collect(strings.Lines(text(append(nodes(f), quorum(f)...))))
		if !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
