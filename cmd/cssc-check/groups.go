package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	// maxTasks bounds the processes and threads of one command.
	maxTasks = "256"
	// maxStuckAttempts bounds the attempts of one check whose processes survive SIGKILL, as on a dead network mount.
	maxStuckAttempts = 4
	// removeInterval is the interval of the attempts to remove a group whose processes are exiting.
	removeInterval = 5 * time.Millisecond
)

// controlGroups gives each run of a command its own control group, from which no process can escape by a fork. It is safe for
// concurrent use. A nil value creates no groups.
type controlGroups struct {
	dir string

	mu sync.Mutex
	// stuck holds the groups that could not be removed, by check.
	stuck map[string][]string
}

// delegatedGroups prepares the control group that systemd has delegated to this service.
func delegatedGroups() (*controlGroups, error) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	_, path, _ := strings.Cut("\n"+string(text), "\n0::")
	dir := filepath.Join(cgroupRoot, strings.TrimSpace(path))
	if _, err := os.Stat(filepath.Join(dir, "cgroup.kill")); err != nil {
		return nil, fmt.Errorf("that needs cgroup v2 and Linux 5.14: %w", err)
	}
	own := filepath.Join(dir, "checker") // a group with controllers for its children may have no process itself
	if err := os.MkdirAll(own, 0o755); err != nil {
		return nil, err
	}
	if err := writeGroupFile(own, "cgroup.procs", "0"); err != nil {
		return nil, err
	}
	_ = writeGroupFile(dir, "cgroup.subtree_control", "+pids") // a container may lack the controller

	return &controlGroups{dir: dir, stuck: map[string][]string{}}, nil
}

func writeGroupFile(dir, name, value string) error {
	file, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteString(value)

	return errors.Join(err, file.Close())
}

// controlGroup is the group of one run of a command. The methods of a nil value do nothing.
type controlGroup struct {
	parent *controlGroups
	check  string
	dir    *os.File
}

func (g *controlGroups) create(check string) (*controlGroup, error) {
	if g == nil {
		return nil, nil //nolint:nilnil // a nil group is valid
	}
	g.mu.Lock()
	g.stuck[check] = slices.DeleteFunc(g.stuck[check], func(dir string) bool { return os.Remove(dir) == nil })
	stuck := len(g.stuck[check])
	g.mu.Unlock()
	if stuck >= maxStuckAttempts {
		return nil, fmt.Errorf("the processes of %d earlier attempts cannot be killed; see: systemctl status cssc-check.service", stuck)
	}
	path, err := os.MkdirTemp(g.dir, "check-"+check+"-")
	if err != nil {
		return nil, fmt.Errorf("create a control group: %w", err)
	}
	_ = os.Chmod(path, 0o755) // runtimes read their limits there
	_ = writeGroupFile(path, "pids.max", maxTasks)
	dir, err := os.Open(path)
	if err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}

	return &controlGroup{parent: g, check: check, dir: dir}, nil
}

// attach makes the process begin in the group.
func (g *controlGroup) attach(attributes *syscall.SysProcAttr) {
	if g != nil {
		attributes.UseCgroupFD = true
		attributes.CgroupFD = int(g.dir.Fd())
	}
}

func (g *controlGroup) kill() {
	if g != nil {
		_ = writeGroupFile(g.dir.Name(), "cgroup.kill", "1") // remove notices what survives
	}
}

// remove waits until the killed processes have exited, and removes the group.
func (g *controlGroup) remove() {
	if g == nil {
		return
	}
	_ = g.dir.Close()
	for end := time.Now().Add(killTimeout); time.Now().Before(end); <-time.After(removeInterval) {
		if os.Remove(g.dir.Name()) == nil {
			return
		}
	}
	g.parent.mu.Lock()
	defer g.parent.mu.Unlock()
	g.parent.stuck[g.check] = append(g.parent.stuck[g.check], g.dir.Name())
}
