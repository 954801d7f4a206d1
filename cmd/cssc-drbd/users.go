package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	drbdMajor  = 147
	ownProcess = "/proc/self"
)

func processPath(pid int) string { return rootDir + "/proc/" + strconv.Itoa(pid) }

// processes returns all but this one.
func processes() []int {
	entries, _ := os.ReadDir(rootDir + "/proc") // the kernel refuses the demotion if a user is overlooked

	return lists.FilterMap(entries, func(entry os.DirEntry) (int, bool) {
		pid, err := strconv.Atoi(entry.Name())

		return pid, err == nil && pid != os.Getpid()
	})
}

// statFile does not wait for the server of a network file system.
func statFile(directory int, path string) (file unix.Statx_t, err error) {
	const flags = unix.AT_EMPTY_PATH | unix.AT_STATX_DONT_SYNC | unix.AT_NO_AUTOMOUNT
	err = sysStatx(directory, path, flags, unix.STATX_TYPE|unix.STATX_MNT_ID, &file)

	return file, err
}

// isOnDevice reports whether a file is on the device, or is the device.
func isOnDevice(directory int, path string, minor int) bool {
	file, err := statFile(directory, path)

	return err == nil && belongsTo(&file, minor)
}

func belongsTo(file *unix.Statx_t, minor int) bool {
	return file.Dev_major == drbdMajor && int(file.Dev_minor) == minor ||
		file.Mode&unix.S_IFMT == unix.S_IFBLK && file.Rdev_major == drbdMajor && int(file.Rdev_minor) == minor
}

// findUsers returns the processes that have a file of the device open or mapped, or one of the mounts. The guard knows only those of the
// master's units.
func findUsers(minor int, mounts []mount) []int {
	isUsed := func(path string) bool {
		file, err := statFile(unix.AT_FDCWD, path)

		return err == nil && (belongsTo(&file, minor) || slices.ContainsFunc(mounts, func(m mount) bool { return uint64(m.ID) == file.Mnt_id }))
	}

	return slices.DeleteFunc(processes(), func(pid int) bool {
		process := processPath(pid)
		paths, _ := filepath.Glob(process + "/fd/*")
		maps, _ := os.ReadFile(process + "/maps") // it may have exited

		return !slices.ContainsFunc(append(paths, process+"/cwd", process+"/root", process+"/exe"), isUsed) &&
			!strings.Contains(string(maps), fmt.Sprintf(" %02x:%02x ", drbdMajor, minor))
	})
}

// send spares PID 1, which SIGTERM would restart.
func send(signal unix.Signal, pids ...int) {
	for _, pid := range pids {
		if pid > 1 {
			_ = sysKill(pid, signal) // it may have exited
		}
	}
}

// describeProcesses returns a text like "bash (PID 712), less (PID 730)".
func describeProcesses(pids []int) string {
	const shown = 4
	list := lists.Map(lists.Head(pids, shown), func(pid int) string {
		name, _ := os.ReadFile(processPath(pid) + "/comm") // it may have exited

		return fmt.Sprintf("%s (PID %d)", strings.TrimSpace(string(name)), pid)
	})
	if len(pids) > shown {
		list = append(list, fmt.Sprintf("%d more", len(pids)-shown))
	}

	return strings.Join(list, ", ")
}
