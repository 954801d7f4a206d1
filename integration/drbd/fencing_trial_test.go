//go:build integration && trials

package drbd_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialDRBDWithFenceDevices
//
// Goal: two nodes with management boards keep the guarantees without a witness.
// Method: writes must return during each fault, and both disks must have every file after it.
func TestTrialDRBDWithFenceDevices(t *testing.T) {
	const canFailOver = "cssc status --check"
	m := drbd.BootFenced(t)
	master := m.Servers[0]
	if !strings.Contains(master.Await(t, canFailOver+"; cssc status"), "master=n1 ") {
		master = m.Other(master)
	}
	m.SetUp(master)
	m.StartWriter(250*time.Millisecond, m.Servers...)
	settle := func(when string) {
		for isVerified := false; !isVerified; isVerified = m.Verify(when, master) {
			master = m.AwaitReplicated(when)
			master.Await(t, canFailOver)
		}
	}
	settle("at the beginning")
	for _, event := range []fault{
		{"cut of the replication link", func() { m.CutNetwork(t, lab.Second) }},
		{"isolation of the master", func() { m.Disconnect(t, master.Node, m.Other(master).Node) }},
		{"power cut of the standby", func() { m.Other(master).Kill() }},
		{"power cut of the master", func() { master.Kill() }},
	} {
		begin := time.Now()
		m.Logf("%s, with %s as master", event.name, master.Name)
		event.do()
		m.AwaitWrites("after the "+event.name, nil)
		m.Logf("the writer paused for %v", m.Writer.LongestPause(begin).Round(time.Second))
		m.Heal(t)
		for _, server := range m.Servers {
			_ = server.Start(t.Context()) // it fails if the server runs
		}
		settle("after the " + event.name)
	}
}
