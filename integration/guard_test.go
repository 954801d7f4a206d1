//go:build integration

package integration_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// leaseFile holds the lease record, which the agent writes and the guard reads.
	leaseFile = "/run/cssc/lease"
	// masterFile exists while the members may start. The agent creates it, and the guard removes it.
	masterFile = "/run/cssc/role/master"
	// heartbeatFile has the heartbeats of the member of the master's targets.
	heartbeatFile = "/var/log/life"
	// trialLease is the lease of the configuration below, four times the guard's watchdog interval.
	trialLease = "2s"
	// guardedAddress is the unit of an address of the master.
	guardedAddress = "cssc-address@192.0.2.100"
	// guardLimit bounds every wait of these tests.
	guardLimit = 2 * time.Minute
)

// guardNode is a node of a larger cluster without an agent. The test writes the lease record in its place.
type guardNode struct{ *testNode }

// newGuarded boots a node with a guard and a member that ignores SIGTERM and writes heartbeats to a file.
func newGuarded(n *testNode, heartbeats string) guardNode {
	n.t.Helper()
	n.config("[security]\ninsecure = true\n[local]\nnode = \"n1\"\n[mastership]\nprofile = \"default\"\n" +
		"[[node]]\nname = \"n1\"\naddress = \"192.0.2.1\"\n[[node]]\nname = \"n2\"\naddress = \"192.0.2.2\"\n" +
		"[[node]]\nname = \"n3\"\naddress = \"192.0.2.3\"\n")
	n.WriteFile(n.t, "/etc/systemd/system/cssc-agent.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	n.unit("stubborn.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/usr/bin/probe stubborn "+heartbeats+
		"\nRestart=always\nRestartSec=0\n[Install]\nWantedBy=cssc-master-0.target\n")
	n.unit("address.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/touch /run/address\n"+
		"ExecStop=/bin/rm /run/address\n[Install]\nWantedBy=cssc-master.target\n")
	// Its process is gone, and the kernel would remove the address too late.
	n.unit(guardedAddress+".service", "[Service]\nType=oneshot\nRemainAfterExit=yes\n"+
		"ExecStart=/bin/ip address replace 192.0.2.100/32 dev host0 valid_lft 3600 preferred_lft 3600\n[Install]\nWantedBy=cssc-master.target\n")
	n.Boot(n.t)
	n.Run(n.t, "systemctl", "start", "cssc-guard.service")
	if got := strings.TrimSpace(n.Run(n.t, "systemctl", "show", "-P", "WatchdogUSec", "cssc-guard.service")); got != "666ms" {
		n.t.Errorf("%s: the guard's watchdog is %s, want a third of the lease", n.Suite, got)
	}

	return guardNode{n}
}

// trial has the times of one lease that was not renewed, in nanoseconds of the lease clock.
type trial struct{ killAt, until, last int64 }

func (r trial) String() string {
	return fmt.Sprintf("deadline → last heartbeat %7.2f ms, before the end of the lease %7.2f ms",
		float64(r.last-r.killAt)/1e6, float64(r.until-r.last)/1e6)
}

func (g guardNode) startMembers() {
	g.t.Helper()
	g.WriteFile(g.t, heartbeatFile, "")
	g.WriteFile(g.t, masterFile, "")
	g.Run(g.t, "systemctl", "start", "cssc-master-0.target", "cssc-master.target")
	lab.Eventually(g.t, guardLimit, "a heartbeat of the member", func() error {
		if g.lastHeartbeat() == 0 {
			return errors.New("no heartbeat")
		}

		return nil
	})
}

// lastHeartbeat returns the time of the member's last heartbeat, or 0 if there is none.
func (g guardNode) lastHeartbeat() int64 {
	output, code, err := g.Exec("cat", heartbeatFile+".beat")
	if err != nil || code != 0 {
		return 0
	}
	at, _ := strconv.ParseInt(strings.TrimSpace(output), 10, 64)

	return at
}

// lease writes a lease, or reads the active one.
func (g guardNode) lease(what, length string) (r trial) {
	g.t.Helper()
	output := g.Run(g.t, "/usr/bin/probe", "lease", leaseFile, what, length)
	if _, err := fmt.Sscan(output, &r.killAt, &r.until); err != nil {
		g.t.Fatalf("write a lease: %q: %v", output, err)
	}

	return r
}

