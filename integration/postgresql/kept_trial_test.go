//go:build integration && trials

package postgresql_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLKeptData
//
// Goal: no command or repair deletes the only copy of a row, and the status names such data until the operator removes them.
// Method: a pair without a witness. A table is created where the later primary does not get it, and then searched in the named directory.
func TestTrialPostgreSQLKeptData(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie, HasWitness: true})
	master, _ := d.Settle("with the witness")
	master.Run(t, "cssc", "witness", "remove", "--yes")
	playCasesOn(t, d,
		databaseCase{"ordinary-copy", copyOrdinaryStandby},
		databaseCase{"copy-of-other-rows", copyDivergedStandby},
		databaseCase{"earlier-version", nameUnrecordedData},
		databaseCase{"status", reportKeptData},
		databaseCase{"two-accepted-losses", acceptTwoLosses},
	)
}

// rescueKept requires the text in the data that the status names as kept, and removes them.
func rescueKept(t *testing.T, d *database.Database, node *lab.Node, text string) {
	t.Helper()
	node.Run(t, append([]string{"grep", "-rq", text}, d.AwaitKept(node)...)...)
	d.RemoveKept(node)
}

// createRows writes about that many megabytes.
func createRows(megabytes int) string {
	return fmt.Sprintf("drop table if exists batch; create table batch as select repeat('x', 1000) from generate_series(1, %d000)", megabytes)
}

// copyOrdinaryStandby also requires that the status is silent about the empty database which the join has set aside.
func copyOrdinaryStandby(t *testing.T, d *database.Database, _, vice *lab.Node) {
	list := "echo " + d.Data + ".*"
	before := strings.TrimSpace(vice.Run(t, "sh", "-c", list))
	if !strings.Contains(before, ".kept-") {
		t.Fatalf("the join has set nothing aside: %s", before)
	}
	vice.Run(t, "cssc-postgresql", "copy")
	harness.AwaitSuccess(t, vice, list+"; test \"$("+list+")\" = '"+before+"'")
	d.Settle("after the copy")
	if status := vice.Run(t, "cssc", "status"); strings.Contains(status, ".kept-") {
		t.Errorf("the status names an empty database:\n%s", status)
	}
}

// writeOnStandby runs the standby by hand as a primary. Its unit stays stopped.
func writeOnStandby(t *testing.T, d *database.Database, standby *lab.Node) {
	t.Helper()
	standby.Run(t, "systemctl", "stop", database.Unit)
	controlServer(t, d, standby, "-o '-c config_file="+settingsFile(d, "postgresql.conf")+"' start")
	controlServer(t, d, standby, "promote")
	d.Query(standby, "create table by_hand as select 'precious'")
	controlServer(t, d, standby, "stop")
}

func copyDivergedStandby(t *testing.T, d *database.Database, _, vice *lab.Node) {
	writeOnStandby(t, d, vice)
	vice.Run(t, "cssc-postgresql", "copy")
	harness.Shell(t, vice, "grep -rq precious "+d.Data+".kept-*/")
	rescueKept(t, d, vice, "precious")
}

// nameUnrecordedData makes a directory that the list of kept data lacks, as 0.6 has stored them.
func nameUnrecordedData(t *testing.T, d *database.Database, _, vice *lab.Node) {
	path := d.Data + ".kept-20260102T030405"
	vice.Run(t, "sh", "-ec", "systemctl stop $0; cp -a $1 $2; systemctl start $0", database.Unit, d.Data, path)
	if named := d.AwaitKept(vice); !slices.Equal(named, []string{path}) {
		t.Errorf("the status names %q, want only %s", named, path)
	}
	d.Settle("beside the old directory")
	d.RemoveKept(vice)
	harness.AwaitSuccess(t, vice, "cssc status >/run/status && ! grep -F .kept- /run/status")
}

// reportKeptData requires the report on each node, also after a reboot and on a primary.
func reportKeptData(t *testing.T, d *database.Database, master, vice *lab.Node) {
	writeOnStandby(t, d, vice)
	vice.Run(t, "systemctl", "start", database.Unit)
	path := d.AwaitKept(vice)[0]
	requireReport := func() {
		t.Helper()
		for _, node := range d.Servers {
			harness.AwaitSuccess(t, node, "cssc status; cssc status | grep ^attention | grep -F "+path)
			requireRefusal(t, node, "cssc status --check", path)
			line := node.Run(t, "sh", "-c", "cssc status | grep -F "+path)
			for _, pattern := range []string{vice.Name, `\b[1-9][\d.]+ Mi?B\b`, "has promoted this standby"} {
				if !regexp.MustCompile(pattern).MatchString(line) {
					t.Errorf("want %q in the status of %s: %s", pattern, node.Name, line)
				}
			}
		}
	}
	requireReport()
	vice.Reboot(t)
	awaitFollowing(t, d, master, vice, d.Copies(vice))
	requireReport()
	harness.AwaitSuccess(t, master, "cssc switchover --yes") // kept data make no node unfit
	d.AwaitWrites("after the switchover")
	d.AwaitInSync(vice, master, true)
	requireReport()
	rescueKept(t, d, vice, "precious")
}

// acceptTwoLosses gives each server a timeline of its own with the same number.
func acceptTwoLosses(t *testing.T, d *database.Database, master, vice *lab.Node) {
	takeOver := func(node, off *lab.Node) {
		d.Writers.Forget()
		harness.AwaitSuccess(t, node, "cssc failover --accept-data-loss --yes --fenced "+off.Name)
		d.AwaitWrites("after the accepted loss on " + node.Name)
	}
	master.PowerCut(t)
	takeOver(vice, master)
	d.Query(vice, "create table only_here as select 'irreplaceable'")
	vice.PowerCut(t)
	master.Boot(t)
	takeOver(master, vice)
	requireOnlyOwnPendingRestart(t, d, master)
	d.Query(master, createRows(3))
	vice.Boot(t)
	rescueKept(t, d, vice, "irreplaceable")
	d.AwaitQuery(vice, "select count(*), to_regclass('only_here') is null from batch", "3000|t")
}

// requireOnlyOwnPendingRestart changes a setting that needs a restart. The status must name that, and none that cssc has changed.
func requireOnlyOwnPendingRestart(t *testing.T, d *database.Database, primary *lab.Node) {
	t.Helper()
	undo := addLine(t, primary, settingsFile(d, "postgresql.conf"), "shared_buffers = 100MB")
	primary.Run(t, "cssc-postgresql", "reload")
	awaitOutput(t, primary, "shared_buffers", "cssc", "status")
	if status := primary.Run(t, "cssc", "status"); strings.Contains(status, "hot_standby") || strings.Contains(status, "recovery_target") {
		t.Errorf("want a pending restart only for shared_buffers:\n%s", status)
	}
	undo()
	primary.Run(t, "cssc-postgresql", "reload")
}
