//go:build model

package voters

import "testing"

// Goal: no state of larger models violates a rule. Method: exploration for a few minutes, one at a time,
// because each needs gigabytes of memory.
func TestModelOfVotersHolds(t *testing.T) {
	for _, j := range []job{
		{disks: 3, terms: 3, steps: 2, torn: true},
		{disks: 4, terms: 2, steps: 1},
		{disks: 3, terms: 2, steps: 2, ballots: true},
		{disks: 3, terms: 3, steps: 1, ballots: true},
		{disks: 3, terms: 4, steps: 1, start: "word"},
		{disks: 4, terms: 3, steps: 1, start: "found"},
		{disks: 3, terms: 4, writes: 2, start: "value"},
		{disks: 3, terms: 2, writes: 2, start: "value", ballots: true},
		{disks: 3, terms: 2, steps: 1, writes: 1, start: "value", torn: true},
	} {
		t.Run(j.name(), func(t *testing.T) { j.explore(t) })
	}
}

// Goal: without any one of the rules, the model finds two masters or a forked record.
func TestModelFindsEachBug(t *testing.T) {
	for _, b := range plantedBugs() {
		t.Run(b.name, func(t *testing.T) { b.job().explore(t) })
	}
}
