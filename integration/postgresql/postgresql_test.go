//go:build integration

package postgresql_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// databaseCase begins with all servers in sync, and leaves them so that they get in sync again.
type databaseCase struct {
	name string
	play func(t *testing.T, d *database.Database, master, vice *lab.Node)
}

// playDatabaseCases plays the cases one after the other on one cluster with PostgreSQL 15, and on one with 17. After each,
// every acknowledged row must be there, all servers in sync, and only the master's server a primary.
func playDatabaseCases(t *testing.T, config database.Config, cases ...databaseCase) {
	t.Helper()
	for _, suite := range lab.Suites() {
		t.Run(suite, func(t *testing.T) {
			config.Suite = suite
			playCasesOn(t, database.New(t, config), cases...)
		})
	}
}

// playCasesOn is playDatabaseCases for one cluster.
func playCasesOn(t *testing.T, d *database.Database, cases ...databaseCase) {
	t.Helper()
	master, vice := d.Settle("at the beginning")
	for _, c := range cases {
		if !t.Run(c.name, func(t *testing.T) {
			c.play(t, d.In(t), master, vice)
			master, vice = d.In(t).Settle("at the end")
		}) {
			return
		}
	}
}

// TestPostgreSQLKeepsWhatWasAcknowledged
//
// Goal: the set-up of docs/postgresql.md works, and no acknowledged row is lost in the cases that take only seconds.
// Method: three clients insert numbers through the address all the time.
func TestPostgreSQLKeepsWhatWasAcknowledged(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{HasWitness: true},
		databaseCase{"page", func(_ *testing.T, d *database.Database, _, _ *lab.Node) { d.TypeTest() }},
		databaseCase{"stalled-switchover", switchOverStalled},
		databaseCase{"power-cut", cutPowerOfMaster},
	)
}

// switchOverStalled stops the postmaster until the demote has begun. Another version has been installed before.
func switchOverStalled(t *testing.T, d *database.Database, master, _ *lab.Node) {
	for _, node := range d.Servers {
		node.WriteFile(t, "/etc/postgresql/99/main/postgresql.conf", "port = 5499\n")
		node.WriteFile(t, "/etc/postgresql/99/main/start.conf", "auto\n")
	}
	signalServer(t, master, database.Postmaster, syscall.SIGSTOP)
	switchover := master.Background(t, "cssc", "switchover", "--yes")
	lab.Eventually(t, harness.SettleLimit, "the demote", func() error {
		if status, err := d.Status(master); err != nil || status.Role == levels.RoleMaster && status.Run == nil {
			return errors.Join(errors.New("no run"), err)
		}

		return nil
	})
	database.Signal(master, database.Postmaster, syscall.SIGCONT)
	if output, code := switchover.Wait(t); code != 0 {
		t.Fatalf("switchover: exit status %d\n%s", code, output)
	}
}

// cutPowerOfMaster also checks that the former primary returns without a new copy.
func cutPowerOfMaster(t *testing.T, d *database.Database, master, _ *lab.Node) {
	copies := d.Copies(master)
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	master.Boot(t)
	d.Settle("after the return")
	if got := d.Copies(master); got != copies {
		t.Errorf("%s has copied all data %d times, want a rewind", master.Name, got-copies)
	}
}

// signalServer waits until the processes exist.
func signalServer(t *testing.T, node *lab.Node, processes string, signal syscall.Signal) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, fmt.Sprintf("%q on %s", processes, node.Name), func() error {
		if database.Signal(node, processes, signal) == 0 {
			return errors.New("no such process")
		}

		return nil
	})
}

// requireRefusal runs a command that must fail with one of the reasons.
func requireRefusal(t *testing.T, node *lab.Node, command string, reasons ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.SettleLimit)
	defer cancel()
	output, code, err := node.ExecContext(ctx, "sh", "-c", command)
	for _, reason := range reasons {
		if code != 0 && err == nil && strings.Contains(output, reason) {
			return
		}
	}
	t.Fatalf("%s on %s: exit status %d, %v, want a refusal with one of %q:\n%s", command, node.Name, code, err, reasons, output)
}
