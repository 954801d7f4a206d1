package membership_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/membership"
	"github.com/cssc-ha/cssc/levels"
)

// Each letter of a cluster is a node, beginning with n1: M is the master, + a voter that runs, 2 one with two votes, - one that is
// unreachable, and o a running node without a vote. The toggled nodes lose their vote, or get one.
func TestRemovalKeepsAMajority(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cluster, leaving string
		toggled          string
		force            bool
		want             string
	}{
		{cluster: "M+++", leaving: "n4"},
		{cluster: "M++-", leaving: "n3"},
		{cluster: "M+", leaving: "n2"},
		{cluster: "M++", leaving: "n3"},
		{cluster: "M+-", leaving: "n3"},
		{cluster: "M+-", leaving: "n2 n3"},
		{cluster: "M-o", leaving: "n3"},
		{cluster: "+--", leaving: "n2 n3"},
		{cluster: "+++", leaving: "n3"},
		{cluster: "M-+", leaving: "n3", force: true},
		{
			cluster: "M-+", leaving: "n3",
			want: "n3 must stay: without it, the reachable voters would be no majority, because n2 cannot be reached; " +
				"first start n2, or remove it: cssc node remove n2; to leave the master without a successor: --force",
		},
		{cluster: "M-+++", leaving: "n4 n5"},
		{cluster: "M--++", leaving: "n4 n5", want: "n4 n5 must stay: without them, the reachable voters would be no majority, because n2 n3"},
		{cluster: "+-+", leaving: "n3", force: true, want: "n3 must stay: the cluster has no master, and would have no majority without this node"},
		{cluster: "+++++", leaving: "n3 n4 n5", want: "no majority without these nodes"},
		{cluster: "++2", leaving: "n3", want: "has no master"},
		{cluster: "2++", leaving: "n3"},
		{cluster: "M+-", toggled: "n2", want: "n2 must keep voting: without it, the reachable voters would be no majority, because n3 cannot"},
		{cluster: "M+-", toggled: "n2", force: true},
		{cluster: "M+-", toggled: "n3"},
		{cluster: "M++", toggled: "n2"},
		{cluster: "M+-o", toggled: "n2 n4"},
	} {
		status, removal := &levels.Status{}, membership.Removal{Force: c.force}
		for i, state := range c.cluster {
			node := levels.NodeView{Node: levels.NodeID(fmt.Sprint("n", i+1)), Vote: state != 'o', SecondVote: state == '2', Alive: state != '-'}
			if status.Nodes = append(status.Nodes, node); state == 'M' {
				status.Master = node.Node
			}
			if slices.Contains(strings.Fields(c.leaving), string(node.Node)) {
				removal.Leaving = append(removal.Leaving, node.Node)
			} else if node.Vote != slices.Contains(strings.Fields(c.toggled), string(node.Node)) {
				removal.Voters = append(removal.Voters, node.Node)
			}
		}
		err := removal.Check(status)
		if errors.Is(err, levels.ErrRefused) != (c.want != "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestRemovalOfTheOnlyCopyIsWarnedOf(t *testing.T) {
	t.Parallel()
	status := &levels.Status{Nodes: []levels.NodeView{
		{Node: "n1", Eligible: true}, {Node: "n2", Eligible: true}, {Node: "n3", Eligible: true, OutOfSync: []string{"db"}}, {Node: "n4"},
	}}
	for removed, want := range map[string]bool{"n1": false, "n3 n4": false, "n1 n2": true} {
		var nodes []levels.NodeID
		for name := range strings.FieldsSeq(removed) {
			nodes = append(nodes, levels.NodeID(name))
		}
		if got := membership.OnlyCopyWarnings(status, nodes); (len(got) > 0) != want {
			t.Errorf("without %s: got %q, want a warning: %t", removed, got, want)
		}
	}
}
