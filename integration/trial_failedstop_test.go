//go:build integration && trials

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// failedStopText has a file system that stays mounted while it is in use, and short time limits for it.
const failedStopText = `[[resource]]
name = "data"
level = 1
agent = "ocf:heartbeat:Filesystem"
parameters = { device = "/lab/disk", directory = "/srv/data", fstype = "none", options = "bind", force_unmount = "false" }
[sequence.demote]
timeout = "10s"
[sequence.promote]
timeout = "15s"
`

// TestTrialBusyResource requests a switchover while a resource cannot stop, and waits beyond all time limits of the levels.
func TestTrialBusyResource(t *testing.T) {
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3, More: failedStopText, Extra: lab.WithAgents}, 2*time.Second)
	if err := os.Mkdir(filepath.Join(f.Shared(), "disk"), 0o755); err != nil {
		t.Fatal(err)
	}
	f.Boot(t)
	master := f.waitStable().master
	leave := f.occupyMount(master)
	f.failSwitchover(master)
	f.requireSoleMount(master)
	f.sleepLeases(15) // the time limit of a release
	f.requireSoleMount(master)
	leave()
	f.waitRoles().master.Run(t, "findmnt", "/srv/data")
}

// TestTrialForcedShutdownWithBusyMount checks that the successor waits for the mount, also while the old master reboots.
func TestTrialForcedShutdownWithBusyMount(t *testing.T) {
	f := newMountCluster(t, lab.ClusterConfig{Size: 3, More: "[shutdown]\nemergency = \"15s\"\n"})
	f.Boot(t)
	master := f.waitStable().master
	leave := f.occupyMount(master)
	master.Run(t, "cssc", "shutdown", "--noboot", "--force", "--yes")
	f.requireSoleMount(master)
	leave()
	f.waitRoles(f.without(master)...)
	master.Run(t, "cssc", "start")

	master = f.waitStable().master
	master.Run(t, "systemd-run", "-q", "-p", "Type=exec", "-p", "KillSignal=CONT", "-p", "TimeoutStopSec=10", "-p", "WorkingDirectory=/srv",
		"sh", "-c", "cd data; exec sleep infinity")
	_, _, _ = master.Exec("cssc", "shutdown", "--force", "--yes")
	if exit := master.WaitExit(t); exit != lab.Rebooted {
		t.Errorf("%s: %v, want a reboot", master.Name, exit)
	}
	for _, node := range f.without(master) {
		if strings.Contains(node.Run(t, "cat", "/proc/mounts"), " /srv/data ") {
			t.Errorf("%s has mounted before %s was down", node.Name, master.Name)
		}
	}
	f.waitRoles(f.without(master)...)
}

// TestTrialFrozenDiskInASwitchover thaws the state disk of the old master after the time limits of demote and release.
func TestTrialFrozenDiskInASwitchover(t *testing.T) {
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3, StateDisk: true}, 2*time.Second)
	f.Boot(t)
	old := f.waitStable().master
	before := old.Journal(t, "-u", agentUnit)
	old.FreezeDisk(t)
	_, _, _ = old.Exec("timeout", "5", "cssc", "switchover", "--yes")
	f.waitRoles(f.without(old)...)
	f.sleepLeases(16)
	old.HealDisk(t)
	f.waitRoles()
	since := strings.TrimPrefix(old.Journal(t, "-u", agentUnit), before)
	for _, text := range []string{"master again", "promote failed", "lead.service failed"} {
		if strings.Contains(since, text) {
			t.Errorf("the journal of %s has %q:\n%s", old.Name, text, since)
		}
	}
	(&testNode{old, t}).awaitCheck(0, "")
}

// TestTrialFailedStopOfAnEarlierTerm checks that a mount that has outlasted a cut is reported after it, and that no third node
// mounts it.
func TestTrialFailedStopOfAnEarlierTerm(t *testing.T) {
	f := newMountCluster(t, lab.ClusterConfig{Size: 3})
	f.Boot(t)
	before := f.waitStable()
	leave := f.occupyMount(before.master)
	f.fault("the master %s is cut off", before.master.Name)
	f.Isolate(t, before.master)
	after := f.waitTakeover(before, f.without(before.master))
	f.heal()
	f.waitStatusText(after.master, before.master.Name+" still runs ")
	f.failSwitchover(after.master)
	sh(t, after.vice, "! findmnt /srv/data")
	leave()
	awaitSuccess(t, before.master, "! findmnt /srv/data && cssc status --check")
	awaitSuccess(t, after.master, "cssc switchover --yes")
}
