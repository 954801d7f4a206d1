//go:build integration && trials

package drbd_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialDRBDInAGroup
//
// Goal: a disk follows the master of its group, and cannot enter a second one.
// Method: a client writes during a switchover and a power cut, and both disks must have every file after each.
func TestTrialDRBDInAGroup(t *testing.T) {
	c := drbd.New(t, drbd.Config{Group: "db", Prepare: func(node *lab.Node) {
		node.WriteFile(t, "/etc/systemd/system/reader.service", "[Unit]\nRequiresMountsFor="+drbd.Mount+"/files\n[Service]\nExecStart=sleep infinity\n")
	}})
	n1, n2 := c.Servers[0], c.Servers[1]
	for command, reason := range map[string]string{
		"cssc-drbd adopt data --mount /srv/data --group default": "the group db has the in-sync set drbd-data",
		"cssc service add --yes --group default srv-data.mount":  "group db",
		"cssc service add --yes reader":                          "depends on srv-data.mount of the group db",
	} {
		if output := n1.Run(t, "! "+command+" 2>&1"); !strings.Contains(output, reason) {
			t.Errorf("%s: got %q, want %q", command, output, reason)
		}
	}
	c.Switchover()
	if master := c.Settle("after the switchover"); master != n2 {
		t.Fatalf("the disk is on %s, want n2", master.Name)
	}
	n2.Kill()
	c.AwaitWrites("after the power cut", n1)
	if err := n2.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Settle("after the return")
}
