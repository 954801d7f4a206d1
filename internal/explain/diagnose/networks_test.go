package diagnose

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestSilentNetworkNamesTheLikelyCause gives directions such as "ab", which is from node a to node b.
func TestSilentNetworkNamesTheLikelyCause(t *testing.T) {
	t.Parallel()
	for directions, want := range map[string]string{
		"":                  "",
		"ab ba ac ca bc cb": "network 2 is down between a, b, c",
		"ab ba cb bc":       "network 2 is down between b (B) and a, c",
		"ca cb":             "network 2 delivers nothing from c (C) to a, b",
		"ac bc":             "network 2 delivers nothing to c (C) from a, b",
		"ab cd ef ga":       "network 2 is down between a, b, c, d, e and 2 more",
	} {
		status := &levels.Status{}
		for name := range strings.SplitSeq("abcdefg", "") {
			second := levels.NetworkView{Network: 2, Address: strings.ToUpper(name)}
			for direction := range strings.FieldsSeq(directions) {
				if direction[1:] == name {
					second.Silent = append(second.Silent, levels.NodeID(direction[:1]))
				}
			}
			status.Nodes = append(status.Nodes, levels.NodeView{
				Node: levels.NodeID(name), Alive: true, InStep: true, Networks: []levels.NetworkView{{Network: 1}, second},
			})
		}
		if got, _, _ := strings.Cut(strings.Join(NetworkFaults(status), "\n"), ";"); got != want {
			t.Errorf("%q: got %q, want %q", directions, got, want)
		}
	}
}
