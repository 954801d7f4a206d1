//go:build integration && trials

package fencing_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialFenceAgentsOfEachSuite runs the tests of internal/linux/fence that need real agents with the packages of each suite.
func TestTrialFenceAgentsOfEachSuite(t *testing.T) {
	t.Parallel()
	program := filepath.Join(t.TempDir(), "fence.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-tags", "integration", "-o", program, harness.SourcePath(t, "internal/linux/fence"))
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	l := lab.New(t)
	for _, suite := range lab.Suites() {
		node := l.Node(t, lab.NodeConfig{Suite: suite, Extra: lab.WithAllFenceAgents})
		node.Copy(t, program, "/opt/fence.test")
		node.Boot(t)
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
		output, code, err := node.ExecContext(ctx, "/opt/fence.test", "-test.v", "-test.run", "TestInstalledAgents|TestRealAgent")
		cancel()
		if t.Logf("%s: %d tests have passed", suite, strings.Count(output, "--- PASS")); err != nil || code != 0 {
			t.Errorf("%s: exit status %d, %v\n%s", suite, code, err, output)
		}
	}
}

// virtualPair is two nodes, one of each suite, that fence each other through a hypervisor.
type virtualPair struct {
	*twoNodes

	shell *boardLab
}

func newVirtualPair(t *testing.T, mastership string) virtualPair {
	t.Helper()
	const lease = 6 * time.Second
	cluster := lab.NewCluster(t, lab.ClusterConfig{
		Size: 2, Extra: lab.WithAllFenceAgents, Mastership: fmt.Sprintf("lease = %q\nflap_limit = 0\ntwo_node = \"fence\"\n%s", lease, mastership),
	})
	p := virtualPair{&twoNodes{Cluster: harness.WithRecorders(t, cluster, lease)}, &boardLab{Cluster: cluster, t: t}}
	for _, node := range p.Members() {
		node.SetBoardPassword(t, lab.BoardPassword)
	}

	return p
}

// start boots the nodes with an entry for each, whose plug is its name.
func (p virtualPair) start(agent, options string) harness.Roles {
	p.T.Helper()
	var entries string
	for _, node := range p.Members() {
		entries += fmt.Sprintf("\n[[fence]]\nnode = %[1]q\nagent = %q\nsecrets = %q\noptions = { plug = %[1]q, username = \"fence\", %[4]s }\n",
			node.Name, agent, lab.BoardSecrets, options)
	}
	for _, node := range p.Members() {
		p.ConfigureAs(p.T, node, p.Key(), entries)
	}
	p.Boot(p.T)

	return p.waitReady()
}

// TestTrialMigratedMasterIsNotConfirmedOff
//
// Goal: with missing_as_off = false, a hypervisor that no longer has the master confirms nothing, and the vice does not take over.
// A verbose agent leaves its password neither in the journal nor in a report, and apply shows the warnings about a device.
// Method: fence_virsh, with a shell in place of ssh. The recorders of the services are the evidence.
func TestTrialMigratedMasterIsNotConfirmedOff(t *testing.T) {
	t.Parallel()
	p := newVirtualPair(t, "")
	for _, node := range p.Members() {
		node.WriteScript(t, "/opt/ssh", "#!/bin/sh\nprintf 'password: '; read -r _; PATH=/opt:$PATH PS1='[EXPECT]# ' exec dash -i\n")
		node.WriteScript(t, "/opt/virsh", "#!/bin/sh\ntest -e /opt/migrated && echo \"error: failed to get domain '$2'\" || echo running\n")
	}
	before := p.start("fence_virsh", `ip = "127.0.0.1", ssh_path = "/opt/ssh", verbose = true, missing_as_off = false`)
	for _, node := range p.Members() {
		p.shell.await(node, 0, "journalctl -u 'cssc-fence-*'", "Sent: [left out]")
		p.shell.expect(node, 0, "cssc report /tmp/r.tar.gz && { tar -xzOf /tmp/r.tar.gz; journalctl -o export; } >/tmp/all")
		if strings.Contains(node.ReadFile(t, "/tmp/all"), lab.BoardPassword) {
			t.Errorf("%s: the password is in the journal or in the report", node.Name)
		}
	}
	// What an earlier release has logged stays in the journal.
	p.shell.expect(before.Vice, 0, `set -e; f=`+lab.BoardSecrets+`; cp $f /run/kept; echo "community = 'Wr1teAccess'" >>$f
		systemd-run --wait --unit cssc-fence-old echo snmpset -c Wr1teAccess 192.0.2.9; journalctl --sync; cssc report /tmp/old.tar.gz; cp /run/kept $f
		tar -xzOf /tmp/old.tar.gz >/tmp/all; grep -a 'snmpset -c' /tmp/all; ! grep -a Wr1teAccess /tmp/all`, "snmpset -c [left out]")
	const apply = "sed '%s' /etc/cssc/cssc.toml >/tmp/new.toml; cssc apply --dry-run /tmp/new.toml 2>&1"
	p.shell.await(before.Vice, 0, fmt.Sprintf(apply, "s/missing_as_off = false/missing_as_off = true/"), "n1, n2: fence n1/1: with missing_as_off")
	p.shell.expect(before.Vice, 0, "! { "+fmt.Sprintf(apply, "s/verbose = true/delay = 30/")+"; }", "would end every power-off")
	before.Master.WriteScript(t, "/opt/fence_slow", "#!/bin/sh\nsleep 4; exec /usr/sbin/fence_virsh\n")
	before.Vice.WriteScript(t, "/opt/fence_slow", "#!/bin/sh\nsleep 4; exec /usr/sbin/fence_virsh\n")
	p.shell.expect(before.Vice, 0, "! { "+fmt.Sprintf(apply, "s,fence_virsh,/opt/fence_slow,; s/verbose/verbsoe/")+"; }", `did you mean "verbose"?`)

	before = p.waitReady()
	before.Vice.WriteFile(t, "/opt/migrated", "")
	p.Fault("link cut after a migration of the master")
	p.Isolate(t, before.Master)
	p.shell.await(before.Vice, 0, "cssc fence history", "off "+before.Master.Name+" by "+before.Vice.Name+", failed", "existing name/UUID")
	p.HealNetwork()
	if after := p.WaitRoles(p.Members()...); after.Master != before.Master {
		t.Errorf("%s has taken over, although nothing has switched %s off", after.Master.Name, before.Master.Name)
	}
}

