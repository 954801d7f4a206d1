//go:build integration

package services_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestFailedShutCallbackIsNamed fails a callback in the shutdown of this node, of another one, and of all nodes.
func TestFailedShutCallbackIsNamed(t *testing.T) {
	t.Parallel()
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, harness.CalmLease)}
	for _, node := range s.Members() {
		harness.NodeOf(t, node).InstallCallback("app", "shut:0=fail:99")
		if err := lab.Enable(node, "app.service"); err != nil {
			t.Fatal(err)
		}
	}
	s.Boot(t)
	roles := s.WaitRoles()
	s.WaitVotes(roles.Master)
	spare := s.Spares(roles)[0]
	failure := func(node *lab.Node) string { return "on " + node.Name + ", callback app failed at shut" }

	for _, node := range []*lab.Node{spare, roles.Master} {
		s.Require(node, "cssc shutdown --noboot --yes "+spare.Name, 6, "has left the cluster", failure(spare))
		s.Require(spare, "systemctl is-active app", 3)
		s.Require(spare, "cssc start", 0)
		s.AwaitOutput(roles.Master, "cssc status --check && echo fine", "fine")
	}
	s.Require(roles.Master, "cssc shutdown --all --noboot --yes", 6,
		"all nodes are shut down", failure(spare), failure(roles.Vice), failure(roles.Master))
}
