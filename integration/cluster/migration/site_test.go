//go:build integration

package migration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

const (
	confPath    = "/etc/keepalived/keepalived.conf"
	migrateLine = "cssc migrate keepalived /srv/cluster.toml"
	backLine    = "cssc migrate keepalived --back"
)

// site is n1 and n2 with keepalived and nginx, whose page is the name of the node, and perhaps a bare n3.
type site struct {
	*fixture.AddressCluster

	n1, n2 *lab.Node
}

// newSite boots the machines, with keepalived enabled and stopped.
func newSite(t *testing.T, size int) *site {
	t.Helper()

	return newSiteOf(t, size, lab.NodeConfig{Extra: lab.WithNginxKeepalived})
}

func newSiteOf(t *testing.T, size int, server lab.NodeConfig) *site {
	t.Helper()
	l := lab.New(t)
	manual.Boot(t, l, []lab.NodeConfig{server, server, {}}[:size])
	l.HostAddress(t)
	s := &site{&fixture.AddressCluster{Cluster: &harness.Cluster{Cluster: &lab.Cluster{Lab: l}, T: t}}, l.Nodes()[0], l.Nodes()[1]}
	for _, node := range s.servers() {
		node.WriteFile(t, "/var/www/html/index.html", node.Name)
		node.WriteFile(t, "/etc/default/keepalived", "DAEMON_ARGS=--vrrp\n") // load balancing would need kernel modules
	}

	return s
}

func (s *site) servers() []*lab.Node { return []*lab.Node{s.n1, s.n2} }

// formCluster founds a cluster of all machines. A third one is a witness.
func (s *site) formCluster() {
	s.T.Helper()
	line := fixture.InitLine("web", s.Nodes()...)
	if len(s.Nodes()) > 2 {
		line += " --witness n3"
	}
	token := fixture.FoundCluster(s.Cluster, s.n1, line)
	for _, node := range s.Nodes()[1:] {
		node.Run(s.T, "cssc", "join", s.n1.Address, "--token", token)
	}
	harness.AwaitOutput(s.T, s.n1, fmt.Sprintf("voters=%[1]d voters_heard=%[1]d", len(s.Nodes())), "cssc", "status")
}

// newServingSite lets keepalived serve from n2, which cssc would not elect, and writes /srv/cluster.toml with nginx in a role.
// extra are further lines of the instance.
func newServingSite(t *testing.T, size int, role, extra string) *site {
	t.Helper()
	s := newSite(t, size)
	for i, node := range []*lab.Node{s.n2, s.n1} {
		node.WriteFile(t, confPath, fmt.Sprintf("global_defs {\nscript_user root\nenable_script_security\n}\nvrrp_instance web {\n"+
			"interface host0\nvirtual_router_id 51\npriority %d\nvirtual_ipaddress {\n%s/24\n}\n%s\n}\n", 150-50*i, harness.SharedAddress, extra))
		harness.Shell(t, node, "systemctl restart keepalived")
	}
	s.formCluster()
	fixture.AwaitPage(t, s.Lab, s.n2)
	text := s.n1.Run(t, "cssc", "config", "show") +
		fmt.Sprintf("\n[[address]]\nip = \"%s/24\"\n[[service]]\nunit = \"nginx.service\"\nrole = %q\n", harness.SharedAddress, role)
	if size == 2 {
		text += "[mastership]\ntwo_node = \"available\"\n"
	}
	for _, node := range s.servers() {
		node.WriteFile(t, "/srv/cluster.toml", text)
	}
	s.WatchAddress(harness.SharedAddress)
	t.Cleanup(func() { s.CheckAnswers(harness.SharedAddress) })

	return s
}

// awaitKeepalived waits until keepalived is enabled and runs on both servers, or on neither.
func (s *site) awaitKeepalived(isBack bool) {
	s.T.Helper()
	want := map[bool]string{true: "enabled active", false: "disabled inactive"}[isBack]
	for _, node := range s.servers() {
		harness.AwaitOutput(s.T, node, "["+want+"]", "sh", "-c", "echo [$(systemctl is-enabled keepalived; systemctl is-active keepalived)]")
	}
}

// longestWait returns the longest time between two answers to a client while do runs.
func (s *site) longestWait(do func()) time.Duration {
	s.T.Helper()
	const address = harness.SharedAddress
	client := s.StartWebClient(s.T.Context(), s.T, "http://"+address+"/", 20*time.Millisecond)
	defer client.Stop()
	control := s.StartWebClient(s.T.Context(), s.T, "http://"+s.n1.Address+"/", 100*time.Millisecond) // shows a busy machine
	defer control.Stop()
	client.AwaitAnswer(s.T, harness.SettleLimit)
	do()
	client.AwaitAnswer(s.T, harness.SettleLimit)
	longest, at := longestGap(client)
	idle, idleAt := longestGap(control)
	s.T.Logf("the longest wait for %s began at %v; that for the own address of n1 was %v, at %v", address, at, idle, idleAt)

	return longest
}

// longestGap also returns the beginning of the gap, on the clock of the journals.
func longestGap(client *lab.WebClient) (longest, at time.Duration) {
	answers := client.Answers()
	for i := 1; i < len(answers); i++ {
		if gap := answers[i].Received - answers[i-1].Received; gap > longest {
			longest, at = gap, answers[i-1].Received
		}
	}

	return longest, at
}

func (s *site) hasAddresses(node *lab.Node) bool {
	return strings.Contains(node.Run(s.T, "cssc", "config", "show"), "[[address]]")
}
