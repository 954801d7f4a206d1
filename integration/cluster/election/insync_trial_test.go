//go:build integration && trials

package election_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialMemberIsPreferredAndReinstalledNodeIsOut also measures a removal, during which a service acknowledges nothing.
func TestTrialMemberIsPreferredAndReinstalledNodeIsOut(t *testing.T) {
	c := harness.NewCluster(t, 3, 2*time.Second)
	first := c.WaitStable()
	master, spare := first.Master, c.Spares(first)[0]
	var took []time.Duration
	for range 11 {
		began := time.Now()
		changeSet(c, master, "remove", first.Vice.Name)
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	t.Logf("a removal, with the start of the command: %v", took)

	changeSet(c, master, "add", spare.Name)
	c.WaitStatusText(master, "vice="+spare.Name)

	c.Fault("%s is reinstalled", spare.Name)
	spare.Run(t, "sh", "-c", "systemctl kill -s STOP cssc-agent && rm -r /var/lib/cssc/*")
	c.CutPower(t, spare)
	c.Boot(t, spare)
	harness.AwaitSuccess(t, spare, `test "$(cssc insync get db)" = `+master.Name)
	c.WaitRolesAndVotes()
	requireRefusalWith(c, master, "not in sync for db", "cssc", "switchover", "--yes", "--to", spare.Name)
}

// TestTrialSecondVoterCannotKnowTheSet removes the vice of two nodes while it is cut off.
func TestTrialSecondVoterCannotKnowTheSet(t *testing.T) {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, 2*time.Second)
	c.Boot(t)
	first := c.WaitStable()
	master, vice := first.Master, first.Vice
	changeSet(c, master, "add", vice.Name)
	harness.AwaitSuccess(t, vice, "cssc insync list | grep -E '"+vice.Name+"\\s+yes'")
	c.Fault("%s is cut off, and the power of %s is cut", vice.Name, master.Name)
	c.Isolate(t, vice)
	changeSet(c, master, "remove", vice.Name)
	c.CutPower(t, master)
	c.HealNetwork()
	harness.AwaitSuccess(t, vice, "cssc failover --yes --fenced "+master.Name+" 2>&1 | grep 'cannot know'")
	vice.Run(t, "cssc", "failover", "--yes", "--fenced", master.Name, "--accept-data-loss")
	harness.AwaitSuccess(t, vice, `cssc insync list --json | grep '"accepted_losses": 1'`)
	c.WaitRoles(vice)
	c.Boot(t, master)
	c.WaitRoles()
	harness.AwaitSuccess(t, master, `test "$(cssc insync get db)" = `+vice.Name)
}
