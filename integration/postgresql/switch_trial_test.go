//go:build integration && trials

package postgresql_test

import (
	"errors"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLSwitchOfTheWALSegment
//
// Goal: a standby keeps its data although it seems to be ahead of the primary, as it can at the start of any backup.
// Method: the standby replays a switch of the WAL segment, and the primary's disk stalls before the rest of that segment is flushed.
func TestTrialPostgreSQLSwitchOfTheWALSegment(t *testing.T) {
	t.Parallel()
	const untilNextProbe = 12 * time.Second
	d := database.New(t, database.Config{HasVolumes: true})
	master, vice := d.Settle("at the beginning")
	master.Run(t, "cssc", "pause")
	master.Run(t, append([]string{"systemd-run", "--unit=switches", "-pRestart=always", "-pStartLimitIntervalSec=0"},
		d.Client("psql", "-c", "select pg_switch_wal()")...)...)
	lab.Eventually(t, harness.SettleLimit, "a standby beyond the flushed log", func() error {
		master.SlowVolume(50 * time.Millisecond)
		if d.Query(vice, "select pg_last_wal_replay_lsn() > pg_last_wal_receive_lsn()") != "t" {
			return errors.New("it is not within a switch")
		}
		master.StallVolume()
		if d.Query(master, "select pg_current_wal_flush_lsn() < '"+d.Query(vice, "select pg_last_wal_replay_lsn()")+"'") != "t" {
			master.HealVolume()

			return errors.New("the switch has ended before the stall")
		}

		return nil
	})
	const started = "select pg_postmaster_start_time()"
	before := d.Query(vice, started)
	d.Hold(untilNextProbe, "the standby keeps running", func() bool {
		now, _ := d.TryQuery(vice, started)

		return now == before
	})
	master.HealVolume()
	master.Run(t, "sh", "-ec", "systemctl stop switches; cssc resume --yes")
	d.Settle("after the switches")
}
