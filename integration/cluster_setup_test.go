//go:build integration

package integration_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// newBareCluster boots nodes on which cssc is only installed. Their recorders run as soon as an agent makes them master.
func newBareCluster(t *testing.T, size int) *testCluster {
	t.Helper()

	return newBareClusterOf(t, lab.ClusterConfig{Size: size})
}

func newBareClusterOf(t *testing.T, config lab.ClusterConfig) *testCluster {
	t.Helper()
	f := newStoppedCluster(t, config, 2*time.Second)
	for _, node := range f.Members() {
		links, _ := filepath.Glob(filepath.Join(node.Root(), "etc/systemd/system/multi-user.target.wants/cssc-*"))
		for _, file := range append(links, filepath.Join(node.Root(), configPath), filepath.Join(node.Root(), "etc/cssc/keyring")) {
			if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
		}
	}
	f.Boot(t)

	return f
}

// initLine returns the command that founds a cluster of the nodes.
func initLine(name string, nodes ...*lab.Node) string {
	line := "cssc init " + name
	for _, node := range nodes {
		line += fmt.Sprintf(" %s=%s", node.Name, node.Address)
	}

	return line
}

// found runs a line with cssc init, and returns the token that it prints.
func (t *testCluster) found(node *lab.Node, line string) string {
	t.t.Helper()
	output := node.Run(t.t, "sh", "-ec", line)
	t.print("%s# %s\n%s", node.Name, line, output)
	match := regexp.MustCompile(`(?m)^  cssc join \S+ --token (\S+)$`).FindStringSubmatch(output)
	if match == nil {
		t.t.Fatalf("%s prints no join line:\n%s", line, output)
	}

	return match[1]
}

// expectNoChange is expect for a command that must leave the files, the agent and the master's service of the node as they are.
func (t *testCluster) expectNoChange(node *lab.Node, status int, line string, patterns ...string) {
	t.t.Helper()
	const state = "find /etc/cssc /etc/systemd/system ! -type d -printf '%p %i %T@\n' | sort; " +
		"systemctl show -p MainPID,ActiveState cssc-agent lead.service"
	before := node.Run(t.t, "sh", "-c", state)
	t.expect(node, status, line, patterns...)
	if after := node.Run(t.t, "sh", "-c", state); after != before {
		t.t.Errorf("%s has changed %s from\n%s\nto\n%s", line, node.Name, before, after)
	}
}

// TestInitAndJoin sets up three bare nodes, with mistakes on the way. The history shows that no joining node ever acts as master.
func TestInitAndJoin(t *testing.T) {
	t.Parallel()
	f := newBareCluster(t, 3)
	n1, n2, n3 := f.Members()[0], f.Members()[1], f.Members()[2]
	found := initLine("web", n1, n2, n3)
	f.expectNoChange(n1, 0, found+" --dry-run --json", `"changed": true`)
	token := f.found(n1, found)
	lives := f.recorderProcesses()
	join := "cssc join " + n1.Address + " --token "

	f.expectNoChange(n2, 4, found, `n1 already listens`, `run on n1: cssc token`)
	f.expectNoChange(n2, 2, join+token[:50], `incomplete: it has 50 of 72 characters`)
	f.expectNoChange(n2, 4, "hostname web7; "+join+token,
		`is called web7`, `hostnamectl set-hostname n2$`)
	f.expectNoChange(n2, 0, "hostname n2; "+join+token+" --dry-run", `^enable cssc-agent.service$`)
	f.expect(n3, 0, "echo '"+join+token+"' | "+join+"-", `^n3 has joined the cluster web`)
	f.expect(n1, 0, "cssc status", `voters=2 voters_heard=2`)
	f.expect(n3, 0, "stat -c %a "+configPath, `^644$`)
	f.expect(n2, 0, "cssc join "+n3.Address+" --json --token "+token, `"changed": true`)
	f.expect(n2, 0, "cssc status && systemctl is-enabled cssc-agent cssc-leave", `master=n1 `, `voters=3 voters_heard=3`)

	f.expectNoChange(n1, 0, found, `^nothing to change`, token)
	f.expectNoChange(n2, 0, join+token+" --json", `"changed": false`)
	f.expectNoChange(n3, 0, "cssc join "+n1.Address, `^nothing to change`)
	f.expectNoChange(n2, 4, initLine("db", n2), `already a member of the cluster web`)
	f.expect(n2, 0, "cssc token", `^cssc join `+n2.Address+` --token `+token+`$`)
	if last := f.lastMaster(f.records()); f.countMasterships() != 1 || last.Name != lives[0] {
		t.Errorf("%d processes have served as master, the last is %s; want only %s", f.countMasterships(), last.Name, lives[0])
	}
	for _, node := range f.Members() {
		if strings.Contains(node.Journal(t, "-o", "export"), token[len(token)-30:]) {
			t.Errorf("the journal of %s contains the token", node.Name)
		}
	}

	before := f.waitRoles()
	f.fault("the founder loses power")
	n1.PowerCut(t)
	f.waitViceTakeover(before, f.without(n1))
}
