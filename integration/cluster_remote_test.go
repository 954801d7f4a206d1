//go:build integration

package integration_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// requireCommand runs cssc on a node and checks its exit status and output.
func (t *testCluster) requireCommand(node *lab.Node, code int, pattern string, args ...string) {
	t.t.Helper()
	begin := time.Now()
	output, got, err := node.Exec(append([]string{"cssc"}, args...)...)
	if err != nil || got != code || !regexp.MustCompile(pattern).MatchString(output) {
		t.t.Fatalf("cssc %s on %s: exit status %d, %v:\n%s\nwant %d and %s", strings.Join(args, " "), node.Name, got, err, output, code, pattern)
	}
	t.t.Logf("cssc %s on %s: %v", strings.Join(args, " "), node.Name, time.Since(begin).Round(time.Millisecond))
}

// waitExitStatus waits until cssc on a node returns the exit status.
func (t *testCluster) waitExitStatus(node *lab.Node, want int, args ...string) {
	t.t.Helper()
	lab.Eventually(t.t, settleLimit, "cssc "+strings.Join(args, " "), func() error {
		output, code, err := node.Exec(append([]string{"cssc"}, args...)...)
		if err == nil && code != want {
			err = fmt.Errorf("exit status %d, want %d: %s", code, want, output)
		}

		return err
	})
}

// TestOperationsRequestedOnSpare requests lock, unlock, switchover and shutdown of the other nodes on the
// spare, in a cluster of both suites. The other node plans and executes each operation, the command follows
// it to its end, and both nodes list it with its requester. The errors distinguish a lost node, one that
// denies remote requests, and an unknown one.
func TestOperationsRequestedOnSpare(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, 2*time.Second)
	s := f.waitStable()
	spare, master, vice := f.spares(s)[0], s.master, s.vice

	f.fault("lock and unlock of the vice")
	f.requireCommand(spare, 0, `disqualify`, "lock", vice.Name, "--dry-run")
	f.requireCommand(spare, 0, `✓ `+vice.Name+` is locked after .*cssc unlock `+vice.Name, "lock", vice.Name, "--reason", "repair")
	f.requireCommand(spare, 4, vice.Name+`: disqualify: refused: .*already locked`, "lock", vice.Name)
	f.requireCommand(spare, 0, `(?s)^source `+vice.Name+`\n.*node `+vice.Name+` self=yes role=offline`, "status", vice.Name)
	f.requireCommand(spare, 0, `is locked and cannot hold a role`, "explain", vice.Name)
	f.requireCommand(vice, 0, `disqualify\s+`+vice.Name+`\s+-\s+.*uid 0 on `+spare.Name+`.*done`, "operations")
	f.requireCommand(spare, 0, `✓ `+vice.Name+` is unlocked after `, "unlock", vice.Name)
	f.waitRoles()

	f.fault("switchover to the vice")
	target := f.waitStable().vice
	f.requireCommand(spare, 0, `✓ `+master.Name+` has handed the mastership over to `+target.Name, "switchover", "--to", target.Name)
	if after := f.waitRoles(); after.master != target {
		t.Fatalf("master is %s, want %s", after.master.Name, target.Name)
	}

	f.fault("shutdown of the old master, without a reboot")
	f.requireCommand(spare, 0, `✓ `+master.Name+` has left the cluster after .*to rejoin: on `+master.Name+`: cssc start`, "shutdown", master.Name, "--noboot", "--yes")
	f.waitExitStatus(spare, 3, "status", master.Name) // its shutdown still runs
	f.requireCommand(spare, 3, `shown as last known on `+spare.Name, "status", master.Name)
	f.waitExitStatus(spare, 3, "lock", master.Name)
	f.requireCommand(spare, 3, `disqualify on `+master.Name+`: nothing was asked of it: .*cannot be reached`, "lock", master.Name)
	f.requireCommand(master, 0, `is back in the cluster`, "start")
	before := f.waitStable()

	f.fault("reboot of the master, typed on a spare")
	spare = f.spares(before)[0]
	f.requireCommand(spare, 0, `✓ `+before.master.Name+` has left the cluster and is now rebooting`, "shutdown", before.master.Name, "--reboot", "--yes")
	if exit := before.master.WaitExit(t); exit != lab.Rebooted {
		t.Errorf("%s ended %v, want a reboot", before.master.Name, exit)
	}
	f.Boot(t, before.master)
	f.waitRoles()

	f.requireCommand(spare, 4, `no such node: "n9"`, "lock", "n9")
	other := f.waitRoles().master
	file := "/etc/cssc/conf.d/here.toml"
	other.WriteFile(t, file, "[security]\nremote_operations = [\"qualify\"]\n")
	other.Run(t, "cssc", "reload")
	if other != spare {
		f.requireCommand(spare, 4, other.Name+`: refused: shutdown is not what other nodes may ask of this one; see security.remote_operations`, "shutdown", other.Name, "--yes")
	}
	f.requireNoProblems()
}

