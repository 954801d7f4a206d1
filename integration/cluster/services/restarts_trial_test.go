//go:build integration && trials

package services_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialServiceThatKeepsFailing has a service that exits 5 s after each start, until it is repaired.
func TestTrialServiceThatKeepsFailing(t *testing.T) {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: "[role.master]\non_member_failure = \"restart\"\n"}, 2*time.Second)
	c.Boot(t)
	master := c.WaitStable().Master
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/brittle.service",
			"[Service]\nType=exec\nExecStart=/bin/sh -c 'test -e /run/repaired && exec sleep infinity; sleep 5; exit 1'\n")
		harness.Shell(t, node, "systemctl daemon-reload")
	}
	harness.Shell(t, master, "cssc service add brittle --yes")
	for _, node := range c.Members() {
		harness.AwaitOutput(t, node, "on "+master.Name+", brittle.service fails again after each restart", "sh", "-c", "! cssc status --check")
	}
	harness.Shell(t, master, "touch /run/repaired")
	for _, node := range c.Members() {
		harness.AwaitSuccess(t, node, "cssc status --check")
	}
}

// TestTrialServiceThatFailsOnEachMaster has a service that exits 35 s after each start, so that the role moves each time.
func TestTrialServiceThatFailsOnEachMaster(t *testing.T) {
	c := harness.NewCluster(t, 3, 2*time.Second)
	master := c.WaitStable().Master
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/brittle.service",
			"[Service]\nType=exec\nExecStart=/bin/sh -c 'sleep 10; echo >>/lab/runs; sleep 25; exit 1'\n")
		harness.Shell(t, node, "systemctl daemon-reload")
	}
	harness.Shell(t, master, "touch /lab/runs; cssc service add brittle --yes")
	for _, runs := range []string{"2", "4"} {
		harness.AwaitSuccess(t, master, "[ $(wc -l </lab/runs) -ge "+runs+" ]")
	}
	if text, code, err := master.Exec("cssc", "status", "--check"); err != nil || code == 0 {
		t.Errorf("the status passes after three failures in a row: %v\n%s", err, text)
	}
}
