package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// groups gives access to the control group hierarchy and to the processes in it. It needs only the
// kernel.
type groups struct{ root, processes string }

// findGroups returns the unified hierarchy. On systems that also mount the version 1 controllers it
// is at another path.
func findGroups(dir string) groups {
	for _, root := range []string{dir, "/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(filepath.Join(root, "cgroup.procs")); root != "" && err == nil {
			return groups{root, "/proc"}
		}
	}

	return groups{"/sys/fs/cgroup", "/proc"}
}

// kill sends SIGKILL to every process of the group and its subgroups. The kernel does that
// atomically, so no fork escapes. A missing group is not an error. Kernels before 5.14 do not support
// it.
func (g groups) kill(group string) error {
	if filepath.Clean("/"+group) == "/" {
		return errors.New("refusing to kill the root control group")
	}
	file, err := os.OpenFile(g.root+group+"/cgroup.kill", os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		if _, missing := os.Stat(g.root + group); errors.Is(missing, fs.ErrNotExist) {
			return nil
		}
	}
	if err != nil {
		return fmt.Errorf("kill control group: %w", err)
	}
	_, err = file.WriteString("1")
	if err = cmp.Or(err, file.Close()); err != nil && !errors.Is(err, fs.ErrNotExist) { // the group may be removed meanwhile
		return fmt.Errorf("kill control group: %w", err)
	}

	return nil
}

// freeze stops or continues every process of the group, including processes that enter it later.
// SIGKILL also ends frozen processes.
func (g groups) freeze(group string, on bool) {
	value := "0"
	if on {
		value = "1"
	}
	if file, err := os.OpenFile(g.root+group+"/cgroup.freeze", os.O_WRONLY, 0); err == nil {
		_, _ = file.WriteString(value) // without the freeze, the process is killed a little later
		_ = file.Close()
	}
}

// populated reports whether the group or a subgroup contains a process.
func (g groups) populated(group string) bool {
	text, err := os.ReadFile(g.root + group + "/cgroup.events")

	return err == nil && strings.Contains(string(text), "populated 1")
}

// isStartPending reports whether PID 1 waits until a process of the group has called exec. Since
// systemd 256, PID 1 starts a command directly in its group and sleeps until then. Older versions
// do not wait, so PID 1 must also be asleep.
func (g groups) isStartPending(group string) bool {
	manager, ok := g.process(1)

	return ok && manager.state == "D" && g.hasUnexecutedChild(group)
}

// hasUnexecutedChild reports whether a child of PID 1 in the group or a subgroup has not called
// exec yet.
func (g groups) hasUnexecutedChild(group string) bool {
	for _, child := range g.read(group, "cgroup.procs") {
		if child.parent == 1 && child.flags&flagForkNoExec != 0 {
			return true
		}
	}

	return false
}
