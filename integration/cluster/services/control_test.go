//go:build integration

package services_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestServiceIsRestartedStoppedAndStarted gives each command on another node than the master. The stop outlasts a power cut of the
// master and its boot, and the log tells all of it afterwards.
func TestServiceIsRestartedStoppedAndStarted(t *testing.T) {
	t.Parallel()
	const web = "web.service"
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}}, 4*time.Second)}
	for _, node := range s.Members()[:2] {
		node.WriteFile(t, "/etc/systemd/system/"+web, "[Service]\nType=notify\nExecStart=/usr/bin/probe web :8080 "+fixture.WebBrokenFile+
			"\n[Install]\nWantedBy=multi-user.target\n")
		if err := lab.Enable(node, web); err != nil {
			t.Fatal(err)
		}
	}
	s.Boot(t)
	roles, witness := s.WaitRoles(), s.Member(t, "n3")
	first, second := roles.Master, roles.Vice
	s.WaitVotes(first)
	s.Require(witness, "cssc service add web --check http://127.0.0.1:8080/", 0)

	for range 6 { // more than systemd's limit of starts
		before := s.Show(first, web, "InvocationID")
		s.Require(witness, "cssc service restart web", 0, "is restarted on "+first.Name)
		if s.Show(first, web, "InvocationID") == before {
			t.Error("the restart has kept the process")
		}
		s.RequireRunning(web, first)
	}
	harness.Shell(t, first, "systemctl stop web")
	s.AwaitOutput(second, "cssc status", "cssc service start web")
	s.AwaitOutput(first, "cssc status", "start it again with: cssc service start web")
	s.Require(second, "cssc service start web --reason 'stopped by mistake'", 0)
	s.AwaitOutput(witness, "cssc log", "start of web.service on "+first.Name+": stopped by mistake")
	s.RequireRunning(web, first)

	s.Require(second, "cssc service stop web --reason 'new certificates'", 0)
	s.Require(first, "systemctl start web", 0)
	s.RequireRunning(web)
	s.Require(second, "cssc service restart web", 4, "cssc service start web")
	s.RequireSameMaster(roles)

	s.Fault("the power of %s fails", first.Name)
	first.PowerCut(t)
	s.WaitTakeover(roles, s.Without(first))
	s.Boot(t, first)
	s.WaitRoles()
	s.RequireRunning(web)
	s.Require(first, "cssc service start web", 0)
	s.RequireRunning(web, second)

	s.Require(witness, "cssc log", 0, "new certificates", first.Name+" is down or unreachable", "after the loss of "+first.Name,
		second.Name+" serves, after a gap of", "service start web.service")
	s.Require(second, "cssc plot --text $(cssc history | awk '$2 == \"promote\" {print $1}' | sort -n | tail -n 1)", 0,
		first.Name+" was lost; the gap in the service was")
}
