//go:build integration && trials

package pages_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

const pacemakerPage = "docs/from-pacemaker.md"

// fileServerGroup has a bind mount in the place of NFS, which a container cannot mount. The client's page is on that file system.
const fileServerGroup = `
pcs resource create pages ocf:heartbeat:Filesystem device=/lab/web directory=/var/www/html fstype=none options=bind \
    op monitor interval=20s --group web
pcs resource create server systemd:nginx op monitor interval=10s --group web
pcs resource create address ocf:heartbeat:IPaddr2 ip=192.0.2.100 cidr_netmask=24 --group web
`

// sbdText has the dependencies of SBD's unit. The real daemon would reset the machine of the lab.
const sbdText = `[Unit]
Before=pacemaker.service
PartOf=corosync.service
RefuseManualStop=true
RefuseManualStart=true
[Service]
ExecStart=/bin/sleep infinity
[Install]
RequiredBy=corosync.service pacemaker.service
`

// fenceText is a fence agent that only records a request to switch the power.
const fenceText = `#!/bin/sh
case "$* $(test $# = 0 && grep ^action=)" in
*metadata*) echo '<resource-agent name="fence_record"><parameters><parameter name="plug"><content type="string"/></parameter>
  <parameter name="password"><content type="string"/></parameter></parameters><actions><action name="on"/><action name="off"/>
  <action name="reboot"/><action name="status"/><action name="monitor"/></actions></resource-agent>' ;;
*off*|*reboot*) touch /lab/fenced; exit 1 ;;
esac
`

// witnessText lets nginx record each start and stop in a file of all nodes.
const witnessText = `[Service]
ExecStartPre=/bin/sh -c 'echo start >>/lab/runs'
ExecStopPost=/bin/sh -c 'echo stop >>/lab/runs'
`

// bootPacemaker lets Debian's Pacemaker run what the commands configure.
func bootPacemaker(t *testing.T, commands string) (l *lab.Lab, n1, n2 *lab.Node) {
	t.Helper()
	l, n1, n2 = bootOldCluster(t, lab.WithNginxPacemaker)
	if err := os.Mkdir(filepath.Join(l.Shared(), "web"), 0o755); err != nil {
		t.Fatal(err)
	}
	n1.WriteFile(t, "/lab/web/index.html", "Hello from nginx\n")
	n1.WriteFile(t, "/lab/runs", "")
	for _, node := range []*lab.Node{n1, n2} {
		harness.Shell(t, node, "systemctl disable --now nginx apache2; systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*")
		node.WriteFile(t, "/etc/corosync/corosync.conf", lab.CorosyncPair(3*time.Second))
		node.WriteFile(t, "/etc/systemd/system/sbd.service", sbdText)
		node.WriteFile(t, "/etc/systemd/system/nginx.service.d/runs.conf", witnessText)
		node.WriteFile(t, "/usr/sbin/fence_record", fenceText)
		if !strings.Contains(commands, fileServerGroup) {
			node.WriteFile(t, "/var/www/html/index.html", "Hello from nginx\n")
		}
	}
	for _, node := range []*lab.Node{n1, n2} {
		harness.Shell(t, node, "chmod +x /usr/sbin/fence_record; systemctl enable sbd corosync pacemaker; systemctl start pacemaker")
	}
	harness.AwaitOutput(t, n1, "Online: [ n1 n2 ]", "crm_mon", "-1")
	harness.Shell(t, n1, commands+"\ncrm_resource --wait")

	return l, n1, n2
}

