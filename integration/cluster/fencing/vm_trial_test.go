//go:build integration && trials

package fencing_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// vmLease is the lease of the profile wide. An emulated CPU loses shorter ones during a promote.
	vmLease = 10 * time.Second
	vmLimit = 3 * time.Minute
	// masterUnit ends a unit file that makes a member of the master.
	masterUnit = "\n[Install]\nWantedBy=cssc-master-0.target\n"
)

// vmCluster is a cluster of three whose master is the virtual machine n2. The master has an address, and a service that sends its
// node's name and ignores SIGTERM on the virtual machine.
type vmCluster struct {
	*lab.Cluster

	t    *testing.T
	vm   *lab.VM
	node *lab.Node
}

// newVMCluster boots the cluster. units are further units of the virtual machine, by name.
func newVMCluster(t *testing.T, lease time.Duration, units map[string]string) *vmCluster {
	var fewLevels strings.Builder // each target costs the emulated PID 1 time
	for _, sequence := range []string{"init", "shut", "promote", "demote", "qualify", "disqualify"} {
		fmt.Fprintf(&fewLevels, "[sequence.%s]\nlevels = 1\n", sequence)
	}
	c := &vmCluster{t: t, Cluster: lab.NewCluster(t, lab.ClusterConfig{
		Size: 3, Witnesses: []string{"n3"}, Mastership: fmt.Sprintf("lease = %q\nflap_limit = 0\nself_fence = \"reboot\"", lease),
		More: fewLevels.String() + "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n",
	})}
	c.node = c.Member(t, "n2")
	install := func(node *lab.Node, name, text string) {
		node.WriteFile(t, "/etc/systemd/system/"+name, text+masterUnit)
		if err := lab.Enable(node, name); err != nil {
			t.Fatal(err)
		}
	}
	probe := lab.BuildProgram(t, "./integration/cmd/probe")
	for name, more := range map[string]string{"n1": "", "n2": "KillSignal=SIGWINCH"} {
		c.Member(t, name).Copy(t, probe, "/usr/bin/probe")
		install(c.Member(t, name), "answer.service", "[Service]\nType=notify\nExecStart=/usr/bin/probe answer :7000\n"+more)
	}
	for name, text := range units {
		install(c.node, name, text)
	}
	c.HostAddress(t)
	c.vm = c.node.BootVM(t)
	c.Boot(t, c.Member(t, "n1"), c.Member(t, "n3"))
	lab.Eventually(t, vmLimit, "the virtual machine is master", func() error {
		if c.ask(harness.SharedAddress) == "n2" {
			return nil
		}
		output, _, _ := c.Member(t, "n1").Exec("sh", "-c", "test -e "+harness.MasterFile+" && cssc switchover --yes")

		return fmt.Errorf("it does not answer; switchover: %s", output)
	})
	lab.Eventually(t, vmLimit, "n1 is vice", func() error {
		if role, _, _ := c.Member(t, "n1").Exec("ls", "/run/cssc/role"); role != "vice\n" {
			return fmt.Errorf("its role is %q", role)
		}

		return nil
	})
	c.vm.Await(t, "systemctl is-active cssc-master.target")

	return c
}

// ask returns the node whose service answers at an address, or "".
func (c *vmCluster) ask(address string) string {
	conn, err := c.DialTCP(address+":7000", time.Second)
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(2 * time.Second))
	name, _ := io.ReadAll(conn)

	return strings.TrimSpace(string(name))
}

func (c *vmCluster) awaitAnswer(address, want string) {
	c.t.Helper()
	lab.Eventually(c.t, vmLimit, "an answer of "+want+" at "+address, func() error {
		if got := c.ask(address); got != want {
			return fmt.Errorf("the answer is %q", got)
		}

		return nil
	})
}

// lastTime tests a condition for the given time, and returns how long after the start it last held.
func lastTime(length time.Duration, condition func() bool) (last time.Duration) {
	begin := time.Now()
	_ = lab.Await(context.Background(), length, func() error {
		if condition() {
			last = time.Since(begin)
		}

		return io.ErrNoProgress
	})

	return last
}

func (c *vmCluster) bootID() string { return c.vm.Await(c.t, "cat /proc/sys/kernel/random/boot_id") }

func (c *vmCluster) requireBoot(id string) {
	c.t.Helper()
	if c.bootID() != id {
		c.t.Error("the node was rebooted")
	}
	c.t.Log(c.vm.Run(c.t, "journalctl -o short-monotonic -p warning -u cssc-guard -u cssc-agent"))
}

