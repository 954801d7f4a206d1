//go:build integration && trials

package integration_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/lab"
)

// createBatch writes 20 MB.
const createBatch = "create table batch as select repeat('x', 1000) from generate_series(1, 20000)"

// TestTrialPostgreSQLStandbyBehind
//
// Goal: a standby that lacks acknowledged transactions is not promoted: not by a switchover after "pg-cssc force", and not because
// the primary has just begun to wait for it.
// Method: only replication is cut until the primary continues alone. The standby returns over 8 Mbit/s, 20 MB behind, and the
// master loses its power as soon as the standby reports that it is in step.
func TestTrialPostgreSQLStandbyBehind(t *testing.T) {
	t.Parallel()
	p, first, second := newDatabase(t)
	restore := cutReplication(t, p)
	p.WaitStatus(first, "wait for: no standby", "without replication")
	p.Check("without replication", first)
	second.Run(t, "pg-cssc", "force")
	p.WaitStatus(second, "forced:", "after pg-cssc force")
	requireFailedSwitchover(t, first, "no standby has received all transactions")
	p.Check("after the failed switchover", first)

	// While pg-cssc is stopped, the primary does not begin to wait for the standby.
	first.Run(t, "systemctl", "kill", "--kill-whom=main", "--signal=STOP", "pg-cssc.service")
	restore()
	lab.Eventually(t, settleLimit, "the standby to stream", func() error {
		if state := p.Query(first, "select state from pg_stat_replication"); !slices.Equal(state, []string{"streaming"}) {
			return fmt.Errorf("its state is %q", state)
		}

		return nil
	})
	first.Run(t, "sh", "-ec", `tc qdisc add dev host0 root handle 1: htb
tc class add dev host0 parent 1: classid 1:1 htb rate 1gbit
tc qdisc add dev host0 parent 1:1 tbf rate 8mbit burst 32k latency 50ms
tc filter add dev host0 parent 1: protocol ip u32 match ip dst 192.0.2.2 match ip sport 5432 0xffff flowid 1:1`)
	p.Query(first, createBatch)
	p.Check("after the batch", first)
	first.Run(t, "systemctl", "kill", "--kill-whom=main", "--signal=CONT", "pg-cssc.service")
	p.WaitStatus(second, "n2: standby, in step", "after the batch")
	if status := second.Run(t, "pg-cssc", "status"); strings.Contains(status, "forced:") {
		t.Errorf("pg-cssc force outlasts the return of the primary:\n%s", status)
	}
	first.PowerCut(t)
	p.Check("after a power cut of the master", second)
}

// TestTrialPostgreSQLPrimaryDoesNotStop
//
// Goal: a primary that hangs in a switchover is killed and continues on its node. One that was never stopped gets the newer data
// before it serves again. A shutdown of the cluster needs no standby.
// Method: the postmaster gets SIGSTOP; later a drop-in disables one hand-over.
func TestTrialPostgreSQLPrimaryDoesNotStop(t *testing.T) {
	t.Parallel()
	p, first, second := newDatabase(t)
	first.Run(t, "sh", "-c", "kill -STOP "+postmaster)
	requireFailedSwitchover(t, first, "did not stop cleanly")
	p.Check("after the failed switchover", first, second)

	p.Query(first, createBatch) // so the next primary is lost before it completes its first checkpoint
	first.WriteFile(t, "/etc/systemd/system/pg-cssc-hand-over.service.d/skip.conf", "[Service]\nExecStart=\nExecStart=/bin/true\n")
	first.Run(t, "systemctl", "daemon-reload")
	first.Run(t, "cssc", "switchover", "--yes")
	p.Check("beside the former primary", second)
	first.Run(t, "rm", "-r", "/etc/systemd/system/pg-cssc-hand-over.service.d")
	first.Run(t, "systemctl", "daemon-reload")
	second.PowerCut(t)
	p.WaitStatus(first, "n1: standby", "when the former primary is master again")
	second.Boot(t)
	p.Check("after the return of the newer data", first, second)
	t.Logf("copies of all data on %s: %d", first.Name, strings.Count(first.Journal(t, "-u", "pg-cssc*"), "copy all data"))

	first.Run(t, "cssc", "shutdown", "--all", "--noboot", "--yes")
	if result := first.Run(t, "systemctl", "show", "-P", "Result", "pg-cssc-hand-over.service"); strings.TrimSpace(result) != "success" {
		t.Errorf("the hand-over in a shutdown of the cluster ended with %q", result)
	}
}

// cutReplication drops what n1 sends to n2 from and to the port of PostgreSQL.
func cutReplication(t *testing.T, p *database.Database) (restore func()) {
	t.Helper()
	change := func(verb string) {
		for _, port := range []string{"sport", "dport"} {
			p.Nodes()[0].Run(t, "ip", "rule", verb, "to", "192.0.2.2", "ipproto", "tcp", port, "5432", "blackhole")
		}
	}
	change("add")

	return func() { change("del") }
}

func requireFailedSwitchover(t *testing.T, master *lab.Node, reason string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), settleLimit)
	defer cancel()
	if output, code, err := master.ExecContext(ctx, "cssc", "switchover", "--yes"); code != 1 || !strings.Contains(output, reason) {
		t.Errorf("switchover: exit status %d, %v, want 1 and %q:\n%s", code, err, reason, output)
	}
}
