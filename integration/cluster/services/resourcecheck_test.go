//go:build integration

package services_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// loginAgent stores its secret at the start. Its check needs a file in /dev, which the sandbox of cssc-agent hides.
const loginAgent = `#!/bin/sh
case $1 in
meta-data) echo '<resource-agent><parameters><parameter name="auth" required="1"/><parameter name="dsn"/></parameters>
	<actions><action name="start"/><action name="stop"/><action name="monitor"/></actions></resource-agent>' ;;
validate-all) test -e /dev/login || { echo "no login with $OCF_RESKEY_auth" >&2; exit 5; } ;;
start) echo "login with $OCF_RESKEY_auth" >&2; echo "$OCF_RESKEY_auth" >/run/login ;;
stop) rm -f /run/login ;;
monitor) test -e /run/login || exit 7 ;;
esac
`

const loginResource = `[[resource]]
name = "login"
agent = "ocf:cssc:Login"
parameters = { dsn = "HunterInline" }
secrets_file = "/etc/cssc/login.toml"
`

// doubtfulResources use agents of resource-agents, and are never started.
const doubtfulResources = `[[resource]]
name = "data"
agent = "ocf:heartbeat:Filesystem"
parameters = { device = "/dev/absent", directory = "/srv/data", fstype = "xfs", fast_stop = "yes" }
[[resource]]
name = "state"
agent = "ocf:heartbeat:Stateful"
`

// TestResourceChecksAndSecrets
//
// Goal: apply shows what each node lacks for a resource, unprotected disks are flagged, and parameters reach the resource
// agent but neither the journal nor a report.
// Method: files are applied to two nodes, of which one lacks a device. Every parameter value begins with "Hunter".
func TestResourceChecksAndSecrets(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2, Extra: lab.WithAgents}, 2*time.Second)
	for _, node := range c.Members() {
		node.WriteScript(t, "/usr/lib/ocf/resource.d/cssc/Login", loginAgent)
		node.WriteFile(t, "/etc/cssc/login.toml", "\ufeffauth = 'HunterFile'\r\n")
	}
	c.Boot(t)
	roles := c.WaitRoles()
	master, vice := roles.Master, roles.Vice
	expect := func(node *lab.Node, command string, wants ...string) {
		t.Helper()
		output := node.Run(t, "sh", "-c", "exec 2>&1; "+command)
		for line := range strings.Lines(output) {
			if strings.Contains(line, "Hunter") {
				t.Errorf("%s reveals a parameter: %s", command, line)
			}
		}
		for _, want := range wants {
			if !strings.Contains(output, want) {
				t.Errorf("%s: want %q in:\n%.4000s", command, want, output)
			}
		}
	}
	propose := func(text string) { vice.WriteFile(t, "/etc/next.toml", c.Text()+text) }
	const apply = "cssc apply /etc/next.toml --yes"

	propose(doubtfulResources)
	expect(vice, apply+" --dry-run", "warning: n1, n2: resource data parameters: the device does not exist",
		"resource data on n1, n2: its disk may be shared, so require_stopped is on", "Stateful can call Pacemaker")
	propose(strings.Replace(doubtfulResources, `"yes"`, `"Yes"`, 1))
	expect(vice, "! "+apply, "write fast_stop = true")

	propose(loginResource)
	master.Run(t, "sh", "-c", "chmod 600 /etc/cssc/login.toml /etc/cssc/cssc.toml && touch /dev/login")
	expect(vice, "! "+apply, vice.Name, "chmod 600 /etc/cssc/login.toml")
	vice.Run(t, "chmod", "600", "/etc/cssc/login.toml")
	expect(vice, apply+" --json", "warning: "+vice.Name+": resource login parameters: ocf:cssc:Login validate-all returned 5")
	lab.Eventually(t, harness.SettleLimit, "the secret at the resource agent", func() error {
		if output, _, err := master.Exec("cat", "/run/login"); err != nil || output != "HunterFile\n" {
			return fmt.Errorf("got %q, %w", output, err)
		}

		return nil
	})
	propose(loginResource + "role = \"vice\"\n")
	expect(vice, "! "+apply, "resource login changes its role")
	expect(master, "setpriv --reuid=65534 --regid=65534 --clear-groups cssc doctor", "may not read /etc/cssc/cssc.toml")

	vice.WriteFile(t, "/etc/systemd/system/srv.mount", "[Mount]\nWhat=LABEL=data\nWhere=/srv\nType=xfs\n")
	vice.WriteFile(t, "/etc/systemd/system/cssc-vice-1.target.d/mount.conf", "[Unit]\nWants=srv.mount\n")
	expect(vice, "cssc verify; cssc doctor | grep ^resources", "warning: srv.mount: if its disk is shared", `verdict=warn text="srv.mount`)

	master.WriteFile(t, "/etc/cssc/conf.d/broken.toml", "[[resource]]\nparameters = { dsn = HunterUnquoted }\n")
	expect(master, "! cssc reload", "not valid TOML")
	expect(master, "cssc report /tmp/r.tgz --unit cssc-resource@login.service && tar -xzOf /tmp/r.tgz", `dsn = "[left out]"`, `"Parameters"`)
	expect(master, "journalctl --all --output=export", "resource.login.parameters.dsn", "login with [left out]")
	expect(master, "find /run/cssc /var/lib/cssc /run/systemd/generator* -type f -perm -o=r -exec cat {} +")
}
