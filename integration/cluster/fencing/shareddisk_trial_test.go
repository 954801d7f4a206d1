//go:build integration && trials

package fencing_test

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTrialSharedDiskPage types the section "Shared disk" of docs/fencing.md. A container cannot mount a disk, so a bind
// mount of a shared folder takes its place. That is no shared disk, so the test sets require_stopped.
func TestTrialSharedDiskPage(t *testing.T) {
	t.Parallel()
	const disk = "/dev/disk/by-id/wwn-0x5000c500a1b2c3d4"
	l := lab.New(t)
	manual.Boot(t, l, []lab.NodeConfig{{Extra: lab.WithAgents}, {Extra: lab.WithAgents}, {Name: "w"}})
	n1, n2 := l.Nodes()[0], l.Nodes()[1]
	reader := manual.OpenSection(t, l, "docs/fencing.md", "Shared disk", "n1# mkfs.ext4 -q "+disk, "n1# mkdir /lab/disk",
		disk, "/lab/disk", `fstype = "ext4"`, `fstype = "none", options = "bind"`,
		"[[resource]]\nname", "[mastership]\nrequire_stopped = true\n[[resource]]\nname")
	reader.TypeUntil("When the master is lost")
	n2.PowerCut(t)
	reader.TypeRest()

	// The proof of a reboot, which the page only describes.
	n2.Boot(t)
	harness.AwaitSuccess(t, n1, "cssc status --check")
	harness.Shell(t, n2, "! findmnt /srv/data")
	n1.PowerCut(t)
	harness.AwaitSuccess(t, n2, "cssc status | grep 'cssc failover --fenced n1'")
	harness.Shell(t, n2, "! findmnt /srv/data")
	n1.Boot(t)
	harness.AwaitSuccess(t, n2, "findmnt /srv/data")
}

