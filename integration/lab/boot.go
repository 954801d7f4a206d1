package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Limits of waits.
const (
	bootLimit = 120 * time.Second
	exitLimit = 120 * time.Second
	killLimit = 10 * time.Second
)

// Exit is how a node ended. The zero value is unknown.
type Exit uint8

// Ways in which a node ends.
const (
	ExitUnknown Exit = iota
	Rebooted         // the node requested a reboot
	PoweredOff       // poweroff or halt, which a container cannot distinguish
	Killed           // a power cut, or PID 1 crashed
)

// String returns the name.
func (e Exit) String() string {
	return [...]string{"unknown", "rebooted", "powered off", "killed"}[min(e, Killed)]
}

// nodeBoot is one boot of a node, until its exit.
type nodeBoot struct {
	process *exec.Cmd
	pid     int // the node's PID 1, by the host's IDs
	// exited is closed by the goroutine that waits for the process; then exit is valid.
	exited chan struct{}
	exit   Exit
	// output is that of systemd-nspawn, for messages.
	output *output
}

// output collects the output of a process and can be read while it runs.
type output struct {
	mutex sync.Mutex
	text  bytes.Buffer
}

// Write appends to the output.
func (o *output) Write(text []byte) (int, error) {
	o.mutex.Lock()
	defer o.mutex.Unlock()

	return o.text.Write(text)
}

// String returns the output so far.
func (o *output) String() string {
	o.mutex.Lock()
	defer o.mutex.Unlock()

	return o.text.String()
}

// Boot starts the node and waits until its systemd has finished the boot (running or degraded). The node
// keeps the disk of its last boot.
func (n *Node) Boot(t TB) {
	t.Helper()
	n.PowerOn(t)
	n.WaitBoot(t)
}

// PowerOn starts the node and returns as soon as its PID 1 runs.
func (n *Node) PowerOn(t TB) {
	t.Helper()
	if err := n.Start(context.Background()); err != nil {
		t.Fatalf("boot node %s: %v", n.Name, err)
	}
}

// Start is PowerOn without a test.
func (n *Node) Start(ctx context.Context) error {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.run != nil && !n.run.ended() {
		return errors.New("it is running already")
	}
	group, err := os.Open(n.group)
	if err != nil {
		return err
	}
	defer func() { _ = group.Close() }()
	written := &output{}
	process := exec.CommandContext(context.WithoutCancel(ctx), "nsenter", "--net=/run/netns/"+n.lab.name,
		"systemd-nspawn", "--quiet", "--boot", "--directory="+n.Root(), "--register=no", "--keep-unit",
		"--machine="+n.machine, "--hostname="+n.Name, "--network-bridge=br0", "--link-journal=no",
		"--bind="+n.lab.Shared()+":/lab", "--resolv-conf=off", "--timezone=off", "--console=pipe")
	if n.ClientAddress != "" {
		process.Args = append(process.Args, "--network-veth-extra="+n.clientLink()+":"+ClientInterface)
	}
	if n.SecondAddress != "" {
		process.Args = append(process.Args, "--network-veth-extra="+n.port(Second)+":"+Second.Interface())
	}
	if n.hasContainers {
		process.Args = append(process.Args, "--system-call-filter=bpf keyctl")
	}
	if n.disk != nil {
		if err = n.disk.powerOn(); err != nil {
			return err
		}
		process.Args = append(process.Args, "--bind="+n.disk.mountPoint+":"+stateDirectory)
	}
	process.Env = []string{"PATH=" + os.Getenv("PATH"), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1"}
	process.Stdout, process.Stderr = written, written
	// With a separate control group and session, an interrupt of the test does not reach the process.
	process.SysProcAttr = &syscall.SysProcAttr{Setsid: true, UseCgroupFD: true, CgroupFD: int(group.Fd())}
	if err = process.Start(); err != nil {
		return err
	}
	n.lab.joinPriority(process.Process.Pid)
	run := &nodeBoot{process: process, exited: make(chan struct{}), output: written}
	go run.wait()
	n.run = run
	err = Await(ctx, bootLimit, func() error { return run.findInit() })
	if err == nil {
		err = errors.Join(n.connectClientLink(ctx), n.connectSecondLink(ctx))
	}
	if err != nil {
		_ = killGroup(n.group)

		return err
	}

	return nil
}

func (r *nodeBoot) wait() {
	_ = r.process.Wait()
	switch r.process.ProcessState.ExitCode() {
	case 133:
		r.exit = Rebooted
	case 0:
		r.exit = PoweredOff
	default:
		r.exit = Killed
	}
	close(r.exited)
}

func (r *nodeBoot) ended() bool {
	select {
	case <-r.exited:
		return true
	default:
		return false
	}
}

// findInit finds the process below systemd-nspawn that is PID 1 of a namespace and has executed systemd.
func (r *nodeBoot) findInit() error {
	if r.ended() {
		return nil // WaitBoot returns the reason
	}
	parent := r.process.Process.Pid
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", parent, parent))
	if err != nil {
		return err
	}
	for child := range strings.FieldsSeq(string(children)) {
		name, _ := os.ReadFile(filepath.Join("/proc", child, "comm"))
		status, _ := os.ReadFile(filepath.Join("/proc", child, "status"))
		if strings.TrimSpace(string(name)) != "systemd" || !isNamespaceInit(string(status)) {
			continue
		}
		r.pid, err = strconv.Atoi(child)

		return err
	}

	return errors.New("systemd has not started in the container")
}

// isNamespaceInit reports whether the content of /proc/…/status is that of a PID 1 in a separate namespace.
func isNamespaceInit(status string) bool {
	for line := range strings.Lines(status) {
		if numbers, found := strings.CutPrefix(line, "NSpid:"); found {
			fields := strings.Fields(numbers)

			return len(fields) > 1 && fields[len(fields)-1] == "1"
		}
	}

	return false
}

// WaitBoot waits until systemd reports the end of the boot.
func (n *Node) WaitBoot(t TB) {
	t.Helper()
	if err := n.WaitBootContext(context.Background()); err != nil {
		t.Fatalf("boot node %s: %v", n.Name, err)
	}
}

// WaitBootContext is WaitBoot without a test.
func (n *Node) WaitBootContext(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, bootLimit)
	defer cancel()
	run := n.current()
	err := Await(ctx, bootLimit, func() error {
		if run.ended() {
			return nil
		}
		_, err := os.Stat(fmt.Sprintf("/proc/%d/root/run/systemd/private", run.pid))

		return err
	})
	if err != nil {
		return err
	}
	answer, code, err := n.ExecContext(ctx, "systemctl", "is-system-running", "--wait")
	if state := strings.TrimSpace(answer); err == nil && (state == "running" || state == "degraded") {
		return nil
	}
	if run.ended() {
		return fmt.Errorf("it ended while booting (%v, systemd-nspawn with %v): %s", run.exit, run.process.ProcessState, run.output)
	}

	return errors.Join(fmt.Errorf("is-system-running says %q (exit status %d); systemd-nspawn says %q", answer, code, run.output), err)
}