// TestTrialVMPauseWithStoppedClocks resumes a master after another has taken over. By its own clock it has most of the lease left, but
// its service must end as soon as it learns of the new term. A client whose ARP request it answers late must find the new master again.
func TestTrialVMPauseWithStoppedClocks(t *testing.T) {
	c := newVMCluster(t, vmLease, nil)
	boot := c.bootID()
	c.vm.Pause(t)
	c.awaitAnswer(harness.SharedAddress, "n1")
	if output, err := c.Command(t.Context(), "ip", "neighbor", "flush", "to", harness.SharedAddress).CombinedOutput(); err != nil {
		t.Fatalf("flush the client's ARP cache: %v: %s", err, output)
	}
	isCutOff := func() bool { return c.ask(harness.SharedAddress) != "n1" }
	if last := lastTime(vmLease, isCutOff); last != 0 { // the new master's first announcements end meanwhile
		t.Errorf("the client was cut off %v after the takeover", last)
	}
	c.vm.Resume(t)
	cutOff := make(chan time.Duration)
	go func() { cutOff <- lastTime(2*vmLease, isCutOff) }()
	served := lastTime(vmLease, func() bool { return c.ask(c.node.Address) != "" })
	outage := <-cutOff
	t.Logf("after the pause the old service answered for %v, and the client was cut off for %v", served, outage)
	if served > vmLease/3 || outage > vmLease {
		t.Errorf("want at most %v and %v", vmLease/3, vmLease)
	}
	c.vm.Await(t, "test -e /run/cssc/role/vice")
	c.requireBoot(boot)
}

// TestTrialVMSlowCPU lets the guard end 16 members with stop commands on one emulated CPU. It must leave most of the CPU to their
// jobs, and not reboot the node while they wait.
func TestTrialVMSlowCPU(t *testing.T) {
	units := map[string]string{}
	for i := range 16 {
		units[fmt.Sprintf("held-%d.service", i)] = fmt.Sprintf("[Unit]\nBefore=answer.service\nAfter=held-%d.service\n[Service]\n"+
			"Type=oneshot\nRemainAfterExit=yes\nExecStart=touch /run/%%N\nExecStop=rm /run/%%N", i+4)
	}
	c := newVMCluster(t, vmLease, units)
	boot := c.bootID()
	guardCPU := func() time.Duration {
		var used int64
		if _, err := fmt.Sscanf(c.vm.Run(t, "cat /sys/fs/cgroup/system.slice/cssc-guard.service/cpu.stat"), "usage_usec %d", &used); err != nil {
			t.Fatal(err)
		}

		return time.Duration(used) * time.Microsecond
	}
	const held = "set -- /run/held-*; "
	c.vm.Run(t, held+"test $# = 16")
	before, begin := guardCPU(), time.Now()
	c.Isolate(t, c.node)
	c.awaitAnswer(c.node.Address, "")
	c.vm.Await(t, held+"test ! -e $1")
	used, took := guardCPU()-before, time.Since(begin)
	t.Logf("the members stopped %v after the cut, in which the guard used %v of CPU time", took, used)
	if took > 6*vmLease || used > took/3 {
		t.Errorf("want at most %v, and a third of the time", 6*vmLease)
	}
	c.awaitAnswer(harness.SharedAddress, "n1")
	c.Heal(t)
	c.vm.Await(t, "test -e /run/cssc/role/vice")
	c.requireBoot(boot)
}

// TestTrialVMForcedReboot blocks a member on a frozen file system and isolates the master. The next boot must log the reason,
// although the page cache is lost. If the frozen file system is that of the reason, the node must reboot all the same.
func TestTrialVMForcedReboot(t *testing.T) {
	for name, frozen := range map[string]string{"data disk": "/mnt", "root disk": "/"} {
		t.Run(name, func(t *testing.T) {
			c := newVMCluster(t, 3*vmLease, map[string]string{ // making the disk must not cost the lease
				"writer.service": "[Service]\nType=exec\nExecStart=sh -c 'while sleep 1; do echo >" + frozen + "/data; done'",
			})
			boot := c.bootID()
			c.vm.Run(t, "modprobe loop; truncate -s 16M /run/disk; mkfs.ext4 -q /run/disk; mount -o loop /run/disk /mnt; fsfreeze -f "+frozen)
			c.Isolate(t, c.node)
			c.awaitAnswer(harness.SharedAddress, "n1")
			lab.Eventually(t, vmLease/2, "the old master is down", func() error {
				conn, err := c.DialTCP(c.node.Address+":7000", time.Second)
				if err == nil {
					_ = conn.Close()
				}
				if !os.IsTimeout(err) {
					return errors.Join(errors.New("its kernel answers"), err)
				}

				return nil
			})
			c.Heal(t)
			c.vm.Await(t, "test -e /run/cssc/role/vice")
			if c.bootID() == boot {
				t.Fatal("the node was not rebooted")
			}
			if frozen != "/" {
				t.Log(c.vm.Run(t, "journalctl -b -u cssc-guard | grep 'forced the last reboot.*unit=writer.service.*survives SIGKILL'"))
			}
		})
	}
}

// TestTrialVMOutOfMemory lets a process outside the cluster's units take all memory of the master, twice. The kernel evicts the
// code of other programs before it kills that process. The master must keep its lease.
func TestTrialVMOutOfMemory(t *testing.T) {
	c := newVMCluster(t, vmLease, nil)
	boot := c.bootID()
	const service = "systemctl show -P MainPID answer.service"
	before := c.vm.Run(t, service)
	for range 2 {
		t.Log(c.vm.Run(t, "systemd-run --wait tail /dev/zero 2>&1 | grep -A2 oom-kill\n"+
			"cd /sys/fs/cgroup/system.slice; grep pgmajfault cssc-*.service/memory.stat"))
	}
	if after := c.vm.Run(t, service); after != before {
		t.Errorf("the service had the process %q and now has %q", before, after)
	}
	c.requireBoot(boot)
}
