//go:build integration && trials

package everyday_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	verdictAddNginx  = "cssc service add nginx --check http://localhost/"
	verdictOpenPorts = "nft delete table inet trial"
	// verdictAskDNS asks for localhost by UDP. Like a resolver, it takes an answer only from the address that it has asked.
	verdictAskDNS = `timeout 2 bash -c 'exec 3<>/dev/udp/` + harness.ClientAddress + `/53; ` +
		`printf "\1\1\1\0\0\1\0\0\0\0\0\0\11localhost\0\0\1\0\1" >&3; head -c1 <&3 >/dev/null'`
)

// verdictFilter returns the command that adds a rule to a node's firewall.
func verdictFilter(hook, rule string) string {
	return "nft 'add table inet trial; add chain inet trial " + hook + " { type filter hook " + hook + " priority 0; }; " +
		"add rule inet trial " + hook + " " + rule + "'"
}

// verdictAwaitPackets waits until the counter of a node's firewall matches an expression.
func verdictAwaitPackets(t *testing.T, node *lab.Node, count string) {
	t.Helper()
	harness.AwaitSuccess(t, node, "nft list table inet trial | grep -E 'packets ("+count+") '")
}

func TestTrialServiceOutsideItsUnitIsReported(t *testing.T) {
	s := newSite(t, "nginx", "unbound")
	s.run(s.n1, verdictAddNginx, "cssc service add unbound --role master,vice --check tcp://localhost:53", addSiteAddress)
	s.WaitCheck(0, "")

	s.run(s.n2, "systemd-run --unit certbot -p Type=forking /usr/sbin/nginx")
	s.WaitCheck(6, "outside its unit")
	for _, node := range s.Members() {
		s.Expect(node, 0, `cssc doctor | tr -s ' \n' ' '`, `nginx.service runs outside its unit: process \d+ \(nginx\)`)
		s.Expect(node, 1, "cssc status --json | grep 'unbound.*outside its unit'")
	}
	s.Expect(s.n1, 4, "cssc switchover", "outside its unit")

	s.run(s.n2, "systemctl stop certbot")
	s.WaitCheck(0, "")
	s.run(s.n1, "cssc switchover")
	s.Expect(s.witness, 0, "curl -sm1 "+siteURL, "^n2$")
}

func TestTrialClosedPortMovesTheRole(t *testing.T) {
	s := newSite(t, "nginx")
	s.run(s.n1, verdictAddNginx, addSiteAddress)
	before := s.WaitStable()

	s.run(s.n2, verdictFilter("output", "tcp dport 80 counter reject with tcp reset")) // a fault of the tester
	for _, count := range []string{"[1-9]", "[2-9]", "[3-9]", "[4-9]"} {
		verdictAwaitPackets(t, s.n2, count)
		s.Expect(s.n1, 0, "cssc status --check >/dev/null")
	}
	s.RequireSameMaster(before)

	s.run(s.n2, verdictOpenPorts, verdictFilter("input", "iifname client0 tcp dport 80 drop"))
	// The role may return between two reads of the status.
	s.Expect(s.witness, 1, "cssc switchover", "n2 has taken over, but .*(n1 cannot connect to |check client:)"+harness.ClientAddress+":80")
	s.awaitPage(30*time.Second, s.n1)
}

func TestTrialPortThatWasNeverOpenIsOnlyReported(t *testing.T) {
	s := newSite(t, "nginx", "unbound")
	before := s.WaitStable()
	s.run(s.n1, verdictFilter("input", "iifname client0 tcp dport { 53, 80 } drop"), addSiteAddress)
	s.run(s.n1, "cssc service add unbound --check tcp://localhost:53") // it listens only there
	s.WaitCheck(0, "")

	s.Expect(s.n2, 6, verdictAddNginx, "n2 cannot connect to "+harness.ClientAddress+":80", "firewall of n1")
	s.WaitCheck(6, "clients may not reach the master n1")
	s.run(s.n1, verdictOpenPorts)
	s.WaitCheck(0, "")
	s.RequireSameMaster(before)

	// The manual's advice for UDP.
	const file = " >/etc/unbound/unbound.conf.d/site.conf; systemctl restart unbound"
	s.run(s.n1, "echo 'server: interface: 0.0.0.0 access-control: 0.0.0.0/0 allow'"+file)
	s.Expect(s.witness, 124, verdictAskDNS)
	s.run(s.n1, "echo 'server: interface-automatic: yes access-control: 0.0.0.0/0 allow'"+file)
	s.Expect(s.witness, 0, verdictAskDNS)
}

