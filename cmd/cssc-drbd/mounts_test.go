package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

const (
	ownSpace   = "mnt:[1]"
	otherSpace = "mnt:[2]"
	// The PIDs are those of no real process.
	firstPID, secondPID = 5000001, 5000002

	yielding = "drbdsetup secondary N"
)

// fakeMounts stands in for the system calls on mounts, namespaces and processes, and records them among the changes of its node.
type fakeMounts struct {
	*node

	// tables has the mounts of each namespace, and entered is the last one that a thread has entered.
	tables  map[string][]mount
	entered string
	// refused has the beginnings of the calls that fail.
	refused []string
}

func pathOf(file int) string {
	path, _ := os.Readlink("/proc/self/fd/" + strconv.Itoa(file)) // a wrong path fails the test

	return path
}

func (n *node) fakeMounts() *fakeMounts {
	f := &fakeMounts{node: n, tables: map[string][]mount{}, entered: ownSpace}
	f.link(rootDir+ownProcess, ownSpace)
	swap(n.t, &ownMounts, func(mountinfo.FilterFunc) ([]mount, error) { return slices.Clone(f.tables[ownSpace]), nil })
	swap(n.t, &sysUnshare, func(flags int) error { return map[bool]error{false: unix.EINVAL}[flags == unix.CLONE_FS] })
	swap(n.t, &sysSetns, f.setns)
	swap(n.t, &sysStatx, f.statx)
	swap(n.t, &sysUnmount, f.unmount)
	swap(n.t, &sysKill, f.kill)
	swap(n.t, &sysSyncfs, func(file int) error { return f.call("sync %s %s", f.entered, pathOf(file)) })
	swap(n.t, &sysMount, func(_, path, _ string, flags uintptr, _ string) error {
		return f.call("remount %s %s %#x", f.entered, path, flags)
	})

	return f
}

func (f *fakeMounts) call(format string, args ...any) error {
	line := f.plain(fmt.Sprintf(format, args...))
	if err := f.record("%s", line); err != nil {
		return err
	}
	if slices.ContainsFunc(f.refused, func(start string) bool { return strings.HasPrefix(line, start) }) {
		return unix.EBUSY
	}

	return nil
}

// link puts the directory of a process into a namespace.
func (f *fakeMounts) link(process, space string) {
	f.write(process+"/ns/"+space, space)
	f.must(os.Symlink(space, process+"/ns/mnt"))
}

func (f *fakeMounts) start(pid int, space string) {
	f.link(processPath(pid), space)
	f.write(processPath(pid)+"/comm", "sh\n")
}

// startUser starts a process that has mapped a file of the disk.
func (f *fakeMounts) startUser(pid int) {
	f.start(pid, ownSpace)
	f.write(processPath(pid)+"/maps", fmt.Sprintf("1000-2000 r--p 00000000 %02x:%02x 12 /srv/file\n", drbdMajor, testMinor))
}

// add takes mounts like "30 20 disk /srv": the ID, that of the parent, whether it is the disk, and the path.
func (f *fakeMounts) add(space string, lines ...string) {
	for _, line := range lines {
		m := &mountinfo.Info{Root: "/"}
		var kind string
		_, err := fmt.Sscan(line, &m.ID, &m.Parent, &kind, &m.Mountpoint)
		m.Mountpoint = rootDir + m.Mountpoint
		f.must(cmp.Or(err, os.MkdirAll(m.Mountpoint, directoryMode)))
		if kind == "disk" {
			m.Major = drbdMajor
			m.Minor = testMinor
		}
		f.tables[space] = append(f.tables[space], m)
	}
}

func (f *fakeMounts) setns(file, kind int) error {
	space, err := os.ReadFile(pathOf(file))
	if err != nil || kind != unix.CLONE_NEWNS || unix.Gettid() == os.Getpid() {
		return unix.EINVAL
	}
	f.entered = string(space)
	var text strings.Builder
	for _, m := range f.tables[f.entered] {
		fmt.Fprintf(&text, "%d %d %d:%d / %s rw - ext4 none rw\n", m.ID, m.Parent, m.Major, m.Minor, m.Mountpoint)
	}
	f.write(rootDir+"/proc/thread-self/mountinfo", text.String())

	return nil
}