// vCenter answers as much of VMware's REST API as fence_vmware_rest needs, and switches the nodes.
type vCenter struct {
	t     *testing.T
	nodes []*lab.Node

	mutex     sync.Mutex
	suspended *lab.Node
	calls     []string
}

func (v *vCenter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	var value any = ""
	for _, node := range v.nodes {
		if r.URL.Query().Get("filter.names") == node.Name {
			state := map[bool]string{false: "POWERED_OFF", true: "POWERED_ON"}[node.Running()]
			if node == v.suspended {
				state = "SUSPENDED"
			}
			value = []map[string]string{{"vm": node.Name, "power_state": state}}
		}
		if strings.Contains(r.URL.Path, "/"+node.Name+"/power/") {
			v.switchPower(r.Context(), node, path.Base(r.URL.Path))
		}
	}
	if err := json.NewEncoder(w).Encode(map[string]any{"value": value}); err != nil {
		v.t.Log(err)
	}
}

func (v *vCenter) switchPower(ctx context.Context, node *lab.Node, action string) {
	switch v.calls = append(v.calls, action+" "+node.Name); {
	case action == "stop":
		node.Machine().Kill()
	case node == v.suspended:
		node.Thaw(v.t)
	default:
		if err := node.Start(context.WithoutCancel(ctx)); err != nil {
			v.t.Error(err)
		}
	}
	v.suspended = nil
}

func (v *vCenter) setSuspended(node *lab.Node) {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	v.suspended = node
}

func (v *vCenter) requireCalls(want ...string) {
	v.t.Helper()
	v.mutex.Lock()
	defer v.mutex.Unlock()
	if !slices.Equal(v.calls, want) {
		v.t.Fatalf("the hypervisor has executed %q, want %q", v.calls, want)
	}
}

// TestTrialSuspendedMasterIsNotResumed
//
// Goal: the vice takes over from a suspended master and leaves it alone, also after a restart of its agent, and the status says what to
// type. A master that cssc has stopped is started again.
// Method: fence_vmware_rest and a mock of vCenter. Its calls and the recorders of the services are the evidence.
func TestTrialSuspendedMasterIsNotResumed(t *testing.T) {
	t.Parallel()
	p := newVirtualPair(t, "require_stopped = true\n")
	hypervisor := &vCenter{t: t, nodes: p.Members()}
	server := &httptest.Server{Listener: p.ListenTCP(t), Config: &http.Server{Handler: hypervisor, ReadHeaderTimeout: time.Minute}}
	server.StartTLS()
	t.Cleanup(server.Close)
	ip, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	before := p.start("fence_vmware_rest", fmt.Sprintf("ip = %q, ipport = %s, ssl_insecure = true", ip, port))
	old, next := before.Master, before.Vice

	p.Fault("master suspended")
	old.Freeze(t)
	p.WriteRecord(history.Pause, old.Name, "")
	hypervisor.setSuspended(old)
	p.WaitRoles(next)
	advice := "in its hypervisor, power it off or discard its saved state, then run: cssc fence on " + old.Name
	p.shell.await(next, 0, "cssc status || :", advice)
	p.shell.expect(next, 0, "cssc fence history", "it was already off or suspended")
	p.shell.expect(next, 0, "systemctl restart cssc-agent")
	p.WaitRoles(next)
	p.shell.await(next, 0, "cssc status || :", advice)
	hypervisor.requireCalls()

	old.Machine().Kill()
	p.WriteRecord(history.Resume, old.Name, "")
	hypervisor.setSuspended(nil)
	p.shell.expect(next, 0, "cssc fence on "+old.Name)
	p.waitReady()
	p.shell.await(next, 0, "cssc status --check")

	p.Fault("link of two virtual machines cut")
	p.Isolate(t, next)
	p.WaitRoles(old)
	p.shell.await(old, 0, "cssc fence history", "on "+next.Name+" by "+old.Name+", confirmed")
	hypervisor.requireCalls("start "+old.Name, "stop "+next.Name, "start "+next.Name)
	p.HealNetwork()
	p.waitReady()
}
