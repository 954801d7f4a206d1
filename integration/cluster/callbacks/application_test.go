//go:build integration

// Package callbacks_test runs an application of three tiers, whose parts become primary through callbacks.
package callbacks_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const lease = 2 * time.Second

// parts returns the services of the application in the order of promote. They are written in Go, C, Python and shell.
func parts() []string { return []string{"store", "logic", "front", "gate"} }

// partUnit has no start limit, because the tests end a part more often than systemd allows by default.
const partUnit = `[Unit]
After=dbus.service
StartLimitIntervalSec=0
[Service]
Type=notify
ExecStartPre=/usr/local/bin/work %N start
ExecStart=/usr/local/bin/%N
RuntimeDirectory=%N
Restart=on-failure
`

// application is a cluster of three nodes that run the parts. The end of the test checks the clients' answers and the order of the calls.
type application struct {
	*harness.Cluster

	// group is empty for the default group.
	group string
	// clients has a client of each node for each of pages.
	clients map[string][]*lab.WebClient
}

func newApplication(t *testing.T, group string) *application {
	t.Helper()
	config := lab.ClusterConfig{Size: 3, Extra: lab.WithPython}
	if group != "" {
		config.More = fmt.Sprintf("[[group]]\nname = %q\n", group)
	}
	a := &application{Cluster: harness.NewStoppedCluster(t, config, lease), group: group}
	harness.RunOnHost(t, "flock", "testdata", "make", "-s", "-C", "testdata")
	for _, node := range a.Members() {
		installParts(t, node)
	}
	a.Boot(t)
	master := a.WaitStable().Master
	a.WaitVotes(master)
	a.startClients()
	t.Cleanup(a.checkOrder)
	for _, part := range parts() {
		a.RequireSuccess(master, a.command("service add "+part+" --role all --level 0")...)
	}

	return a
}

func installParts(t *testing.T, node *lab.Node) {
	t.Helper()
	node.Copy(t, lab.BuildProgram(t, "./integration/cluster/callbacks/store"), "/usr/local/bin/store")
	node.Copy(t, harness.SourcePath(t, "build/tiers/logic"), "/usr/local/bin/logic")
	node.Copy(t, harness.SourcePath(t, "build/tiers/libcssc.so.0"), "/usr/lib/libcssc.so.0")
	for _, script := range []string{"front", "gate", "work"} {
		node.Copy(t, "testdata/"+script, "/usr/local/bin/"+script)
	}
	for _, part := range parts() {
		node.WriteFile(t, "/etc/systemd/system/"+part+".service", partUnit)
	}
}

// command returns a command of cssc for the application's group.
func (a *application) command(words string) []string {
	return strings.Fields("env CSSC_GROUP=" + a.group + " cssc " + words)
}

// awaitHealthy returns the primary and the vice, once only the master serves and the status is green on all nodes.
func (a *application) awaitHealthy() (master, vice *lab.Node) {
	a.T.Helper()
	a.WaitStable()
	lab.Eventually(a.T, recoveryTimeout, "a healthy application", func() error {
		var status struct{ Master, Vice string }
		for _, node := range a.Members() {
			if output, code, err := node.Exec("cssc", "status", "--check"); err != nil || code != 0 {
				return errors.Join(err, fmt.Errorf("the status of %s is\n%s", node.Name, output))
			}
		}
		output, _, _ := a.Members()[0].Exec(a.command("status --json")...)
		if err := json.Unmarshal([]byte(output), &status); err != nil || status.Master == "" || status.Vice == "" {
			return fmt.Errorf("no master or no vice in %s", output)
		}
		master, vice = a.Member(a.T, status.Master), a.Member(a.T, status.Vice)
		for name := range pages() {
			if serving := harness.Names(a.servers(name)); serving != master.Name {
				return fmt.Errorf("the status is green and %s is master, but %s is primary on %q", master.Name, name, serving)
			}
		}

		return nil
	})

	return master, vice
}

// hold makes a step of a part wait until release is called. The step is a sequence or "start". await waits until it has begun.
func (a *application) hold(node *lab.Node, part, step string) (await, release func()) {
	file, from := fmt.Sprintf("/lab/hold-%s-%s-%s", node.Name, part, step), len(a.ReadShared(callsFile))
	a.TouchShared(file)

	return func() { awaitCall(a.Cluster, from, node.Name+" "+part+" "+step+" begin") }, func() { a.RemoveShared(file) }
}

// awaitCall waits for the words in callsFile, after an offset.
func awaitCall(c *harness.Cluster, from int, words string) {
	c.T.Helper()
	lab.Eventually(c.T, recoveryTimeout, words, func() error {
		if calls := c.ReadShared(callsFile)[from:]; !strings.Contains(calls, words) {
			return fmt.Errorf("only\n%s", calls)
		}

		return nil
	})
}
