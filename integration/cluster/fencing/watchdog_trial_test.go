//go:build integration && trials

package fencing_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// vmWatchdogTimeout leaves an emulated CPU on a busy host the time to restart the guard.
	vmWatchdogTimeout = 45 * time.Second
	watchdogState     = "grep -x %s /sys/class/watchdog/watchdog0/state"
)

// watchdogCluster is a cluster of three in which the virtual machine n2 has a watchdog. Its master role has a mount.
type watchdogCluster struct {
	*lab.Cluster

	t        *testing.T
	vm       *lab.VM
	node, n1 *lab.Node
}

func watchdogKeys(device string) string {
	return fmt.Sprintf("watchdog = %q\nwatchdog_timeout = %q\n", device, vmWatchdogTimeout)
}

// newWatchdogCluster boots the cluster. isSetUp configures the watchdog before that.
func newWatchdogCluster(t *testing.T, isSetUp bool) *watchdogCluster {
	mastership := fmt.Sprintf("lease = \"%[1]v\"\nrestart_grace = \"%[1]v\"\nflap_limit = 0\n", 2*vmLease)
	if isSetUp {
		mastership += watchdogKeys(lab.WatchdogPath)
	}
	var fewLevels strings.Builder // each target costs the emulated PID 1 time
	for _, sequence := range []string{"init", "shut", "promote", "demote", "qualify", "disqualify"} {
		fmt.Fprintf(&fewLevels, "[sequence.%s]\nlevels = 1\n", sequence)
	}
	c := &watchdogCluster{t: t, Cluster: lab.NewCluster(t, lab.ClusterConfig{
		Size: 3, Witnesses: []string{"n3"}, Mastership: mastership, More: fewLevels.String(),
	})}
	c.n1, c.node = c.Member(t, "n1"), c.Member(t, "n2")
	c.node.WriteFile(t, "/etc/systemd/system/mnt.mount", "[Mount]\nWhat=data\nWhere=/mnt\nType=tmpfs\n"+masterUnit)
	if err := lab.Enable(c.node, "mnt.mount"); err != nil {
		t.Fatal(err)
	}
	if isSetUp {
		c.node.WriteFile(t, "/etc/systemd/system.conf.d/watchdog.conf", "[Manager]\nRebootWatchdogSec=off\n")
	}
	c.HostAddress(t)
	c.vm = c.node.StartVM(t, lab.Watchdog())
	c.Boot(t, c.n1, c.Member(t, "n3"))
	c.vm.WaitBoot(t)
	c.vm.Await(t, "test -e /run/cssc/role/vice")

	return c
}

// configure replaces the watchdog's keys on all nodes.
func (c *watchdogCluster) configure(device string) {
	c.t.Helper()
	c.n1.WriteFile(c.t, "/var/tmp/cssc.toml", strings.Replace(c.Text(), "[mastership]\n", "[mastership]\n"+watchdogKeys(device), 1))
	lab.Eventually(c.t, vmLimit, "cssc apply", func() error {
		output, code, err := c.n1.Exec("cssc", "apply", "--yes", "/var/tmp/cssc.toml")
		if code != 0 || err != nil {
			return fmt.Errorf("%s: %v", output, err) //nolint:errorlint // may be nil
		}

		return nil
	})
}

func (c *watchdogCluster) awaitStatus(text string) {
	c.t.Helper()
	c.t.Log(c.vm.Await(c.t, "cssc status | tr -s '\n ' ' ' | grep -o '"+text+".*'"))
}

// promote makes the virtual machine master.
func (c *watchdogCluster) promote() {
	c.t.Helper()
	c.vm.Await(c.t, "test -e /run/cssc/role/vice")
	lab.Eventually(c.t, vmLimit, "the virtual machine is master", func() error {
		output, _, _ := c.n1.Exec("sh", "-c", "test -e "+harness.MasterFile+" && cssc switchover --yes")
		if _, err := c.vm.Exec("mountpoint /mnt"); err != nil {
			return fmt.Errorf("%w; switchover: %s", err, output)
		}

		return nil
	})
	c.t.Log("the virtual machine is master")
	c.vm.Await(c.t, "systemctl is-active cssc-master.target; test -e /var/lib/cssc/watchdog-armed; "+fmt.Sprintf(watchdogState, "active"))
}