// requireOneManager requires that the units of Pacemaker are all in one state, that at most one node has the mount, that nginx has
// never run twice, and that no node was fenced.
func requireOneManager(t *testing.T, isPacemaker bool, nodes ...*lab.Node) {
	t.Helper()
	want, mounts := strings.Repeat("inactive\ndisabled\n", 3), ""
	if isPacemaker {
		want = strings.Repeat("active\nenabled\n", 3)
	}
	for _, node := range nodes {
		if !isPacemaker {
			harness.Shell(t, node, "systemctl start pacemaker") // systemd skips it
		}
		got := node.Run(t, "sh", "-c", "for u in pacemaker corosync sbd; do systemctl is-active $u; systemctl is-enabled $u; done; true")
		if strings.TrimSpace(got) != strings.TrimSpace(want) {
			t.Errorf("%s: the units of Pacemaker are %q, want %q", node.Name, got, want)
		}
		mounts += node.Run(t, "sh", "-c", "findmnt -no TARGET /var/www/html; true")
	}
	if count := strings.Count(mounts, "/var/www/html"); count > 1 {
		t.Errorf("the file system is mounted %d times, want at most once", count)
	}
	if runs := nodes[0].ReadFile(t, "/lab/runs"); strings.Contains(runs, strings.Repeat("start\n", 2)) {
		t.Errorf("nginx has run twice:\n%s", runs)
	}
	harness.Shell(t, nodes[0], "! test -e /lab/fenced")
}

// prepareWithWitness makes the page's cluster, and adds a witness.
func prepareWithWitness(t *testing.T, l *lab.Lab, reader *manual.Reader) {
	t.Helper()
	reader.TypeUntil("Move the group")
	manual.OpenSection(t, l, "docs/witness.md", "Set it up").TypeRest()
	harness.AwaitOutput(t, l.Nodes()[0], "voters_heard=3", "cssc", "status", "--wait")
}

// TestTrialComingFromPacemaker
//
// Goal: the page moves a running Pacemaker cluster to cssc and back, and nothing runs on two nodes.
// Method: between move and return, the master loses its power and comes back. A group with a file system gets a witness.
func TestTrialComingFromPacemaker(t *testing.T) {
	t.Parallel()
	for name, commands := range map[string]string{
		"group": manual.Block(t, pacemakerPage, "sh"), "storage": "pcs property set stonith-enabled=false" + fileServerGroup,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, n1, n2 := bootPacemaker(t, commands)
			reader := manual.Open(t, l, pacemakerPage)
			if name == "storage" {
				reader = manual.Open(t, l, pacemakerPage, "quorum 2 of 2 · can fail over", "quorum 3 of 3")
				prepareWithWitness(t, l, reader)
			}
			reader.TypeUntil("Go back")
			requireNginxOn(t, l, n1)
			requireOneManager(t, false, n1, n2)
			failOver(t, l, n1, n2)
			requireNginxOn(t, l, n2)
			requireOneManager(t, false, n1, n2)
			reader.TypeRest()
			requireOneManager(t, true, n1, n2)
		})
	}
}

// clones run Apache and a daemon that is no web server on both nodes. The address follows Apache.
const clones = `pcs property set stonith-enabled=false
pcs resource create daemon ocf:heartbeat:anything binfile=/bin/sleep cmdline_options=86400 op monitor interval=3s clone
pcs resource create server ocf:heartbeat:apache configfile=/etc/apache2/apache2.conf statusurl=http://127.0.0.1/server-status \
    op monitor interval=3s clone
pcs resource create address ocf:heartbeat:IPaddr2 ip=192.0.2.100 cidr_netmask=24 broadcast=192.0.2.255
pcs constraint colocation add address with server-clone
pcs constraint order server-clone then address
`

// cloneProcesses has the arguments with which pgrep finds the processes of each clone.
var cloneProcesses = map[string]string{"server": "-x apache2", "daemon": "-xf '/bin/sleep 86400'"}

// breakDaemon lets each start of the daemon fail. Removing its program would not: the resource agent takes the process for the running
// daemon until it is reaped, so a busy node would be healthy for a moment.
const breakDaemon = "touch /etc/broken; sed -i '2i [ $1 = start -a -e /etc/broken ] && exit 1' /usr/lib/ocf/resource.d/heartbeat/anything"

