package simulate

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/linux/process"
)

// busConfig has no rule for users, so dbus-daemon accepts only its own. It lists no services, so the bus starts nothing.
const busConfig = `<busconfig><listen>unix:abstract=%s</listen><auth>EXTERNAL</auth>
<policy context="default"><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>`

func socketName() string { return "cssc-simulate-" + rand.Text() }

// startBus starts a dbus-daemon, and returns its address when it accepts connections.
func startBus() (string, error) {
	descriptor, err := unix.MemfdCreate("bus.conf", unix.MFD_CLOEXEC)
	if err != nil {
		return "", fmt.Errorf("simulate: configure the private bus: %w", err)
	}
	file := os.NewFile(uintptr(descriptor), "bus.conf")
	defer func() { _ = file.Close() }()
	if _, err = fmt.Fprintf(file, busConfig, socketName()); err != nil {
		return "", fmt.Errorf("simulate: configure the private bus: %w", err)
	}
	daemon := newChild("dbus-daemon", "--nofork", "--nosyslog", "--print-address", "--config-file=/proc/self/fd/3")
	daemon.ExtraFiles = []*os.File{file}
	output, err := daemon.StdoutPipe()
	if err == nil {
		daemon.Stderr = daemon.Stdout // its warnings matter only if it fails
		err = daemon.Start()
	}
	if err != nil {
		return "", cli.Fail(cli.Unreachable, fmt.Errorf("simulate: start the private bus: %w", err), "install the package dbus-daemon")
	}
	var said []string
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "unix:") {
			go func() { _, _ = io.Copy(io.Discard, output) }() // if the pipe were closed, SIGPIPE would end the bus at its next warning

			return lines.Text(), nil
		}
		said = append(said, lines.Text())
	}

	return "", cli.Fail(cli.Unreachable, fmt.Errorf("simulate: start the private bus: dbus-daemon has exited: %s", strings.Join(said, " ")))
}

// newChild returns a command that Ctrl-C does not reach, so that the program can still be demoted. Nobody calls its Wait, see reap.
func newChild(name string, arguments ...string) *exec.Cmd {
	child := exec.CommandContext(context.Background(), name, arguments...)
	child.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}

	return child
}

// adoptOrphans makes this process the parent of the daemons that its children start, and returns the function that kills them all.
func adoptOrphans() (kill func()) {
	const killTimeout = 5 * time.Second
	inherited := process.Children() // the jobs of a shell that has executed cssc
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)

	return func() { process.KillChildren(killTimeout, inherited) }
}
