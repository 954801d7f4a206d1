//go:build integration

package configuration_test

import (
	"regexp"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// withSecrets has "hunter" in each place for a password. The commands keep a shell running, some of them as nobody.
const withSecrets = `
[[check]]
name = "db"
command = "PASSWORD=hunter1; sleep 1; test ! -e /run/fail || { echo denied: $PASSWORD; exit 3; }"
user = "root"
interval = "1s"
timeout = "30s"
fall = 1

[[check]]
name = "plain"
command = "export PASSWORD=hunter4; sleep 1; test ! -e /run/fail || { echo denied: $PASSWORD; exit 3; }"
interval = "1s"
timeout = "30s"
fall = 1

[[alert]]
name = "plain"
command = "export PASSWORD=hunter5; echo repeated; touch /tmp/alerted; sleep 600; true"
timeout = "10m"

[[alert]]
name = "chat"
command = ["/usr/local/bin/notify", "https://chat.example/hunter2"]
user = "root"
timeout = "10m"

[[hook]]
name = "note"
master = "export PASSWORD=hunter3; echo repeated; touch /tmp/hooked; sleep 600; true"
`

// TestSecretsArePrivate sets up a cluster by the printed lines, while the user nobody searches for its secrets.
func TestSecretsArePrivate(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, harness.CalmLease)
	n1, n2, w := f.Members()[0], f.Members()[1], f.AddUnlistedNode(t, "w")
	for _, node := range []*lab.Node{n1, n2, w} {
		fixture.Unconfigure(t, node)
		node.WriteScript(t, "/usr/local/bin/notify", "#!/bin/sh\necho \"$1\" >/srv/sent\nexec sleep 600\n")
	}
	f.Boot(t, n1, n2, w)
	key := fixture.FoundCluster(f, n1, fixture.InitLine("web", n1, n2))

	f.Expect(n1, 0, "stat -c %a "+harness.ConfigPath, `^600$`)
	f.Expect(n1, 0, "chmod 644 "+harness.ConfigPath+"; systemctl restart cssc-agent; stat -c %a "+harness.ConfigPath, `^644$`)
	f.Expect(n1, 0, "rm /etc/cssc/.seen-files; systemctl restart cssc-agent; stat -c %a "+harness.ConfigPath, `^600$`) // as after 0.7

	fixture.RunWithToken(t, n2, "cssc join "+n1.Address+" --token "+key)
	n1.WriteFile(t, "/srv/more", withSecrets)
	f.Expect(n1, 0, "chmod 700 /srv; cssc config show | cat - /srv/more | cssc apply --yes -")
	w.Run(t, "systemctl", "start", "cssc-witness")
	invitation := n1.Run(t, "cssc", "witness", "add", "--yes", "w="+w.Address)
	vote := fixture.RunWithToken(t, w, regexp.MustCompile(`cssc-witness add --token \w+`).FindString(invitation))

	harness.AwaitSuccess(t, n1, "test -e /tmp/hooked")
	n1.Run(t, "touch", "/run/fail")
	harness.AwaitOutput(t, n1, "exit status 3: root can read its output in /run/cssc/check-output/db", "cssc", "check", "list")
	harness.AwaitOutput(t, n1, "denied: hunter1", "cat", "/run/cssc/check-output/db")
	harness.AwaitOutput(t, n1, "https://chat.example/hunter2", "cat", "/srv/sent")
	harness.AwaitOutput(t, n1, "denied: hunter4", "cat", "/run/cssc/check-output/plain")
	harness.AwaitSuccess(t, n1, "test -e /tmp/alerted")
	f.Expect(n1, 0, "umask 022; cssc config show >/tmp/copy; cssc token >/tmp/token")
	for _, node := range []*lab.Node{n1, n2, w} {
		fixture.RequirePrivate(t, node, "hunter", key, vote)
	}
	n2.RunAs(t, fixture.Nobody, "sh", "-c", "cssc status --json | grep -q '\"web\"'")
	f.Expect(n1, 0, "cd /srv; cssc report >/dev/null && tar -xzOf cssc-report* >all && "+
		"grep -aq 'cssc-agent.*agent started' all && grep -aq ' cssc-guard\\[' all && ! grep -a ': repeate[d]' all")
	f.Expect(n1, 0, "cd /srv; journalctl | grep -c ': repeate[d]' && journalctl >>all && cssc log >>all && ! grep -a 'hunte[r]' all")
}
