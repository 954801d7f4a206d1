package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// groupsFolder returns the folder of the lab's control groups. Every node has one, because systemd-nspawn
// with --keep-unit creates its payload group inside its own, and because a group can be frozen and killed as
// a whole.
func groupsFolder() (string, error) {
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(table)) {
		left, right, found := strings.Cut(line, " - ")
		fields := strings.Fields(left)
		if found && len(fields) > 4 && strings.HasPrefix(right, "cgroup2 ") && strings.HasPrefix(fields[4], "/sys/fs/cgroup") {
			return filepath.Join(fields[4], "cssc-lab"), nil
		}
	}

	return "", errors.New("no cgroup2 file system is mounted; mount one on /sys/fs/cgroup/unified")
}

// killGroup sends SIGKILL to every process of the group and of nested groups.
func killGroup(group string) error {
	err := os.WriteFile(filepath.Join(group, "cgroup.kill"), []byte("1"), 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	return err
}

// removeGroups kills the groups of the folder and removes them, the deepest first.
func removeGroups(groups string) error {
	if _, err := os.Stat(groups); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := killGroup(groups); err != nil {
		return fmt.Errorf("kill the lab's processes: %w", err)
	}

	return Await(context.Background(), time.Minute, func() error { return removeGroup(groups) })
}

func removeGroup(group string) error {
	entries, err := os.ReadDir(group)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.IsDir() {
			if err = removeGroup(filepath.Join(group, entry.Name())); err != nil {
				return err
			}
		}
	}

	return os.Remove(group)
}

// setFreezer asks the kernel to freeze ("1") or resume ("0") every process of the group.
func setFreezer(group, value string) error {
	return os.WriteFile(filepath.Join(group, "cgroup.freeze"), []byte(value), 0)
}

// freezeGroup freezes or resumes every process of the group, and waits for the effect.
func freezeGroup(group string, frozen bool) error {
	value := "0"
	if frozen {
		value = "1"
	}
	if err := setFreezer(group, value); err != nil {
		return err
	}

	return Await(context.Background(), time.Minute, func() error {
		events, err := os.ReadFile(filepath.Join(group, "cgroup.events"))
		if err != nil {
			return err
		}
		if !strings.Contains(string(events), "frozen "+value) {
			return fmt.Errorf("group %s: frozen is not yet %s", group, value)
		}

		return nil
	})
}

// groupProcesses returns the processes of the group and of nested groups, except one.
func groupProcesses(group string, without int) (all []int) {
	_ = filepath.WalkDir(group, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == "cgroup.procs" {
			text, _ := os.ReadFile(path) // an ended group has no processes
			for word := range strings.FieldsSeq(string(text)) {
				if number, err := strconv.Atoi(word); err == nil && number != without {
					all = append(all, number)
				}
			}
		}

		return nil
	})

	return all
}

// Processes returns all processes of the node by the host's IDs, also those in its containers. It needs no answer from the node.
func (n *Node) Processes() []int { return groupProcesses(n.group, 0) }

// unitGroup returns the control group of a unit of the running node.
func (n *Node) unitGroup(unit string) (string, error) {
	for _, slices := range []string{"*.slice", "*.slice/*.slice"} {
		if found, _ := filepath.Glob(filepath.Join(n.group, "*", slices, unit)); len(found) > 0 {
			return found[0], nil
		}
	}

	return "", fmt.Errorf("node %s: unit %s has no process", n.Name, unit)
}

// UnitProcesses returns the processes of a service by the host's IDs, so that the caller can read or signal
// them without a process in the node. It returns an error if the service does not run.
func (n *Node) UnitProcesses(unit string) ([]int, error) {
	group, err := n.unitGroup(unit)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(group, "cgroup.procs"))
	if err != nil {
		return nil, err
	}
	var all []int
	for word := range strings.FieldsSeq(string(text)) {
		number, err := strconv.Atoi(word)
		if err != nil {
			return nil, fmt.Errorf("node %s: processes of %s: %w", n.Name, unit, err)
		}
		all = append(all, number)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("node %s: unit %s has no process", n.Name, unit)
	}

	return all, nil
}

// UnitProcessor returns the processor time of a service since its start.
func (n *Node) UnitProcessor(unit string) (time.Duration, error) {
	group, err := n.unitGroup(unit)
	if err != nil {
		return 0, err
	}

	return groupProcessor(group)
}

func groupProcessor(group string) (time.Duration, error) {
	text, err := os.ReadFile(filepath.Join(group, "cpu.stat"))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "usage_usec ")
	number, err := strconv.ParseInt(strings.TrimSpace(strings.SplitN(rest, "\n", 2)[0]), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("processor time of %s: %w", group, err)
	}

	return time.Duration(number) * time.Microsecond, nil
}

// UnitWakeUps returns how often the threads of a service have waited and then run again since its start.
func (n *Node) UnitWakeUps(unit string) (int64, error) {
	processes, err := n.UnitProcesses(unit)
	if err != nil {
		return 0, err
	}

	return WakeUps(processes...)
}

// WakeUps returns how often the threads of the processes have waited and then run again. Threads that have ended do not
// count.
func WakeUps(processes ...int) (sum int64, err error) {
	for _, process := range processes {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", process))
		if err != nil {
			return 0, err
		}
		for _, thread := range threads {
			text, _ := os.ReadFile(thread) // it may have ended
			_, rest, _ := strings.Cut(string(text), "\nvoluntary_ctxt_switches:")
			number, _, _ := strings.Cut(strings.TrimSpace(rest), "\n")
			if count, err := strconv.ParseInt(number, 10, 64); err == nil {
				sum += count
			}
		}
	}

	return sum, nil
}