// TestTrialClonesComeFromPacemaker
//
// Goal: the clones of OCF agents run on both nodes after the move, recover on each, and return to Pacemaker.
// Method: each process is killed on the standby, and Apache on the master. The standby is locked and shut
// down, and the master loses its power. Then the daemon, which nothing needs, cannot start on any node during a boot and a takeover.
func TestTrialClonesComeFromPacemaker(t *testing.T) {
	t.Parallel()
	l, n1, n2 := bootPacemaker(t, clones)
	requireClones(t, false, n1, n2)
	reader := manual.Open(t, l, pacemakerPage)
	reader.TypeUntil("Go back")
	requireOneManager(t, false, n1, n2)
	requireClones(t, true, n1, n2)

	kill := func(node *lab.Node, resource string, master, standby *lab.Node) {
		t.Helper()
		pid := strings.TrimSpace(node.Run(t, "sh", "-c", "pgrep -o "+cloneProcesses[resource]))
		harness.Shell(t, node, "pkill -KILL "+cloneProcesses[resource])
		harness.AwaitSuccess(t, node, "! test -e /proc/"+pid)
		requireClones(t, true, n1, n2)
		requireServer(t, l, master, standby)
	}
	untouched := clonePIDs(t, n1)
	kill(n2, "server", n1, n2)
	kill(n2, "daemon", n1, n2)
	standby := clonePIDs(t, n2)
	harness.Shell(t, n1, "cssc lock n2 --yes; cssc unlock n2")
	if got := clonePIDs(t, n2); got != standby {
		t.Errorf("the lock of n2 has changed its processes from %q to %q", standby, got)
	}
	harness.Shell(t, n2, "cssc shutdown --noboot --yes")
	harness.AwaitSuccess(t, n2, "! pgrep "+cloneProcesses["server"]+" && ! pgrep "+cloneProcesses["daemon"])
	harness.Shell(t, n2, "cssc start")
	requireClones(t, true, n1, n2)
	requireServer(t, l, n1, n2)
	if got := clonePIDs(t, n1); got != untouched {
		t.Errorf("events on the standby have changed the master's processes from %q to %q", untouched, got)
	}

	untouched = clonePIDs(t, n2)
	kill(n1, "server", n2, n1)
	if got := clonePIDs(t, n2); got != untouched {
		t.Errorf("the takeover has changed the processes of n2 from %q to %q", untouched, got)
	}
	failOver(t, l, n2, n1)
	requireClones(t, true, n1, n2)
	requireServer(t, l, n1, n2)

	for _, node := range []*lab.Node{n2, n1} {
		harness.Shell(t, node, breakDaemon+"; sync; pkill "+cloneProcesses["daemon"])
		harness.AwaitOutput(t, n1, "n2 is unhealthy", "cssc", "status") // or the role would move there
	}
	for _, node := range []*lab.Node{n2, n1} {
		awaitPage(t, l)
		node.PowerCut(t)
		awaitPage(t, l)
		node.Boot(t)
		harness.AwaitSuccess(t, node, "pgrep "+cloneProcesses["server"])
		harness.AwaitOutput(t, node, "vice="+node.Name, "cssc", "status")
		for asked, other := range map[*lab.Node]string{n1: "n2", n2: "n1"} {
			harness.AwaitSuccess(t, asked, "cssc status | tee /run/status; grep -q '"+other+" is unhealthy' /run/status && ! grep 'not survive' /run/status")
		}
	}
	for _, node := range []*lab.Node{n2, n1} { // the master first, or the role would move if the standby's restart came earlier
		harness.Shell(t, node, "rm /etc/broken")
		requireClones(t, true, node)
	}
	requireServer(t, l, n2, n1)

	reader.TypeRest()
	requireOneManager(t, true, n1, n2)
	requireClones(t, false, n1, n2)
}

