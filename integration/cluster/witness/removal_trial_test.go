//go:build integration && trials

package witness_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialRemovalWithAWitness
//
// Goal: the witness follows the rotation after a removal, and still votes when both nodes have restarted with the old keyring.
func TestTrialRemovalWithAWitness(t *testing.T) {
	p := &pair{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, harness.CalmLease)}
	p.w = p.addMachine("w")
	p.Boot(t, append(p.Members(), p.w)...)
	p.WaitStable()
	p.invite(p.Members()[0], "cssc witness add w="+p.w.Address, p.w)
	roles := p.waitComplete()
	old, oldFile := p.CurrentKey(roles.Master), roles.Master.ReadFile(t, harness.KeyringPath)
	p.run(roles.Vice, "cssc node add --yes n3=192.0.2.99 && cssc node remove --yes n3")
	key := p.CurrentKey(roles.Master)
	if key == old {
		t.Fatal("the removal has not rotated the keys")
	}
	harness.AwaitOutput(t, p.w, "the key is replaced", "journalctl", "-u", unit)
	for _, node := range p.Members() {
		node.Run(t, "sh", "-ec", `printf %s "$0" >`+harness.KeyringPath+"; systemctl restart cssc-agent", oldFile)
		p.waitComplete()
	}
	p.RequireKeyrings(key)
	p.takeOverAndReturn()
}
