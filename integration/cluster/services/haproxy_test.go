//go:build integration

package services_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const haproxyFile = "contrib/examples/haproxy/haproxy.cfg"

func newHAProxyCluster(t *testing.T) *fixture.HaproxyCluster {
	t.Helper()
	b := &fixture.HaproxyCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: fixture.EndpointsText}, 2*time.Second)}
	for _, node := range b.Members() {
		n := harness.NodeOf(t, node)
		n.InstallUnit("service.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=notify\nExecStart=/usr/bin/probe answer :9000\n"+
			"[Install]\nWantedBy=cssc-master-0.target\n")
	}
	b.Balancer = b.Node(t, lab.NodeConfig{Name: "lb", Extra: lab.WithHAProxy})
	b.Balancer.Copy(t, harness.SourcePath(t, haproxyFile), "/etc/haproxy/haproxy.cfg")
	b.Balancer.Copy(t, lab.BuildProgram(t, "./integration/cmd/probe"), "/usr/bin/probe")
	b.Boot(t, append(b.Members(), b.Balancer)...)
	b.WaitRoles(b.Members()...)
	b.Balancer.Background(t, "/usr/bin/probe", "ask", "/lab/served", "127.0.0.1:9000")
	masters := []string{"/usr/bin/probe", "ask", "/lab/masters"}
	for _, node := range b.Members() {
		masters = append(masters, fmt.Sprintf("%s=http://%s:7947/master", node.Name, node.Address))
	}
	b.Balancer.Background(t, masters...)

	return b
}

// getEndpoint requests an endpoint of a node from the balancer, and returns the status and the text.
func getEndpoint(h *fixture.HaproxyCluster, node *lab.Node, path string) (int, string) {
	h.T.Helper()
	status, text, _ := strings.Cut(h.Balancer.Run(h.T, "/usr/bin/probe", "get", "http://"+node.Address+":7947"+path), "\n")
	code, err := strconv.Atoi(status)
	if err != nil {
		h.T.Fatalf("ask %s for %s: status %q", node.Name, path, status)
	}

	return code, text
}

// TestHAProxyFollowsTheMaster checks that clients behind HAProxy reach the new master after a switchover, a
// power cut, an isolation in which the balancer still reaches the old master, and while the master's agent is
// stopped. Only a master serves, and no node claims to be master after another became it, even an agent that
// was stopped and then processes old requests.
func TestHAProxyFollowsTheMaster(t *testing.T) {
	t.Parallel()
	b := newHAProxyCluster(t)
	before := b.WaitStable()
	b.WaitServedBy(before.Master)
	waitEndpointsAgree(b, before)

	b.Fault("switchover")
	before.Master.Run(t, "cssc", "switchover", "--yes")
	after := b.WaitRoles(b.Members()...)
	if after.Master != before.Vice {
		t.Errorf("after the switchover %s is master, want %s", after.Master.Name, before.Vice.Name)
	}
	b.WaitServedBy(after.Master)

	b.Fault("power of the master")
	b.CutPower(t, after.Master)
	before, after = after, b.WaitTakeover(after, b.Without(after.Master))
	b.WaitServedBy(after.Master)
	before.Master.PowerOn(t)
	before.Master.WaitBoot(t)
	after = b.WaitStable()

	b.Fault("master isolated, not from the balancer")
	for _, node := range b.Without(after.Master) {
		b.Disconnect(t, after.Master, node)
	}
	before, after = after, b.WaitTakeover(after, b.Without(after.Master))
	b.WaitServedBy(after.Master)
	lab.Eventually(t, harness.SettleLimit, "the isolated node to know no master", func() error {
		if code, text := getEndpoint(b, before.Master, "/master"); code != 503 || !strings.Contains(text, "no master is known") {
			return fmt.Errorf("it says %d %q", code, text)
		}

		return nil
	})
	b.HealNetwork()
	after = b.WaitStable()

	b.Fault("master's agent stopped")
	after.Master.Signal(t, harness.AgentUnit, "STOP")
	before, after = after, b.WaitTakeover(after, b.Without(after.Master))
	b.WaitServedBy(after.Master)
	before.Master.Signal(t, harness.AgentUnit, "CONT")
	after = b.WaitRoles(b.Members()...)
	b.WaitServedBy(after.Master)
	waitEndpointsAgree(b, after)
	checkResponses(b)
}

// waitEndpointsAgree waits until every endpoint of every node of an idle cluster has the expected answer.
func waitEndpointsAgree(h *fixture.HaproxyCluster, s harness.Roles) {
	h.T.Helper()
	lab.Eventually(h.T, harness.SettleLimit, "the endpoints to agree", func() error { return checkEndpoints(h, s) })
}

func checkEndpoints(h *fixture.HaproxyCluster, s harness.Roles) error {
	h.T.Helper()
	yes := map[bool]int{true: 200, false: 503}
	for _, node := range h.Members() {
		for path, want := range map[string]int{"/master": yes[node == s.Master], "/vice": yes[node == s.Vice], "/ready": 200, "/live": 200} {
			if code, text := getEndpoint(h, node, path); code != want {
				return fmt.Errorf("%s of %s: %d %q, want %d", path, node.Name, code, text, want)
			}
		}
		_, page := getEndpoint(h, node, "/metrics")
		for _, want := range []string{
			fmt.Sprintf("cssc_term %d\n", s.Term), "cssc_quorate 1\n", "cssc_voters_heard 3\n",
			`cssc_gossip_messages_total{kind="alive"}`, fmt.Sprintf("cssc_node_info{cluster=\"lab\",node=%q} 1", node.Name),
		} {
			if !strings.Contains(page, want) {
				return fmt.Errorf("the metrics of %s lack %q", node.Name, want)
			}
		}
		if alone := !strings.Contains(page, "cssc_lease_remaining_seconds 0\n"); alone != (node == s.Master) {
			return fmt.Errorf("the metrics of %s show a lease: %v, want one of the master only", node.Name, alone)
		}
	}

	return nil
}

// checkResponses checks all recorded responses.
func checkResponses(h *fixture.HaproxyCluster) {
	h.T.Helper()
	records := h.Records()
	for _, file := range []string{"served", "masters"} {
		answers := h.ReadResponses(file)
		nodes := map[string]int{}
		for _, a := range answers {
			nodes[a.Node]++
		}
		h.T.Logf("%s: answers by node: %v", file, nodes)
		if len(nodes) < 2 {
			h.T.Errorf("%s: only %v answered", file, nodes)
		}
		for _, violation := range history.CheckAnswers(answers, records) {
			h.T.Errorf("%s: %s", file, violation)
		}
	}
}
