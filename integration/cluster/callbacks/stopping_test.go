//go:build integration

package callbacks_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// beginSlowRestart adds the service drain, and returns when its restart waits for the removal of hold. Its calls begin at from.
func (s scripts) beginSlowRestart(master *lab.Node) (from int, hold string) {
	s.T.Helper()
	s.install("drain", "/usr/local/bin/drain", "")
	for _, node := range s.Members() {
		node.Copy(s.T, "testdata/drain", "/usr/local/bin/drain")
	}
	s.RequireSuccess(master, "cssc", "service", "add", "drain", "--role", "all", "--level", "0")
	s.WaitCheck(0, "")
	from, hold = len(s.ReadShared(callsFile)), "/lab/hold-"+master.Name+"-drain-exit"
	s.TouchShared(hold)
	master.Run(s.T, "systemctl", "restart", "--no-block", "drain")
	awaitCall(s.Cluster, from, "drain exit begin")

	return from, hold
}

// TestSwitchoverWaitsForAStoppingPrimary
//
// Goal: a primary that has unregistered on its way down ends before the next one begins, and its restart is not lost.
func TestSwitchoverWaitsForAStoppingPrimary(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 2, "")
	from, hold := s.beginSlowRestart(master)
	switchover := master.Background(t, "cssc", "switchover", "--yes")
	s.SleepLeases(1.5) // a switchover that does not wait takes far less
	s.RemoveShared(hold)
	if output, code := switchover.Wait(t); code != 0 {
		t.Fatalf("switchover: exit status %d\n%s", code, output)
	}
	if before, _, _ := strings.Cut(s.ReadShared(callsFile)[from:], "drain promote begin master"); !strings.Contains(before, "drain exit end") {
		t.Errorf("the next primary has begun beside the last one:\n%s", before)
	}
	awaitCall(s.Cluster, from, master.Name+" drain start end")
	s.WaitCheck(0, "")
}

func TestStopThatReplacesARestartIsObeyed(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 3, "")
	from, _ := s.beginSlowRestart(master)
	harness.AwaitSuccess(t, master, "! cssc status --check") // the agent has seen the restart
	master.Run(t, "systemctl", "stop", "--no-block", "drain")
	s.Isolate(t, master)
	s.WaitRoles(s.Without(master)...)
	s.HealNetwork()
	s.WaitStable()
	s.SleepLeases(1.5)
	if calls := s.ReadShared(callsFile)[from:]; strings.Contains(calls, master.Name+" drain start") {
		t.Errorf("the stopped service was started:\n%s", calls)
	}
}
