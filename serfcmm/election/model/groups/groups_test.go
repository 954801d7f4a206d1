package groups

import (
	"maps"
	"slices"
	"testing"
)

// Goal: each design has exactly these violations, on which docs/internals/groups.md rests.
func TestDesigns(t *testing.T) {
	t.Parallel()
	for title, test := range map[string]struct {
		design design
		want   []string
	}{
		"each group fences":         {design{groupFences: true}, []string{bothOff, downAfterCut}},
		"only the cluster fences":   {design{}, []string{downAfterCut, downAfterHang}},
		"its master also asks":      {design{asksDevice: true}, []string{downAfterHang}},
		"its master fences at once": {design{masterFences: true}, []string{bothOff, downAfterCut}},

		"late":                {design{asksDevice: true, masterFences: true, delay: 1}, []string{downAfterHang}},
		"late, longer right":  {design{asksDevice: true, masterFences: true, delay: 1, longerRight: 1}, []string{lostWrite}},
		"late, longer window": {design{asksDevice: true, masterFences: true, delay: 1, longerRight: 1, longerWait: 1}, nil},

		"a stuck node is fenced, too": {
			design{asksDevice: true, masterFences: true, delay: 1, longerRight: 1, longerWait: 1, fencesStuck: true},
			[]string{collateral, bothOff},
		},

		"any group resets": {design{hasWatchdog: true}, []string{collateral}},
		"any lease feeds":  {design{hasWatchdog: true, sparesMaster: true}, []string{twoMasters}},
	} {
		found, states := explore(test.design)
		t.Logf("%s: %d states", title, states)
		got := slices.Sorted(maps.Keys(found))
		for _, violation := range got {
			t.Logf("\t%s: %s", violation, found[violation])
		}
		if slices.Sort(test.want); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", title, got, test.want)
		}
	}
}