// TestTrialHolderIsPoweredOff
//
// Goal: the next master powers off an unreachable holder whose mount is busy, and mounts only after a confirmation.
// Method: fence_ipmilan and a simulated board, which is dead at first. The first elected node then lets the other one try.
func TestTrialHolderIsPoweredOff(t *testing.T) {
	t.Parallel()
	c, boards := lab.NewFencedCluster(t, lab.ClusterConfig{Size: 3, Mastership: "require_stopped = true\nlease = \"5s\"\n"})
	for _, node := range c.Members() {
		harness.NodeOf(t, node).InstallUnit(fixture.BusyMount, "[Mount]\nWhat=tmpfs\nWhere=/srv/data\nType=tmpfs\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	c.Boot(t)
	n1, n2, n3 := c.Members()[0], c.Members()[1], c.Members()[2]
	awaitOnEither := func(what, script string) {
		lab.Eventually(t, vmLimit, what, func() error {
			if tryScript(n2, script) == nil {
				return nil
			}

			return tryScript(n3, script)
		})
	}
	harness.AwaitSuccess(t, n1, "findmnt /srv/data && cssc status --check")
	fixture.OccupyMount((&harness.Cluster{Cluster: c, T: t}), n1)
	boards[0].Hang(t)
	c.Isolate(t, n1)
	awaitOnEither("a failed power-off", "cssc status --json | grep 'power-off has failed'")
	harness.Shell(t, n1, "findmnt /srv/data")
	harness.Shell(t, n2, "! findmnt /srv/data")
	harness.Shell(t, n3, "! findmnt /srv/data")
	boards[0].Recover(t)
	awaitOnEither("the mount", "findmnt /srv/data")
	if events := boards[0].Events(); len(events) == 0 || events[0].IsOn {
		t.Fatalf("the next master has mounted after these events of the board of n1: %v", events)
	}
	lab.Eventually(t, vmLimit, "n1 is switched on again", func() error {
		if events := boards[0].Events(); !events[len(events)-1].IsOn || !n1.Running() {
			return fmt.Errorf("events: %v", events)
		}

		return nil
	})
	n1.WaitBoot(t)
	harness.Shell(t, n1, "! findmnt /srv/data")
}

func tryScript(node *lab.Node, script string) error {
	text, code, err := node.Exec("sh", "-c", script)
	if err == nil && code != 0 {
		err = fmt.Errorf("status %d: %s", code, text)
	}

	return err
}

// diskWriter creates numbered files in the directory $1, and counts those that are synced. It ignores SIGTERM, so the resource agent
// needs half of its stop_timeout to unmount.
const diskWriter = `trap '' TERM; cd /srv/data; mkdir $1; sync .; i=0
while i=$((i+1)); echo $1 $i >$1/$i && sync $1/$i $1; do echo $i >>/run/synced-$1; sleep 0.5; done`

// diskCluster is two virtual machines with one disk, and a witness.
type diskCluster struct {
	*lab.Cluster

	t       *testing.T
	image   string
	vms     map[*lab.Node]*lab.VM
	witness *lab.Node
	// synced is the number of files that the writer of each round has synced.
	synced []int
}

// TestTrialSharedDisk
//
// Goal: a master that is cut off while a process writes to its mount never shares the disk with the next one. After each of five
// takeovers, e2fsck finds no damage, and every synced file is in place.
// Method: ext4 and the agent Filesystem on two virtual machines, which boot once. In turn, the link returns before and after the
// unmount. In the last round it stays down, and the watchdog resets the master.
func TestTrialSharedDisk(t *testing.T) {
	const rounds = 5
	c := newDiskCluster(t)
	master, next := c.Member(t, "n1"), c.Member(t, "n2")
	if c.awaitMount() == next {
		master, next = next, master
	}
	for round := 1; round <= rounds; round++ {
		c.takeOver(master, next, round, round == rounds)
		c.checkDisk(c.vms[next])
		master, next = next, master
	}
}

func newDiskCluster(t *testing.T) *diskCluster {
	var more strings.Builder // each target costs the emulated PID 1 time
	for _, sequence := range []string{"init", "shut", "promote", "demote", "qualify", "disqualify"} {
		fmt.Fprintf(&more, "[sequence.%s]\nlevels = 1\n", sequence)
	}
	fmt.Fprintf(&more, "[[resource]]\nname = \"data\"\nagent = \"ocf:heartbeat:Filesystem\"\nmonitor_interval = \"10m\"\nmonitor_timeout = \"80s\"\n"+
		"stop_timeout = \"60s\"\nparameters = { device = %q, directory = \"/srv/data\", fstype = \"ext4\" }\n", lab.SharedDiskPath)
	c := &diskCluster{t: t, vms: map[*lab.Node]*lab.VM{}, Cluster: lab.NewCluster(t, lab.ClusterConfig{
		Size: 3, Witnesses: []string{"n3"}, Suite: lab.Trixie, Extra: lab.WithAgents, More: more.String(),
		Mastership: fmt.Sprintf("lease = %q\nflap_limit = 0", vmLease),
	})}
	c.image, c.witness = c.NewDisk(t, "data"), c.Member(t, "n3")
	c.HostAddress(t)
	for _, node := range c.Members()[:2] {
		node.WriteFile(t, "/etc/systemd/system.conf.d/watchdog.conf", "[Manager]\nRebootWatchdogSec=off\n")
		node.WriteFile(t, "/usr/local/lib/writer", diskWriter)
		c.vms[node] = node.StartVM(t, lab.Watchdog(), lab.SharedDisk(c.image))
	}
	for _, vm := range c.vms {
		vm.WaitBoot(t)
	}
	c.Boot(t, c.witness)

	return c
}

// printMount uses only built-in commands, which are cheap under emulation.
const printMount = "while read -r _ at _; do test $at != /srv/data || echo mounted; done </proc/mounts"

func (c *diskCluster) hasMount(node *lab.Node) bool {
	text, err := c.vms[node].Exec(printMount)

	return err == nil && strings.Contains(text, "mounted")
}

// watchMount sends, when the node has mounted, the last time at which it surely had not. It asks no other node, because a command on a
// machine that is being reset returns only after its boot.
func (c *diskCluster) watchMount(node *lab.Node) <-chan time.Time {
	result := make(chan time.Time, 1)
	go func() {
		var last time.Time
		defer func() { result <- last }()
		for tick := time.Tick(time.Second); c.t.Context().Err() == nil; <-tick {
			begin := time.Now()
			text, err := c.vms[node].Exec(printMount)
			switch {
			case strings.Contains(text, "mounted") && err == nil:
				return
			case err == nil:
				last = begin
			}
		}
	}()

	return result
}

// await checks a condition once a second, to leave the CPU to the guests.
func (c *diskCluster) await(what string, holds func() bool) {
	c.t.Helper()
	tick, limit := time.NewTicker(time.Second), time.Now().Add(2*vmLimit)
	defer tick.Stop()
	for ; !holds(); <-tick.C {
		if time.Now().After(limit) {
			status, _, _ := c.witness.Exec("cssc", "status")
			c.t.Fatalf("waited in vain for %s:\n%s", what, status)
		}
	}
}

// awaitMount returns the master when the cluster is complete.
func (c *diskCluster) awaitMount() (master *lab.Node) {
	c.await("a ready master and a vice", func() bool {
		status, _, _ := c.witness.Exec("cssc", "status")
		for node := range c.vms {
			if strings.Contains(status, " master="+node.Name+" master_ready=yes vice=n") {
				master = node
			}
		}

		return master != nil
	})

	return master
}

// takeOver cuts the master off while it writes, and returns when the other node has the mount.
func (c *diskCluster) takeOver(master, next *lab.Node, round int, usesWatchdog bool) {
	t, vm, begin := c.t, c.vms[master], time.Now()
	if now := c.awaitMount(); now != master {
		t.Fatalf("round %d: %s has become master without a fault", round, now.Name)
	}
	if usesWatchdog {
		vm.Run(t, `sed -i '/^flap_limit/a watchdog = "`+lab.WatchdogPath+`"' /etc/cssc/cssc.toml; cssc reload || true`)
		c.await("the watchdog in the entry", func() bool { return tryScript(c.witness, "cssc status --json | grep watchdog_wait_usec") == nil })
	}
	c.synced = append(c.synced, 0)
	vm.Run(t, fmt.Sprintf("setsid sh /usr/local/lib/writer %d >/dev/null 2>&1 &", round))
	c.await("the first files", func() bool { return c.countSynced(vm, round) > 2 })
	lastWithout := c.watchMount(next)
	c.Isolate(t, master)
	isUnmounted := func() bool {
		hasNext := c.hasMount(next)
		c.countSynced(vm, round)
		hasOld := len(vm.WatchdogResets()) == 0 && c.hasMount(master)
		if hasNext && hasOld {
			t.Errorf("round %d: both nodes have the disk mounted", round)
		}

		return !hasOld
	}
	c.await("the election of "+next.Name, func() bool {
		isUnmounted()

		return tryScript(c.witness, "cssc status | grep ' master="+next.Name+" '") == nil
	})
	if isUnmounted() && !usesWatchdog {
		t.Errorf("round %d: the mount has not outlasted the election, so the round shows nothing", round)
	}
	switch {
	case usesWatchdog:
		c.await("the reset", func() bool { isUnmounted(); return len(vm.WatchdogResets()) > 0 })
		vm.Kill() // saves its boot
	case round%2 == 0:
		c.await("the unmount", isUnmounted)
		c.Heal(t)
	default:
		c.Heal(t)
		c.await("the unmount", isUnmounted)
	}
	c.await("the mount on "+next.Name, func() bool { return c.hasMount(next) })
	if at := <-lastWithout; usesWatchdog {
		margin := at.Sub(vm.WatchdogResets()[0])
		if margin < 0 {
			t.Errorf("round %d: %s may have mounted before the reset", round, next.Name)
		}
		t.Logf("round %d: %s was without the mount until %v after the reset", round, next.Name, margin.Round(time.Second))
	}
	t.Logf("round %d: %s has taken over from %s, which had synced %d files (%v)", round, next.Name, master.Name, c.synced[round-1],
		time.Since(begin).Round(time.Second))
}

// countSynced reads the counter of the round's writer, if its machine still answers.
func (c *diskCluster) countSynced(vm *lab.VM, round int) int {
	if len(vm.WatchdogResets()) == 0 {
		text, _ := vm.Exec(fmt.Sprintf("while read -r i; do last=$i; done </run/synced-%d; echo $last", round))
		count, _ := strconv.Atoi(strings.TrimSpace(text))
		c.synced[round-1] = max(c.synced[round-1], count)
	}

	return c.synced[round-1]
}

// checkDisk reads the files of all rounds on the new master, and checks the image while that keeps the file system frozen.
func (c *diskCluster) checkDisk(vm *lab.VM) {
	for i, count := range c.synced {
		script := `i=0; while [ $((i+=1)) -le %[2]d ]; do read -r text </srv/data/%[1]d/$i && test "$text" = "%[1]d $i" || echo $i; done`
		if missing := vm.Run(c.t, fmt.Sprintf(script, i+1, count)); missing != "" {
			c.t.Errorf("of the %d synced files of round %d, these are missing or damaged: %s", count, i+1, strings.Fields(missing))
		}
	}
	vm.Run(c.t, "fsfreeze --freeze /srv/data")
	report, err := exec.CommandContext(c.t.Context(), "e2fsck", "-fn", c.image).CombinedOutput()
	vm.Run(c.t, "fsfreeze --unfreeze /srv/data")
	if err != nil || strings.Contains(string(report), "? no") {
		c.t.Errorf("e2fsck -fn after round %d: %v\n%s", len(c.synced), err, report)
	}
}