// waitMembersEnd waits until the guard reports the end of all members, and checks the times.
func (g guardNode) waitMembersEnd(name string, r trial) {
	g.t.Helper()
	lab.Eventually(g.t, guardLimit, "the members are gone after "+name, func() error {
		for _, unit := range []string{"stubborn.service", "address.service", "cssc-master-0.target"} {
			if g.active(unit) {
				return fmt.Errorf("%s is active", unit)
			}
		}
		if list, _, err := g.Exec("ip", "-br", "address"); err != nil || strings.Contains(list, "192.0.2.100/32") {
			return errors.Join(errors.New("the address was not removed: "+list), err)
		}
		if _, code, _ := g.Exec("test", "-e", "/run/address"); code == 0 {
			return errors.New("the member without a process was not stopped")
		}

		return nil
	})
	if _, code, _ := g.Exec("test", "-e", masterFile); code == 0 {
		g.t.Errorf("%s: %s: the guard has left %s, so systemd may start the members again", g.Suite, name, masterFile)
	}
	r.last = g.lastHeartbeat()
	g.t.Logf("%s: %-34s %s", g.Suite, name, r)
	if r.last >= r.until {
		g.t.Errorf("%s: %s: the member lived until %d, %v after the end of the lease", g.Suite, name, r.last, time.Duration(r.last-r.until))
	}
	if starts := strings.Count(g.ReadFile(g.t, heartbeatFile), "start"); starts != 1 {
		g.t.Errorf("%s: %s: the member was started %d times, want once", g.Suite, name, starts)
	}
	g.Run(g.t, "/usr/bin/probe", "lease", leaseFile, "clear", "-")
}

func (g guardNode) pid(unit string) string {
	g.t.Helper()

	return strings.TrimSpace(g.Run(g.t, "systemctl", "show", "-P", "MainPID", unit))
}

// TestGuardTerminatesMembersAfterLeaseEnd writes a lease and does not renew it, with one fault after the
// other. The member ignores SIGTERM and restarts at once. Its last heartbeat is older than the end of the
// lease, and it is not started again. A member without a process is stopped too.
func TestGuardTerminatesMembersAfterLeaseEnd(t *testing.T) { // not parallel: it uses every processor
	runOnEachSuite(t, func(t *testing.T, n *testNode) {
		g := newGuarded(n, heartbeatFile)
		t.Logf("%s: the guard is %s", n.Suite, strings.TrimSpace(n.Run(t, "systemctl", "show", "-P", "StatusText", "cssc-guard.service")))
		for _, fault := range guardFaults() {
			g.startMembers()
			r := g.lease("once", trialLease)
			undo := fault.make(g)
			func() {
				defer undo()
				g.waitMembersEnd(fault.name, r)
			}()
		}
		g.stopAgentAndGuard()
		g.requireSmallMemory()
	})
}

type guardFault struct {
	name string
	// make causes a fault and returns the function that repairs it.
	make func(g guardNode) (undo func())
}

func guardFaults() []guardFault {
	signal := func(word, unit string) func(g guardNode) func() {
		return func(g guardNode) func() {
			pid := g.pid(unit)
			g.Run(g.t, "kill", "-"+word, pid)

			return func() { _, _, _ = g.Exec("kill", "-CONT", pid) }
		}
	}
	services := func(number int, lines string, argv ...string) func(g guardNode) func() {
		return func(g guardNode) func() {
			var names []string
			for i := range number {
				names = append(names, fmt.Sprintf("fault-%d-%d.service", time.Now().UnixNano(), i))
				g.Run(g.t, append([]string{"systemd-run", "-q", "--unit=" + names[i], "-p", lines}, argv...)...)
			}

			return func() { _, _, _ = g.Exec(append([]string{"systemctl", "kill", "-s", "KILL"}, names...)...) }
		}
	}

	return []guardFault{
		{"nothing is wrong with the guard", func(guardNode) func() { return func() {} }},
		{"SIGKILL of the guard", signal("KILL", "cssc-guard.service")},
		{"SIGSTOP of the guard", signal("STOP", "cssc-guard.service")},
		{"SIGSTOP of dbus-daemon", signal("STOP", "dbus.service")},
		{"PID 1 reloads all the time", services(1, "Type=exec", "/bin/sh", "-c", "while :; do systemctl daemon-reload; done")},
		{"every processor used up, nice -20", services(4, "Type=exec", "/usr/bin/probe", "spin")},
	}
}

// stopAgentAndGuard stops the agent that renews, and the guard, at the same time.
func (g guardNode) stopAgentAndGuard() {
	g.t.Helper()
	g.startMembers()
	g.Run(g.t, "systemd-run", "-q", "--unit=renewer", "-p", "StandardOutput=file:/run/renewals", "/usr/bin/probe", "lease", leaseFile, "renew", trialLease)
	lab.Eventually(g.t, guardLimit, "the agent has renewed for more than a lease", func() error {
		if n := strings.Count(g.ReadFile(g.t, "/run/renewals"), "\n"); n < 16 {
			return fmt.Errorf("%d renewals", n)
		}

		return nil
	})
	if g.lastHeartbeat() == 0 || !g.active("stubborn.service") {
		g.t.Errorf("%s: the member died while its lease was renewed", g.Suite)
	}
	g.Run(g.t, "kill", "-STOP", g.pid("renewer.service"), g.pid("cssc-guard.service"))
	r := g.lease("show", "-") // the last written lease, which need not be the last one in the file
	lab.Eventually(g.t, guardLimit, "the member is gone", func() error {
		if g.active("stubborn.service") {
			return errors.New("it is active")
		}

		return nil
	})
	g.Run(g.t, "systemctl", "kill", "-s", "KILL", "renewer.service")
	g.waitMembersEnd("SIGSTOP of agent and guard together", r)
}

