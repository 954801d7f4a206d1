package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/names"
)

const (
	// leftoverTimeout is the time that leftover processes have after each signal.
	leftoverTimeout = 2 * time.Second
	// pollInterval is the interval of checks for the end of processes and for a lock.
	pollInterval = 10 * time.Millisecond
)

// endLeftovers ends the other processes of the resource's unit. systemd cannot give them a grace period: its only timeout
// would also end a stop that has not succeeded yet. It does wait for those that survive.
func (c *control) endLeftovers() {
	polls := time.Tick(pollInterval)
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		for _, pid := range c.otherProcesses() {
			if sig == syscall.SIGKILL {
				_, _ = fmt.Fprintf(c.log, "<4>%s: killing process %d, which the agent left behind\n", c.name, pid)
			}
			_ = syscall.Kill(pid, sig) // it may have exited
		}
		for end := time.Now().Add(leftoverTimeout); len(c.otherProcesses()) > 0 && time.Now().Before(end); {
			<-polls
		}
	}
}

// otherProcesses lists the control group of this process, if it is that of the resource's unit.
func (c *control) otherProcesses() []int {
	own, _ := os.ReadFile("/proc/self/cgroup") // after an error, KillMode=mixed ends them
	_, group, _ := strings.Cut("\n"+string(own), "\n0::")
	if group, _, _ = strings.Cut(group, "\n"); filepath.Base(group) != c.unit() {
		return nil
	}
	var pids []int
	for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		list, _ := os.ReadFile(filepath.Join(root, group, "cgroup.procs"))
		for field := range strings.FieldsSeq(string(list)) {
			if pid, _ := strconv.Atoi(field); pid > 0 && pid != os.Getpid() {
				pids = append(pids, pid)
			}
		}
	}

	return pids
}

// Adopt starts "cssc-resource relay" with the pipe as its input.
func (c *control) Adopt(pipe *os.File) error {
	command := exec.Command("/proc/self/exe", "--run-dir", c.runDir, "relay", c.name) //nolint:noctx // it outlives this process
	command.Args[0] = names.ResourceProgram
	command.Env = []string{"GOMAXPROCS=1"}
	command.Stdin = pipe
	command.Stderr = os.Stderr
	if err := command.Start(); err != nil {
		_, _ = fmt.Fprintf(c.log, "<3>%s: cannot relay the output of its daemon: %v\n", c.name, err)

		return err
	}

	return command.Process.Release()
}

// relay logs the output of the resource's daemons until the last one has closed it, also after SIGTERM.
func (c *control) relay(context.Context) error {
	signal.Ignore(syscall.SIGPIPE)
	if started, _ := c.load(); started != nil {
		return resource.CopyOutput(c.log, os.Stdin, started.Resource)
	}
	_, err := io.Copy(io.Discard, os.Stdin) // its secrets are unknown

	return err
}
