//go:build integration && trials

package postgresql_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLNoRoomForACopy
//
// Goal: a node without room for a copy is not told to delete commits that only it has.
// Method: a sparse file makes the data of a diverged standby larger than the disk.
func TestTrialPostgreSQLNoRoomForACopy(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{}, databaseCase{"diverged", func(t *testing.T, d *database.Database, _, vice *lab.Node) {
		large := d.Data + "/base/large"
		writeOnStandby(t, d, vice)
		vice.Run(t, "truncate", "-s", "8T", large)
		vice.Run(t, "systemctl", "start", "--no-block", database.Unit)
		harness.AwaitSuccess(t, vice, "cssc status; cssc status | grep 'the only copy of commits that the primary lacks'")
		vice.Run(t, "sh", "-c", "! cssc status | grep 'delete these data'")
		vice.Run(t, "rm", large)
		rescueKept(t, d, vice, "precious")
	}})
}
