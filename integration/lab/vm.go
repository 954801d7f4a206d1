package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

const (
	// vmBootLimit bounds the boot of an emulated machine on a busy host.
	vmBootLimit = 6 * time.Minute
	// vmKernelOptions turns off what is expensive under emulation. Without norandmaps, QEMU translates each program at each start.
	vmKernelOptions = "root=/dev/nvme0n1 rootwait rw norandmaps console=ttyS0 quiet net.ifnames=0 mitigations=off " +
		"cryptomgr.notests init_on_alloc=0 lsm=capability audit=0 no_timer_check highres=off tsc=reliable nosmp noreplace-smp " +
		"cgroup_disable=pressure nowatchdog nokaslr i8042.nokbd i8042.noaux"
)

// VM runs a node under QEMU instead of in a container: with its own kernel, clocks and page cache, 512 MiB and one CPU. It has the
// node's ports on the bridges, so the lab's network faults apply. It has no /lab.
type VM struct {
	node       *Node
	devices    []VMDevice
	kernelRoot string
	// output is that of QEMU.
	output output

	mutex  sync.Mutex
	run    *vmRun // nil before the first start
	resets []time.Time
}

// BootVM boots a copy of the disk of a node that is off and stays off. The caller must have called [Lab.HostAddress]. The machine
// restarts by itself after a reboot or a reset, and ends with the test.
func (n *Node) BootVM(t TB, devices ...VMDevice) *VM {
	t.Helper()
	v := n.StartVM(t, devices...)
	v.WaitBoot(t)

	return v
}

// StartVM is BootVM without the wait for the boot.
func (n *Node) StartVM(t TB, devices ...VMDevice) *VM {
	t.Helper()
	ctx := context.Background()
	v := &VM{node: n, devices: devices}
	n.vm = v
	for _, device := range devices {
		if device.disk != nil {
			device.disk.vm = v
		}
	}
	v.configureGuest(t)
	var err error
	if v.kernelRoot, err = prepareKernel(ctx, n.Suite); err == nil {
		err = v.makeDisk(ctx)
	}
	for _, network := range n.networks() {
		err = errors.Join(err, n.lab.inNetwork(ctx, "ip", "tuntap", "add", n.port(network), "mode", "tap"),
			n.lab.inNetwork(ctx, "ip", "link", "set", n.port(network), "master", network.bridge(), "up"))
	}
	if err != nil {
		t.Fatalf("make virtual machine %s: %v", n.Name, err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			lines := v.Console()
			t.Logf("virtual machine %s: end of its console:\n%s%s", n.Name, &v.output, strings.Join(lines[max(0, len(lines)-150):], ""))
		}
		v.Kill()
	})
	v.PowerOn(t)

	return v
}

// VM returns the virtual machine that runs in the node's place, or nil.
func (n *Node) VM() *VM { return n.vm }

// WaitBoot waits until systemd has finished the boot.
func (v *VM) WaitBoot(t TB) {
	t.Helper()
	v.Await(t, "systemctl is-system-running --wait | grep -x -e running -e degraded")
}

// BootID waits until the machine answers, and returns the ID of its boot.
func (v *VM) BootID(t TB) string {
	t.Helper()

	return v.Await(t, "cat /proc/sys/kernel/random/boot_id")
}

func (v *VM) file(name string) string { return filepath.Join(v.node.folder, "vm-"+name) }

// Dial connects to a TCP port of the machine. The connection closes when the machine loses power, of which no reset would tell.
func (v *VM) Dial(port string) (net.Conn, error) {
	alive := v.current().alive
	if alive.Err() != nil {
		return nil, fmt.Errorf("virtual machine %s is off", v.node.Name)
	}
	conn, err := v.node.lab.DialTCP(net.JoinHostPort(v.node.Address, port), 30*time.Second)
	if err == nil {
		context.AfterFunc(alive, func() { _ = conn.Close() })
	}

	return conn, err
}

// Processor returns the processor time that the machine has cost the host, in all its boots.
func (v *VM) Processor(t TB) time.Duration {
	t.Helper()
	used, err := groupProcessor(v.node.group)
	if err != nil {
		t.Fatalf("virtual machine %s: %v", v.node.Name, err)
	}

	return used
}

// Exec runs a shell script as root and returns all its output. An exit status other than 0 is an error.
func (v *VM) Exec(script string) (string, error) {
	return v.converse("(set -e\n"+script+"\n) </dev/null", io.ReadWriter.Read)
}

// ExecOnTerminal is Exec on a terminal, on which it types the answer whenever the output ends with the question.
func (v *VM) ExecOnTerminal(script, question, answer string) (string, error) {
	quoted := "'" + strings.ReplaceAll("stty cols 110 rows 50; "+script, "'", `'\''`) + "'"
	var seen []byte
	text, err := v.converse("TERM=dumb script -qec "+quoted+" /dev/null", func(conn io.ReadWriter, into []byte) (int, error) {
		count, err := conn.Read(into)
		if seen = append(seen, into[:count]...); err == nil && bytes.HasSuffix(seen, []byte(question)) {
			_, err = io.WriteString(conn, answer)
		}

		return count, err
	})

	return strings.ReplaceAll(text, "\r\n", "\n"), err
}

