//go:build integration && trials

package migration_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialAgentsSupplyTheFiles
//
// Goal: without copies, the move keeps an address that only an include of the other node has, and refuses while that file is unknown.
// Method: keepalived prefers n2, and the cluster n1, where the commands run. n2 loses its file, and is off.
func TestTrialAgentsSupplyTheFiles(t *testing.T) {
	t.Parallel()
	const (
		importLine, moveLine = "cssc import keepalived", "cssc migrate keepalived"
		password             = "hunter2"
	)
	s := newServingSite(t, 2, "all", "authentication {\nauth_type PASS\nauth_pass "+password+"\n}")
	s.n2.WriteFile(t, "/etc/keepalived/more.conf", instance("more", 102, "priority 100"))
	harness.Shell(t, s.n2, "echo 'include more*.conf' >>"+confPath+"; chmod 600 /etc/keepalived/*.conf; systemctl reload keepalived")
	harness.AwaitOutput(t, s.n2, "192.0.2.102", "ip", "address")
	s.Expect(s.n1, 0, importLine, "192.0.2.102/24", "n2:/etc/keepalived/more.conf:1: instance more is not in all files")
	s.Expect(s.n1, 1, "setpriv --reuid 65534 "+importLine, "with sudo")
	harness.Shell(t, s.n1, "chmod 644 "+harness.ConfigPath)
	s.Expect(s.n1, 0, "setpriv --reuid 65534 "+importLine, "the file of n2 is not compared: only an administrator")

	harness.Shell(t, s.n2, "mv "+confPath+" /srv/")
	s.Expect(s.n1, 4, moveLine, "the keepalived.conf of n2 is unknown: keepalived runs there, but not with")
	harness.Shell(t, s.n2, "cp /srv/keepalived.conf "+confPath+"; echo 'include /root/*.conf' >>"+confPath)
	s.Expect(s.n1, 4, moveLine, "the keepalived.conf of n2 is unknown: .*permission denied")
	harness.Shell(t, s.n2, "cp /srv/keepalived.conf "+confPath)
	harness.AwaitOutput(t, s.n1, "192.0.2.102", "sh", "-c", importLine)

	output := s.n1.Run(t, "sh", "-c", importLine+" --json; "+moveLine+" --yes 2>&1")
	s.awaitKeepalived(false)
	harness.AwaitOutput(t, s.n2, "192.0.2.102", "ip", "address")
	fixture.AwaitPage(t, s.Lab, s.n2)
	if output += s.n1.Journal(t) + s.n2.Journal(t); strings.Contains(output, password) {
		t.Errorf("the password is in the output or in a journal:\n%s", output)
	}
	s.Expect(s.n1, 0, "cssc config show", `(?s)name = "n2".*name = "n1"`)
	s.n2.PowerCut(t)
	fixture.AwaitPage(t, s.Lab, s.n1)
	s.Expect(s.n1, 0, importLine, "the file of n2 is not compared: the node does not answer")
}