func (f *fakeMounts) top(path string) mount {
	for _, m := range slices.Backward(f.tables[f.entered]) {
		if m.Mountpoint == path {
			return m
		}
	}

	return nil
}

func (f *fakeMounts) statx(directory int, path string, flags, mask int, file *unix.Statx_t) error {
	if err := unix.Statx(directory, path, flags, mask, file); err != nil {
		return err
	}
	if path == "" {
		path = pathOf(directory)
	} else if target, err := os.Readlink(path); err == nil {
		path = target
	}
	*file = unix.Statx_t{}
	if m := f.top(path); m != nil {
		*file = unix.Statx_t{Mnt_id: uint64(m.ID), Dev_major: uint32(m.Major), Dev_minor: uint32(m.Minor)}
	}

	return nil
}

func (f *fakeMounts) unmount(path string, flags int) error {
	err := f.call("unmount %s %s %#x", f.entered, path, flags)
	if top := f.top(path); err == nil {
		f.tables[f.entered] = slices.DeleteFunc(f.tables[f.entered], func(m mount) bool { return m == top })
	}

	return err
}

func (f *fakeMounts) kill(pid int, signal unix.Signal) error {
	if err := f.call("kill %d %s", pid, unix.SignalName(signal)); err != nil {
		return err
	}

	return os.RemoveAll(processPath(pid))
}

func TestAReleaseUnmountsInEveryNamespace(t *testing.T) {
	const (
		syncing    = "sync mnt:[1] /srv"
		unmounting = "unmount mnt:[1] /srv 0x8"
		ending     = "kill 5000001 SIGTERM"
	)
	for name, c := range map[string]struct {
		change func(*fakeMounts)
		want   []string
		pauses int
	}{
		"one mount": {func(f *fakeMounts) { f.start(firstPID, ownSpace) }, []string{syncing, unmounting}, 0},
		"a user":    {func(f *fakeMounts) { f.startUser(firstPID) }, []string{ending, syncing, unmounting}, 1},
		"a foreign mount": {
			func(f *fakeMounts) { f.add(ownSpace, "31 30 other /srv/dev") },
			[]string{syncing, "remount mnt:[1] /srv/dev 0x44000", "unmount mnt:[1] /srv/dev 0x8", unmounting},
			0,
		},
		"a user of a foreign mount": {func(f *fakeMounts) {
			f.add(ownSpace, "31 30 other /srv/dev")
			f.start(firstPID, ownSpace)
			f.must(os.Symlink(rootDir+"/srv/dev", processPath(firstPID)+"/cwd"))
		}, []string{ending, syncing, "remount mnt:[1] /srv/dev 0x44000", "unmount mnt:[1] /srv/dev 0x8", unmounting}, 1},
		"a user of one in a container": {func(f *fakeMounts) {
			f.add(otherSpace, "40 20 disk /data", "41 40 other /data/dev")
			f.start(firstPID, otherSpace)
			f.must(os.Symlink(rootDir+"/data/dev", processPath(firstPID)+"/cwd"))
		}, []string{ending, syncing, unmounting}, 1},
		"a hidden mount": {
			func(f *fakeMounts) { f.add(ownSpace, "31 30 other /srv/dev", "50 20 other /srv/dev") }, []string{syncing, unmounting}, 0,
		},
		"a namespace without the disk": {func(f *fakeMounts) {
			f.add(otherSpace, "40 20 other /srv")
			f.start(firstPID, otherSpace)
		}, []string{syncing, unmounting}, 0},
		"a container": {func(f *fakeMounts) {
			f.add(otherSpace, "40 20 disk /data", "41 40 other /data/dev", "42 40 other /data")
			f.start(firstPID, otherSpace)
			f.start(secondPID, otherSpace)
		}, []string{
			syncing, "remount mnt:[2] /data/dev 0x44000", "unmount mnt:[2] /data/dev 0x8", unmounting, ending, "kill 5000002 SIGTERM",
		}, 1},
		"a namespace that only a file keeps": {func(f *fakeMounts) {
			f.add(otherSpace, "40 20 disk /data")
			f.write(rootDir+"/kept", otherSpace)
			f.tables[ownSpace] = append(f.tables[ownSpace], &mountinfo.Info{ID: 50, Root: otherSpace, Mountpoint: rootDir + "/kept"})
		}, []string{syncing, "unmount mnt:[2] /data 0x8", unmounting}, 0},
		"one that also has a process": {func(f *fakeMounts) {
			f.add(otherSpace, "40 20 disk /data")
			f.start(firstPID, otherSpace)
			f.tables[ownSpace] = append(f.tables[ownSpace], &mountinfo.Info{ID: 50, Root: otherSpace, Mountpoint: rootDir + "/kept"})
		}, []string{syncing, unmounting, ending}, 1},
		"only a container has the disk": {func(f *fakeMounts) {
			f.tables[ownSpace] = nil
			f.add(otherSpace, "40 20 disk /data")
			f.start(firstPID, otherSpace)
		}, []string{"sync mnt:[2] /data", ending}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.setKernel(primaryInSync)
			f := n.fakeMounts()
			f.add(ownSpace, "20 20 other /", "30 20 disk /srv")
			c.change(f)
			took, err := n.release(busyLimit)
			n.must(err)
			n.wantChanges(append(c.want, yielding)...)
			if took != time.Duration(c.pauses)*releasePause {
				t.Errorf("it takes %v", took)
			}
		})
	}
}

