//go:build integration

package election_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// renewMachineID gives a node another machine ID, and restarts its agent or the node. It waits until the master's record has the vote.
func renewMachineID(c *harness.Cluster, master, node *lab.Node, reboots bool) {
	c.T.Helper()
	// limit suits a busy machine, and is well below the 30 s that a machine at another address waits.
	const limit = 10 * time.Second
	c.Fault("new machine ID on %s, reboot: %t", node.Name, reboots)
	id := fmt.Sprintf("%016x%016x\n", c.Random.Uint64(), c.Random.Uint64())
	if reboots {
		node.PowerCut(c.T)
		node.WriteFile(c.T, "/etc/machine-id", id)
		c.Boot(c.T, node)
	} else {
		node.WriteFile(c.T, "/etc/machine-id", id)
		node.Run(c.T, "systemctl", "restart", harness.AgentUnit)
	}
	begin := time.Now()
	lab.Eventually(c.T, limit, "a vote for the new "+node.Name, func() error {
		view, err := node.View(c.T.Context())
		if err != nil || view.Master != master.Name {
			return fmt.Errorf("it sees %+v (%s)", view, fmt.Sprint(err))
		}
		if output, code, err := master.Exec("timeout", "0.5", "cssc", "status", node.Name); err != nil || code != 0 {
			return fmt.Errorf("the master gets no answer from it: status %d (%s)\n%s", code, fmt.Sprint(err), output)
		}
		own, err := harness.LoadVote(c.T, node)
		if err != nil {
			return err
		}
		record, err := harness.ReadVoters(c.T, master)
		if err != nil || !slices.ContainsFunc(record.Voters, func(v election.Voter) bool { return v.ID == own.Voter }) {
			return fmt.Errorf("the master has the record %+v (%s)", record, fmt.Sprint(err))
		}

		return nil
	})
	c.T.Logf("%s votes again %v after its start", node.Name, time.Since(begin).Round(10*time.Millisecond))
}

// TestNewMachineIDsKeepTheMaster gives the two other nodes new machine IDs, one after the other, without and with a reboot.
// Then the master and the vice get new ones at the same time.
func TestNewMachineIDsKeepTheMaster(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, harness.CalmLease)
	before := f.WaitStable()
	f.WaitVotes(before.Master)
	for _, reboots := range []bool{false, true} {
		for _, node := range f.Without(before.Master) {
			renewMachineID(f, before.Master, node, reboots)
		}
		f.WaitVotes(before.Master)
		f.RequireSameMaster(before)
	}
	f.Fault("new machine ID on the master")
	before.Master.WriteFile(t, "/etc/machine-id", fmt.Sprintf("%032x\n", f.Random.Uint64()))
	before.Master.Run(t, "systemctl", "restart", harness.AgentUnit)
	renewMachineID(f, before.Master, before.Vice, false)
	f.RequireSameMaster(before)
}
