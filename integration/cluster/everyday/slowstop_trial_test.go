//go:build integration && trials

package everyday_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialSlowStopInSwitchover checks that a switchover waits for systemd's kill, and then continues. The worker ignores SIGTERM, and has
// systemd's default of 90 s to stop.
func TestTrialSlowStopInSwitchover(t *testing.T) {
	const stopTimeout = 90 * time.Second
	s := newSite(t, "nginx")
	for _, node := range []*lab.Node{s.n1, s.n2} {
		node.WriteFile(t, "/etc/systemd/system/worker.service", "[Service]\nExecStart=/bin/sh -c "+
			"'trap \"\" TERM; exec 9>>/lab/workers; flock -n 9 || echo %H >>/lab/overlaps; echo %H >&9; exec sleep infinity'\n")
	}
	s.runOnBoth("systemctl daemon-reload")
	s.run(s.n1, "cssc service add worker", "cssc service add nginx --check http://localhost/", addSiteAddress)
	s.awaitPage(siteMoveLimit, s.n1)
	s.WaitCheck(0, "")

	began := time.Now()
	s.run(s.n1, "cssc switchover")
	if took := time.Since(began); took < stopTimeout || took > stopTimeout+siteMoveLimit {
		t.Errorf("the switchover took %v, want the worker's %v", took, stopTimeout)
	}
	s.awaitPage(2*time.Second, s.n2)
	harness.AwaitSuccess(t, s.n2, "grep n2 /lab/workers")
	if starts, overlaps := s.ReadShared("/lab/workers"), s.ReadShared("/lab/overlaps"); starts != "n1\nn2\n" || overlaps != "" {
		t.Errorf("the worker has started on %q, and beside another one on %q; want n1 and then n2", starts, overlaps)
	}
	s.WaitCheck(0, "")
}
