//go:build integration && trials

package postgresql_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLOnTwoNodes checks that without a witness the vice takes over only while it has every acknowledged row.
func TestTrialPostgreSQLOnTwoNodes(t *testing.T) {
	t.Parallel()
	d, boards := database.NewFenced(t)
	settle := func(when string) (master, vice *lab.Node) {
		master, vice = d.Settle(when)
		lab.Eventually(t, harness.SettleLimit, "the right to take over "+when, func() error {
			if s, err := harness.Succession(vice); err != nil || !s.Ready {
				return errors.Join(fmt.Errorf("%+v", s), err)
			}

			return nil
		})

		return master, vice
	}
	master, _ := settle("at the beginning")
	master.PowerCut(t)
	d.AwaitWrites("after the power cut of the master") // the new one switches it on again
	_, vice := settle("after the return")

	vice.PowerCut(t)
	d.AwaitWrites("after the device has reported that the vice is off")
	vice.Boot(t)
	master, vice = settle("after the boot of the vice")

	board := boards[slices.Index(d.Servers, vice)]
	board.Hang(t)
	vice.PowerCut(t)
	harness.AwaitSuccess(t, master, "cssc status | grep '^attention.*commits wait for the removal of "+vice.Name+"'")
	hasNoWrites(d, 10*time.Second)
	d.AwaitWrites("after the end of the vice's right")
	board.Recover(t)
	vice.Boot(t)
	master, vice = settle("after the return of the vice")

	restore := leaveSet(d, master, vice)
	master.PowerCut(t)
	restore()
	d.Hold(10*time.Second, "no promotion", func() bool { return d.Query(vice, "select pg_is_in_recovery()") == "t" })
	master.Boot(t)
	settle("at the end")
}
