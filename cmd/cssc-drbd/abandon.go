package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	drbdMajor  = 147
	ownProcess = "/proc/self"
	// shutdownRequest is EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN. With withoutLogFlush it makes every pending sync fail.
	shutdownRequest, withoutLogFlush = 0x8004587d, 2
	// shutdownWait lets the request take effect. It returns only after the thaw, because it writes.
	shutdownWait = 200 * time.Millisecond
)

// abandon takes the file system from a primary that cannot or must not complete its I/O.
//
// DRBD reports success for a frozen write that has reached the local disk, however it is thawed. So nobody must be left to hear that.
func (r *resource) abandon(ctx context.Context, mount string) error {
	var shutdown sync.WaitGroup
	returned := make(chan struct{})
	shutdown.Go(func() {
		defer close(returned)
		shutDown(mount, r.minor)
	})
	select {
	case <-returned:
	case <-time.After(shutdownWait):
	}
	killUsers(r.minor)
	minor := strconv.Itoa(r.minor)
	if err := execute(ctx, drbdsetup("detach", minor, "--force"), drbdsetup("resume-io", minor)); err != nil {
		return err
	}
	shutdown.Wait()
	isMounted, err := hasMount(ownProcess, r.minor)
	if isMounted {
		err = execute(ctx, []string{"umount", "--all-targets", devicePath(r.minor)})
	}

	return errors.Join(err, r.demote(ctx))
}

// demote kills the processes whose mount namespaces have kept the file system after its unmount here, such as a container's. Only the
// last unmount writes the cache back, and frees the device for the next attempt.
func (r *resource) demote(ctx context.Context) error {
	err := execute(ctx, drbdsetup("secondary", strconv.Itoa(r.minor)))
	if isMounted, readErr := hasMount(ownProcess, r.minor); err != nil && !isMounted && readErr == nil {
		killIf(func(process string) bool {
			isHolder, _ := hasMount(process, r.minor) // it may have exited

			return isHolder
		})
	}

	return err
}

// shutDown does nothing if the directory belongs to another file system, or to one that lacks the request.
func shutDown(mount string, minor int) {
	directory, err := unix.Open(mount, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	defer func() { _ = unix.Close(directory) }()
	if isOnDevice(directory, "", minor) {
		_ = unix.IoctlSetPointerInt(directory, shutdownRequest, withoutLogFlush)
	}
}

// isOnDevice reports whether a file is on the device, or is the device. It does not wait for the server of a network file system.
func isOnDevice(directory int, path string, minor int) bool {
	var s unix.Statx_t
	if unix.Statx(directory, path, unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &s) != nil {
		return false
	}

	return s.Dev_major == drbdMajor && int(s.Dev_minor) == minor ||
		s.Mode&unix.S_IFMT == unix.S_IFBLK && s.Rdev_major == drbdMajor && int(s.Rdev_minor) == minor
}

// killUsers kills the processes that have a file of the device open or mapped. The guard knows only those of the master's units.
func killUsers(minor int) {
	killIf(func(process string) bool {
		paths, _ := filepath.Glob(process + "/fd/*")
		maps, _ := os.ReadFile(process + "/maps") // it may have exited
		isUsed := func(path string) bool { return isOnDevice(unix.AT_FDCWD, path, minor) }

		return slices.ContainsFunc(append(paths, process+"/cwd", process+"/root"), isUsed) ||
			strings.Contains(string(maps), fmt.Sprintf(" %02x:%02x ", drbdMajor, minor))
	})
}

// killIf passes the directory of each other process in /proc.
func killIf(matches func(process string) bool) {
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, process := range processes {
		if pid, _ := strconv.Atoi(filepath.Base(process)); pid > 1 && pid != os.Getpid() && matches(process) {
			_ = unix.Kill(pid, unix.SIGKILL)
		}
	}
}

func hasMount(process string, minor int) (bool, error) {
	text, err := os.ReadFile(process + "/mountinfo")

	return strings.Contains(string(text), fmt.Sprintf(" %d:%d ", drbdMajor, minor)), err
}
