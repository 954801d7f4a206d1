//go:build integration && trials

package pages_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTrialQuadletPage
//
// Goal: the page's Quadlet runs on one node through a power cut, an isolation and a boot of the old master.
// Method: the section is typed, and [containerCluster.playFaults] follows.
func TestTrialQuadletPage(t *testing.T) {
	t.Parallel()
	c := newContainerCluster(t, lab.WithPodman, "http://192.0.2.100:8080/")
	for _, node := range c.Members() {
		// A node's root is an overlay, it cannot raise its limits, and it may lack the pids controller. nft is not installed.
		node.WriteFiles(t, map[string]string{
			"/etc/containers/storage.conf": "[storage]\ndriver = 'vfs'\nrunroot = '/run/containers'\ngraphroot = '/srv/containers'\n",
			"/etc/containers/containers.conf": "[containers]\npids_limit = 0\ndefault_ulimits = ['nofile=1024', 'nproc=1024']\n" +
				"[network]\nfirewall_driver = 'iptables'\n",
		})
	}
	c.playFaults(c.typeSection("A Quadlet"))
}

// TestTrialComposePage
//
// Goal: the same for the page's Compose stack, whose processes belong to Debian's Docker daemon.
// Method: the same. Then the container crashes, and at last the master is isolated while its daemon hangs.
func TestTrialComposePage(t *testing.T) {
	t.Parallel()
	c := newContainerCluster(t, lab.WithDocker, "http://192.0.2.101:8081/")
	first := c.typeSection("A Compose stack")
	c.playFaults(first)

	first.Run(t, "docker", "kill", "shop-web-1")
	c.awaitServer(first)
	c.awaitHealthy()

	first.Hang(t, "docker.service")
	c.Isolate(t, first)
	c.awaitServer(c.Without(first)...)
}

// containerCluster is a cluster whose container serves the name of its node.
type containerCluster struct {
	*harness.Cluster

	url string
}

// newContainerCluster boots three nodes. The test fails if two of them ever have the container's process at the same time.
func newContainerCluster(t *testing.T, extra lab.Extra, url string) *containerCluster {
	t.Helper()
	config := lab.ClusterConfig{Size: 3, Suite: lab.Trixie, Extra: extra, Containers: true, Mastership: "lease = '4s'\nflap_limit = 0\n"}
	c := &containerCluster{Cluster: &harness.Cluster{Cluster: lab.NewCluster(t, config), T: t}, url: url}
	c.Boot(t)
	c.awaitHealthy()
	var watcher sync.WaitGroup
	watcher.Go(func() { c.watchCopies(t.Context()) })
	t.Cleanup(watcher.Wait)

	return c
}

func (c *containerCluster) watchCopies(ctx context.Context) {
	for ticks := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-ticks {
		if hosts := c.hosts(); len(hosts) > 1 {
			c.T.Errorf("the container runs on %s at the same time, want one node", harness.Names(hosts))

			return
		}
	}
}

// hosts asks the kernel which nodes have the container's process. A second look drops the processes that have ended while the
// other nodes were read.
func (c *containerCluster) hosts() []*lab.Node {
	isOther := func(process int) bool {
		command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", process)) // it may have ended

		return !strings.HasPrefix(string(command), "/busybox\x00httpd\x00")
	}
	servers := map[*lab.Node][]int{}
	for _, node := range c.Members() {
		servers[node] = slices.DeleteFunc(node.Processes(), isOther)
	}

	return slices.DeleteFunc(c.Members(), func(node *lab.Node) bool { return len(slices.DeleteFunc(servers[node], isOther)) == 0 })
}

// awaitServer waits until the client gets the page from one of the nodes, and no other node has the container.
func (c *containerCluster) awaitServer(nodes ...*lab.Node) (server *lab.Node) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, "the container on one of "+harness.Names(nodes), func() error {
		body, isServed := c.Get(c.T.Context(), c.url)
		hosts := c.hosts()
		if !isServed || len(hosts) != 1 || hosts[0].Name != body || !slices.Contains(nodes, hosts[0]) {
			return fmt.Errorf("the page is %q, and the container runs on %q", body, harness.Names(hosts))
		}
		server = hosts[0]

		return nil
	})

	return server
}

// awaitHealthy waits until every node has a vote and a green status.
func (c *containerCluster) awaitHealthy() {
	c.T.Helper()
	for _, node := range c.Members() {
		harness.AwaitOutput(c.T, node, "voters=3 voters_heard=3", "cssc", "status")
		harness.AwaitSuccess(c.T, node, "cssc status --check")
	}
}

// typeSection types a section of the page, and returns the node that serves.
func (c *containerCluster) typeSection(section string) *lab.Node {
	c.T.Helper()
	manual.OpenSection(c.T, c.Lab, "docs/containers.md", section).TypeRest()
	c.awaitHealthy()

	return c.awaitServer(c.Members()...)
}

// bootWithoutContainer boots a standby, which must not even begin to start the container. The agent may stop one that Docker starts
// before it has executed its program, so the processes do not show every such start.
func (c *containerCluster) bootWithoutContainer(node *lab.Node) {
	c.T.Helper()
	node.Boot(c.T)
	c.awaitHealthy()
	c.Expect(node, 1, "journalctl --boot | grep -e 'Started docker-.*scope' -e 'Starting blog.service'")
}

// playFaults cuts the master's power and boots it, and then isolates it. After each fault that node must serve again, beside what is
// left of its container. BusyBox ignores SIGTERM for longer than the lease, so only a kill ends it before the takeover.
func (c *containerCluster) playFaults(first *lab.Node) {
	t := c.T
	for _, fault := range []struct {
		name          string
		begin, repair func()
	}{
		{"power cut", func() { first.PowerCut(t) }, func() { c.bootWithoutContainer(first) }},
		{"isolation", func() { c.Isolate(t, first) }, func() { c.Heal(t) }},
	} {
		fault.begin()
		begin := lab.Now()
		next := c.awaitServer(c.Without(first)...)
		t.Logf("%s serves %v after the %s of %s", next.Name, lab.Now()-begin, fault.name, first.Name)
		fault.repair()
		c.awaitHealthy()
		c.awaitServer(next)
		c.Expect(next, 0, "cssc switchover --yes --to "+first.Name)
		c.awaitServer(first)
		c.awaitHealthy()
	}
}
