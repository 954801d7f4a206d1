//go:build integration && trials

package everyday_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	portAdvice   = `firewall-cmd\s+--permanent\s+--add-service=cssc`
	portAddNginx = "cssc service add nginx --role master"
)

// TestTrialViceWithAClosedPort closes the vice's port. All nodes report it, and it takes over in a switchover and after a power cut.
func TestTrialViceWithAClosedPort(t *testing.T) {
	for name, firewall := range map[string]lab.Firewall{"dropped": lab.DropClusterTCP, "stateful": lab.StatefulFirewall} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "nginx")
			s.run(s.n1, portAddNginx)
			s.WaitCheck(0, "")
			s.n2.SetFirewall(t, firewall)
			s.WaitCheck(6, "n2 runs, but TCP connections to "+s.n2.Address)
			for _, node := range s.Members() {
				s.Expect(node, 6, "cssc doctor", `n2 runs, but TCP`, portAdvice)
			}
			s.run(s.n1, addSiteAddress) // n2 needs this configuration to serve
			for _, next := range []*lab.Node{s.n2, s.n1} {
				s.run(s.n1, "cssc switchover")
				s.awaitPage(harness.SettleLimit, next)
				s.WaitCheck(6, "n2 runs, but TCP")
			}

			s.Fault("the master loses power")
			s.n1.PowerCut(t)
			s.awaitPage(harness.SettleLimit, s.n2)
			s.run(s.n2, "cssc pause --for 1m && cssc resume") // the witness must fetch the state through the closed port
			s.n1.Boot(t)
			s.n2.SetFirewall(t, lab.NoFirewall)
			s.WaitCheck(0, "")
		})
	}
}

// TestTrialViceThatCannotCatchUp closes the ports of both master and vice, so that neither can dial the other.
func TestTrialViceThatCannotCatchUp(t *testing.T) {
	s := newSite(t, "nginx")
	s.run(s.n1, portAddNginx, addSiteAddress)
	s.WaitCheck(0, "")
	before := harness.MainPIDs(t, s.n1, "nginx.service")
	s.n1.SetFirewall(t, lab.DropClusterTCP)
	s.n2.SetFirewall(t, lab.DropClusterTCP)
	s.Expect(s.n1, 4, "cssc switchover", `TCP connections to it fail`)
	s.run(s.n1, "cssc pause --for 1m && cssc resume")
	s.WaitCheck(6, "would not survive the loss of the master n1: n2 lacks the current cluster state")
	s.Expect(s.witness, 6, "cssc doctor", `no node could take over`, portAdvice)
	s.Expect(s.n1, 4, "cssc switchover", `does not catch up`)
	if after := harness.MainPIDs(t, s.n1, "nginx.service"); after != before {
		t.Errorf("a refused switchover has replaced nginx: %s, then %s", before, after)
	}

	s.n1.SetFirewall(t, lab.NoFirewall)
	s.n2.SetFirewall(t, lab.NoFirewall)
	s.WaitCheck(0, "")
	s.run(s.n1, "cssc switchover")
	s.awaitPage(harness.SettleLimit, s.n2)
}

// TestTrialJoinBehindAFirewall opens only the founder's port.
func TestTrialJoinBehindAFirewall(t *testing.T) {
	s := newBareSite(t, "nginx")
	token := fixture.FoundCluster(s.Cluster, s.n1, fixture.InitLine("site", s.Members()...)+" --witness n3")
	for _, node := range s.Without(s.n1) {
		node.SetFirewall(t, lab.StatefulFirewall)
		s.Expect(node, 6, "timeout 30 cssc join "+s.n1.Address+" --token "+token, `the members cannot reach this node`, portAdvice)
	}
	s.WaitCheck(6, "would not survive the loss of the master n1: n2 reaches no majority by TCP")
	for _, node := range s.Members() {
		s.Expect(node, 6, "cssc doctor", `quorum 3 of 3`, `n2 runs, but TCP`, `n3 runs, but TCP`, portAdvice)
	}
	s.run(s.n1, portAddNginx, addSiteAddress)
	s.awaitPage(harness.SettleLimit, s.n1)

	for _, node := range s.Without(s.n1) {
		node.SetFirewall(t, lab.NoFirewall)
	}
	s.WaitCheck(0, "")
	s.Fault("the founder loses power")
	s.n1.PowerCut(t)
	s.awaitPage(harness.SettleLimit, s.n2)
}
