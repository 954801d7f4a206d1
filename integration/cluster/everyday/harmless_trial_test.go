//go:build integration && trials

package everyday_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialDeadBackendLeavesProxy stops the backend of the site that the check requests. A download from another site must complete.
// With a typo in its files, nginx would not start again.
func TestTrialDeadBackendLeavesProxy(t *testing.T) {
	for _, role := range []string{"master", "all"} {
		t.Run(role, func(t *testing.T) { playDeadBackend(t, role, false) })
		t.Run(role+"-typo", func(t *testing.T) { playDeadBackend(t, role, true) })
	}
}

func playDeadBackend(t *testing.T, role string, hasTypo bool) {
	t.Helper()
	const startBackend = "systemd-run --collect --unit=backend -p Type=notify probe web :8080 /run/none"
	s := newSite(t, "nginx")
	s.run(s.witness, startBackend)
	for _, node := range []*lab.Node{s.n1, s.n2} {
		node.WriteFile(t, "/etc/nginx/conf.d/sites.conf",
			"server { listen 80; listen [::]:80; server_name localhost; location / { proxy_pass http://"+s.witness.Address+":8080; } }\n"+
				"server { listen 80; server_name downloads; root /var/www/html; limit_rate 10k; }\n")
	}
	s.runOnBoth("truncate -s 350K /var/www/html/large", "systemctl restart nginx")
	s.serveNginx(role)
	if hasTypo {
		s.runOnBoth(addNginxTypo, "! systemctl reload nginx")
	}
	processes := func() string { return harness.MainPIDs(t, s.n1, "nginx") + ", " + harness.MainPIDs(t, s.n2, "nginx") }
	before := processes()

	download := s.witness.Background(t, "curl", "-fsS", "-m", "50", "-o", "/tmp/large", "-H", "Host: downloads", siteURL+"large")
	s.run(s.witness, "systemctl stop backend")
	if outages := s.observeClient(30*time.Second, s.askNginx); len(outages) > 0 {
		t.Errorf("the other site has the outages %v, want none", outages)
	}
	s.Require(s.n1, "! cssc status --check", 0, "502")
	s.run(s.witness, startBackend)
	if output, code := download.Wait(t); code != 0 {
		t.Errorf("the download has failed: %s", output)
	}
	if after := processes(); after != before {
		t.Fatalf("nginx has the processes %s, want %s still", after, before)
	}
	s.WaitCheck(0, "")
}

// TestTrialBusyRedisKeepsItsKeys blocks Redis on the master with a script. The address must move, and no key may be lost.
func TestTrialBusyRedisKeepsItsKeys(t *testing.T) {
	const script = "local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end " +
		"local stop = now() + 5 while now() < stop do end"
	s := newSite(t, "redis-server")
	s.runOnBoth(`printf 'bind 0.0.0.0\nprotected-mode no\n' >>/etc/redis/redis.conf`, "systemctl restart redis-server")
	s.run(s.n1, "cssc service add redis-server --role all", addSiteAddress)
	s.applyTables("[[check]]\nname = \"redis\"\nunit = \"redis-server.service\"\ncommand = [\"redis-cli\", \"ping\"]\n")
	s.WaitCheck(0, "")
	s.runOnBoth(`redis-cli set node "$(uname -n)"`)
	askRedis := func() string {
		output, _, _ := s.witness.Exec("timeout", "0.5", "redis-cli", "-h", harness.ClientAddress, "get", "node")

		return strings.TrimSpace(output)
	}
	s.awaitAnswerOf(s.n1, askRedis)

	busy := s.n1.Background(t, "redis-cli", "eval", script, "0")
	s.awaitAnswerOf(s.n2, askRedis)
	busy.Wait(t)
	s.WaitCheck(0, "")
	s.Require(s.n1, "redis-cli get node", 0, "n1")
}

// TestTrialSlowStartHappensOnce switches over with a server that listens 25 s after systemd has started it.
func TestTrialSlowStartHappensOnce(t *testing.T) {
	s := newSite(t, "nginx")
	s.serveNginx("master")
	for _, node := range []*lab.Node{s.n1, s.n2} {
		node.WriteFile(t, "/etc/systemd/system/nginx.service.d/slow.conf", "[Service]\nType=simple\nExecStart=\n"+
			"ExecStart=/bin/sh -c 'echo %H >>/lab/starts; sleep 25; exec nginx -g \"daemon off;\"'\n")
	}
	s.runOnBoth("systemctl daemon-reload")

	before := s.CountMasterships()
	s.run(s.n1, "cssc switchover")
	if node := s.askNginx(); node != s.n2.Name {
		t.Errorf("the page is %q when the switchover reports success, want that of n2", node)
	}
	s.awaitPage(25*time.Second+siteMoveLimit, s.n2)
	s.WaitCheck(0, "")
	s.requireMasterships(before, 1)
	if starts := s.ReadShared("/lab/starts"); starts != "n2\n" {
		t.Errorf("nginx has started on %q, want once on n2", starts)
	}
}
