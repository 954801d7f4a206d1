//go:build integration && trials

package configuration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialLargeApply adds the most services and checks with one apply, moves them, and removes them.
func TestTrialLargeApply(t *testing.T) {
	const services, checks = 256, 64
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 20*time.Second)}
	var entries strings.Builder
	for i := range services {
		fmt.Fprintf(&entries, "[[service]]\nunit = 'job@%d'\n", i)
	}
	for i := range checks {
		fmt.Fprintf(&entries, "[[check]]\nname = 'c%d'\ncommand = ['true']\ninterval = '1m'\ntimeout = '30s'\n", i)
	}
	for _, node := range s.Members() {
		node.WriteFile(t, "/etc/systemd/system/job@.service", fixture.SleepingDaemon)
		node.WriteFile(t, "/srv/small.toml", s.Text())
		node.WriteFile(t, "/srv/large.toml", s.Text()+entries.String())
	}
	s.Boot(t)
	roles := s.WaitRoles()
	s.WaitVotes(roles.Master)
	run := func(command string, running *lab.Node, parts ...string) {
		t.Helper()
		begin := time.Now()
		const briefly = " >/srv/out 2>&1; status=$?; grep -Ev '^ *(warning: )?job@' /srv/out | tail -n 12 | cut -c -300; exit $status"
		s.Require(roles.Vice, command+briefly, 0, parts...)
		t.Logf("%s took %s", command, time.Since(begin).Round(time.Second))
		for _, node := range s.Members() {
			got, want := strings.Count(node.Run(t, "systemctl", "list-units", "--state=running", "job@*"), " running "), 0
			if node == running {
				want = services
			}
			if got != want {
				t.Errorf("after %s, %s runs %d services, want %d", command, node.Name, got, want)
			}
		}
	}
	run("cssc apply --yes /srv/large.toml", roles.Master, "check c63 passes on")
	s.Require(roles.Vice, "cssc status "+roles.Master.Name+" >/dev/null && cssc reload", 0)
	run("cssc switchover --yes", roles.Vice)
	run("cssc apply --yes /srv/small.toml", nil)
}