// requireClones waits until each clone runs on each node, inside or outside the unit of its resource.
func requireClones(t *testing.T, isInUnit bool, nodes ...*lab.Node) {
	t.Helper()
	for _, node := range nodes {
		for name, pattern := range cloneProcesses {
			option := map[bool]string{false: "-L", true: "-l"}[isInUnit]
			harness.AwaitSuccess(t, node,
				fmt.Sprintf("pid=$(pgrep -o %s) && grep %s cssc-resource@%s /proc/$pid/cgroup | grep -q .", pattern, option, name))
		}
	}
}

// clonePIDs returns the oldest process of each clone.
func clonePIDs(t *testing.T, node *lab.Node) string {
	t.Helper()

	return node.Run(t, "sh", "-ec", "pgrep -o "+cloneProcesses["server"]+"; pgrep -o "+cloneProcesses["daemon"])
}

// requireServer waits until only the master has the address, a client gets the page, and the cluster can fail over.
func requireServer(t *testing.T, l *lab.Lab, master, standby *lab.Node) {
	t.Helper()
	hasAddress := "ip -br address | grep -qF " + harness.SharedAddress + "/"
	harness.AwaitSuccess(t, master, "cssc status --check && "+hasAddress)
	harness.Shell(t, standby, "! "+hasAddress)
	awaitPage(t, l)
}

// failOver cuts the master's power until the other node serves a client.
func failOver(t *testing.T, l *lab.Lab, master, vice *lab.Node) {
	t.Helper()
	vice.WriteFile(t, "/lab/runs", "") // a power cut records no stop
	master.PowerCut(t)
	awaitPage(t, l)
	master.Boot(t)
	master.Run(t, "cssc", "status", "--wait")
}

func awaitPage(t *testing.T, l *lab.Lab) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, "the page", func() error {
		if body, ok := l.Get(t.Context(), "http://"+harness.SharedAddress+"/"); !ok || !strings.Contains(body, "Hello from nginx") {
			return fmt.Errorf("the page is %q", body)
		}

		return nil
	})
}

// TestTrialPacemakerReturnsAfterFailedMove
//
// Goal: a Pacemaker with fencing is not touched while it would leave resources running, and returns if the service does not answer.
// Method: the group runs on n2, which is not the master. The first file lacks nginx, and the second is the whole translation.
func TestTrialPacemakerReturnsAfterFailedMove(t *testing.T) {
	t.Parallel()
	l, n1, n2 := bootPacemaker(t, "pcs stonith create power fence_record pcmk_host_list=n1,n2 password=hunter2 --force"+fileServerGroup)
	reader := manual.Open(t, l, pacemakerPage)
	harness.Shell(t, n1, "pcs constraint location web prefers n2; crm_resource --wait")
	prepareWithWitness(t, l, reader)
	requireNginxOn(t, l, n2)
	migrate := func(wantCode int, want string, args ...string) {
		t.Helper()
		output, code, err := n1.Exec("sh", "-c", "cssc migrate pacemaker --yes "+strings.Join(args, " ")+" 2>&1")
		if t.Log(output); err != nil || code != wantCode || !strings.Contains(output, want) {
			t.Fatalf("got the exit status %d and the error %v, want %d and %q", code, err, wantCode, want)
		}
	}
	migrate(4, "password of power is secret")
	for _, node := range []*lab.Node{n1, n2} {
		harness.Shell(t, node, "cssc import pacemaker --secrets /etc/cssc/secrets >/var/tmp/whole.toml")
	}
	harness.Shell(t, n1, `sed '/^# server$/,/^$/d' /var/tmp/whole.toml >/var/tmp/part.toml; pcs resource unmanage server`)
	migrate(4, "server is unmanaged", "/var/tmp/whole.toml")
	harness.Shell(t, n1, "pcs resource manage server; crm_resource --wait")

	before := n1.Run(t, "cibadmin", "--query", "--scope", "configuration")
	migrate(1, "pacemaker serves again", "/var/tmp/part.toml")
	requireNginxOn(t, l, n2)
	requireOneManager(t, true, n1, n2)
	if after := n1.Run(t, "cibadmin", "--query", "--scope", "configuration"); withoutVersion(after) != withoutVersion(before) {
		t.Errorf("the CIB is\n%s\nwant\n%s", after, before)
	}

	harness.Shell(t, n1, "crm_resource --wait")
	migrate(0, "another node has reached it on both masters", "/var/tmp/whole.toml", "--drill")
	requireNginxOn(t, l, n2)
	requireOneManager(t, false, n1, n2)
}

