package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// mount is a line of mountinfo.
type mount struct {
	id, parent    string
	device        string
	root, target  string
	isOfNamespace bool
}

var octalPattern = regexp.MustCompile(`\\[0-3][0-7]{2}`)

func parseMounts(text string) (mounts []mount) {
	unescape := func(code string) string {
		value, _ := strconv.ParseUint(code[1:], 8, 8) // the pattern has checked it

		return string([]byte{byte(value)})
	}
	for line := range strings.Lines(text) {
		if f := strings.Split(line, " "); len(f) > 4 {
			mounts = append(mounts, mount{
				id: f[0], parent: f[1], device: f[2], root: f[3], target: octalPattern.ReplaceAllStringFunc(f[4], unescape),
				isOfNamespace: strings.HasPrefix(f[3], "mnt:["),
			})
		}
	}

	return mounts
}

func (m *mount) isOf(minor int) bool { return m.device == fmt.Sprintf("%d:%d", drbdMajor, minor) }

// mountsOn returns the mounts of the device and all that are mounted on those, each before its parent.
func mountsOn(all []mount, minor int) []mount {
	var found []mount
	var visit func(m mount, isBelow bool)
	visit = func(m mount, isBelow bool) {
		isBelow = isBelow || m.isOf(minor)
		for _, child := range slices.Backward(all) { // a later mount may hide an earlier one
			if child.parent == m.id && child.id != m.id {
				visit(child, isBelow)
			}
		}
		if isBelow {
			found = append(found, m)
		}
	}
	for _, m := range all {
		if m.parent == m.id || !slices.ContainsFunc(all, func(other mount) bool { return other.id == m.parent }) {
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
	const ownPath = ownProcess + "/ns/mnt"
	byName := map[string]*namespace{}
	for _, pid := range processes() {
		if name, err := os.Readlink(processPath(pid) + "/ns/mnt"); err == nil { // else it has exited
			byName[name] = cmp.Or(byName[name], &namespace{path: processPath(pid) + "/ns/mnt"})
			byName[name].processes = append(byName[name].processes, pid)
		}
	}
	text, _ := os.ReadFile(ownProcess + "/mountinfo") // the kernel refuses the demotion if a mount is overlooked
	all := parseMounts(string(text))
	for _, m := range all {
		if m.isOfNamespace && byName[m.root] == nil {
			byName[m.root] = &namespace{path: m.target}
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
	proc, err := os.Open("/proc")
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
		text, err := io.ReadAll(file)
		mounts = parseMounts(string(text))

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
			err = cmp.Or(unix.Unshare(unix.CLONE_FS), unix.Setns(int(file.Fd()), unix.CLONE_NEWNS), file.Close())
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
		mounts = slices.DeleteFunc(withoutCovers(mounts, minor), func(m mount) bool { return m.isOf(minor) })
	}
	if len(mounts) == 0 {
		return nil
	}

	return n.enter(func() (err error) {
		// An unmount below a recursive bind mount, such as of /dev in a chroot, would propagate to the original.
		for _, m := range mounts {
			if !m.isOf(minor) && m.isVisible() {
				_ = unix.Mount("", m.target, "", unix.MS_REC|unix.MS_PRIVATE, "") // it has gone meanwhile
			}
		}
		for _, m := range mounts {
			if !m.isVisible() { // gone with another one, or hidden until a later attempt
				continue
			}
			if failure := unix.Unmount(m.target, unix.UMOUNT_NOFOLLOW|flags); failure != nil && err == nil {
				err = fmt.Errorf("unmount %s: %w", m.target, failure)
			}
		}

		return err
	})
}

// withoutCovers omits the mounts that hide a whole mount of the device, and those on them. A sandbox must keep them, as for
// ProtectHome=, and the kernel removes the device's mount from beneath them.
func withoutCovers(mounts []mount, minor int) (rest []mount) {
	byID, isCover := map[string]mount{}, map[string]bool{}
	for _, m := range slices.Backward(mounts) {
		parent := byID[m.parent]
		byID[m.id], isCover[m.id] = m, !m.isOf(minor) && (isCover[m.parent] || parent.isOf(minor) && parent.target == m.target)
	}

	return slices.DeleteFunc(slices.Clone(mounts), func(m mount) bool { return isCover[m.id] })
}

// writeBack syncs the file system through any namespace that has it, and reports whether there was one.
func writeBack(minor int) (isFound bool) {
	own, others := findNamespaces(minor)
	for _, n := range append([]namespace{own}, others...) {
		_ = n.enter(func() error { // it may have ended
			isFound = slices.ContainsFunc(n.mounts, func(m mount) bool { return m.isOf(minor) && syncAt(m.target, minor) })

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

	return isOnDevice(directory, "", minor) && unix.Syncfs(directory) == nil
}

// isVisible reports whether the target leads to this mount. It does so too if the file system has failed, and cannot tell.
func (m *mount) isVisible() bool {
	file, err := statFile(unix.AT_FDCWD, filepath.Clean(m.target))
	if err != nil {
		return !os.IsNotExist(err)
	}

	return strconv.FormatUint(file.Mnt_id, 10) == m.id
}
