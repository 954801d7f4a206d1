package serviceunit

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestOnlyAnotherInSyncSetThanPostgreSQLsMayCoverTheData(t *testing.T) {
	for component, want := range map[string]bool{"postgresql": true, "store": false} {
		status := &levels.Status{Replication: []levels.ReplicationView{{Component: component}}}
		if got := (Finding{Kind: FindingData}).Holds(status); got != want {
			t.Errorf("beside the set of %s, the finding holds: %v, want %v", component, got, want)
		}
	}
}

// A node without a copy of the disk sees no storage, and so names no folder.
func TestReplicatedDiskCoversNoFolderBesideIt(t *testing.T) {
	status := &levels.Status{Replication: []levels.ReplicationView{{Component: "drbd-data"}}}
	for path, want := range map[string]bool{"/var/lib/mysql": true, "": false} {
		if got := (Finding{Kind: FindingData, Path: path}).Holds(status); got != want {
			t.Errorf("the finding for %q holds: %v, want %v", path, got, want)
		}
	}
}