// requireNoReset waits for longer than the timeout, by the guest's clock.
func (c *watchdogCluster) requireNoReset(what string) {
	c.t.Helper()
	c.t.Log(what)
	before := len(c.vm.WatchdogResets())
	_, err := c.vm.Exec(fmt.Sprintf("sleep %.0f", 1.2*vmWatchdogTimeout.Seconds()))
	if resets := c.vm.WatchdogResets(); len(resets) > before || err != nil {
		c.t.Fatalf("%s: resets at %v; %v", what, resets, err)
	}
}

// awaitReset returns the time of the nth reset.
func (c *watchdogCluster) awaitReset(n int) time.Time {
	c.t.Helper()
	lab.Eventually(c.t, vmLimit, "a reset", func() error {
		if len(c.vm.WatchdogResets()) < n {
			return fmt.Errorf("there were fewer than %d", n)
		}

		return nil
	})

	return c.vm.WatchdogResets()[n-1]
}

// documentedSetup returns the commands of docs/fencing.md that keep systemd away from the device.
func documentedSetup(t *testing.T) string {
	page, err := os.ReadFile(harness.SourcePath(t, "docs/fencing.md"))
	commands := regexp.MustCompile(`(?s)mkdir -p /etc/systemd/system.conf.d.*?daemon-reexec`).Find(page)
	if commands == nil {
		t.Fatalf("docs/fencing.md lacks the commands: %v", err)
	}

	return string(commands)
}

// awaitDoctor waits until the output of cssc doctor has all patterns.
func (c *watchdogCluster) awaitDoctor(patterns ...string) {
	c.t.Helper()
	c.t.Log(c.vm.Await(c.t, "cssc doctor --timeout 100s >/run/doctor || true; grep '"+strings.Join(patterns, "' /run/doctor; grep '")+"' /run/doctor"))
}

// TestTrialVMWatchdogFaults configures a watchdog on a running vice: one that others hold, one that is missing, and one that cannot be
// stopped.
func TestTrialVMWatchdogFaults(t *testing.T) {
	c := newWatchdogCluster(t, false)
	c.configure(lab.WatchdogPath)
	c.awaitStatus("systemd uses /dev/watchdog0 too.*RebootWatchdogSec=off")
	c.vm.Run(t, "systemd-run --unit other sh -c 'exec 3>/dev/watchdog0; while sleep 1; do test -e /run/end && break; echo >&3; done; printf V >&3'")
	c.vm.Await(t, fmt.Sprintf(watchdogState, "active"))
	c.vm.Run(t, documentedSetup(t))
	c.awaitStatus("another program holds /dev/watchdog0")
	c.vm.Run(t, "touch /run/end")
	c.vm.Await(t, "grep i6300ESB /run/cssc/guard-watchdog; "+fmt.Sprintf(watchdogState, "inactive"))

	c.configure("/dev/watchdog1")
	c.awaitStatus("/dev/watchdog1 does not exist")
	boot := c.vm.BootID(t)
	c.vm.Run(t, "modprobe softdog nowayout=1")
	c.vm.Await(t, "grep cannot_stop /run/cssc/guard-watchdog")
	c.requireNoReset("a vice whose watchdog cannot be stopped")
	c.awaitDoctor("a virtual watchdog pauses with its machine", "watchdog1 is softdog", "watchdog1 cannot be stopped")
	if c.vm.BootID(t) != boot {
		t.Error("softdog has rebooted the node")
	}
}

