//go:build integration && trials

package postgresql_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// serveReaders adds the vice's address and the endpoints, and starts a reader.
func serveReaders(t *testing.T, d *database.Database, master *lab.Node) *database.Reader {
	t.Helper()
	for _, node := range d.Nodes() {
		node.WriteFile(t, "/etc/cssc/conf.d/endpoints.toml", "[endpoints]\nlisten = \"0.0.0.0:7947\"\nexposed = true\n")
		node.Run(t, "cssc", "reload")
	}
	master.Run(t, "cssc", "address", "add", database.ReaderAddress+"/24", "--role", "vice", "--fallback")

	return d.Writers.StartReader(t)
}

func awaitPath(t *testing.T, d *database.Database, node *lab.Node, path string, isGood bool) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, fmt.Sprintf("%s of %s to be good: %t", path, node.Name, isGood), func() error {
		if body, ok := d.Get(t.Context(), "http://"+node.Address+":7947"+path); ok != isGood {
			return fmt.Errorf("the answer is %q", body)
		}

		return nil
	})
}

// awaitReads waits for a new answer of a standby, or of the primary.
func awaitReads(t *testing.T, reader *database.Reader, isFromStandby bool) {
	t.Helper()
	standby, primary := reader.Answers()
	lab.Eventually(t, harness.SettleLimit, fmt.Sprint("reads from a standby: ", isFromStandby), func() error {
		if s, p := reader.Answers(); isFromStandby && s == standby || !isFromStandby && p == primary {
			return errors.New("none")
		}

		return nil
	})
}

// TestTrialPostgreSQLReaders checks that readers move to the primary while the standby is of no use, and never get old data.
func TestTrialPostgreSQLReaders(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{}, databaseCase{"faults", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
		reader := serveReaders(t, d, master)
		hang := func(processes string) func() func() {
			return func() func() {
				database.Signal(vice, processes, syscall.SIGSTOP)

				return func() { database.Signal(vice, processes, syscall.SIGCONT) }
			}
		}
		for _, fault := range []func() (repair func()){
			func() func() { return d.CutReplication(vice) },
			func() func() {
				d.Query(vice, "select pg_wal_replay_pause()")

				return func() { d.Query(vice, "select pg_wal_replay_resume()") }
			},
			func() func() { // the copy lasts until the repair
				restore := d.Throttle(master, vice)
				vice.Run(t, "systemd-run", "cssc-postgresql", "copy")

				return restore
			},
			hang(database.Supervisor + "|walreceiver"),
		} {
			awaitPath(t, d, vice, "/replica", true)
			awaitPath(t, d, master, "/replica", false)
			awaitReads(t, reader, true)
			repair := fault()
			awaitPath(t, d, vice, "/replica", false)
			awaitPath(t, d, vice, "/vice", false)
			awaitReads(t, reader, false)
			vice.Run(t, "systemctl", "restart", "cssc-agent")
			awaitReads(t, reader, false)
			repair()
			d.Settle("after the repair")
		}
		awaitReads(t, reader, true)
		master.Run(t, "sh", "-ec", "cssc pause; systemctl stop cssc-postgresql")
		d.Hold(8*time.Second, "a current member beside a stopped primary", func() bool {
			_, ok := d.Get(t.Context(), "http://"+vice.Address+":7947/replica")

			return ok
		})
		awaitReads(t, reader, true)
		master.Run(t, "sh", "-ec", "systemctl start cssc-postgresql; cssc resume --yes")
	}})
}

// TestTrialPostgreSQLExcludedStandby checks that nothing waits for an excluded standby, and that it follows each primary.
func TestTrialPostgreSQLExcludedStandby(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{HasThreeServers: true}, databaseCase{"far", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
		serveReaders(t, d, master)
		far := d.Servers[slices.IndexFunc(d.Servers, func(node *lab.Node) bool { return node != master && node != vice })]
		token := strings.TrimSpace(master.Run(t, "cssc-postgresql", "token"))
		far.Run(t, "cssc-postgresql", "join", "--excluded", "--token", token)
		d.Settle("with an excluded standby")
		awaitPath(t, d, far, "/replica", true)
		database.Signal(far, "walreceiver", syscall.SIGSTOP)
		d.AwaitQuery(master, "select sync_state from pg_stat_replication where application_name = 'excluded'", "async")
		harness.AwaitSuccess(t, vice, "cssc status | grep '^attention.*too old for readers'")
		requireRefusal(t, master, "cssc switchover --yes --to "+far.Name, "not in sync")
		master.Run(t, "cssc", "switchover", "--yes")
		requireCleanStops(t, master)
		database.Signal(far, "walreceiver", syscall.SIGCONT)
		master, vice = d.Settle("after the switchover")
		cutPowerOfMaster(t, d, master, vice)
		master, _ = d.Settle("after the failover")
		d.Hold(3*time.Second, "no wait for it", func() bool { return !strings.Contains(d.Query(master, "show synchronous_standby_names"), far.Name) })
		master.Run(t, "cssc", "reboot", "--rolling", "--dry-run")
		far.Run(t, "cssc-postgresql", "join", "--excluded=false", "--token", token)
		d.AwaitInSync(master, far, true)
	}})
}
