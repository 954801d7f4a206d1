//go:build integration

package services_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestChangedRoleStartsAfterTheStop moves a service that takes 3 s to stop. It holds a directory that all nodes share.
func TestChangedRoleStartsAfterTheStop(t *testing.T) {
	t.Parallel()
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, harness.CalmLease)}
	for _, node := range s.Members() {
		node.WriteFile(t, "/etc/systemd/system/slow.service", "[Service]\nExecStartPre=sh -c 'mkdir /lab/slow || echo %H >>/lab/twice'\n"+
			"ExecStart=sleep infinity\nExecStop=sleep 3\nExecStopPost=-rmdir /lab/slow\n")
	}
	s.Boot(t)
	roles := s.WaitRoles()
	s.WaitVotes(roles.Master)
	nodes := map[string]*lab.Node{"master": roles.Master, "vice": roles.Vice, "spare": s.Spares(roles)[0]}

	for _, role := range []string{"master", "vice", "spare", "master"} {
		s.Require(roles.Master, "cssc service add slow --yes --role "+role, 0)
		s.RequireRunning("slow.service", nodes[role])
		s.Require(roles.Master, "! cat /lab/twice", 0)
	}
	s.RequireSameMaster(roles)
	s.AwaitOutput(roles.Master, "cssc status --check && echo fine", "fine")
}
