//go:build integration && trials

package everyday_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialCableOutranksFullDisk pulls the master's client cable while a check of the disk fails on the vice.
func TestTrialCableOutranksFullDisk(t *testing.T) {
	s := newSite(t, "nginx")
	s.serveNginx("master")
	s.applyTables("[[check]]\nname = \"disk\"\ncommand = [\"test\", \"!\", \"-e\", \"/etc/disk-full\"]\n")
	s.run(s.n2, "touch /etc/disk-full")
	harness.AwaitSuccess(t, s.n1, "cssc status | grep 'check disk node=n2 .*state=failing'")

	before := s.CountMasterships()
	s.n1.CutCarrier(t)
	s.awaitPage(siteMoveLimit, s.n2)
	if outages := s.observeClient(siteMoveLimit, s.askNginx); len(outages) > 0 {
		t.Errorf("the page has the outages %v after the move, want none", outages)
	}
	s.requireMasterships(before, 1)
}

// TestTrialCableOutranksFlapLimit pulls the client cable of each master, until both nodes have exceeded the default flap_limit.
func TestTrialCableOutranksFlapLimit(t *testing.T) {
	const flapLimit = 3
	s := newSite(t, "nginx")
	s.serveNginx("master")
	master, vice := s.n1, s.n2
	for range 2 * (flapLimit + 1) {
		master.CutCarrier(t)
		s.awaitPage(siteMoveLimit, vice)
		master.RestoreCarrier(t)
		harness.AwaitSuccess(t, vice, "cssc status | grep 'check link.* node="+master.Name+" .*state=passing'")
		s.WaitStable()
		master, vice = vice, master
	}
}

// newSlowStopSite serves nginx beside a worker that ignores SIGTERM, and has systemd's default of 90 s to stop.
func newSlowStopSite(t *testing.T) *site {
	t.Helper()
	s := newSite(t, "nginx")
	for _, node := range []*lab.Node{s.n1, s.n2} {
		node.WriteFile(t, "/etc/systemd/system/worker.service", "[Service]\nExecStart=/bin/sh -c "+
			"'trap \"\" TERM; exec 9>>/lab/workers; flock -n 9 || echo %H >>/lab/overlaps; echo %H >&9; exec sleep infinity'\n")
	}
	s.runOnBoth("systemctl daemon-reload")
	s.run(s.n1, "cssc service add worker")
	s.serveNginx("master")

	return s
}

// requireWorkerMoved requires that the worker has started once on each node, and has never run on both.
func (s *site) requireWorkerMoved() {
	s.T.Helper()
	harness.AwaitSuccess(s.T, s.n2, "grep n2 /lab/workers")
	if starts, overlaps := s.ReadShared("/lab/workers"), s.ReadShared("/lab/overlaps"); starts != "n1\nn2\n" || overlaps != "" {
		s.T.Errorf("the worker has started on %q, and beside another one on %q; want n1 and then n2", starts, overlaps)
	}
}

// TestTrialSlowStopAfterPulledCable checks that clients that are cut off do not wait for a slow stop.
func TestTrialSlowStopAfterPulledCable(t *testing.T) {
	s := newSlowStopSite(t)
	s.n1.CutCarrier(t)
	s.awaitPage(2*siteMoveLimit, s.n2)
	s.requireWorkerMoved()
	s.n1.RestoreCarrier(t)
	s.WaitCheck(0, "")
}

// TestTrialSlowStopInSwitchover checks that a switchover waits for systemd's kill, and then continues.
func TestTrialSlowStopInSwitchover(t *testing.T) {
	const stopTimeout = 90 * time.Second
	s := newSlowStopSite(t)
	began := time.Now()
	s.run(s.n1, "cssc switchover")
	if took := time.Since(began); took < stopTimeout || took > stopTimeout+siteMoveLimit {
		t.Errorf("the switchover took %v, want the worker's %v", took, stopTimeout)
	}
	s.awaitPage(siteMaxGap, s.n2)
	s.requireWorkerMoved()
	s.WaitCheck(0, "")
}