// TestTrialSlowApplyOutlastsTheMove
//
// Goal: Pacemaker does not return while the apply of a killed command is under way.
// Method: once Corosync has stopped, the agent of nginx takes longer for its metadata than the agents wait for a command.
func TestTrialSlowApplyOutlastsTheMove(t *testing.T) {
	t.Parallel()
	l, n1, n2 := bootPacemaker(t, `pcs property set stonith-enabled=false
pcs resource create address ocf:heartbeat:IPaddr2 ip=192.0.2.100 cidr_netmask=24 --group web
pcs resource create server ocf:heartbeat:nginx --group web`)
	manual.Open(t, l, pacemakerPage).TypeUntil("Move the group")
	const slow = `2i case $1 in meta-data|validate-all) pidof -q corosync || test -e /lab/fast || sleep 9;; esac`
	for _, node := range []*lab.Node{n1, n2} {
		harness.Shell(t, node, "sed -i '"+slow+"' /usr/lib/ocf/resource.d/heartbeat/nginx")
	}
	harness.Shell(t, n1, "systemd-run --unit=move -p StandardOutput=file:/run/move -p KillSignal=KILL cssc migrate pacemaker --yes")
	harness.AwaitSuccess(t, n1, "grep -q 'taking over' /run/move && pgrep -fx 'sleep 9'")
	starts := func() string {
		const show = "journalctl -u pacemaker | grep -c 'Start.* Pacemaker High'"

		return n1.Run(t, "sh", "-c", show) + n2.Run(t, "sh", "-c", show)
	}
	before := starts()
	harness.Shell(t, n1, "systemctl stop move")
	awaitPage(t, l)
	if after := starts(); after != before {
		t.Errorf("Pacemaker has started again: the journals have %q such lines, before %q", after, before)
	}
	harness.Shell(t, n1, "touch /lab/fast; cssc migrate pacemaker --yes")
	requireOneManager(t, false, n1, n2)
}

// withoutVersion removes the version of the DC, which may be another node after a restart.
func withoutVersion(cib string) string {
	return regexp.MustCompile(`.*"dc-version".*`).ReplaceAllString(cib, "")
}

// TestTrialGroupsComeFromPacemaker
//
// Goal: two resource groups stay on their nodes, fail over separately, and return. nginx never runs twice.
// Method: only its stickiness keeps the second group on n2, which later loses its power.
func TestTrialGroupsComeFromPacemaker(t *testing.T) {
	t.Parallel()
	l, n1, n2 := bootPacemaker(t, `pcs property set stonith-enabled=false
pcs resource defaults update resource-stickiness=100
pcs resource create other ocf:heartbeat:IPaddr2 ip=192.0.2.101 cidr_netmask=24 --group mail --wait
pcs resource create address ocf:heartbeat:IPaddr2 ip=192.0.2.100 cidr_netmask=24 --group web --wait
pcs resource create server systemd:nginx op monitor interval=10s --group web`)
	requireNginxOn(t, l, n2)
	reader := manual.Open(t, l, pacemakerPage)
	reader.TypeUntil("Move the group")
	t.Log(n1.Run(t, "cssc", "migrate", "pacemaker", "--yes"))
	requireNginxOn(t, l, n2)
	harness.Shell(t, n1, "ip address | grep -F 192.0.2.101/")
	requireOneManager(t, false, n1, n2)
	failOver(t, l, n2, n1)
	requireNginxOn(t, l, n1)
	harness.Shell(t, n1, "cssc migrate pacemaker --back --yes && ! cssc config show | grep group")
	awaitPage(t, l)
	requireOneManager(t, true, n1, n2)
}