// TestTargetFailsDuringRemoteOperation cuts the master's power during a lock that was requested on the spare.
// The command fails with the last step of the master, and the vice takes over. An earlier restart of the
// master's agent ends nothing.
func TestTargetFailsDuringRemoteOperation(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, 2*time.Second)
	before := f.waitStable()
	spare, master := f.spares(before)[0], before.master
	master.Background(t, "cssc", "run-callback", "--component", "slow", "--demote", "1", "--", "sleep", "60")
	lab.Eventually(t, settleLimit, "the component is registered", func() error {
		if list := master.Run(t, "cssc", "registrations"); !strings.Contains(list, "slow") {
			return fmt.Errorf("only %s", list)
		}

		return nil
	})
	typed := spare.Background(t, "cssc", "lock", master.Name)
	during := func() {
		t.Helper()
		lab.Eventually(t, settleLimit, "the lock is followed on the spare", func() error {
			if list := spare.Run(t, "cssc", "operations"); !regexp.MustCompile(`disqualify\t` + master.Name + `\t.*demote level 1\n`).MatchString(list) {
				return fmt.Errorf("only %s", list)
			}

			return nil
		})
	}
	during()
	master.Run(t, "systemctl", "restart", "cssc-agent.service")
	during()
	f.fault("power cut of the master in the middle of a lock that the spare asked for")
	master.PowerCut(t)
	f.requireVice(before, f.waitRoles(f.without(master)...)) // after the promise for the restart has ended
	output, code := typed.Wait(t)
	want := master.Name + ` was lost while it did this: demote level 1; what it did so far stays`
	if code != 1 || !strings.Contains(output, want) {
		t.Errorf("cssc lock %s ended with %d:\n%s\nwant 1 and %q", master.Name, code, output, want)
	}
	f.Boot(t, master)
	f.waitRoles()
}

// Goal: ordinary users may read as much as they like; the master stays master, and root's requests to other nodes are
// answered. "make clusters" tries it with the shortest lease.
// Method: a full history on every node, and on the master eight loops of another user that read status and history and ask
// a silent node for its status.
func TestReadersCostNoLease(t *testing.T) {
	lease, rounds := 2*time.Second, 2
	if os.Getenv("CSSC_TRIALS") != "" { // a lease of 250 ms needs a machine without other work: make clusters
		lease, rounds = 250*time.Millisecond, 10
	}
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3}, lease)
	for _, node := range f.Members() {
		writeHistory(t, filepath.Join(node.Root(), "var/lib/cssc"))
	}
	f.Boot(t)
	before := f.waitStable()
	spare := f.spares(before)[0]
	recorders := f.recorderProcesses()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	spare.Freeze(t)
	for _, call := range []string{"GetStatus t 0", "History ut 0 0", "NodeStatus st " + spare.Name + " 0", "NodeHistory sut " + before.vice.Name + " 0 0"} {
		for range 2 {
			loop := "while :; do busctl call org.cssc.Agent1 /org/cssc/Agent1 org.cssc.Agent1.Manager " + call + "; done >/dev/null 2>&1"
			if err := before.master.Command(ctx, 65534, "sh", "-c", loop).Start(); err != nil {
				t.Fatal(err)
			}
		}
	}
	for range rounds {
		f.sleepLeases(4)
		f.requireCommand(before.master, 0, "(?s)^source "+before.vice.Name, "status", before.vice.Name)
	}
	spare.Thaw(t)
	f.write(history.Heal, "-", "")
	f.requireUnchanged(before, recorders)
}

// writeHistory fills the history of a node that is off.
func writeHistory(t *testing.T, folder string) {
	t.Helper()
	disk := store.New(store.Options{RunDir: t.TempDir(), StateDir: folder, HistoryRuns: 200})
	for run := range levels.RunNumber(200) {
		entry := store.HistoryEntry{RunRecord: levels.RunRecord{Run: run + 1, Sequence: levels.Init, Outcome: "completed"}, StartedAt: time.Now(), EndedAt: time.Now()}
		for level := range 10 {
			record := levels.LevelRecord{Level: levels.Level(level)}
			for member := range 5 {
				record.Participants = append(record.Participants, levels.Participant{Name: fmt.Sprintf("service-%d-%d.service", level, member), Kind: levels.KindMember, Position: levels.Position{Sequence: levels.Init}})
			}
			entry.Levels = append(entry.Levels, record)
		}
		if err := disk.AppendHistory(entry); err != nil {
			t.Fatal(err)
		}
	}
	if runs, err := disk.History(0); err != nil || len(runs) != 200 {
		t.Fatalf("the history has %d runs, %v", len(runs), err)
	}
}
