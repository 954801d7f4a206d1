//go:build integration

package integration_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// renewMachineID gives a node another machine ID, and restarts its agent or the node. It waits until the master's record has the vote.
func (t *testCluster) renewMachineID(master, node *lab.Node, reboots bool) {
	t.t.Helper()
	// limit suits a busy machine, and is well below the 30 s that a machine at another address waits.
	const limit = 10 * time.Second
	t.fault("new machine ID on %s, reboot: %t", node.Name, reboots)
	id := fmt.Sprintf("%016x%016x\n", t.random.Uint64(), t.random.Uint64())
	if reboots {
		node.PowerCut(t.t)
		node.WriteFile(t.t, "/etc/machine-id", id)
		t.Boot(t.t, node)
	} else {
		node.WriteFile(t.t, "/etc/machine-id", id)
		node.Run(t.t, "systemctl", "restart", agentUnit)
	}
	begin := time.Now()
	lab.Eventually(t.t, limit, "a vote for the new "+node.Name, func() error {
		view, err := node.View(t.t.Context())
		if err != nil || view.Master != master.Name {
			return fmt.Errorf("it sees %+v (%s)", view, fmt.Sprint(err))
		}
		if output, code, err := master.Exec("timeout", "0.5", "cssc", "status", node.Name); err != nil || code != 0 {
			return fmt.Errorf("the master gets no answer from it: status %d (%s)\n%s", code, fmt.Sprint(err), output)
		}
		own, err := loadVote(t.t, node)
		if err != nil {
			return err
		}
		record, err := readRecord(t.t, master)
		if err != nil || !slices.ContainsFunc(record.Voters, func(v election.Voter) bool { return v.ID == own.Voter }) {
			return fmt.Errorf("the master has the record %+v (%s)", record, fmt.Sprint(err))
		}

		return nil
	})
	t.t.Logf("%s votes again %v after its start", node.Name, time.Since(begin).Round(10*time.Millisecond))
}

// TestNewMachineIDsKeepTheMaster gives the two other nodes new machine IDs, one after the other, without and with a reboot.
// Then the master and the vice get new ones at the same time.
func TestNewMachineIDsKeepTheMaster(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, calmLease)
	before := f.waitStable()
	f.waitVotes(before.master)
	for _, reboots := range []bool{false, true} {
		for _, node := range f.without(before.master) {
			f.renewMachineID(before.master, node, reboots)
		}
		f.waitVotes(before.master)
		f.requireSameMaster(before)
	}
	f.fault("new machine ID on the master")
	before.master.WriteFile(t, "/etc/machine-id", fmt.Sprintf("%032x\n", f.random.Uint64()))
	before.master.Run(t, "systemctl", "restart", agentUnit)
	f.renewMachineID(before.master, before.vice, false)
	f.requireSameMaster(before)
}
