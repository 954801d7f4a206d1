//go:build integration && trials

package addresses_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const notifyingKeepalived = `vrrp_script chk {
	script "test -e /run/works"
	interval 0.2
}
vrrp_instance web {
	interface host0
	virtual_router_id 51
	nopreempt
	virtual_ipaddress { ` + harness.SharedAddress + `/24 }
	track_script { chk }
	notify "/usr/local/bin/note 'a b'" nobody
}
`

// noteScript logs the state if its arguments and its user are right, and a + if the node has the address.
const noteScript = `#!/bin/sh
[ "$1|$2|$3|$5|$(id -un)" = "a b|INSTANCE|web|100|nobody" ] || exit 1
printf '%s ' "$4$(ip address | grep -q ` + harness.SharedAddress + `/ && echo +)" >>/var/lib/noted
`

func TestTrialNotifyScriptsRunAfterAnImport(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	c.Boot(t)
	first := c.WaitStable().Master
	for _, node := range c.Members() {
		node.WriteFile(t, "/usr/local/bin/note", noteScript)
		node.Run(t, "sh", "-ec", "touch /run/works; chmod 755 /usr/local/bin/note; install -o nobody /dev/null /var/lib/noted")
	}
	awaitNotes := func(node *lab.Node, want string) {
		t.Helper()
		lab.Eventually(t, harness.SettleLimit, want+" on "+node.Name, func() error {
			if got := strings.TrimSpace(node.Run(t, "cat", "/var/lib/noted")); got != want {
				return fmt.Errorf("got %q", got)
			}

			return nil
		})
		node.Run(t, "truncate", "-s", "0", "/var/lib/noted")
	}
	first.WriteFile(t, "/etc/keepalived/keepalived.conf", notifyingKeepalived)
	first.Run(t, "sh", "-ec", "cssc import keepalived >/run/next.toml; cssc apply /run/next.toml --yes")
	awaitNotes(first, "MASTER+")
	for _, node := range c.Without(first) {
		awaitNotes(node, "BACKUP")
	}

	t.Log("a check fails, and passes again")
	second := c.WaitStable().Vice
	first.Run(t, "rm", "/run/works")
	awaitNotes(first, "FAULT")
	awaitNotes(second, "MASTER+")
	first.Run(t, "touch", "/run/works")
	awaitNotes(first, "BACKUP")

	t.Log("a restart of the agent is no event, but a lost lease is")
	third := c.WaitStable().Vice
	second.Run(t, "systemctl", "restart", "cssc-agent.service")
	c.WaitStable()
	second.Signal(t, "cssc-agent.service", "STOP")
	awaitNotes(second, "FAULT")
	awaitNotes(third, "MASTER+")
	second.Signal(t, "cssc-agent.service", "CONT")
	awaitNotes(second, "BACKUP")

	t.Log("the master shuts down, and starts again")
	c.WaitStable()
	third.Run(t, "cssc", "shutdown", "--noboot", "--yes")
	awaitNotes(third, "STOP")
	third.Run(t, "cssc", "start")
	awaitNotes(third, "BACKUP")
}
