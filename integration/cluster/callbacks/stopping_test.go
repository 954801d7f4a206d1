//go:build integration

package callbacks_test

import (
	"strings"
	"testing"
)

// TestSwitchoverWaitsForAStoppingPrimary
//
// Goal: a primary that has unregistered on its way down ends before the next one begins, and its restart is not lost.
func TestSwitchoverWaitsForAStoppingPrimary(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 2, "")
	s.install("drain", "/usr/local/bin/drain", "")
	for _, node := range s.Members() {
		node.Copy(t, "testdata/drain", "/usr/local/bin/drain")
	}
	s.RequireSuccess(master, "cssc", "service", "add", "drain", "--role", "all", "--level", "0")
	s.WaitCheck(0, "")
	from, hold := len(s.ReadShared(callsFile)), "/lab/hold-"+master.Name+"-drain-exit"
	s.TouchShared(hold)
	master.Run(t, "systemctl", "restart", "--no-block", "drain")
	awaitCall(s.Cluster, from, "drain exit begin")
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
