//go:build integration

package pages_test

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// bootBareNodes boots three nodes without cssc. nginx runs on them, as after its installation, and root's home directory
// stands for the clone. It has the primary, and the packages that the other tests build too.
func bootBareNodes(t *testing.T) *lab.Lab {
	t.Helper()

	return bootBareNodesOf(t, lab.Suites()[0], lab.NewerVersion)
}

func bootBareNodesOf(t *testing.T, suite, version string) *lab.Lab {
	t.Helper()
	folder, err := lab.Packages(lab.Deb, version)
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(folder, "cssc*.deb"))
	l := lab.New(t)
	for range 3 {
		node := l.Node(t, lab.NodeConfig{Suite: suite, Extra: lab.WithNginx})
		for _, file := range files {
			node.Copy(t, file, filepath.Join(manual.Clone, "build/deb", filepath.Base(file)))
		}
		manual.CopyPrimary(t, node)
		// The lab has no uplink for the recommended packages.
		node.WriteFile(t, "/etc/apt/apt.conf.d/lab", "APT::Install-Recommends false;\nAPT::Get::Assume-Yes true;\n")
		node.PowerOn(t)
	}
	for _, node := range l.Nodes() {
		node.WaitBoot(t)
	}

	return l
}

// requireNginxEverywhere waits until nginx runs on all nodes.
func requireNginxEverywhere(t *testing.T, l *lab.Lab) {
	t.Helper()
	for _, node := range l.Nodes() {
		harness.AwaitOutput(t, node, "SubState=running", "systemctl", "show", "-p", "SubState", "nginx.service")
	}
}

// requireDoorOnlyOn waits until the README's primary is promoted on the master, and a standby on the other nodes.
func requireDoorOnlyOn(t *testing.T, l *lab.Lab, master *lab.Node) {
	t.Helper()
	for _, node := range l.Nodes() {
		want := "standby"
		if node == master {
			want = "primary"
		}
		harness.AwaitOutput(t, node, want, "sh", "-c", "cd /run/door && if test -e open; then echo primary; else echo standby; fi")
	}
}

// requireSwitchoverUnderRequest hands the role over while a client is in the middle of a request, which can never be answered.
func requireSwitchoverUnderRequest(t *testing.T, l *lab.Lab, master *lab.Node) {
	t.Helper()
	conn, err := l.DialTCP(harness.SharedAddress+":80", harness.SettleLimit)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if _, err := conn.Write([]byte("GET / HTTP/1.0\r\n")); err != nil {
		t.Fatal(err)
	}
	before := master.Run(t, "cat", "/run/nginx.pid")
	master.Run(t, "cssc", "switchover", "--yes")
	if after := master.Run(t, "cat", "/run/nginx.pid"); after != before {
		t.Errorf("nginx has the process %s after the switchover, want still %s", after, before)
	}
	_ = conn.SetReadDeadline(time.Now().Add(harness.SettleLimit))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the client got %v, want a reset", err)
	}
}

// TestFiveCommandsSurviveAPowerCut
//
// Goal: the README leads from three bare nodes to a page that a client gets again after the master has lost its power.
// Method: the README's commands install the built packages, try a primary on the first node alone, and set up Debian's nginx.
// Each node's page then has its name. The primary is added to the cluster, and must follow the master.
func TestFiveCommandsSurviveAPowerCut(t *testing.T) {
	t.Parallel()
	followREADME(t, bootBareNodes(t))
}

func followREADME(t *testing.T, l *lab.Lab) {
	t.Helper()
	reader := manual.Open(t, l, "README.md", "pc#", "n1#")
	reader.TypeUntil(manual.NginxSection)
	harness.AwaitOutput(t, l.Nodes()[0], "state=down", "cssc", "status")
	harness.Shell(t, l.Nodes()[0], "cssc start && cssc service remove door --yes")
	reader.TypeRest()
	copyDoor := strings.TrimPrefix(manual.Line(t, "README.md", "pc# cp "), "pc# ")
	for _, node := range l.Nodes() {
		harness.Shell(t, node, "cd; "+copyDoor)
		node.WriteFile(t, "/var/www/html/index.html", node.Name)
	}
	harness.Shell(t, l.Nodes()[0], strings.TrimPrefix(manual.Line(t, "README.md", "pc# cssc service add"), "pc# "))
	first := fixture.AwaitPage(t, l, l.Nodes()...)
	requireSwitchoverUnderRequest(t, l, first)
	master := fixture.AwaitPage(t, l, slices.DeleteFunc(l.Nodes(), func(node *lab.Node) bool { return node == first })...)
	requireNginxEverywhere(t, l)
	harness.AwaitOutput(t, master, "status 0", "sh", "-c", "cssc status --check; echo status $?")
	requireDoorOnlyOn(t, l, master)

	master.PowerCut(t)
	cut := lab.Now()
	next := fixture.AwaitPage(t, l, slices.DeleteFunc(l.Nodes(), func(node *lab.Node) bool { return node == master })...)
	t.Logf("%s serves the page %v after the power cut of %s", next.Name, lab.Now()-cut, master.Name)

	master.Boot(t)
	master.Run(t, "cssc", "status", "--wait")
	requireNginxEverywhere(t, l)
	fixture.AwaitPage(t, l, next)
	requireDoorOnlyOn(t, l, next)
}
