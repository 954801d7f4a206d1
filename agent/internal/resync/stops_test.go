package resync

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestFirstSightOfAStopCounts checks that only an upgrade that ran when a stop was first seen explains it after the run.
func TestFirstSightOfAStopCounts(t *testing.T) {
	stopped := func(packages levels.PackageActivity) []levels.Member {
		return []levels.Member{{Unit: "web.service", Outcome: levels.OutcomeDone, Packages: packages}}
	}
	upgrade := stopped(levels.PackagesChanging)
	plain := stopped(levels.PackagesIdle)
	for name, c := range map[string]struct {
		inRun       [][]levels.Member
		after       levels.PackageActivity
		isOfUpgrade bool
	}{
		"the upgrade is over":              {[][]levels.Member{upgrade, plain}, levels.PackagesIdle, true},
		"it begins after the run":          {nil, levels.PackagesChanging, true},
		"it follows a stop by hand":        {[][]levels.Member{plain, upgrade}, levels.PackagesChanging, false},
		"a stop by hand follows its start": {[][]levels.Member{upgrade, nil, plain}, levels.PackagesIdle, false},
	} {
		var stops Stops
		for _, ended := range c.inRun {
			stops = stops.Note(ended)
		}
		ended := stopped(c.after)
		stops.Recall(ended)
		if got := ended[0].WasInUpgrade || ended[0].Packages == levels.PackagesChanging; got != c.isOfUpgrade {
			t.Errorf("%s: got %+v, want an upgrade: %v", name, ended[0], c.isOfUpgrade)
		}
	}
}
