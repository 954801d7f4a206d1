//go:build integration && trials

package everyday_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialInterruptedServiceMovesNoRole restarts, stops and starts a Redis that needs 5 s to start. Without it a worker exits, and the
// checked site of nginx answers 503. The other site must stay on n1, and the worker must come back there.
func TestTrialInterruptedServiceMovesNoRole(t *testing.T) {
	s := newSite(t, "nginx")
	for _, node := range []*lab.Node{s.n1, s.n2} {
		node.WriteFile(t, "/etc/systemd/system/redis-server.service.d/slow.conf", "[Service]\nExecStartPre=+/bin/sleep 5\n")
		node.WriteFile(t, "/etc/systemd/system/worker.service",
			"[Unit]\nAfter=redis-server.service\n[Service]\nExecStart=/usr/bin/redis-cli subscribe jobs\n")
		node.WriteFile(t, "/etc/nginx/conf.d/shop.conf", "server { listen 81; if (!-e /run/redis) { return 503; } return 200; }\n")
	}
	s.runOnBoth("systemctl daemon-reload", "systemctl restart nginx")
	s.run(s.witness, "cssc service add redis-server --level 3", "cssc service add worker",
		"cssc service add nginx --check http://localhost:81/", addSiteAddress)
	s.awaitPage(siteMoveLimit, s.n1)
	before := s.CountMasterships()

	for _, verb := range []string{"restart", "stop", "start"} {
		worker := harness.MainPIDs(t, s.n1, "worker")
		command := s.witness.Background(t, "cssc", "service", verb, "redis-server")
		s.observeClient(25*time.Second, func() string { // longer than the start and the grace
			node := s.askNginx()
			if node != "" && node != s.n1.Name {
				t.Fatalf("after the %s, the client is served by %s", verb, node)
			}

			return node
		})
		if output, code := command.Wait(t); code != 0 {
			t.Fatalf("the %s has failed: %s", verb, output)
		}
		if verb == "stop" {
			continue
		}
		lab.Eventually(t, siteMoveLimit, "a new worker on n1", func() error {
			state := strings.TrimSpace(s.Show(s.n1, "worker.service", "ActiveState"))
			if state != "active" || harness.MainPIDs(t, s.n1, "worker") == worker {
				return fmt.Errorf("it is %s, and had the process %s", state, worker)
			}

			return nil
		})
		s.awaitPage(siteMoveLimit, s.n1)
	}
	s.requireMasterships(before, 0)
	s.WaitCheck(0, "")
}