// converse runs a command of the shell, and collects its output with read.
func (v *VM) converse(script string, read func(conn io.ReadWriter, into []byte) (int, error)) (string, error) {
	const marker = "\nexit status "
	conn, err := v.Dial(vmShellPort)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(runLimit))
	if _, err = fmt.Fprintf(conn, "%s; printf '%s%%d' $?; exit\n", script, marker); err != nil {
		return "", err
	}
	var all []byte
	for buffer := make([]byte, 4096); err == nil; {
		var count int
		count, err = read(conn, buffer)
		all = append(all, buffer[:count]...)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	text, succeeded := strings.CutSuffix(string(all), marker+"0")
	if !succeeded {
		return text, errors.Join(fmt.Errorf("virtual machine %s: %s: %s", v.node.Name, script, text), err)
	}

	return text, nil
}

// Run is Exec, and ends the test on an error.
func (v *VM) Run(t TB, script string) string {
	t.Helper()
	text, err := v.Exec(script)
	if err != nil {
		t.Fatalf("%v", err)
	}

	return text
}

// Await repeats a script until it succeeds, also across a reboot, and returns its output. It tries once a second, to leave the CPU to
// the guest.
func (v *VM) Await(t TB, script string) (text string) {
	t.Helper()
	var (
		next time.Time
		err  error
	)
	Eventually(t, vmBootLimit, script, func() error {
		if time.Now().After(next) {
			text, err = v.Exec(script)
			next = time.Now().Add(time.Second)
		}

		return err
	})

	return text
}

// Pause stops the machine and its clocks. Frames for it are queued until Resume.
func (v *VM) Pause(t TB) {
	t.Helper()
	if err := v.control("stop"); err != nil {
		t.Fatalf("pause virtual machine %s: %v", v.node.Name, err)
	}
}

// Resume ends Pause.
func (v *VM) Resume(t TB) {
	t.Helper()
	if err := v.control("cont"); err != nil {
		t.Fatalf("resume virtual machine %s: %v", v.node.Name, err)
	}
}

// control executes a command of the QEMU Machine Protocol.
func (v *VM) control(name string) error { return v.controlWith(name, map[string]any{}) }

func (v *VM) controlWith(name string, arguments map[string]any) error {
	encoded, err := json.Marshal(arguments)
	if err != nil {
		return err
	}
	conn, err := new(net.Dialer).DialContext(context.Background(), "unix", v.file("qmp"))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err = fmt.Fprintf(conn, `{"execute": "qmp_capabilities"} {"execute": %q, "arguments": %s, "id": 1}`, name, encoded); err != nil {
		return err
	}
	for replies := json.NewDecoder(conn); ; {
		var reply struct {
			ID    int
			Error *struct{ Desc string }
		}
		switch err := replies.Decode(&reply); {
		case err != nil:
			return err
		case reply.Error != nil:
			return errors.New(reply.Error.Desc)
		case reply.ID == 1:
			return nil
		}
	}
}

// DialTCP connects from [Lab.HostAddress] to an IP address and port in the lab's network. No cut applies to the connection.
func (l *Lab) DialTCP(address string, timeout time.Duration) (net.Conn, error) {
	return openInNetwork(l, func() (net.Conn, error) {
		return (&net.Dialer{Timeout: timeout}).DialContext(context.Background(), "tcp", address)
	})
}

// ListenTCP listens on a free port of [Lab.HostAddress]. No cut applies to its connections.
func (l *Lab) ListenTCP(t TB) net.Listener {
	t.Helper()
	address := l.HostAddress(t) + ":0"
	listener, err := openInNetwork(l, func() (net.Listener, error) {
		return new(net.ListenConfig).Listen(context.Background(), "tcp", address)
	})
	if err != nil {
		t.Fatalf("listen in the lab: %v", err)
	}

	return listener
}

// openInNetwork opens a socket in the lab's network.
func openInNetwork[T any](l *Lab, open func() (T, error)) (socket T, err error) {
	namespace, err := os.Open("/run/netns/" + l.name)
	if err != nil {
		return socket, err
	}
	defer func() { _ = namespace.Close() }()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		home, homeErr := netns.Get()
		if err = homeErr; err != nil {
			return
		}
		defer func() { _ = home.Close() }()
		if err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err == nil {
			socket, err = open()
		}
		// A thread that cannot return stays locked, and ends with this goroutine.
		if netns.Set(home) == nil {
			runtime.UnlockOSThread()
		}
	}()
	<-done

	return socket, err
}
