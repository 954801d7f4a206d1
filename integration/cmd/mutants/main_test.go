package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestEveryBugCanBePlanted checks that the old text of each bug occurs exactly once in the present code, that
// names are unique, and that each bug has a description.
func TestEveryBugCanBePlanted(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, m := range slices.Concat(mutants(), agentBugs()) {
		text, err := os.ReadFile(filepath.Join("../../../serfcmm/election", m.file))
		if err != nil {
			t.Errorf("%s: %v", m.name, err)

			continue
		}
		if n := strings.Count(string(text), m.old); n != 1 {
			t.Errorf("%s: the old text occurs %d times in %s, want once: %q", m.name, n, m.file, m.old)
		}
		if m.old == m.new || m.why == "" || seen[m.name] {
			t.Errorf("%s: nothing is changed, nothing is said, or the name is taken", m.name)
		}
		seen[m.name] = true
	}
	if len(seen) < 70 {
		t.Errorf("%d planted bugs, there were more", len(seen))
	}
}

func TestFailedSeedsOfBothSimulators(t *testing.T) {
	t.Parallel()
	const out = `seed 4711: I1 at 3s: two masters
    repeat: go run ./integration/cmd/sim -seed 4711
--- FAIL: TestRandomHistories (9.00s)
    random_test.go:82: seed 7: one-place: n1 and n2
    random_test.go:121: seed 9 has ended its process: exit status 2
`
	want := []failure{{4711, "I1 at 3s: two masters"}, {7, "one-place: n1 and n2"}, {9, "has ended its process: exit status 2"}}
	if got := failedSeeds(out); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