// TestTrialVMWatchdogSparesHealthyMaster restarts the guard of a master, and lets its lease end without the agent.
func TestTrialVMWatchdogSparesHealthyMaster(t *testing.T) {
	c := newWatchdogCluster(t, true)
	c.promote()
	c.vm.Run(t, "systemctl kill --kill-whom=main -s KILL cssc-guard")
	c.vm.Await(t, "grep -z LISTEN_FDNAMES=watchdog /proc/$(systemctl show -P MainPID cssc-guard)/environ; systemctl is-active cssc-guard")
	c.vm.Run(t, "systemctl restart cssc-guard; ! dmesg | grep 'watchdog did not stop'") // the kernel logs that at each close

	c.vm.Run(t, "systemctl stop cssc-agent")
	c.vm.Await(t, "! mountpoint /mnt")
	c.requireNoReset("the lease has ended, and the guard has stopped the role")
	c.vm.Run(t, "systemctl start cssc-agent")
	c.vm.Await(t, "test ! -e /var/lib/cssc/watchdog-armed; "+fmt.Sprintf(watchdogState, "inactive"))
}

// reboot reboots a new master by a command, and returns when it is vice again.
func (c *watchdogCluster) reboot(command string) {
	c.promote()
	boot := c.vm.BootID(c.t)
	c.vm.Run(c.t, command)
	c.vm.Await(c.t, "! grep -x "+strings.TrimSpace(boot)+" /proc/sys/kernel/random/boot_id")
	c.vm.Await(c.t, "test -e /run/cssc/role/vice")
	c.t.Log(c.vm.Run(c.t, "journalctl -b -1 -o short-monotonic | grep -i 'guard\\|mnt\\|cycle' | tail -n 25"))
	if resets := c.vm.WatchdogResets(); len(resets) > 0 {
		c.t.Errorf("resets at %v", resets)
	}
}

// TestTrialVMWatchdogReboot checks that the reboot of a master disarms the watchdog, and does not count as a reset.
func TestTrialVMWatchdogReboot(t *testing.T) {
	c := newWatchdogCluster(t, true)
	c.reboot("systemctl reboot")
	c.vm.Run(t, "test ! -e /var/lib/cssc/watchdog-resets.json")
}

// TestTrialVMWatchdogResets isolates a master with a busy mount, whose guard keeps crashing. In the next boot it stops agent and guard
// of the master. After these two resets the node must go last until it is unlocked.
func TestTrialVMWatchdogResets(t *testing.T) {
	c := newWatchdogCluster(t, true)
	c.promote()
	c.vm.Run(t, "systemd-run sh -c 'cd /mnt; exec sleep infinity'\n"+
		"systemd-run sh -c 'while test -e "+harness.MasterFile+"; do sleep 1; done; "+
		"while sleep 3; do systemctl -q is-active cssc-guard && sleep 2 && systemctl kill -s KILL cssc-guard; done'")
	c.Isolate(t, c.node)
	cut := time.Now()
	took := c.awaitReset(1).Sub(cut)
	t.Logf("a master with a busy mount and a crashing guard was reset %v after the cut", took)
	if took > 2*vmLease+vmWatchdogTimeout {
		t.Errorf("want at most the lease and the timeout, %v", 2*vmLease+vmWatchdogTimeout)
	}
	c.Heal(t)

	c.promote()
	c.vm.Run(t, "systemctl stop cssc-agent cssc-guard")
	stopped := time.Now()
	took = c.awaitReset(2).Sub(stopped)
	t.Logf("a master was reset %v after the stop of its guard", took)
	if (took - vmWatchdogTimeout).Abs() > vmWatchdogTimeout/4 { // the command ends some time after the close that feeds last
		t.Errorf("want about %v", vmWatchdogTimeout)
	}
	c.awaitStatus("reset with an armed watchdog, 2 times in a row")
	c.vm.Run(t, "cssc unlock")
	c.vm.Await(t, "test -e /run/cssc/role/vice; test ! -e /var/lib/cssc/watchdog-resets.json")
}
