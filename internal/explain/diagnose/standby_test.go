package diagnose_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// TestStandbyDefectsAndFailover has the master n1, the vice n2 and the witness n3.
func TestStandbyDefectsAndFailover(t *testing.T) {
	const port, lag, noFailover = levels.ProblemPortClosed, levels.ProblemStateLags, levels.ProblemNoFailover
	for _, c := range []struct {
		closed, lagging string
		want            []levels.ProblemKind
	}{
		{"", "", nil},
		{"n2", "", []levels.ProblemKind{port}},
		{"n1 n2", "", []levels.ProblemKind{port, port}},
		{"n2 n3", "", []levels.ProblemKind{port, port, noFailover}},
		{"", "n2", []levels.ProblemKind{lag, noFailover}},
		{"", "n3", []levels.ProblemKind{lag}},
	} {
		status := &levels.Status{Node: "n3", Master: "n1", Vice: "n2", Quorate: true, Voters: 3, Votes: 3}
		for _, name := range []string{"n1", "n2", "n3"} {
			status.Nodes = append(status.Nodes, levels.NodeView{
				Node: levels.NodeID(name), Address: "[2001:db8::1]:8000", State: levels.StateUp, Alive: true, Vote: true, Qualified: true, InStep: true,
				Eligible: name != "n3", PortClosed: strings.Contains(c.closed, name), StateLags: name == c.lagging,
			})
		}
		var got []levels.ProblemKind
		for _, problem := range diagnose.Attention(status) {
			if got = append(got, problem.Kind); problem.Kind != noFailover && !strings.Contains(problem.Text, "--add-port=8000/tcp") {
				t.Errorf("%q does not say how to open the port", problem.Text)
			}
		}
		if isRefused := len(status.Nodes[1].TakeoverObstacles()) > 0; !slices.Equal(got, c.want) || isRefused != (c.lagging == "n2") {
			t.Errorf("%+v: got %v, switchover refused: %t", c, got, isRefused)
		}
	}
}
