//go:build integration

package services_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestPersistentTimerRunsOnce lets the master catch up on a yearly job that both nodes have missed. The next master must not repeat it.
func TestPersistentTimerRunsOnce(t *testing.T) {
	t.Parallel()
	const (
		stamp  = "/var/lib/systemd/timers/stamp-job.timer"
		isIdle = "systemctl show -P SubState job.timer; systemctl show -P NextElapseUSecRealtime job.timer | grep -c $(($(date +%Y) + 1))"
	)
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, harness.CalmLease)}
	for _, node := range s.Members() {
		node.WriteFile(t, "/etc/systemd/system/job.timer", "[Timer]\nOnCalendar=yearly\nPersistent=true\nAccuracySec=1ms\n")
		node.WriteFile(t, "/etc/systemd/system/job.service", "[Service]\nType=oneshot\nExecStart=sh -c 'echo %H >>/lab/runs'\n")
	}
	s.Boot(t)
	roles := s.WaitRoles()
	s.WaitVotes(roles.Master)
	for _, node := range s.Members() {
		harness.Shell(t, node, "mkdir -p $(dirname "+stamp+") && touch -d '2 years ago' "+stamp)
	}
	requireOneRun := func(master *lab.Node) {
		s.AwaitOutput(master, isIdle, "waiting\n1")
		s.Require(master, "echo runs: $(cat /lab/runs).", 0, "runs: "+roles.Master.Name+".")
	}
	s.Require(roles.Master, "cssc service add job.timer --yes", 0)
	requireOneRun(roles.Master)

	s.Require(roles.Master, "cssc switchover --yes", 0)
	requireOneRun(roles.Vice)

	spare := s.Spares(roles)[0]
	s.AwaitOutput(spare, "cssc status --check && echo fine", "fine")
	s.Require(roles.Vice, "cssc switchover --yes --to "+spare.Name, 0)
	requireOneRun(spare)
}