// every changes something between the attempts of a release, up to a time.
func (f *fakeMounts) every(end time.Duration, change func(round int)) {
	start := time.Now()
	<-time.After(releasePause / 2)
	for round := 1; time.Since(start) < end; round++ {
		change(round)
		<-time.After(releasePause)
	}
}

func TestAReleaseWaitsOnlyForWritesThatMayEndIt(t *testing.T) {
	const (
		writing  = 2 * time.Second
		plain    = busyLimit + releasePause
		noHolder = "/dev/drbdN is busy, but no process holds it; look for a loop device, an overlay, a swap file or an NFS export: "
		stubborn = "/dev/drbdN is busy: it is held by sh (PID 5000001), which cannot be ended"
		systemd  = "/dev/drbdN is busy: it is held by sh (PID 1), which cannot be ended"
	)
	withUser := func(pid int) func(*fakeMounts) { return func(f *fakeMounts) { f.startUser(pid) } }
	for name, c := range map[string]struct {
		change func(*fakeMounts)
		// field of the kernel's state is not 0 while the disk writes.
		field string
		took  time.Duration
		syncs int
		err   string
	}{
		"a user that does not write":  {withUser(firstPID), "nr:", plain, 1, stubborn},
		"one with open requests":      {withUser(firstPID), "lo:", plain + writing, 1, stubborn},
		"one that writes to the peer": {withUser(firstPID), "ns:", plain + writing + releasePause, 1, stubborn},
		"systemd":                     {withUser(1), "lo:", plain, 1, systemd},
		"a busy mount":                {func(*fakeMounts) {}, "lo:", plain, 2, noHolder + "unmount /srv: device or resource busy"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.setKernel(primaryInSync)
			f := n.fakeMounts()
			f.add(ownSpace, "30 20 disk /srv")
			f.refused = []string{"kill", "unmount"}
			c.change(f)
			took, err := n.releaseBeside(2*busyLimit, func() {
				f.every(writing, func(round int) {
					n.write(rootDir+statePath, strings.Replace(kernelText(primaryInSync), c.field+"0", c.field+strconv.Itoa(round), 1))
				})
				n.setKernel(primaryInSync)
			})
			n.wantLines(textOf(err), c.err)
			changes := n.changes()
			isRash := strings.Contains(changes, "kill 1 ") || strings.Contains(changes, yielding)
			if took != c.took || strings.Count(changes, "sync") != c.syncs || isRash {
				t.Errorf("it takes %v, want %v; the changes are %s", took, c.took, changes)
			}
		})
	}
}

