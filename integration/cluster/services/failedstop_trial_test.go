//go:build integration && trials

package services_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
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
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: failedStopText, Extra: lab.WithAgents}, 2*time.Second)
	if err := os.Mkdir(filepath.Join(f.Shared(), "disk"), 0o755); err != nil {
		t.Fatal(err)
	}
	f.Boot(t)
	master := f.WaitStable().Master
	leave := fixture.OccupyMount(f, master)
	failSwitchover(f, master)
	requireSoleMount(f, master)
	f.SleepLeases(15) // the time limit of a release
	requireSoleMount(f, master)
	leave()
	harness.AwaitSuccess(t, master, "cssc status --check") // until then, the role may be about to move
	f.WaitRoles().Master.Run(t, "findmnt", "/srv/data")
}

// TestTrialRemovalOfABusyResource applies a file without a resource that cannot be stopped.
func TestTrialRemovalOfABusyResource(t *testing.T) {
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: failedStopText, Extra: lab.WithAgents}, 2*time.Second)
	if err := os.Mkdir(filepath.Join(f.Shared(), "disk"), 0o755); err != nil {
		t.Fatal(err)
	}
	f.Boot(t)
	master := f.WaitStable().Master
	leave := fixture.OccupyMount(f, master)
	harness.Shell(t, master, `cssc config show | sed '/^\[\[resource/,/^parameters/d' | cssc apply --yes --timeout 5s - || :`)
	lab.Eventually(t, harness.SettleLimit, "the status to name the resource", func() error {
		text, _, err := master.Exec("cssc", "status", "--check")
		if err == nil && !strings.Contains(text, "cssc-resource@data.service") {
			err = errors.New(text)
		}

		return err
	})
	leave()
	harness.AwaitSuccess(t, master, "! findmnt /srv/data && cssc status --check")
}

// TestTrialForcedShutdownWithBusyMount checks that the successor waits for the mount, also while the old master reboots.
func TestTrialForcedShutdownWithBusyMount(t *testing.T) {
	f := newMountCluster(t, lab.ClusterConfig{Size: 3, More: "[shutdown]\nemergency = \"15s\"\n"})
	f.Boot(t)
	master := f.WaitStable().Master
	leave := fixture.OccupyMount(f, master)
	master.Run(t, "cssc", "shutdown", "--noboot", "--force", "--yes")
	requireSoleMount(f, master)
	leave()
	f.WaitRoles(f.Without(master)...)
	master.Run(t, "cssc", "start")

	master = f.WaitStable().Master
	master.Run(t, "systemd-run", "-q", "-p", "Type=exec", "-p", "KillSignal=CONT", "-p", "TimeoutStopSec=10", "-p", "WorkingDirectory=/srv",
		"sh", "-c", "cd data; exec sleep infinity")
	_, _, _ = master.Exec("cssc", "shutdown", "--force", "--yes")
	if exit := master.WaitExit(t); exit != lab.Rebooted {
		t.Errorf("%s: %v, want a reboot", master.Name, exit)
	}
	for _, node := range f.Without(master) {
		if strings.Contains(node.Run(t, "cat", "/proc/mounts"), " /srv/data ") {
			t.Errorf("%s has mounted before %s was down", node.Name, master.Name)
		}
	}
	f.WaitRoles(f.Without(master)...)
}

// TestTrialFrozenDiskInASwitchover thaws the state disk of the old master after the time limits of demote and release.
func TestTrialFrozenDiskInASwitchover(t *testing.T) {
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, StateDisk: true}, 2*time.Second)
	f.Boot(t)
	old := f.WaitStable().Master
	harness.AwaitOutput(t, old, "configuration applied to the cluster", "journalctl", "-u", harness.AgentUnit)
	f.WaitSameState() // a write of the founding that hangs would refuse the switchover
	before := old.Journal(t, "-u", harness.AgentUnit)
	old.FreezeDisk(t)
	_, _, _ = old.Exec("timeout", "5", "cssc", "switchover", "--yes")
	f.WaitRoles(f.Without(old)...)
	f.SleepLeases(16)
	old.HealDisk(t)
	f.WaitRoles()
	since := strings.TrimPrefix(old.Journal(t, "-u", harness.AgentUnit), before)
	for _, text := range []string{"master again", "promote failed", "lead.service failed"} {
		if strings.Contains(since, text) {
			t.Errorf("the journal of %s has %q:\n%s", old.Name, text, since)
		}
	}
	harness.NodeOf(t, old).AwaitCheck(0, "")
}

// TestTrialFailedStopOfAnEarlierTerm checks that a mount that has outlasted a cut is reported after it, and that no third node
// mounts it.
func TestTrialFailedStopOfAnEarlierTerm(t *testing.T) {
	f := newMountCluster(t, lab.ClusterConfig{Size: 3})
	f.Boot(t)
	before := f.WaitStable()
	leave := fixture.OccupyMount(f, before.Master)
	f.Fault("the master %s is cut off", before.Master.Name)
	f.Isolate(t, before.Master)
	after := f.WaitTakeover(before, f.Without(before.Master))
	f.HealNetwork()
	f.WaitStatusText(after.Master, before.Master.Name+" still runs ")
	failSwitchover(f, after.Master)
	harness.Shell(t, after.Vice, "! findmnt /srv/data")
	leave()
	harness.AwaitSuccess(t, before.Master, "! findmnt /srv/data && cssc status --check")
	harness.AwaitSuccess(t, after.Master, "cssc switchover --yes")
}
