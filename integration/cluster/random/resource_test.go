//go:build integration

package random_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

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
