//go:build integration && trials

package fencing_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// replugBehindBlockedPort pulls the node's cables for ten seconds. Its ports then have a carrier, and forward nothing until unblock.
func (p *twoNodes) replugBehindBlockedPort(t *testing.T, node *lab.Node) (unblock func()) {
	t.Helper()
	nft := func(rules string) {
		if output, err := p.Command(t.Context(), "nft", rules).CombinedOutput(); err != nil {
			t.Fatalf("nft: %v: %s", err, output)
		}
	}
	p.Fault("vice replugged behind a blocked port")
	node.CutCarrier(t)
	p.Isolate(t, node)
	nft(fmt.Sprintf("table bridge blocked { chain forward { type filter hook forward priority 0; iifname %q drop; oifname %[1]q drop; }; }",
		node.Port(lab.ClientInterface)))
	p.SleepLeases(float64(10*time.Second) / float64(p.Lease))
	node.RestoreCarrier(t)

	return func() {
		nft("delete table bridge blocked")
		p.HealNetwork()
	}
}

// bootOnSilentNetwork returns a fenced pair whose network for clients has no other machine.
func bootOnSilentNetwork(t *testing.T) (*twoNodes, harness.Roles) {
	t.Helper()
	const lease = 2 * time.Second
	cluster, boards := lab.NewFencedCluster(t, lab.ClusterConfig{
		Size: 2, ClientNetwork: true, Mastership: fmt.Sprintf("lease = %q\ntwo_node = \"fence\"\n", lease),
		More: fmt.Sprintf("[[address]]\nip = \"%s/24\"\n", harness.ClientAddress),
	})
	p := &twoNodes{harness.WithRecorders(t, cluster, lease), map[*lab.Node]*lab.Board{}}
	for i, node := range p.Members() {
		p.boards[node] = boards[i]
	}
	p.Boot(t)

	return p, p.waitReady()
}

// TestTrialRepluggedViceWaitsForItsPort
//
// Goal: a vice that knows neither a gateway nor a client spares the master while a spanning tree blocks its port. If the master stays
// silent for longer than that can last, it is replaced.
// Method: the boards stay within reach of the vice, as on a network of their own. Each case has its own pair, because the first uses up
// most of the vice's right to take over, and nothing shows when the master has extended that.
func TestTrialRepluggedViceWaitsForItsPort(t *testing.T) {
	t.Parallel()
	t.Run("port-opens", func(t *testing.T) {
		t.Parallel()
		const blockedTime = 30 * time.Second
		p, before := bootOnSilentNetwork(t)
		unblock := p.replugBehindBlockedPort(t, before.Vice)
		p.SleepLeases(float64(blockedTime) / float64(p.Lease))
		if p.powerOffs(before.Master) != 0 {
			t.Fatal("the vice has powered off the master from behind its blocked port")
		}
		unblock()
		if after := p.waitReady(); after.Term != before.Term || p.powerOffs(before.Master) != 0 {
			t.Fatalf("got %s leading in term %d, want %s in term %d still", after.Master.Name, after.Term, before.Master.Name, before.Term)
		}
	})
	t.Run("master-stays-silent", func(t *testing.T) {
		t.Parallel()
		p, before := bootOnSilentNetwork(t)
		p.replugBehindBlockedPort(t, before.Vice)
		lab.Eventually(t, election.DoubtDelay+5*p.Lease, "the power-off of a master that stays silent", func() error {
			if count := p.powerOffs(before.Master); count != 1 {
				return fmt.Errorf("got %d power-offs", count)
			}

			return nil
		})
		p.WaitRoles(before.Vice)
	})
}
