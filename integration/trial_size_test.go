//go:build integration && trials

package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialLargeApply adds the most services and checks with one apply, moves them, and removes them.
func TestTrialLargeApply(t *testing.T) {
	const services, checks = 256, 64
	s := serviceCluster{newStoppedCluster(t, lab.ClusterConfig{Size: 3}, 20*time.Second)}
	var entries strings.Builder
	for i := range services {
		fmt.Fprintf(&entries, "[[service]]\nunit = 'job@%d'\n", i)
	}
	for i := range checks {
		fmt.Fprintf(&entries, "[[check]]\nname = 'c%d'\ncommand = ['true']\ninterval = '1m'\ntimeout = '30s'\n", i)
	}
	for _, node := range s.Members() {
		node.WriteFile(t, "/etc/systemd/system/job@.service", sleepingDaemon)
		node.WriteFile(t, "/srv/small.toml", s.Text())
		node.WriteFile(t, "/srv/large.toml", s.Text()+entries.String())
	}
	s.Boot(t)
	roles := s.waitRoles()
	s.waitVotes(roles.master)
	run := func(command string, running *lab.Node, parts ...string) {
		t.Helper()
		begin := time.Now()
		s.require(roles.vice, command+" >/srv/out 2>&1; status=$?; grep -v 'job@\\|^ *check\\.' /srv/out | tail -n 12 | cut -c -300; exit $status", 0, parts...)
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
	run("cssc apply --yes /srv/large.toml", roles.master, "check c63 passes on")
	s.require(roles.vice, "cssc status "+roles.master.Name+" >/dev/null && cssc reload", 0)
	run("cssc switchover --yes", roles.vice)
	run("cssc apply --yes /srv/small.toml", nil)
}
