//go:build integration && trials

package postgresql_test

import (
	"fmt"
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

// TestTrialPostgreSQLJoinWhileTheRoleMoves
//
// Goal: a join leaves the server alone if its node becomes master, or if the agent cannot tell. It names the retry if the failure of
// that server holds a sequence. Otherwise it restarts the standby, which then has the settings of its files.
func TestTrialPostgreSQLJoinWhileTheRoleMoves(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"repeated", joinAgain},
		databaseCase{"without the agent", joinWhileTheAgentIsGone},
		databaseCase{"elected", joinWhileElected},
		databaseCase{"held by the server", joinDuringOwnHold},
	)
}

func joinAgain(t *testing.T, _ *database.Database, master, vice *lab.Node) {
	token, server := master.Run(t, "cssc-postgresql", "token"), serverProcess(t, vice)
	if vice.Run(t, "cssc-postgresql", "join", "--token", token); serverProcess(t, vice) == server {
		t.Error("the standby was not restarted")
	}
}

func joinWhileTheAgentIsGone(t *testing.T, _ *database.Database, master, vice *lab.Node) {
	const dropIn = "/run/systemd/system/cssc-agent.service.d/later.conf"
	vice.WriteFile(t, dropIn, "[Service]\nRestartSec=1h\n")
	vice.Run(t, "systemctl", "daemon-reload")
	join, admit := startHeldJoin(t, master, vice)
	vice.Run(t, "systemctl", "kill", "-s", "KILL", "cssc-agent")
	admit()
	if _, code := join.Wait(t); code != 1 {
		t.Errorf("join: status %d, want 1", code)
	}
	vice.Run(t, "grep", "read the role", "/run/join.log")
	harness.Shell(t, vice, "rm "+dropIn+" && systemctl daemon-reload && systemctl restart cssc-agent")
}

// startHeldJoin keeps the join in its first step until admit is called, because root cannot reach the primary from the standby.
func startHeldJoin(t *testing.T, master, vice *lab.Node) (join *lab.Process, admit func()) {
	t.Helper()
	rule := fmt.Sprintf("to %s ipproto tcp dport 5432 uidrange 0-0 blackhole", master.Address)
	harness.Shell(t, vice, "ip rule add "+rule)
	join = startJoin(t, vice, master.Run(t, "cssc-postgresql", "token"), "connecting to the primary")

	return join, func() { harness.Shell(t, vice, "ip rule del "+rule) }
}

func serverProcess(t *testing.T, node *lab.Node) string {
	t.Helper()

	return node.Run(t, "systemctl", "show", "-P", "MainPID", database.Unit)
}

func joinWhileElected(t *testing.T, _ *database.Database, master, vice *lab.Node) {
	join, admit := startHeldJoin(t, master, vice)
	harness.AwaitSuccess(t, master, "cssc switchover --yes")
	server := serverProcess(t, vice)
	admit()
	if _, code := join.Wait(t); code != 1 {
		t.Errorf("join: status %d, want 1", code)
	}
	vice.Run(t, "grep", "has the role master", "/run/join.log")
	if now := serverProcess(t, vice); now != server {
		t.Errorf("the primary had the PID %s, and now %s", server, now)
	}
}

func joinDuringOwnHold(t *testing.T, _ *database.Database, master, vice *lab.Node) {
	master.WriteFile(t, "/etc/systemd/system/"+database.Unit+".d/broken.conf", "[Service]\nExecStartPre=test ! -e /run/broken\n")
	master.Run(t, "sh", "-ec", "touch /run/broken; systemctl daemon-reload")
	master.WriteFile(t, "/run/held.toml", master.Run(t, "cat", "/etc/cssc/cssc.toml")+"\n[sequence.promote]\non_failure = \"hold\"\n")
	master.Run(t, "cssc", "apply", "--yes", "/run/held.toml")
	harness.AwaitSuccess(t, master, "cssc switchover --yes --no-wait")
	harness.AwaitSuccess(t, master, "cssc status | grep 'cssc sequence retry'")
	join := startJoin(t, master, vice.Run(t, "cssc-postgresql", "token"), "cssc sequence retry promote")
	if _, code := join.Wait(t); code != 1 {
		t.Errorf("join: status %d, want 1", code)
	}
	master.Run(t, "sh", "-ec", "rm /run/broken; cssc sequence retry promote")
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

	return startJoin(t, standby, primary.Run(t, "cssc-postgresql", "token"), sequenceNote)
}

// startJoin returns when the join has printed the text.
func startJoin(t *testing.T, standby *lab.Node, token, text string) *lab.Process {
	t.Helper()
	standby.Run(t, "rm", "-f", "/run/join.log")
	join := standby.Background(t, "sh", "-c", `echo $$ >/run/join.pid; exec cssc-postgresql join --token "$0" >/run/join.log 2>&1`, token)
	harness.AwaitOutput(t, standby, text, "cat", "/run/join.log")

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
