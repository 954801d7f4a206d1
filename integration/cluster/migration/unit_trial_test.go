//go:build integration && trials

package migration_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialMoveFromAUnitWithAnotherName
//
// Goal: the one command finds keepalived's unit and file, a script may stop that unit, and --back restores it.
// Method: keepalived forks on n1, under the name that its snap gives the program. Before the move, n2 has a linked unit file.
func TestTrialMoveFromAUnitWithAnotherName(t *testing.T) {
	t.Parallel()
	const (
		moveLine, unitPath = "cssc migrate keepalived", "/etc/systemd/system/vip.service"
		state              = "echo $(systemctl is-enabled vip; systemctl is-active vip)"
		script             = "vrrp_script web {\nscript /opt/check\ninterval 1\n}\n"
	)
	s := newSite(t, 2)
	for i, start := range []string{
		"Type=forking\nExecStart=/opt/keepalived-500 --vrrp --use-file=/opt/vip.conf", "ExecStart=keepalived -n --vrrp -f /opt/vip.conf",
	} {
		node := s.servers()[i]
		node.WriteFile(t, "/opt/vip.conf", typicalFile{text: script + instance("web", 100, "track_script {\nweb\n}")}.textFor(i))
		node.WriteScript(t, "/opt/check", "#!/bin/sh\ntest ! -e /run/broken || systemctl stop vip\n")
		node.WriteFile(t, unitPath, "[Service]\n"+start+"\n[Install]\nWantedBy=multi-user.target\n")
		harness.Shell(t, node, "ln /usr/sbin/keepalived /opt/keepalived-500; systemctl disable keepalived; "+
			"rm /lib/systemd/system/keepalived.service /etc/init.d/keepalived; systemctl enable --now vip")
	}
	s.formCluster()
	fixture.AwaitPage(t, s.Lab, s.n1)

	const restart = "systemctl daemon-reload; systemctl restart cssc-agent; cssc status --wait"
	harness.Shell(t, s.n2, "mv "+unitPath+" /opt/; systemctl enable --force /opt/vip.service; "+restart)
	harness.AwaitOutput(t, s.n1, "on n2 as the unit vip.service", "sh", "-c", moveLine+" --dry-run 2>&1 || true")
	harness.Shell(t, s.n2, "mv /opt/vip.service "+unitPath+"; systemctl reenable vip")

	s.WatchAddress(harness.SharedAddress)
	t.Cleanup(func() { s.CheckAnswers(harness.SharedAddress) })
	s.Expect(s.n2, 0, moveLine, "keepalived is the unit vip.service on n1", "cssc has taken over")
	for _, node := range s.servers() {
		s.Expect(node, 0, state, "^disabled inactive$")
	}
	harness.Shell(t, s.n1, "touch /run/broken")
	fixture.AwaitPage(t, s.Lab, s.n2)
	harness.Shell(t, s.n1, "rm /run/broken; systemctl start vip")
	fixture.AwaitPage(t, s.Lab, s.n1)
	s.Expect(s.n1, 0, state, "^disabled inactive$")

	s.Expect(s.n2, 0, backLine, "keepalived serves again")
	for _, node := range s.servers() {
		s.Expect(node, 0, state, "^enabled active$")
	}
	fixture.AwaitPage(t, s.Lab, s.n1)
}