// TestGuardSparesStopCommands checks that systemd runs the stop command of each member without a process
// after the kill, while the guard freezes new processes of their groups. systemd 257, which waits for each,
// is not taken for stuck: all commands run.
func TestGuardSparesStopCommands(t *testing.T) {
	t.Parallel()
	const (
		members = 8
		strikes = 3
	)
	runOnEachSuite(t, func(t *testing.T, n *testNode) {
		for i := range members {
			n.unit(fmt.Sprintf("address-%d.service", i), fmt.Sprintf("[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/touch /run/address-%[1]d\n"+
				"ExecStop=/bin/rm /run/address-%[1]d\nExecStopPost=/bin/true\n[Install]\nWantedBy=cssc-master.target\n", i))
		}
		g := newGuarded(n, heartbeatFile)
		for range strikes {
			g.startMembers()
			r := g.lease("once", trialLease)
			lab.Eventually(t, guardLimit, "every command for stopping has run", func() error {
				if left := n.Run(t, "find", "/run", "-maxdepth", "1", "-name", "address-*"); left != "" {
					return fmt.Errorf("left: %s", left)
				}

				return nil
			})
			g.waitMembersEnd("many commands for stopping", r)
		}
	})
}

// requireSmallMemory bounds the memory of the guard.
func (g guardNode) requireSmallMemory() {
	g.t.Helper()
	status := g.Run(g.t, "cat", "/proc/"+g.pid("cssc-guard.service")+"/status")
	match := regexp.MustCompile(`VmRSS:\s+(\d+) kB`).FindStringSubmatch(status)
	if kilobytes, err := strconv.Atoi(match[1]); err != nil || kilobytes > 8*1024 {
		g.t.Errorf("%s: the guard has %s kB, want at most 8 MiB", g.Suite, match[1])
	}
	g.t.Logf("%s: the guard has %s kB resident", g.Suite, match[1])
}

// TestGuardRebootsTheNodeWhenSIGKILLDoesNotHelp blocks the member in the kernel by a frozen file system, so
// that no signal ends it. With self-fence all other processes of the node end soon after the lease. The
// kernel releases the node when the file system responds.
func TestGuardRebootsTheNodeWhenSIGKILLDoesNotHelp(t *testing.T) {
	t.Parallel()
	runOnEachSuite(t, func(t *testing.T, n *testNode) {
		disk := newDisk(t, n.Root()+"/mnt")
		g := newGuarded(n, "/mnt/life")
		n.WriteFile(t, masterFile, "")
		n.Run(t, "systemctl", "start", "cssc-master-0.target")
		pid := g.pid("stubborn.service")
		lab.Eventually(t, guardLimit, "the member writes", func() error {
			_, err := os.Stat(disk.folder + "/life.beat")

			return err
		})
		disk.run(t, "fsfreeze", "-f", disk.folder)
		thaw := sync.OnceFunc(func() { disk.run(t, "fsfreeze", "-u", disk.folder) })
		defer thaw()
		lab.Eventually(t, guardLimit, "the member waits for the disk", func() error {
			// Any thread of the process may be the one that writes.
			if status := n.Run(t, "sh", "-c", "cat /proc/"+pid+"/task/*/status"); !strings.Contains(status, "State:\tD") {
				return errors.New("it does not")
			}

			return nil
		})
		r := g.lease("fence", trialLease)
		lab.Eventually(t, guardLimit, "nothing can be started in the node", func() error {
			if _, code, err := n.Exec("true"); err == nil && code == 0 {
				return errors.New("it can")
			}

			return nil
		})
		late := time.Duration(new(lease.Clock).Now() - r.until)
		t.Logf("%s: node gone %v after the end of the lease", n.Suite, late)
		if late > 3*time.Second {
			t.Errorf("%s: the node was gone %v after the end of the lease, want at most 3 s", n.Suite, late)
		}
		thaw()
		if exit := n.WaitExit(t); exit != lab.Rebooted {
			t.Errorf("%s: the node ended as %v, want a reboot", n.Suite, exit)
		}
		journal := n.Journal(t, "-u", "cssc-guard")
		for _, want := range []string{"it survives SIGKILL", "forced reboot of the node"} {
			if !strings.Contains(journal, want) {
				t.Errorf("%s: the journal of the guard lacks %q:\n%s", n.Suite, want, journal)
			}
		}
		n.Boot(t)
		n.Run(t, "systemctl", "start", "cssc-guard.service")
		g.awaitMessage(`forced the last reboot of this node: .* unit=stubborn.service reason="it survives SIGKILL"`)
	})
}

// disk is a separate file system that can be frozen.
type disk struct{ folder string }

func newDisk(t *testing.T, folder string) disk {
	t.Helper()
	image := filepath.Join(t.TempDir(), "image")
	d := disk{folder}
	d.run(t, "truncate", "-s", "32M", image)
	d.run(t, "mkfs.ext4", "-q", image)
	d.run(t, "mkdir", "-p", folder)
	d.run(t, "mount", "-o", "loop", image, folder)
	t.Cleanup(func() { d.run(t, "umount", "-l", folder) })

	return d
}

func (disk) run(t *testing.T, argv ...string) {
	t.Helper()
	if output, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
		t.Errorf("%v: %v: %s", argv, err, output)
	}
}
