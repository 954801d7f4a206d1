//go:build integration

package integration_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	endpointsText = "[endpoints]\nlisten = \"0.0.0.0:7947\"\nexposed = true\n"
	haproxyFile   = "contrib/examples/haproxy/haproxy.cfg"
)

// haproxyCluster is a cluster with a service on the master and HAProxy on a separate machine. That machine
// also runs a client of the service, and a client of every node's /master.
type haproxyCluster struct {
	*testCluster

	balancer *lab.Node
}

func newHAProxyCluster(t *testing.T) *haproxyCluster {
	t.Helper()
	b := &haproxyCluster{testCluster: newStoppedCluster(t, lab.ClusterConfig{Size: 3, More: endpointsText}, 2*time.Second)}
	for _, node := range b.Members() {
		n := &testNode{node, t}
		n.unit("service.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=notify\nExecStart=/usr/bin/probe answer :9000\n"+
			"[Install]\nWantedBy=cssc-master-0.target\n")
	}
	b.balancer = b.Node(t, lab.NodeConfig{Name: "lb", Extra: lab.WithHAProxy})
	top, err := lab.Repository()
	if err != nil {
		t.Fatal(err)
	}
	b.balancer.Copy(t, filepath.Join(top, haproxyFile), "/etc/haproxy/haproxy.cfg")
	b.balancer.Copy(t, lab.BuildProgram(t, "./integration/cmd/probe"), "/usr/bin/probe")
	b.Boot(t, append(b.Members(), b.balancer)...)
	b.waitRoles(b.Members()...)
	b.balancer.Background(t, "/usr/bin/probe", "ask", "/lab/served", "127.0.0.1:9000")
	masters := []string{"/usr/bin/probe", "ask", "/lab/masters"}
	for _, node := range b.Members() {
		masters = append(masters, fmt.Sprintf("%s=http://%s:7947/master", node.Name, node.Address))
	}
	b.balancer.Background(t, masters...)

	return b
}

// readResponses reads the responses that a client has recorded.
func (h *haproxyCluster) readResponses(file string) []history.Answer {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.Shared(), file))
	if err != nil && !os.IsNotExist(err) {
		h.t.Fatal(err)
	}
	whole := text[:strings.LastIndexByte(string(text), '\n')+1] // the last line may be incomplete
	answers, err := history.ReadAnswers(strings.NewReader(string(whole)))
	if err != nil {
		h.t.Fatal(err)
	}

	return answers
}

// waitServedBy waits until the node serves a request that the client sends after this call.
func (h *haproxyCluster) waitServedBy(node *lab.Node) {
	h.t.Helper()
	before := len(h.readResponses("served"))
	lab.Eventually(h.t, settleLimit, "the client to reach "+node.Name, func() error {
		served := h.readResponses("served")
		if len(served) < before+10 {
			return errors.New("too few answers yet")
		}
		for _, a := range served[len(served)-10:] {
			if a.Node != node.Name {
				return fmt.Errorf("the last is %v", a)
			}
		}

		return nil
	})
}

// getEndpoint requests an endpoint of a node from the balancer, and returns the status and the text.
func (h *haproxyCluster) getEndpoint(node *lab.Node, path string) (int, string) {
	h.t.Helper()
	status, text, _ := strings.Cut(h.balancer.Run(h.t, "/usr/bin/probe", "get", "http://"+node.Address+":7947"+path), "\n")
	code, err := strconv.Atoi(status)
	if err != nil {
		h.t.Fatalf("ask %s for %s: status %q", node.Name, path, status)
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
	before := b.waitStable()
	b.waitServedBy(before.master)
	b.waitEndpointsAgree(before)

	b.fault("switchover")
	before.master.Run(t, "cssc", "switchover", "--yes")
	after := b.waitRoles(b.Members()...)
	if after.master != before.vice {
		t.Errorf("after the switchover %s is master, want %s", after.master.Name, before.vice.Name)
	}
	b.waitServedBy(after.master)

	b.fault("power of the master")
	b.CutPower(t, after.master)
	before, after = after, b.waitTakeover(after, b.without(after.master))
	b.waitServedBy(after.master)
	before.master.PowerOn(t)
	before.master.WaitBoot(t)
	after = b.waitStable()

	b.fault("master isolated, not from the balancer")
	for _, node := range b.without(after.master) {
		b.Disconnect(t, after.master, node)
	}
	before, after = after, b.waitTakeover(after, b.without(after.master))
	b.waitServedBy(after.master)
	lab.Eventually(t, settleLimit, "the isolated node to know no master", func() error {
		if code, text := b.getEndpoint(before.master, "/master"); code != 503 || !strings.Contains(text, "no master is known") {
			return fmt.Errorf("it says %d %q", code, text)
		}

		return nil
	})
	b.heal()
	after = b.waitStable()

	b.fault("master's agent stopped")
	after.master.Signal(t, agentUnit, "STOP")
	before, after = after, b.waitTakeover(after, b.without(after.master))
	b.waitServedBy(after.master)
	before.master.Signal(t, agentUnit, "CONT")
	after = b.waitRoles(b.Members()...)
	b.waitServedBy(after.master)
	b.waitEndpointsAgree(after)
	b.checkResponses()
}

// waitEndpointsAgree waits until every endpoint of every node of an idle cluster has the expected answer.
func (h *haproxyCluster) waitEndpointsAgree(s clusterRoles) {
	h.t.Helper()
	lab.Eventually(h.t, settleLimit, "the endpoints to agree", func() error { return h.checkEndpoints(s) })
}

func (h *haproxyCluster) checkEndpoints(s clusterRoles) error {
	h.t.Helper()
	yes := map[bool]int{true: 200, false: 503}
	for _, node := range h.Members() {
		for path, want := range map[string]int{"/master": yes[node == s.master], "/vice": yes[node == s.vice], "/ready": 200, "/live": 200} {
			if code, text := h.getEndpoint(node, path); code != want {
				return fmt.Errorf("%s of %s: %d %q, want %d", path, node.Name, code, text, want)
			}
		}
		_, page := h.getEndpoint(node, "/metrics")
		for _, want := range []string{
			fmt.Sprintf("cssc_term %d\n", s.term), "cssc_quorate 1\n", "cssc_voters_heard 3\n",
			`cssc_gossip_messages_total{kind="alive"}`, fmt.Sprintf("cssc_node_info{cluster=\"lab\",node=%q} 1", node.Name),
		} {
			if !strings.Contains(page, want) {
				return fmt.Errorf("the metrics of %s lack %q", node.Name, want)
			}
		}
		if alone := !strings.Contains(page, "cssc_lease_remaining_seconds 0\n"); alone != (node == s.master) {
			return fmt.Errorf("the metrics of %s show a lease: %v, want one of the master only", node.Name, alone)
		}
	}

	return nil
}

// checkResponses checks all recorded responses.
func (h *haproxyCluster) checkResponses() {
	h.t.Helper()
	records := h.records()
	for _, file := range []string{"served", "masters"} {
		answers := h.readResponses(file)
		nodes := map[string]int{}
		for _, a := range answers {
			nodes[a.Node]++
		}
		h.t.Logf("%s: answers by node: %v", file, nodes)
		if len(nodes) < 2 {
			h.t.Errorf("%s: only %v answered", file, nodes)
		}
		for _, violation := range history.CheckAnswers(answers, records) {
			h.t.Errorf("%s: %s", file, violation)
		}
	}
}
