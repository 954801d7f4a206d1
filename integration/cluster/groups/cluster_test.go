//go:build integration

// Package groups_test runs clusters with several groups.
package groups_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// onceUnit holds a lock on a file that all nodes share, so the kernel notices a second instance. It logs its starts.
const onceUnit = `[Unit]
StartLimitIntervalSec=0
[Service]
Type=exec
ExecStart=/bin/sh -ec 'test ! -e /etc/broken-%i; exec 9>>/lab/%i.starts; flock -n 9 || echo %i on %H >>/lab/twice; echo %H >&9; exec sleep infinity'
`

// twoGroups has the service web in the default group, and db in a group of its own.
const twoGroups = `
[[service]]
unit = "once@web"
[[group]]
name = "db"
prefer = "n2"
[[service]]
unit = "once@db"
group = "db"
`

type cluster struct{ *harness.Cluster }

func newCluster(t *testing.T, size int) (cluster, []*lab.Node) {
	t.Helper()
	c := cluster{harness.NewStoppedCluster(t, lab.ClusterConfig{Size: size}, 2*time.Second)}
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/once@.service", onceUnit)
	}
	t.Cleanup(func() {
		if twice := c.read("twice"); twice != "" {
			t.Errorf("a second instance has started: %s", twice)
		}
	})
	c.Boot(t, c.Members()...)
	c.WaitRolesAndVotes()

	return c, c.Members()
}

func (c cluster) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(c.Shared(), name))

	return strings.Join(strings.Fields(string(text)), " ")
}

// run ends the test unless the command has the exit status and prints the patterns.
func (c cluster) run(node *lab.Node, status int, line string, patterns ...string) {
	c.T.Helper()
	if c.Expect(node, status, line, patterns...); c.T.Failed() {
		c.T.FailNow()
	}
}

func (c cluster) apply(node *lab.Node, status int, tables string, patterns ...string) {
	c.T.Helper()
	node.WriteFile(c.T, "/etc/cluster.toml", c.Text()+tables)
	c.run(node, status, "cssc apply --yes /etc/cluster.toml", patterns...)
}

// placeOf returns the names of the nodes that have a process of the service.
func (c cluster) placeOf(service string) string {
	var nodes []string
	for _, node := range c.Members() {
		if _, code, err := node.Exec("systemctl", "is-active", "once@"+service); node.Running() && err == nil && code == 0 {
			nodes = append(nodes, node.Name)
		}
	}

	return strings.Join(nodes, " ")
}

func (c cluster) requirePlace(service, want string) {
	c.T.Helper()
	if got := c.placeOf(service); got != want {
		c.T.Fatalf("%s runs on %q, want %q", service, got, want)
	}
}

func (c cluster) awaitPlace(service, want string) {
	c.T.Helper()
	lab.Eventually(c.T, time.Minute, service+" on "+want, func() error {
		if got := c.placeOf(service); got != want {
			return fmt.Errorf("it runs on %q", got)
		}

		return nil
	})
}

// requireStarts compares all starts of a service since the beginning of the test.
func (c cluster) requireStarts(service, want string) {
	c.T.Helper()
	if got := c.read(service + ".starts"); got != want {
		c.T.Fatalf("%s has started on %q, want %q", service, got, want)
	}
}

// awaitWhole waits until both groups could be moved.
func (c cluster) awaitWhole() {
	c.T.Helper()
	c.WaitRolesAndVotes()
	harness.AwaitSuccess(c.T, c.Members()[0], "cssc reboot --rolling --dry-run && cssc switchover --group db --dry-run")
}
