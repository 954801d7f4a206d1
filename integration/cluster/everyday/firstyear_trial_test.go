//go:build integration && trials

package everyday_test

import (
	"regexp"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialFirstYear types what the help and the hints teach, on hosts with a domain in their names.
func TestTrialFirstYear(t *testing.T) {
	t.Parallel()
	s := newBareSite(t, "nginx")
	for _, node := range s.Members() {
		s.run(node, "hostnamectl set-hostname "+node.Name+".example.test || hostname "+node.Name+".example.test")
	}
	token := fixture.FoundCluster(s.Cluster, s.n1, fixture.InitLine("site", s.Members()...)+" --witness n3")
	for _, node := range s.Without(s.n1) {
		s.run(node, "cssc join "+s.n1.Address+" --token "+token)
	}
	roles := s.WaitStable()
	first, second := roles.Master, roles.Vice
	s.run(s.witness, "cssc service add nginx --check http://localhost/", addSiteAddress, "cssc service restart nginx")
	s.awaitPage(harness.SettleLimit, first)

	t.Log("maintenance")
	s.run(s.witness, "cssc lock "+second.Name+" --reason 'new memory'", "cssc unlock "+second.Name)
	s.WaitStable()
	s.run(s.witness, "cssc lock "+first.Name)
	s.awaitPage(harness.SettleLimit, second)
	s.run(s.witness, "cssc unlock "+first.Name)
	s.WaitStable()

	t.Log("the master dies, and an empty machine takes its name")
	s.Fault("the power of %s fails", second.Name)
	second.PowerCut(t)
	s.awaitPage(harness.SettleLimit, first)
	s.AwaitOutput(s.witness, "cssc log", "after the loss of "+second.Name)
	s.run(s.witness, "cssc node remove "+second.Name)
	s.AwaitOutput(s.witness, "cssc log 2>&1", "what only "+second.Name+" has seen until")
	added := s.Require(first, "cssc node add "+second.Name+"="+second.Address, 0)
	fixture.Unconfigure(t, second)
	harness.RunOnHost(t, "rm", "-r", second.Root()+"/var/lib/cssc")
	s.Boot(t, second)
	s.run(second, regexp.MustCompile(`cssc join \S+ --token \S+`).FindString(added))
	s.WaitStable()
	s.run(s.witness, "cssc switchover")
	s.awaitPage(harness.SettleLimit, second)
	s.Require(second, "cssc log", 0, "new memory", "node remove "+second.Name, "switchover from "+first.Name)
}
