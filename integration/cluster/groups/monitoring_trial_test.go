//go:build integration && trials

package groups_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const monitored = twoGroups + `
[[service]]
unit = "listener"
role = "all"
group = "db"
[[hook]]
name = "note"
group = "db"
user = "root"
master = 'echo $CSSC_GROUP:$(uname -n) >>/lab/hook'
[endpoints]
listen = "0.0.0.0:7947"
exposed = true
[[alert]]
name = "command"
user = "root"
command = ["/bin/sh", "/etc/alert"]
[[alert]]
name = "unit"
unit = "alert.service"
`

// alertScript is slow, so that the events of two groups overlap.
const alertScript = `sleep 1; echo "$CSSC_GROUP $CSSC_EVENT $CSSC_PROBLEM: $CSSC_TEXT" >>/lab/$CSSC_ALERT`

func (c cluster) awaitPage(node *lab.Node, path string, wantsOK bool, texts ...string) {
	c.T.Helper()
	lab.Eventually(c.T, time.Minute, path+" of "+node.Name, func() error {
		body, ok := c.Get(c.T.Context(), "http://"+node.Address+":7947"+path)
		if ok != wantsOK || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(body, text) }) {
			return fmt.Errorf("success %t, want %t with %q: %.500s", ok, wantsOK, texts, body)
		}

		return nil
	})
}

// awaitOnce waits until a shared file has each text once.
func (c cluster) awaitOnce(file string, texts ...string) {
	c.T.Helper()
	lab.Eventually(c.T, time.Minute, fmt.Sprintf("%q in %s", texts, file), func() error {
		if got := c.read(file); slices.ContainsFunc(texts, func(text string) bool { return strings.Count(got, text) != 1 }) {
			return fmt.Errorf("it has %q", got)
		}

		return nil
	})
}

// TestTrialMonitorsFollowAGroup switches a group over to the master of the default group, and then cuts the power of that node.
func TestTrialMonitorsFollowAGroup(t *testing.T) {
	c, nodes := newCluster(t, 3)
	n1, n2 := nodes[0], nodes[1]
	for _, node := range nodes {
		node.WriteFile(t, "/etc/alert", alertScript)
		node.WriteFile(t, "/etc/systemd/system/alert.service",
			"[Service]\nType=oneshot\nEnvironmentFile=/run/cssc/alerts/unit.env\nExecStart=/bin/sh /etc/alert\n")
		node.WriteFile(t, "/etc/systemd/system/listener.service", "[Service]\nType=notify\n"+
			"ExecStart=/usr/bin/cssc run-callback --component listener --promote last -- /bin/sh -c 'echo %H:$$CSSC_ROLE >>/lab/callback'\n")
	}
	c.HostAddress(t)
	c.apply(n1, 0, monitored)
	c.awaitWhole()
	c.awaitPage(n2, "/master?group=db", true)
	c.awaitPage(n1, "/master?group=db", false, "the master is n2")
	c.awaitPage(n1, "/master?group=web", false, "no such group")
	c.awaitOnce("hook", "db:n2")

	c.run(n1, 0, "CSSC_GROUP=db cssc switchover --yes --to n1")
	c.requirePlace("db", "n1")
	c.awaitPage(n1, "/master?group=db", true)
	c.awaitPage(n2, "/master?group=db", false, "the master is n1")
	c.awaitPage(n1, "/metrics", true, `cssc_role{role="master"} 1`, `cssc_role{group="db",role="master"} 1`,
		"cssc_transitions_total 0", `cssc_transitions_total{group="db"} 1`)
	c.awaitOnce("hook", "db:n2 db:n1")
	c.awaitOnce("callback", "n1:master")
	alerts := []string{"command", "unit"}
	for _, name := range alerts {
		c.awaitOnce(name, "db master-changed : group db: n1 is master; n2 has handed the role over")
	}
	harness.AwaitOutput(t, n1, "sequence=promote", "journalctl", "CSSC_GROUP=db")
	c.awaitWhole()

	c.CutPower(t, n1)
	const takeover = "n2 is master; it has taken over"
	for _, name := range alerts {
		c.awaitOnce(name, "default master-changed : "+takeover, "db master-changed : group db: "+takeover, "default node-lost")
	}
	c.Boot(t, n1)
	for _, name := range alerts {
		c.awaitOnce(name, "node-lost", "node-returned")
		if got := c.read(name); strings.Contains(got, "db problem-") || strings.Contains(got, "group-") || strings.Contains(got, "summary") {
			t.Errorf("the alert %s has repeated or missed an event: %s", name, got)
		}
	}
}
