//go:build integration

package integration_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/lab"
)

// postmaster is the process ID of the server in a shell command.
const postmaster = "$(head -n 1 /var/lib/postgresql/*/main/postmaster.pid)"

// newDatabase returns a database whose standby is in step.
func newDatabase(t *testing.T) (p *database.Database, primary, standby *lab.Node) {
	t.Helper()
	p = database.New(t, cmp.Or(os.Getenv("CSSC_SUITE"), lab.Bookworm))
	primary, standby = p.Nodes()[0], p.Nodes()[1]
	p.Check("at the beginning", primary, standby)

	return p, primary, standby
}

// TestPostgreSQLKeepsWhatWasAcknowledged
//
// Goal: after a switchover, the death of the server, a cut network, power cuts and each return, every acknowledged transaction
// is there, one node takes writes and the other follows it. A node with old data gets the newer ones before it takes writes.
// A server that stalls in a switchover, another installed version and a needless "pg-cssc force" change none of this.
// Method: the nodes are set up by the commands of docs/postgresql.md. A client on the witness inserts numbers through the
// address all the time. CSSC_SUITE=trixie tries it with PostgreSQL 17.
func TestPostgreSQLKeepsWhatWasAcknowledged(t *testing.T) {
	t.Parallel()
	p, first, second := newDatabase(t)

	if output, code, err := second.Exec("pg-cssc", "force"); code != 1 || !strings.Contains(output, "n1 runs the primary") {
		t.Errorf("pg-cssc force beside a primary: exit status %d, %v, want a refusal:\n%s", code, err, output)
	}
	switchOverStalled(t, first)
	p.Check("after a switchover with a stalled server", second, first)
	for _, node := range []*lab.Node{first, second} {
		node.WriteFile(t, "/etc/postgresql/99/main/postgresql.conf", "port = 5433\n")
		node.WriteFile(t, "/etc/postgresql/99/main/start.conf", "auto\n")
	}
	second.Run(t, "cssc", "switchover", "--yes")
	p.Check("after a switchover with a newer version installed", first, second)
	first.Run(t, "cssc", "switchover", "--yes")
	p.Check("after a switchover", second, first)

	second.Run(t, "sh", "-c", "kill -KILL "+postmaster)
	p.Check("after the death of the primary's server", second, first)

	p.Isolate(t, second)
	p.Check("without the isolated master", first)
	p.Heal(t)
	p.Check("after its return", first, second)

	first.PowerCut(t)
	p.Check("after a power cut of the master", second)
	second.PowerCut(t)
	first.PowerOn(t) // the promote can be a part of the boot
	lab.Eventually(t, settleLimit, "the node with old data to ask for newer ones", func() error {
		if state, _, err := first.Exec("systemctl", "is-active", "pg-cssc-primary.service"); err != nil || state != "activating\n" {
			return errors.Join(fmt.Errorf("the promote is %q", state), err)
		}

		return nil
	})
	second.PowerOn(t)
	second.WaitBoot(t)
	p.Check("after the return of the newer data", first, second)
	if journal := second.Journal(t, "-u", "pg-cssc*"); !strings.Contains(journal, "pg_rewind: Done!") || strings.Count(journal, "copy all data") != 1 {
		t.Errorf("%s was not repaired by pg_rewind, or copied all data again:\n%s", second.Name, journal)
	}
}

// switchOverStalled runs a switchover in which the postmaster does not run until it has been asked to stop.
func switchOverStalled(t *testing.T, master *lab.Node) {
	t.Helper()
	master.Run(t, "sh", "-c", "kill -STOP "+postmaster)
	switchover := master.Background(t, "cssc", "switchover", "--yes")
	lab.Eventually(t, settleLimit, "a pending SIGINT of the postmaster", func() error {
		line := master.Run(t, "sh", "-c", "grep ShdPnd /proc/"+postmaster+"/status")
		var pending uint64
		if _, err := fmt.Sscanf(line, "ShdPnd: %x", &pending); err != nil || pending&(1<<(syscall.SIGINT-1)) == 0 {
			return errors.Join(errors.New(line), err)
		}

		return nil
	})
	master.Run(t, "sh", "-c", "kill -CONT "+postmaster)
	if output, code := switchover.Wait(t); code != 0 {
		t.Fatalf("switchover: exit status %d\n%s", code, output)
	}
}
