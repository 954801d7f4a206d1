//go:build integration

package operations_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const pausedWebTables = "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n" +
	"[[check]]\nname = \"web\"\nunit = \"web.service\"\nhttp = \"http://127.0.0.1:8080/\"\ninterval = \"500ms\"\ntimeout = \"5s\"\nfall = 2\n"

// pausedCluster runs a web server with a check behind the master's address.
type pausedCluster struct {
	*fixture.AddressCluster

	roles     harness.Roles
	recorders []string
}

// newPausedCluster boots a cluster and pauses it by a command on the vice.
func newPausedCluster(t *testing.T, size int, length string) *pausedCluster {
	t.Helper()
	config := lab.ClusterConfig{Size: size, More: pausedWebTables}
	p := &pausedCluster{AddressCluster: &fixture.AddressCluster{Cluster: harness.NewStoppedCluster(t, config, 2*time.Second)}}
	for _, node := range p.Members() {
		harness.NodeOf(t, node).InstallUnit("web.service",
			"[Service]\nType=notify\nExecStart=/usr/bin/probe web :8080 /etc/web-broken\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	p.Boot(t)
	p.HostAddress(t)
	p.WaitVotes(p.WaitStable().Master)
	p.WaitRoles().Vice.Run(t, "cssc", "pause", "--for", length, "--reason", "new switch")
	p.roles, p.recorders = p.WaitRoles(), p.RecorderProcesses()

	return p
}

func (p *pausedCluster) isServed() bool {
	_, ok := p.Get(p.T.Context(), "http://"+harness.SharedAddress+":8080/")

	return ok
}

func (p *pausedCluster) waitServed(when string) {
	p.T.Helper()
	lab.Eventually(p.T, harness.SettleLimit, "a page "+when, func() error {
		if !p.isServed() {
			return fmt.Errorf("no answer from %s", harness.SharedAddress)
		}

		return nil
	})
}

func (p *pausedCluster) requireRefused(node *lab.Node, text string, argv ...string) {
	p.T.Helper()
	if output, code, err := node.Exec(argv...); code == 0 || !strings.Contains(output, text) {
		p.T.Errorf("%v on %s: status %d, %v; want a refusal with %q:\n%s", argv, node.Name, code, err, text, output)
	}
}

func (p *pausedCluster) cutAllLinks() {
	p.Fault("all links fail")
	for _, node := range p.Members()[1:] {
		p.Isolate(p.T, node)
	}
}

func (p *pausedCluster) onAll(argv ...string) {
	p.T.Helper()
	for _, node := range p.Members() {
		node.Run(p.T, argv...)
	}
}

// TestPauseKeepsServices
//
// Goal: in a pause, roles, services and the master's address stay without links and agents, and cssc leaves a service alone that an
// operator works on or that fails. The resume reports the failure, and the recovery follows.
// Method: the recorders of master and vice must be the same processes throughout, and a client asks for a page.
func TestPauseKeepsServices(t *testing.T) {
	t.Parallel()
	p := newPausedCluster(t, 3, "1h")
	master := p.roles.Master
	harness.AwaitOutput(t, p.Spares(p.roles)[0], `reason="new switch"`, "cssc", "status")
	p.requireRefused(master, "cssc resume", "cssc", "switchover")

	p.cutAllLinks()
	p.onAll("systemctl", "stop", "cssc-agent.service")
	master.Run(t, "sh", "-ec", "for verb in restart stop start; do systemctl $verb web.service; done")
	p.SleepLeases(1.25)
	p.waitServed("without links and agents")
	p.onAll("systemctl", "start", "cssc-agent.service")
	harness.KillUnit(master, "web.service")
	harness.AwaitOutput(t, master, "state=failed", "sh", "-c", "cssc status | grep ^service.web")
	p.requireRefused(master, "no majority", "cssc", "resume")

	p.HealNetwork()
	p.RequireUnchanged(p.roles, p.recorders)
	if p.isServed() {
		t.Error("the web server was restarted in the pause")
	}
	if output := master.Run(t, "cssc", "resume"); !strings.Contains(output, "web.service has failed on "+master.Name) {
		t.Errorf("cssc resume does not name the failed unit:\n%s", output)
	}
	p.waitServed("after the resume")
}
