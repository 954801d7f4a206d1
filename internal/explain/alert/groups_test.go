package alert

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func (c *testCluster) wantVariables(got delivery, want ...string) {
	c.t.Helper()
	all := got.Environment("mail", c.status(c.node(got.reporter)))
	for _, variable := range want {
		if !slices.Contains(all, variable) {
			c.t.Fatalf("got %q, want %s", all, variable)
		}
	}
}

func TestGroupReportsItsMasterAndNoNodes(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	if all := strings.Join(c.delivered[0].Environment("mail", c.status(c.nodes[0])), " "); strings.Contains(all, "CSSC_GROUP") {
		t.Errorf("a cluster without groups has %s", all)
	}
	c.group = "db"
	c.cutPower("n1")
	c.elect("n2", true)
	c.wantVariables(c.want("n2: master-changed n2")[0], "CSSC_GROUP=db", "CSSC_TEXT=group db: n2 is master; it has taken over after the loss of n1")
	c.boot("n1")
	c.want()
}

func TestGroupLeavesSharedProblemsToTheCluster(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.raise("n2", levels.ProblemDiskSlow, "slow")
	c.raise("n2", levels.ProblemHeld, "held")
	same := c.status(c.node("n2"))
	c.group, c.cluster = "db", same
	c.want("n2: problem-began n2 held")
	c.cluster = &levels.Status{}
	c.want("n2: problem-began n2 disk-slow")
	c.cluster = same
	c.want()
	c.node("n2").problems = nil
	c.want("n2: problem-ended n2 disk-slow", "n2: problem-ended n2 held")
}

func TestClusterReportsOnlyAGroupThatDoesNotRun(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 1)
	c.groups = []levels.GroupView{{Name: "db", Diagnosis: []levels.Problem{levels.NewProblem(levels.ProblemHeld, "held")}}}
	c.wantVariables(c.delivered[0], "CSSC_GROUP=default")
	c.raise("n1", levels.ProblemGroupFailed, "group db: held")
	c.raise("n1", levels.ProblemGroupDegraded, "group mail: unfit")
	c.want()
	c.groups[0].Diagnosis[0] = levels.NewProblem(levels.ProblemGroupFailed, "it does not run")
	c.node("n1").problems[0].Text = "group db: it does not run"
	c.wantVariables(c.want("n1: problem-began n1 group-failed")[0], "CSSC_GROUP=db", "CSSC_TEXT=group db: it does not run")
	c.groups, c.node("n1").problems = nil, nil
	c.wantVariables(c.want("n1: problem-ended n1 group-failed")[0], "CSSC_GROUP=db")
}
