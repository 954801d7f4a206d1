package lab

import (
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

	"golang.org/x/sys/unix"
)

const (
	// vmBootLimit bounds the boot of an emulated machine on a busy host.
	vmBootLimit = 6 * time.Minute
	// vmKernelOptions turns off what is expensive under emulation. Without norandmaps, QEMU translates each program at each start.
	vmKernelOptions = "root=/dev/nvme0n1 rootwait rw norandmaps console=ttyS0 quiet net.ifnames=0 mitigations=off " +
		"cryptomgr.notests init_on_alloc=0 lsm=capability audit=0 no_timer_check"
)

// VM runs a node under QEMU instead of in a container: with its own kernel, clocks and page cache, 512 MiB and one CPU. It has the
// node's port on the bridge, so the lab's network faults apply. It has no /lab. Of the node's Extra it has the files, but no users.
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
	v.configureGuest(t)
	var err error
	if v.kernelRoot, err = prepareKernel(ctx, n.Suite); err == nil {
		err = errors.Join(v.makeDisk(ctx), n.lab.inNetwork(ctx, "ip", "tuntap", "add", n.link(), "mode", "tap"),
			n.lab.inNetwork(ctx, "ip", "link", "set", n.link(), "master", "br0", "up"))
	}
	if err != nil {
		t.Fatalf("make virtual machine %s: %v", n.Name, err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			journal, _ := v.Exec("journalctl --no-pager -o short-monotonic -n 150")
			console, _ := os.ReadFile(v.file("console"))
			t.Logf("virtual machine %s:\n%s%s%s", n.Name, &v.output, console, journal)
		}
		v.Kill()
	})
	v.PowerOn(t)

	return v
}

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

// Exec runs a shell script as root and returns all its output. An exit status other than 0 is an error.
func (v *VM) Exec(script string) (string, error) {
	const marker = "\nexit status "
	conn, err := v.node.lab.DialTCP(net.JoinHostPort(v.node.Address, vmShellPort), 5*time.Second)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(runLimit))
	if _, err = fmt.Fprintf(conn, "(set -e\n%s\n) </dev/null; printf '%s%%d' $?; exit\n", script, marker); err != nil {
		return "", err
	}
	all, err := io.ReadAll(conn)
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
func (v *VM) control(name string) error {
	conn, err := new(net.Dialer).DialContext(context.Background(), "unix", v.file("qmp"))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err = fmt.Fprintf(conn, `{"execute": "qmp_capabilities"} {"execute": %q, "id": 1}`, name); err != nil {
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
		runtime.LockOSThread() // never unlocked, so that no other goroutine runs in the namespace
		if err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err == nil {
			socket, err = open()
		}
	}()
	<-done

	return socket, err
}
