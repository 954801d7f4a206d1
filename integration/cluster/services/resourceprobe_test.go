//go:build integration

package services_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// writerDaemon appends its node and its argument to a file of all nodes. It ignores SIGTERM while /run/stubborn exists.
const writerDaemon = `#!/bin/sh
trap 'test -e /run/stubborn || exit' TERM
node=$(uname -n)
while :; do echo "$node-$1" >>/lab/writes; sleep 0.05; done
`

// probedResources has a route first, which needs a device, and last a daemon that its agent starts with "su -".
const probedResources = `[[resource]]
name = "route"
agent = "ocf:heartbeat:Route"
parameters = { destination = "198.51.100.0/24", device = "back0" }
` + resourceText + `secrets_file = "/etc/odd/secrets.toml"
[[resource]]
name = "writer"
agent = "ocf:heartbeat:anything"
parameters = { binfile = "/usr/local/bin/writer", cmdline_options = "managed", pidfile = "/run/writer.pid" }
`

// leakyStart prints a secret, and leaves a helper that ignores SIGTERM and prints the secret once /run/speak exists.
const leakyStart = `echo "agent has $OCF_RESKEY_word"
(trap '' TERM; until test -e /run/speak; do sleep 0.2; done; echo "helper has $OCF_RESKEY_word" >&2; exec sleep 4711) &`

// TestResourcesRunInOnePlace
//
// Goal: a resource runs on one node, inside its unit, whoever has started it and however. What does not run blocks no node.
// Method: Filesystem, anything and Route of Debian. A daemon on each node writes to one file, which shows every overlap.
func TestResourcesRunInOnePlace(t *testing.T) {
	t.Parallel()
	r := resourceCluster{harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Extra: lab.WithAgents}, 2*time.Second)}
	odd := strings.Replace(fixture.OddAgent, "<parameters>", `<parameters><parameter name="word"/>`, 1)
	for _, node := range r.Members() {
		node.WriteScript(t, "/usr/lib/ocf/resource.d/cssc/Odd", odd)
		node.WriteScript(t, "/usr/local/bin/writer", writerDaemon)
		node.WriteFile(t, "/etc/odd/secrets.toml", "word = 'Hunter2Secret'\n")
	}
	r.Boot(t)
	first := r.addRunningResources()
	r.checkAgentOutput(first.Master)
	second := r.switchOverPastAStray(first)

	second.Vice.Run(t, "ip", "link", "del", "back0") // Route: start 5, stop 1, probe 7
	second.Master.Run(t, "touch", "/run/stubborn")
	third := r.Spares(second)[0]
	r.Fault("the master %s is cut off", second.Master.Name)
	r.Isolate(t, second.Master)
	r.awaitWriters(first.Master, second.Master, third)
	harness.AwaitSuccess(t, second.Master, "! pgrep -x writer && ! findmnt /srv/data")
	r.awaitWriters(first.Master, second.Master, third)
	harness.AwaitSuccess(t, second.Vice, "journalctl -t cssc-resource | grep 'it is not running, so the failed stop is ignored'")
	for _, node := range r.Members() {
		node.Run(t, "sh", "-c", "! journalctl | grep 'Probe of the resource'") // they repeat forever
	}
	r.HealNetwork()
}

// addRunningResources applies resources that already run on every node.
func (r resourceCluster) addRunningResources() harness.Roles {
	master := r.WaitRoles().Master
	for _, node := range r.Members() {
		node.Run(r.T, "sh", "-ec", `chmod 600 /etc/odd/secrets.toml; ip link add back0 up type bridge
			mkdir -p /lab/disk /srv/data; mount --bind /lab/disk /srv/data
			systemd-run -u early /usr/local/bin/writer early; systemctl show -P MainPID early >/run/writer.pid`)
	}
	master.Run(r.T, "systemd-run", "-u", "reader", "--working-directory=/srv/data", "sleep", "infinity")
	r.answer(master, "start", leakyStart)
	master.WriteFile(r.T, "/etc/cluster.toml", r.Text()+probedResources)
	master.Run(r.T, "cssc", "apply", "/etc/cluster.toml", "--yes")
	r.awaitWriters(master)
	roles := r.awaitMount("after they were added")
	master.Run(r.T, "sh", "-ec", "systemctl is-active reader; systemctl stop reader") // the mount was taken over as it was
	r.answer(master, "start", "")

	return roles
}

// checkAgentOutput checks that secrets stay secret, and that warnings of an agent reach the status.
func (r resourceCluster) checkAgentOutput(master *lab.Node) {
	master.Run(r.T, "touch", "/run/speak")
	harness.AwaitSuccess(r.T, master, `journalctl | grep -F 'helper has [left out]' && pgrep -fx 'sleep 4711'`)
	r.answer(master, "monitor", `printf 'ocf-exit-reason:d\351grad\351 %s\n' "$OCF_RESKEY_word" >&2; exit 190`)
	r.WaitStatusText(master, "active but degraded: dégradé [left out]")
	r.answer(master, "monitor", "/usr/sbin/crm_attribute -v 5")
	r.WaitStatusText(master, "succeeded without Pacemaker's crm_attribute")
	r.answer(master, "monitor", "")
	master.Run(r.T, "sh", "-c",
		`! { journalctl -a; find /run/cssc /run/systemd/generator -type f -perm -o+r -exec cat {} +; } | grep -a Hunter2`)
}

// switchOverPastAStray hands over while a third node has a resource that does not stop.
func (r resourceCluster) switchOverPastAStray(before harness.Roles) harness.Roles {
	spare := r.Spares(before)[0]
	r.answer(spare, "stop", "echo ocf-exit-reason:no way >&2; exit 1")
	spare.Run(r.T, "touch", "/run/odd")
	before.Master.Run(r.T, "systemd-run", "cssc", "switchover", "--yes")
	r.WaitStatusText(before.Vice, "waits for "+spare.Name+": resource odd may run without its role", "no way")
	r.WaitStatusText(before.Master, spare.Name+": units run without their role: resource:odd")
	before.Vice.Run(r.T, "test", "!", "-e", "/run/odd")
	before.Master.Run(r.T, "sh", "-c", "! pgrep -fx 'sleep 4711'")
	r.answer(spare, "stop", "")
	r.awaitWriters(before.Master, before.Vice)
	before.Vice.Run(r.T, "sh", "-c", "systemctl start cssc-evict@odd && test -e /run/odd")

	return r.awaitMount("after the stray has stopped")
}

// awaitWriters waits until the daemon has run on these nodes, one after the other and alone, and runs in its unit on the last.
func (r resourceCluster) awaitWriters(nodes ...*lab.Node) {
	r.T.Helper()
	var want []string
	for _, node := range nodes {
		want = append(want, node.Name+"-managed")
	}
	lab.Eventually(r.T, harness.SettleLimit, "the writers in turn", func() error {
		text, err := os.ReadFile(filepath.Join(r.Shared(), "writes"))
		got := slices.Compact(strings.Fields(string(text)))
		if got = got[max(0, slices.Index(got, want[0])):]; err == nil && !slices.Equal(got, want) {
			return fmt.Errorf("got %.200s, want %s", strings.Join(got, " "), want)
		}

		return err
	})
	harness.AwaitSuccess(r.T, nodes[len(nodes)-1],
		"grep pam_systemd /etc/pam.d/common-session && grep cssc-resource@writer /proc/$(cat /run/writer.pid)/cgroup")
}
