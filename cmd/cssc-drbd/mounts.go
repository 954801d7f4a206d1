package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// mount is a line of mountinfo.
type mount = *mountinfo.Info

func isOf(m mount, minor int) bool { return m.Major == drbdMajor && m.Minor == minor }

// mountsOn returns the mounts of the device and all that are mounted on those, each before its parent.
func mountsOn(all []mount, minor int) []mount {
	var found []mount
	var visit func(m mount, isBelow bool)
	visit = func(m mount, isBelow bool) {
		isBelow = isBelow || isOf(m, minor)
		for _, child := range slices.Backward(all) { // a later mount may hide an earlier one
			if child.Parent == m.ID && child.ID != m.ID {
				visit(child, isBelow)
			}
		}
		if isBelow {
			found = append(found, m)
		}
	}
	for _, m := range all {
		if m.Parent == m.ID || !slices.ContainsFunc(all, func(other mount) bool { return other.ID == m.Parent }) {
			visit(m, false)
		}
	}

	return found
}

// namespace is a mount namespace that has the file system.
type namespace struct {
	// path opens it.
	path      string
	processes []int
	// mounts are those of mountsOn.
	mounts []mount
}

// findNamespaces returns the namespace of this process, and the others that have the file system. They include those that only a bind
// mount keeps.
func findNamespaces(minor int) (own namespace, others []namespace) {
	ownPath := rootDir + ownProcess + "/ns/mnt"
	byName := map[string]*namespace{}
	for _, pid := range processes() {
		if name, err := os.Readlink(processPath(pid) + "/ns/mnt"); err == nil { // else it has exited
			byName[name] = cmp.Or(byName[name], &namespace{path: processPath(pid) + "/ns/mnt"})
			byName[name].processes = append(byName[name].processes, pid)
		}
	}
	all, _ := ownMounts(nil) // the kernel refuses the demotion if a mount is overlooked
	for _, m := range all {
		if strings.HasPrefix(m.Root, "mnt:[") && byName[m.Root] == nil {
			byName[m.Root] = &namespace{path: m.Mountpoint}
		}
	}
	ownName, _ := os.Readlink(ownPath)
	delete(byName, ownName)
	for _, n := range byName {
		if n.mounts = mountsOn(n.readMounts(), minor); len(n.mounts) > 0 {
			others = append(others, *n)
		}
	}

	return namespace{path: ownPath, mounts: mountsOn(all, minor)}, others
}

// readMounts does so from inside, because a process with another root directory sees only some of them.
func (n *namespace) readMounts() (mounts []mount) {
	proc, err := os.Open(rootDir + "/proc")
	if err != nil {
		return nil
	}
	defer func() { _ = proc.Close() }()
	_ = n.enter(func() error { // it may have ended
		descriptor, err := unix.Openat(int(proc.Fd()), "thread-self/mountinfo", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		file := os.NewFile(uintptr(descriptor), "mountinfo")
		defer func() { _ = file.Close() }()
		mounts, err = mountinfo.GetMountsFromReader(file, nil)

		return err
	})

	return mounts
}

// enter runs work on a thread in the namespace, which ends afterwards.
func (n *namespace) enter(work func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() { // the main thread would not end, and /proc/self shows its namespace
			defer runtime.UnlockOSThread()
			result <- n.enter(work)

			return
		}
		file, err := os.Open(n.path)
		if err == nil {
			err = cmp.Or(sysUnshare(unix.CLONE_FS), sysSetns(int(file.Fd()), unix.CLONE_NEWNS), file.Close())
		}
		if err == nil {
			err = work()
		}
		result <- err
	}()

	return <-result
}

// unmount removes the foreign mounts on the file system, and with isWhole also its own. The last unmount writes the cache back.
func (n *namespace) unmount(minor int, isWhole bool, flags int) error {
	mounts := n.mounts
	if !isWhole {
		mounts = slices.DeleteFunc(withoutCovers(mounts, minor), func(m mount) bool { return isOf(m, minor) })
	}
	if len(mounts) == 0 {
		return nil
	}

	return n.enter(func() (err error) {
		// An unmount below a recursive bind mount, such as of /dev in a chroot, would propagate to the original.
		for _, m := range mounts {
			if !isOf(m, minor) && isVisible(m) {
				_ = sysMount("", m.Mountpoint, "", unix.MS_REC|unix.MS_PRIVATE, "") // it has gone meanwhile
			}
		}
		for _, m := range mounts {
			if !isVisible(m) { // gone with another one, or hidden until a later attempt
				continue
			}
			if failure := sysUnmount(m.Mountpoint, unix.UMOUNT_NOFOLLOW|flags); failure != nil && err == nil {
				err = fmt.Errorf("unmount %s: %w", m.Mountpoint, failure)
			}
		}

		return err
	})
}

// withoutCovers omits the mounts that hide a whole mount of the device, and those on them. A sandbox must keep them, as for
// ProtectHome=, and the kernel removes the device's mount from beneath them.
func withoutCovers(mounts []mount, minor int) (rest []mount) {
	byID := map[int]mount{}
	isCover := map[int]bool{}
	for _, m := range slices.Backward(mounts) {
		parent := byID[m.Parent]
		hidesParent := parent != nil && isOf(parent, minor) && parent.Mountpoint == m.Mountpoint
		byID[m.ID] = m
		isCover[m.ID] = !isOf(m, minor) && (isCover[m.Parent] || hidesParent)
	}

	return lists.Without(mounts, func(m mount) bool { return isCover[m.ID] })
}

// writeBack syncs the file system through any namespace that has it, and reports whether there was one.
func writeBack(minor int) (isFound bool) {
	own, others := findNamespaces(minor)
	for _, n := range append([]namespace{own}, others...) {
		_ = n.enter(func() error { // it may have ended
			isFound = slices.ContainsFunc(n.mounts, func(m mount) bool { return isOf(m, minor) && syncAt(m.Mountpoint, minor) })

			return nil
		})
		if isFound {
			break
		}
	}

	return isFound
}

func syncAt(path string, minor int) bool {
	directory, err := unix.Open(path, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Close(directory) }()

	return isOnDevice(directory, "", minor) && sysSyncfs(directory) == nil
}

// isVisible reports whether its mount point leads to the mount. It does so too if the file system has failed, and cannot tell.
func isVisible(m mount) bool {
	file, err := statFile(unix.AT_FDCWD, filepath.Clean(m.Mountpoint))
	if err != nil {
		return !os.IsNotExist(err)
	}

	return file.Mnt_id == uint64(m.ID)
}