func TestTrialWrongPortInACheckFailsTheCommand(t *testing.T) {
	s := newSite(t, "nginx")
	s.run(s.n1, verdictAddNginx, addSiteAddress)
	before, nginx := s.WaitStable(), harness.MainPIDs(t, s.n1, "nginx.service")

	const wrong = "cssc service add unbound --check tcp://localhost:35"
	s.Expect(s.n2, 6, wrong, `waiting for check unbound \(localhost:35\) on n1`, "fails on n1: connection refused", "start_period")
	s.run(s.n1, verdictFilter("input", "tcp dport 35 counter"))
	verdictAwaitPackets(t, s.n1, "[1-9][0-9]+") // ten more attempts
	s.Expect(s.n2, 6, wrong, "no changes", "fails on n1")
	s.Expect(s.n2, 0, "cssc service add unbound --check tcp://localhost:53", "^✓ unbound.service")
	s.RequireSameMaster(before)
	if now := harness.MainPIDs(t, s.n1, "nginx.service"); now != nginx {
		t.Errorf("nginx was restarted: %s, before %s", now, nginx)
	}
}

func TestTrialCommandsWaitForASlowService(t *testing.T) {
	s := newSite(t)
	for _, node := range s.Without(s.witness) {
		node.WriteFile(t, "/etc/systemd/system/slow.service", "[Service]\nExecStart=sh -c 'sleep 13; exec nginx -g \"daemon off;\"'\n")
	}
	s.runOnBoth("systemctl daemon-reload")
	s.run(s.n1, addSiteAddress)
	for _, step := range []struct{ command, master string }{
		{"cssc service add slow --check http://localhost/ --start-period 1m", "n1"},
		{"cssc switchover", "n2"},
		{"cssc lock n2", "n1"},
	} {
		s.WaitStable()
		s.Expect(s.witness, 0, step.command+" && curl -sm1 "+siteURL, "waiting for check slow .* on "+step.master, "^"+step.master+"$")
	}
}

// TestTrialFastRestartOfADatabaseMovesNothing restarts a server whose stop takes a millisecond, beside a service whose check needs it.
func TestTrialFastRestartOfADatabaseMovesNothing(t *testing.T) {
	s := newSite(t)
	for _, node := range s.Without(s.witness) {
		node.WriteFile(t, "/etc/systemd/system/db.service", "[Service]\nKillSignal=KILL\nSuccessExitStatus=KILL\n"+
			"ExecStart=sh -c 'sleep 5; exec nginx -g \"daemon off;\"'\n")
		node.WriteFile(t, "/etc/systemd/system/app.service", "[Service]\nExecStart=sleep infinity\n")
	}
	s.runOnBoth("systemctl daemon-reload")
	s.run(s.n1, addSiteAddress, "cssc service add db --level 1 --check http://localhost/ --data disposable --yes",
		"cssc service add app --level 2 --check http://localhost/index.html --yes")
	s.WaitCheck(0, "")
	before := s.WaitStable()
	s.run(s.n1, "systemctl restart db")
	s.WaitCheck(6, "")
	s.WaitCheck(0, "")
	s.RequireSameMaster(before)
}

// TestTrialRestartOfASlowProxyTellsOfTheMove needs a start between the 7 s that a restart gets beside a service of the master, and the 10 s
// of a check that has never passed.
func TestTrialRestartOfASlowProxyTellsOfTheMove(t *testing.T) {
	s := newSite(t)
	for _, node := range s.Without(s.witness) {
		node.WriteFile(t, "/etc/systemd/system/slow.service", "[Service]\nExecStart=sh -c 'sleep 9; exec nginx -g \"daemon off;\"'\n")
	}
	s.runOnBoth("systemctl daemon-reload")
	s.run(s.n1, addSiteAddress, "cssc service add slow --role all --check http://localhost/ --yes")
	s.WaitCheck(0, "")
	s.Expect(s.n1, 0, "cssc service restart slow", "the master role has left n1")
	s.awaitPage(siteMoveLimit, s.n2)
}

// TestTrialHiccupsOfABackendMoveTheRoleOnce lets the second hiccup come when the new master has served for more than 30 s.
func TestTrialHiccupsOfABackendMoveTheRoleOnce(t *testing.T) {
	s := newSite(t)
	s.run(s.n1, addSiteAddress, "cssc service add nginx --role master --check http://localhost/index.html --data disposable --yes")
	s.WaitCheck(0, "")
	const fail, repair = "mv /var/www/html/index.html /run", "mv /run/index.html /var/www/html"
	s.runOnBoth(fail)
	harness.AwaitSuccess(t, s.n2, "grep 'index.html.* 404 ' /var/log/nginx/access.log")
	s.runOnBoth(repair)
	harness.AwaitSuccess(t, s.n2, "test $(grep -c 'index.html.* 200 ' /var/log/nginx/access.log) -gt 5")
	before := s.WaitStable()
	s.run(s.n2, "tail -n0 -f /var/log/nginx/access.log | head -n35 >/dev/null")
	s.runOnBoth(fail)
	harness.AwaitSuccess(t, s.n2, "test $(tail -n5 /var/log/nginx/access.log | grep -c ' 404 ') = 5")
	s.RequireSameMaster(before)
}
