//go:build integration && trials

package everyday_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// serveUnbound adds unbound as a service of the master. Its only record has the name of the node.
func (s *site) serveUnbound() {
	s.T.Helper()
	for _, node := range []*lab.Node{s.n1, s.n2} {
		node.WriteFile(s.T, "/etc/unbound/unbound.conf.d/site.conf", "server:\n interface: 0.0.0.0\n interface-automatic: yes\n"+
			" access-control: 198.51.100.0/24 allow\n local-zone: \".\" static\n local-data: \"node.site. TXT "+node.Name+"\"\n")
	}
	s.runOnBoth("systemctl restart unbound")
	s.run(s.n1, "cssc service add unbound")
}

// askUnbound returns the node that answers a DNS query to the master's address, or "".
func (s *site) askUnbound() string {
	const timeout = 250 * time.Millisecond
	ctx, cancel := context.WithTimeout(s.T.Context(), timeout)
	defer cancel()
	resolver := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return s.DialTCP(harness.ClientAddress+":53", timeout)
	}}
	texts, _ := resolver.LookupTXT(ctx, "node.site.")

	return strings.Join(texts, "")
}

// TestTrialTypoInNginxLeavesDNS breaks nginx on both nodes. DNS and the address must stay, also after the loss of the master, and
// nginx must return after the repair without a command.
func TestTrialTypoInNginxLeavesDNS(t *testing.T) {
	s := newSite(t, "nginx", "unbound")
	s.serveUnbound()
	s.serveNginx("master")
	s.awaitAnswerOf(s.n1, s.askUnbound)

	before := s.CountMasterships()
	s.runOnBoth(addNginxTypo)
	s.Require(s.n1, "systemctl restart nginx", 1)
	// The master cannot know that the vice has the typo too, so each node may try once. A minute later it must not begin again.
	outages := s.observeClient(75*time.Second, s.askUnbound)
	if len(outages) > 1 || len(outages) == 1 && outages[0].Length() > siteMoveLimit {
		t.Errorf("DNS has the outages %v, want at most a short one", outages)
	}
	if moves := s.CountMasterships() - before; moves > 2 {
		t.Errorf("the role has moved %d times, want at most 2", moves)
	}
	for _, node := range s.Members() {
		s.Require(node, "! cssc status --check", 0, "nginx")
	}

	master := s.Member(t, s.askUnbound())
	other := s.Without(master, s.witness)[0]
	s.Fault("power cut of %s", master.Name)
	master.PowerCut(t)
	s.awaitAnswerOf(other, s.askUnbound)

	unbound := harness.MainPIDs(t, other, "unbound")
	s.run(other, removeNginxTypo)
	s.awaitPage(siteRetryLimit, other)
	if now := harness.MainPIDs(t, other, "unbound"); now != unbound {
		t.Errorf("unbound is process %s after the repair of nginx, want %s still", now, unbound)
	}
}

// TestTrialProxyFailsAtBoot boots all nodes while the first master cannot resolve the backend of its nginx.
func TestTrialProxyFailsAtBoot(t *testing.T) {
	s := newSite(t, "nginx")
	addBackend := "echo " + s.witness.Address + " backend >>/etc/hosts"
	s.run(s.n1, "cssc service add nginx --role all", addSiteAddress)
	s.runOnBoth("echo 'upstream shop { server backend; }' >/etc/nginx/conf.d/shop.conf",
		"echo 'hosts: files' >/etc/nsswitch.conf")
	s.run(s.n2, addBackend)
	s.Fault("power cut of all nodes")
	s.CutPower(t, s.Members()...)

	s.Boot(t, s.n1, s.witness)
	s.WaitView(s.witness, "the election of n1", func(view lab.View) bool { return view.Master == s.n1.Name })
	s.Boot(t, s.n2)
	s.awaitPage(siteRetryLimit, s.n2)
	for _, node := range s.Members() {
		harness.AwaitSuccess(t, node, "! cssc status --check >/tmp/status && grep nginx /tmp/status")
	}

	s.run(s.n1, addBackend)
	s.WaitCheck(0, "")
	s.Fault("power cut of n2")
	s.n2.PowerCut(t)
	s.awaitPage(siteMoveLimit, s.n1)
}