func TestWritesLongAfterTheWriteBackDoNotProlongARelease(t *testing.T) {
	for kernel, want := range map[string]time.Duration{primaryFrozen: 2*busyLimit + releasePause, primaryAlone: busyLimit + 2*releasePause} {
		n := newNode(t)
		n.setKernel(kernel)
		n.fail("drbdsetup secondary")
		f := n.fakeMounts()
		f.add(ownSpace, "30 20 disk /srv")
		f.startUser(firstPID) // it delays the write-back by one attempt
		took, err := n.release(3 * busyLimit)
		n.wantError(err, "an NFS export: drbdsetup secondary "+strconv.Itoa(testMinor)+": exit status 4: it is broken")
		if took != want {
			t.Errorf("%s: it takes %v, want %v", kernel, took, want)
		}
	}
}

func TestNewUsersLoseTheMountPoint(t *testing.T) {
	n := newNode(t)
	f := n.fakeMounts()
	f.add(ownSpace, "30 20 disk /srv")
	f.startUser(firstPID)
	f.refused = []string{"kill"}
	var log strings.Builder
	r := releasing{minor: testMinor, log: journal(&log), askedAt: map[int]time.Time{}}
	synctest.Test(t, func(t *testing.T) {
		attempt := func(pause time.Duration, want ...string) {
			<-time.After(pause)
			_, err := r.vacate(t.Context())
			n.must(err)
			n.wantChanges(want...)
		}
		attempt(0, "kill 5000001 SIGTERM")
		attempt(endTime)
		attempt(releasePause, "kill 5000001 SIGKILL")
		f.startUser(secondPID)
		attempt(0, "sync mnt:[1] /srv", "unmount mnt:[1] /srv 0xa", "kill 5000001 SIGKILL", "kill 5000002 SIGTERM")
	})
	n.wantLines(log.String(), `level=INFO msg="ending a user of the file system" process="sh (PID 5000001)"`,
		`level=INFO msg="ending a user of the file system" process="sh (PID 5000002)"`)
}

func TestAnUnmountContinuesAndNamesItsFirstFailure(t *testing.T) {
	n := newNode(t)
	f := n.fakeMounts()
	f.add(ownSpace, "20 1 other /", "30 20 disk /srv", "31 20 disk /www", "32 20 disk /gone")
	f.add(otherSpace, "40 20 disk /data")
	f.start(firstPID, otherSpace)
	n.must(os.Remove(rootDir + "/gone"))
	f.refused = []string{"unmount", "sync mnt:[1] /www"}
	users, err := (&releasing{minor: testMinor}).vacate(t.Context())
	n.wantLines(fmt.Sprint(users, err), "[] unmount /www: device or resource busy")
	n.wantChanges("sync mnt:[1] /www", "sync mnt:[1] /srv", "unmount mnt:[1] /www 0x8", "unmount mnt:[1] /srv 0x8")
}

func TestNothingIsDoneOutsideTheRightMount(t *testing.T) {
	n := newNode(t)
	f := n.fakeMounts()
	f.add(ownSpace, "30 20 disk /srv", "31 30 other /srv")
	if writeBack(testMinor) {
		t.Error("the cover counts as the disk")
	}
	shutDown(n.config.Mount, testMinor)
	own, _ := findNamespaces(testMinor)
	swap(t, &sysSetns, func(int, int) error { return unix.EPERM })
	n.wantError(own.unmount(testMinor, true, 0), "not permitted")
	own.path += "-ended"
	n.wantError(own.unmount(testMinor, true, 0), "no such file")
	n.must((&namespace{}).unmount(testMinor, true, 0))
	n.wantChanges()
	swap(t, &sysStatx, func(int, string, int, int, *unix.Statx_t) error { return unix.EIO })
	if !isVisible(own.mounts[0]) {
		t.Error("a failed file system would stay mounted")
	}
}

func TestAnAbandonedFileSystemIsShutDownFirst(t *testing.T) {
	const begin = "ioctl /srv 0x8004587d 0x2; kill 5000001 SIGKILL; drbdsetup detach N --force"
	for failure, want := range map[string]string{
		"": begin + "; drbdsetup resume-io N", "drbdsetup resume-io": begin + "; drbdsetup resume-io N", "drbdsetup detach": begin,
	} {
		n := newNode(t)
		n.setKernel(withoutDisk)
		n.fail(failure)
		f := n.fakeMounts()
		f.add(ownSpace, "30 20 disk /srv")
		f.startUser(firstPID)
		synctest.Test(t, func(t *testing.T) {
			n.wantError((&resource{minor: testMinor}).abandon(t.Context(), n.config.Mount), failure)
		})
		n.wantChanges(want)
	}
}

