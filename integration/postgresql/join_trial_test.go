//go:build integration && trials

package postgresql_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	sequenceNote = "waiting for a sequence"
	// gateUnit starts when a line arrives in its pipe, and fails unless that is "pass".
	gateUnit = "[Unit]\nDescription=Gate\n[Service]\nType=oneshot\nRemainAfterExit=yes\n" +
		"ExecStart=grep -qx pass /run/gate\n[Install]\nWantedBy=cssc-vice-1.target\n"
)

// TestTrialPostgreSQLJoinDuringASequence
//
// Goal: a join waits with one note for a sequence of its node, also for a held one, and can be interrupted and repeated.
// Method: after a switchover, a unit that reads a pipe delays the promote of the former master to vice.
func TestTrialPostgreSQLJoinDuringASequence(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"slow", joinDuringPromote},
		databaseCase{"interrupted", interruptWaitingJoin},
		databaseCase{"held", joinDuringHold},
	)
}

func joinDuringPromote(t *testing.T, _ *database.Database, master, vice *lab.Node) {
	switchOverToGate(t, master)
	join := startWaitingJoin(t, vice, master)
	harness.Shell(t, master, "echo pass >/run/gate")
	requireJoinEnd(t, master, join, 0, "is in sync")
}

func interruptWaitingJoin(t *testing.T, _ *database.Database, master, vice *lab.Node) {
	switchOverToGate(t, master)
	join := startWaitingJoin(t, vice, master)
	harness.Shell(t, master, "kill -INT $(cat /run/join.pid)")
	requireJoinEnd(t, master, join, 1, "cssc sync")
	join = startWaitingJoin(t, vice, master)
	harness.Shell(t, master, "echo pass >/run/gate")
	requireJoinEnd(t, master, join, 0, "is in sync")
}

func joinDuringHold(t *testing.T, _ *database.Database, master, vice *lab.Node) {
	switchOverToGate(t, master)
	harness.Shell(t, master, "echo fail >/run/gate")
	harness.AwaitSuccess(t, master, "cssc status | grep 'cssc sequence retry'")
	join := startWaitingJoin(t, vice, master)
	master.Background(t, "sh", "-c", "echo pass >/run/gate")
	master.Run(t, "cssc", "sequence", "retry", "promote")
	requireJoinEnd(t, master, join, 0, "is in sync")
}

// switchOverToGate returns when the former master waits for gateUnit.
func switchOverToGate(t *testing.T, master *lab.Node) {
	t.Helper()
	master.WriteFile(t, "/etc/systemd/system/gate.service", gateUnit)
	master.WriteFile(t, "/etc/cssc/conf.d/gate.toml", "[[component]]\nname = \"gate.service\"\non_failure = \"hold\"\n")
	master.Run(t, "sh", "-ec", "test -p /run/gate || mkfifo /run/gate; systemctl enable gate; cssc reload")
	harness.AwaitSuccess(t, master, "cssc switchover --yes --no-wait")
	harness.AwaitOutput(t, master, "activating", "systemctl", "show", "-P", "ActiveState", "gate")
}

// startWaitingJoin returns when the join has printed its note.
func startWaitingJoin(t *testing.T, primary, standby *lab.Node) *lab.Process {
	t.Helper()
	standby.Run(t, "rm", "-f", "/run/join.log")
	join := standby.Background(t, "sh", "-c", `echo $$ >/run/join.pid; exec cssc-postgresql join --token "$0" >/run/join.log 2>&1`,
		primary.Run(t, "cssc-postgresql", "token"))
	harness.AwaitOutput(t, standby, sequenceNote, "cat", "/run/join.log")

	return join
}

func requireJoinEnd(t *testing.T, standby *lab.Node, join *lab.Process, wantCode int, want string) {
	t.Helper()
	harness.AwaitSuccess(t, standby, "! kill -0 $(cat /run/join.pid)")
	_, code := join.Wait(t)
	output := standby.Run(t, "cat", "/run/join.log")
	if code != wantCode || !strings.Contains(output, want) || strings.Count(output, sequenceNote) != 1 {
		t.Errorf("join: status %d, want %d, one note and %q:\n%s", code, wantCode, want, output)
	}
}
