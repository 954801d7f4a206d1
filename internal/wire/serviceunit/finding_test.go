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
