//go:build integration && trials

package postgresql_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTrialPostgreSQLPowerFailure
//
// Goal: Network UPS Tools shut all nodes down by the command of the manual, also if the switch or the master has no battery. Each node
// calls its callbacks, and the cluster returns with all rows.
// Method: n3 is wired to the UPS, whose driver reads its state from a file. The other nodes ask n3 over the network.
func TestTrialPostgreSQLPowerFailure(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie, Extra: lab.WithMaintenance, HasThreeServers: true})
	installNUT(t, d)
	fail := func(name string, fault func(master *lab.Node)) databaseCase {
		return databaseCase{name, func(t *testing.T, d *database.Database, master, _ *lab.Node) { failPower(t, d, master, fault) }}
	}
	playCasesOn(t, d,
		fail("all-on-battery", func(*lab.Node) {}),
		fail("dead-switch", func(*lab.Node) { d.CutNetwork(t, lab.First) }),
		fail("dead-master", func(master *lab.Node) { master.PowerCut(t) }),
	)
}

func installNUT(t *testing.T, d *database.Database) {
	t.Helper()
	wired := d.Nodes()[2]
	wired.WriteFile(t, "/etc/nut/ups.conf", "pollinterval = 1\n[ups]\ndriver = dummy-ups\nport = /lab/ups.dev\n")
	wired.WriteFile(t, "/etc/nut/upsd.conf", "LISTEN 0.0.0.0\n")
	wired.WriteFile(t, "/etc/nut/upsd.users", "[monitor]\npassword = lab\nupsmon primary\n")
	for _, node := range d.Nodes() {
		mode, role := "netclient", "secondary"
		if node == wired {
			mode, role = "netserver", "primary"
		}
		node.WriteFile(t, "/etc/nut/nut.conf", "MODE="+mode+"\n")
		node.WriteFile(t, "/etc/nut/upsmon.conf", "MONITOR ups@"+wired.Address+" 1 monitor lab "+role+"\n"+
			manual.Line(t, "docs/operations.md", "SHUTDOWNCMD")+"\nPOLLFREQ 1\nPOLLFREQALERT 1\nDEADTIME 3\nHOSTSYNC 3\nFINALDELAY 0\n")
		node.WriteFile(t, "/etc/systemd/system/flush.service", "[Service]\nType=notify\n"+
			"ExecStart=cssc run-callback --component flush --shut 1 -- sh -c 'echo $CSSC_NODE >>/lab/flushed'\n")
	}
	wired.Run(t, "cssc", "service", "add", "flush", "--role", "all", "--yes")
	harness.Shell(t, wired, "echo 'ups.status: OL' >/lab/ups.dev; upsdrvctl -u root start; systemctl restart nut-server")
	for _, node := range d.Nodes() {
		node.Run(t, "systemctl", "restart", "nut-monitor")
	}
}

// failPower lets every node learn that the UPS is on battery before the fault, as it would if the switch lasted a moment.
func failPower(t *testing.T, d *database.Database, master *lab.Node, fault func(master *lab.Node)) {
	t.Helper()
	wired := d.Nodes()[2]
	if master == wired {
		wired.Run(t, "cssc", "switchover", "--yes")
		master, _ = d.Settle("after the switchover")
	}
	setState := func(state string) { harness.Shell(t, wired, "echo 'ups.status: "+state+"' >/lab/ups.dev") }
	for _, node := range d.Nodes() {
		harness.AwaitSuccess(t, node, "upsc ups@"+wired.Address+" ups.status")
	}
	setState("OB")
	harness.Shell(t, wired, ": >/lab/flushed")
	for _, node := range d.Nodes() {
		harness.AwaitSuccess(t, node, "journalctl -b -u nut-monitor | grep 'on battery'")
	}
	fault(master)
	var want []*lab.Node
	for _, node := range d.Nodes() {
		if node.Running() {
			want = append(want, node)
		}
	}
	setState("OB LB")
	for _, node := range want {
		if exit := node.WaitExitWithin(t, harness.SettleLimit); exit != lab.PoweredOff {
			t.Fatalf("%s: it %v, want it powered off", node.Name, exit)
		}
	}
	d.Heal(t)
	if err := os.WriteFile(filepath.Join(d.Shared(), "ups.dev"), []byte("ups.status: OL\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, node := range d.Nodes() {
		node.PowerOn(t)
	}
	for _, node := range d.Nodes() {
		node.WaitBoot(t)
	}
	flushed := wired.Run(t, "cat", "/lab/flushed")
	for _, node := range want {
		if strings.Count(flushed, node.Name) != 1 {
			t.Errorf("the callback has run on %q, want once on %s", flushed, node.Name)
		}
		t.Log(node.Name, ": ", node.Journal(t, "-b", "-1", "-u", "nut-monitor", "-o", "cat", "-n", "8"))
	}
}