// current returns the latest boot of the node. A node that never booted has an ended one.
func (n *Node) current() *nodeBoot {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.run == nil {
		exited := make(chan struct{})
		close(exited)

		return &nodeBoot{exited: exited, output: &output{}}
	}

	return n.run
}

// PID returns the node's PID 1 by the host's IDs.
func (n *Node) PID() int { return n.current().pid }

// Running reports whether the node is powered on.
func (n *Node) Running() bool { return !n.current().ended() }

// Exited returns a channel that is closed when the current boot of the node ends.
func (n *Node) Exited() <-chan struct{} { return n.current().exited }

// WaitExit waits for the end of the node and returns how it ended.
func (n *Node) WaitExit(t TB) Exit {
	t.Helper()

	return n.WaitExitWithin(t, exitLimit)
}

// WaitExitWithin is WaitExit with another limit.
func (n *Node) WaitExitWithin(t TB, limit time.Duration) Exit {
	t.Helper()
	run := n.current()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-run.exited:
	case <-timer.C:
		t.Fatalf("node %s still runs after %v", n.Name, limit)
	}

	return run.exit
}

// Reboot reboots the node in order and waits for the next boot.
func (n *Node) Reboot(t TB) {
	t.Helper()
	n.Run(t, "systemctl", "reboot")
	if exit := n.WaitExit(t); exit != Rebooted {
		t.Fatalf("reboot node %s: it %v", n.Name, exit)
	}
	n.Boot(t)
}

// kill ends the node when the lab is closed. It kills PID 1 first, so that systemd-nspawn reaps it and cleans
// up.
func (n *Node) kill() {
	n.busMutex.Lock()
	n.closeBus()
	n.busMutex.Unlock()
	n.disk.powerOff()
	n.HealVolume()
	run := n.current()
	if run.pid != 0 && !run.ended() {
		_ = syscall.Kill(run.pid, syscall.SIGKILL)
		select {
		case <-run.exited:
		case <-time.After(killLimit):
		}
	}
	_ = killGroup(n.group)
	select {
	case <-run.exited:
	case <-time.After(killLimit):
	}
}

// Freeze pauses every process of the node until Thaw.
func (n *Node) Freeze(t TB) {
	t.Helper()
	if err := freezeGroup(n.group, true); err != nil {
		t.Fatalf("freeze node %s: %v", n.Name, err)
	}
}

// Thaw ends Freeze.
func (n *Node) Thaw(t TB) {
	t.Helper()
	if err := freezeGroup(n.group, false); err != nil {
		t.Fatalf("thaw node %s: %v", n.Name, err)
	}
}

// SetFrozen is Freeze or Thaw without waiting for the effect, for a node that may end at any time.
func (n *Node) SetFrozen(isFrozen bool) {
	_ = setFreezer(n.group, map[bool]string{false: "0", true: "1"}[isFrozen])
}

// LastExit returns how the latest boot has ended, or ExitUnknown while the node runs.
func (n *Node) LastExit() Exit {
	if run := n.current(); run.ended() {
		return run.exit
	}

	return ExitUnknown
}
