//go:build integration

package random_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/internal/settings"
	"github.com/cssc-ha/cssc/integration/lab"
)

// recorderAgent is a resource agent that mounts a file system, which no signal removes. The resource "data" also runs a recorder
// as its daemon, which holds a lock while it exists.
const recorderAgent = `#!/bin/sh
place=/mnt/$OCF_RESOURCE_INSTANCE
daemon() { test "$OCF_RESOURCE_INSTANCE" = data; }
case $1 in
meta-data)
	echo '<resource-agent name="Recorder"><parameters>'
	for name in login stop_delay password; do echo "<parameter name=\"$name\"><content type=\"string\"/></parameter>"; done
	echo '</parameters><actions><action name="start" timeout="20"/><action name="stop" timeout="20"/>'
	for depth in 0 10; do echo "<action name=\"monitor\" timeout=\"20\" interval=\"5\" depth=\"$depth\"/>"; done
	echo '</actions></resource-agent>' ;;
start)
	mountpoint -q $place || mount --mkdir -t tmpfs none $place || exit 1
	daemon || exit 0
	run='exec 9>/run/data.lock; flock 9; setsid probe hold /lab resource </dev/null >/dev/null 2>&1 &'
	if [ -n "$OCF_RESKEY_login" ]; then su - root -c "$run"; else sh -c "$run"; fi ;;
stop)
	if daemon; then
		mountpoint -q $place && sleep "${OCF_RESKEY_stop_delay:-0}"
		for signal in TERM KILL; do
			pkill -$signal -xf 'probe hold /lab resource'
			flock -w 2 /run/data.lock true && break
		done || exit 1
	fi
	! mountpoint -q $place || umount $place ;;
monitor)
	mountpoint -q $place || exit 7
	! daemon || ! flock -n -s /run/data.lock true ;;
esac
`

// mountInterval is the interval at which watchMounts asks the kernel.
const mountInterval = 20 * time.Millisecond

// installFiles installs the files that Values names, on a node that is off.
func (r *randomChanges) installFiles(node *lab.Node) {
	harness.NodeOf(r.T, node).InstallCallback("callback", "init:1", "promote:1")
	harness.NodeOf(r.T, node).InstallUnit("tls.service", "[Unit]\nBefore="+harness.AgentUnit+"\n[Service]\nType=notify\n"+
		"ExecStart=/usr/bin/probe tls 127.0.0.1:8443 "+settings.TLSCertificate+"\n[Install]\nWantedBy=multi-user.target\n")
	for _, name := range []string{"listed.service", "listed@.service"} {
		harness.NodeOf(r.T, node).InstallUnit(name, "[Service]\nType=exec\nExecStart=/bin/sleep infinity\n")
	}
	for _, name := range []string{"Recorder", "Copy"} {
		node.WriteScript(r.T, "/usr/lib/ocf/resource.d/cssc/"+name, recorderAgent)
	}
	for name, text := range map[string]string{"keyring-copy": r.Key(), "secrets.toml": "password = 'example'"} {
		if err := os.WriteFile(filepath.Join(node.Root(), "etc/cssc", name), []byte(text+"\n"), 0o600); err != nil {
			r.T.Fatal(err)
		}
	}
}

// hasDataMount reports whether the kernel has the resource's file system in the node.
func hasDataMount(node *lab.Node) bool {
	table, _ := os.ReadFile(fmt.Sprintf("/proc/%d/mounts", node.PID())) // a node that is off has none

	return node.Running() && strings.Contains(string(table), " /mnt/data ")
}

// watchMounts records in the history which nodes have the resource's file system, until the test ends.
func (r *randomChanges) watchMounts() {
	var watcher sync.WaitGroup
	r.T.Cleanup(watcher.Wait)
	watcher.Go(func() { r.recordMounts(r.T.Context()) })
}

func (r *randomChanges) recordMounts(ctx context.Context) {
	mounted := map[*lab.Node]bool{}
	for ticks := time.Tick(mountInterval); ctx.Err() == nil; <-ticks {
		// The old mounts are checked after a new one was seen, so a quick handover never looks like an overlap.
		nodes := r.Nodes()
		next := slices.IndexFunc(nodes, func(n *lab.Node) bool { return !mounted[n] && hasDataMount(n) })
		for node := range mounted {
			if !hasDataMount(node) {
				delete(mounted, node)
				r.WriteRecord(history.Unmounted, node.Name, "")
			}
		}
		if next >= 0 {
			mounted[nodes[next]] = true
			r.WriteRecord(history.Mounted, nodes[next].Name, "")
		}
	}
}

// waitService waits until the resource and each address are on the node with their role, and on no other.
func (r *randomChanges) waitService() {
	r.T.Helper()
	lab.Eventually(r.T, harness.SettleLimit, "the resource and the addresses on the nodes with the roles", func() error {
		roles, err := r.ReadRoles(r.Members())
		if err != nil {
			return err
		}
		client, _, _ := strings.Cut(strings.Trim(r.settings["address.ip"], `"`), "/")
		want := map[string]*lab.Node{
			" /mnt/data ": roles.Master, "probe hold /lab resource": roles.Master, harness.ClientAddress: nil, nextClientAddress: nil,
			harness.SharedAddress: roles.Master, harness.SharedIPv6: roles.Master, harness.ViceAddress: roles.Vice, settings.FallbackAddress: roles.Vice,
		}
		if want[client] = roles.Master; r.settings["address.role"] != "" {
			want[client] = roles.Vice
		}
		for _, node := range r.Members() {
			state := node.Run(r.T, "sh", "-c", "ip -br address; pgrep -ax probe; cat /proc/mounts")
			for text, owner := range want {
				if has := strings.Contains(state, text); has != (node == owner) {
					err = errors.Join(err, fmt.Errorf("%s is master, and %s has %q: %v", roles.Master.Name, node.Name, text, has))
				}
			}
		}

		return err
	})
}
