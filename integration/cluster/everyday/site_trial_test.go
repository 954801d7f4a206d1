//go:build integration && trials

// Package everyday_test plays everyday faults and operations on Debian's own services, which it sets up as a user does.
package everyday_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// siteURL is the page of nginx on the master's address. It has the name of the node.
	siteURL = "http://" + harness.ClientAddress + ":80/"
	// addSiteAddress is the command that adds that address.
	addSiteAddress = "cssc address add " + harness.ClientAddress + "/24"
	// siteMoveLimit bounds a recovery that waits for nothing, on a busy machine.
	siteMoveLimit = 10 * time.Second
)

// site is two nodes and a witness with Debian 12, a client network and the default settings.
type site struct {
	fixture.ServiceCluster

	n1, n2, witness *lab.Node
}

// newBareSite boots the nodes without a cluster. The named services of [lab.WithServices] run on n1 and n2, as after "apt install".
func newBareSite(t *testing.T, services ...string) *site {
	t.Helper()
	cluster := lab.NewCluster(t, lab.ClusterConfig{
		Size: 3, Witnesses: []string{"n3"}, Suite: lab.Bookworm, Extra: lab.WithServices, ClientNetwork: true,
	})
	s := &site{n1: cluster.Member(t, "n1"), n2: cluster.Member(t, "n2"), witness: cluster.Member(t, "n3")}
	s.Cluster = harness.WithRecorders(t, cluster, 2*time.Second)
	for _, node := range s.Members() {
		fixture.Unconfigure(t, node)
		node.WriteFile(t, "/var/www/html/index.html", node.Name+"\n")
		node.WriteFile(t, "/etc/unbound/unbound.conf.d/root-auto-trust-anchor-file.conf", "") // the lab has no root servers
		for _, service := range []string{"nginx", "unbound", "redis-server", "postfix"} {
			if node == s.witness || !slices.Contains(services, service) {
				disable(t, node, service)
			}
		}
	}
	s.Boot(t)

	return s
}

// disable keeps a service from starting at the first boot.
func disable(t *testing.T, node *lab.Node, service string) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(node.Root(), "etc/systemd/system/multi-user.target.wants", service+".service")); err != nil {
		t.Fatal(err)
	}
}

// newSite is newBareSite followed by "cssc init" and "cssc join". n1 is master, and n2 is vice.
func newSite(t *testing.T, services ...string) *site {
	t.Helper()
	s := newBareSite(t, services...)
	token := fixture.FoundCluster(s.Cluster, s.n1, fixture.InitLine("site", s.Members()...)+" --witness n3")
	for _, node := range s.Without(s.n1) {
		s.run(node, "cssc join "+s.n1.Address+" --token "+token)
	}
	if s.WaitStable().Master != s.n1 {
		s.run(s.n1, "cssc switchover")
		s.WaitStable()
	}

	return s
}

// run types shell commands on a node, and ends the test unless each succeeds.
func (s *site) run(node *lab.Node, lines ...string) {
	s.T.Helper()
	for _, line := range lines {
		output, code, err := node.Exec("sh", "-ec", line)
		s.Printf("%s# %s\n%s", node.Name, line, output)
		if err != nil || code != 0 {
			s.T.Fatalf("%s on %s: status %d, %v", line, node.Name, code, err)
		}
	}
}

// runOnBoth is run on n1 and then on n2.
func (s *site) runOnBoth(lines ...string) {
	s.T.Helper()
	s.run(s.n1, lines...)
	s.run(s.n2, lines...)
}

// awaitPage waits until a client gets siteURL from one of the nodes.
func (s *site) awaitPage(limit time.Duration, nodes ...*lab.Node) {
	s.T.Helper()
	lab.Eventually(s.T, limit, "the page of "+harness.Names(nodes), func() error {
		body, ok := s.Get(s.T.Context(), siteURL)
		if !ok || !slices.ContainsFunc(nodes, func(node *lab.Node) bool { return node.Name == body }) {
			return fmt.Errorf("the page is %q", body)
		}

		return nil
	})
}
