//go:build integration

package integration_test

import (
	"errors"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestFailedMemberMovesTheMaster kills the service of the master on one node after the other. Each node gives up the
// role once. When the service has failed on all nodes, the last one stays master until an operator acts.
func TestFailedMemberMovesTheMaster(t *testing.T) {
	t.Parallel()
	const unit = "db.service"
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range f.Members() {
		(&testNode{node, t}).unit(unit, "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-master-1.target\n")
	}
	f.Boot(t)
	roles := f.waitStable()
	for range 2 {
		f.fault("the service of the master is killed")
		roles.master.Run(t, "systemctl", "kill", "-s", "KILL", unit)
		before := roles
		lab.Eventually(t, settleLimit, "another master than "+before.master.Name, func() (err error) {
			if roles, err = f.readRoles(f.Members()); err == nil && roles.term == before.term {
				err = errors.New("the master is the same")
			}

			return err
		})
	}
	last := &testNode{roles.master, t}
	last.Run(t, "systemctl", "kill", "-s", "KILL", unit)
	last.awaitCheck(6, "no other node takes over although "+unit+" failed after its start: killed by signal 9")
	last.Run(t, "cssc", "sync")
	if after := f.waitRoles(); after.master != roles.master || after.term != roles.term {
		t.Errorf("after cssc sync %s leads in term %d, want %s in term %d still", after.master.Name, after.term, roles.master.Name, roles.term)
	}

	f.waitStatusText(f.without(roles.master)[0], "has given up the master role")
	for _, node := range f.without(roles.master) {
		node.Run(t, "cssc", "sequence", "retry", "promote")
	}
	last.awaitCheck(0, "")
}
