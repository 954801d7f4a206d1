package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
)

// TestAgentBugsHaveSwitches guards the shared build: a bug without a switch would be in the runs of all others.
func TestAgentBugsHaveSwitches(t *testing.T) {
	t.Parallel()
	for _, m := range agentBugs() {
		if !strings.Contains(m.new, bugSwitch) {
			t.Errorf("%s: the new text lacks %s", m.name, bugSwitch)
		}
	}
	if n := len(agentBugs()); n != 12 {
		t.Errorf("%d bugs in the agent, want 12", n)
	}
}

// failingAt returns a player whose histories fail at the seeds that are listed for a bug.
func failingAt(seeds map[string][]uint64) player {
	return func(bug string, first, count uint64) (string, error) {
		i := slices.IndexFunc(seeds[bug], func(seed uint64) bool { return seed >= first && seed < first+count })
		if i < 0 {
			return "PASS\n", nil
		}

		return fmt.Sprintf("    random_test.go:82: seed %d: one-place: n1 and n2\n", seeds[bug][i]), errors.New("exit status 1")
	}
}

func TestSeedThatFailsWithoutTheBugIsNoFind(t *testing.T) {
	t.Parallel()
	play := failingAt(map[string][]uint64{"": {3}, "bug": {3, 8}})
	for histories, want := range map[uint64]uint64{7: 0, 8: 8} {
		if got, err := search("bug", histories, play); err != nil || got.seed != want {
			t.Errorf("%d histories: got seed %d and %v, want seed %d", histories, got.seed, err, want)
		}
	}
}

func TestTenAgentBugsMustBeFound(t *testing.T) {
	t.Parallel()
	for found, want := range map[int]int{9: 1, 10: 0} {
		seeds := map[string][]uint64{}
		for _, m := range agentBugs()[:found] {
			seeds[m.name] = []uint64{5}
		}
		if got := playBugs(agentBugs(), 5, failingAt(seeds), io.Discard); got != want {
			t.Errorf("%d found: exit status %d, want %d", found, got, want)
		}
	}
}

func TestFailureWithoutSeedIsAnError(t *testing.T) {
	t.Parallel()
	play := func(string, uint64, uint64) (string, error) { return "no such flag", errors.New("exit status 2") }
	if got := playBugs(agentBugs(), 5, play, io.Discard); got != 2 {
		t.Errorf("exit status %d, want 2", got)
	}
}
