//go:build integration && trials

package pages_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTrialReadmeOnEveryNodeGivesNoSecondMaster types the README's cluster on one node after the other, as a reader does who
// ignores the prompts. n3 is cut off meanwhile, as by a firewall. Commands may fail, but no two nodes may be master.
func TestTrialReadmeOnEveryNodeGivesNoSecondMaster(t *testing.T) {
	t.Parallel()
	l := bootBareNodes(t)
	check := func() {
		masters := slices.DeleteFunc(l.Nodes(), func(node *lab.Node) bool {
			_, code, err := node.Exec("test", "-e", "/run/cssc/role/master")
			if err != nil {
				t.Fatal(err)
			}

			return code != 0
		})
		if len(masters) > 1 {
			t.Fatalf("%s are masters, want at most one", harness.Names(masters))
		}
	}
	l.Isolate(t, l.Nodes()[2])
	for _, node := range l.Nodes() {
		manual.OpenSection(t, l, "README.md", manual.NginxSection).TypeRestOn(node, check)
	}
	l.Heal(t)

	// The line that the first node prints must still lead to one cluster.
	first := l.Nodes()[0]
	_, line, _ := strings.Cut(first.Run(t, "cssc", "token"), "cssc join ")
	line, _, _ = strings.Cut(line, "\n")
	for _, node := range l.Nodes()[1:] {
		harness.Shell(t, node, "cssc join --yes "+line)
		check()
	}
	harness.AwaitOutput(t, first, "voters=3 voters_heard=3", "cssc", "status")
	check()
}

// bootOldCluster boots two nodes with the extra and a machine for the witness, and watches who answers for the address.
func bootOldCluster(t *testing.T, extra lab.Extra) (l *lab.Lab, n1, n2 *lab.Node) {
	t.Helper()
	l = lab.New(t)
	manual.Boot(t, l, []lab.NodeConfig{{Extra: extra}, {Extra: extra}, {Name: "w"}})
	l.HostAddress(t)
	observer := &fixture.AddressCluster{Cluster: &harness.Cluster{Cluster: &lab.Cluster{Lab: l}, T: t}}
	observer.WatchAddress(harness.SharedAddress)
	t.Cleanup(func() {
		if changes := observer.CheckAnswers(harness.SharedAddress); changes < 4 {
			t.Errorf("the observer saw %d changes of the address, want at least 4", changes)
		}
	})

	return l, l.Nodes()[0], l.Nodes()[1]
}

// TestTrialComingFromKeepalived
//
// Goal: the page moves a running keepalived pair to cssc and back, and two nodes never answer for the address.
// Method: Debian's keepalived runs the page's configuration. Between move and return, n1 loses its power and comes back.
func TestTrialComingFromKeepalived(t *testing.T) {
	t.Parallel()
	const page = "docs/from-keepalived.md"
	l, n1, n2 := bootOldCluster(t, lab.WithNginxKeepalived)
	config := strings.ReplaceAll(manual.Block(t, page, "text"), "eth0", "host0")
	n1.WriteFile(t, "/etc/keepalived/keepalived.conf", config)
	n2.WriteFile(t, "/etc/keepalived/keepalived.conf", strings.ReplaceAll(config, "priority 150", "priority 100"))
	for _, node := range []*lab.Node{n1, n2} {
		node.WriteFile(t, "/var/www/html/index.html", node.Name)
		node.WriteFile(t, "/etc/default/keepalived", "DAEMON_ARGS=--vrrp\n") // load balancing would need kernel modules
		harness.Shell(t, node, "systemctl restart keepalived.service")
		fixture.AwaitPage(t, l, n1)
	}
	processes := func() string { return n1.ReadFile(t, "/run/nginx.pid") + n2.ReadFile(t, "/run/nginx.pid") }
	before := processes()

	reader := manual.Open(t, l, page)
	reader.TypeUntil("Go back")
	if after := processes(); after != before {
		t.Errorf("the processes of nginx are %q, want %q still", after, before)
	}
	fixture.AwaitPage(t, l, n1)
	harness.AwaitOutput(t, n2, "two masters only", "cssc", "status")
	n1.PowerCut(t)
	fixture.AwaitPage(t, l, n2)
	n1.Boot(t)
	fixture.AwaitPage(t, l, n1) // failback

	reader.TypeRest()
	fixture.AwaitPage(t, l, n1)
	n1.PowerCut(t)
	fixture.AwaitPage(t, l, n2)
}