func TestAShutdownThatHangsIsAwaitedAfterTheThaw(t *testing.T) {
	n := newNode(t)
	n.setKernel(unreadable)
	n.fakeMounts().add(ownSpace, "30 20 disk /srv")
	swap(t, &sysIoctlSet, func(int, uint, int) error {
		<-time.After(2 * shutdownWait)

		return n.record("returned")
	})
	synctest.Test(t, func(t *testing.T) {
		n.must((&resource{minor: testMinor}).abandon(t.Context(), n.config.Mount))
		n.wantChanges("drbdsetup detach N --force", "drbdsetup resume-io N", "returned")
	})
}

func TestOnlyTheImmutableFlagChanges(t *testing.T) {
	const failed = "change the immutable flag of /srv: "
	for _, c := range []struct {
		flags           uint32
		isOn            bool
		treeErr, getErr error
		want, err       string
	}{
		{flags: 0x80000, isOn: true, want: "ioctl /srv %#x 0x80010"},
		{flags: 0x80010, isOn: true, want: "ioctl /srv %#x 0x80010"},
		{flags: 0x80010, want: "ioctl /srv %#x 0x80000"},
		{flags: 0x80000, want: "ioctl /srv %#x 0x80000"},
		{treeErr: unix.EPERM, err: failed + "operation not permitted"},
		{getErr: unix.ENOTTY, err: failed + "inappropriate ioctl for device"},
	} {
		n := newNode(t)
		swap(t, &sysOpenTree, func(directory int, path string, flags uint) (int, error) {
			if c.treeErr != nil || flags != unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC {
				return -1, c.treeErr
			}

			return unix.Openat(directory, path, unix.O_PATH|unix.O_CLOEXEC, 0)
		})
		swap(t, &sysIoctlGet, func(int, uint) (uint32, error) { return c.flags, c.getErr })
		n.wantLines(textOf(setImmutable(n.config.Mount, c.isOn)), failed+cmp.Or(c.treeErr, error(unix.ENOENT)).Error())
		n.must(os.Mkdir(n.config.Mount, directoryMode))
		n.wantLines(textOf(setImmutable(n.config.Mount, c.isOn)), c.err)
		n.wantChanges(strings.ReplaceAll(c.want, "%#x", fmt.Sprintf("%#x", unix.FS_IOC_SETFLAGS)))
	}
}

func TestAMountPointIsUnprotectedOnlyForItsRenewal(t *testing.T) {
	n := newNode(t)
	swap(t, &protect, func(path string, isOn bool) error {
		return n.record("%s %t %t", path, isOn, mayExist(path+".cssc-new"))
	})
	n.must(renewMountPoint(n.config.Mount))
	n.wantChanges("/srv false true", "/srv true false")
	n.write(n.config.Mount+".cssc-new", "")
	n.wantError(renewMountPoint(n.config.Mount), "mkdir /srv.cssc-new")
	n.wantChanges()
}

func TestAtMostFourProcessesAreNamed(t *testing.T) {
	const four = "sh (PID 2), sh (PID 3), sh (PID 4), sh (PID 5)"
	n := newNode(t)
	f := n.fakeMounts()
	for pid := 2; pid <= 5; pid++ {
		f.start(pid, ownSpace)
	}
	n.wantLines(describeProcesses([]int{2, 3, 4, 5}), four)
	n.wantLines(describeProcesses([]int{2, 3, 4, 5, 6}), four+", 1 more")
	n.write(processPath(os.Getpid())+"/comm", "")
	others := slices.DeleteFunc([]int{2, 3, 4, 5}, func(pid int) bool { return pid == os.Getpid() })
	n.wantLines(fmt.Sprint(processes()), fmt.Sprint(others))
}
