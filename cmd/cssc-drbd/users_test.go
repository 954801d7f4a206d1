package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
)

// startUser starts a shell that has mapped a file of that device. Its entry in the node's /proc outlasts it.
// The result ends the shell, and returns the signal that has done so before, or -1.
func (n *node) startUser(minor int, script string) func() syscall.Signal {
	command := exec.Command("/bin/sh", "-c", script+"echo; read line")
	in, err := command.StdinPipe()
	n.must(err)
	out, err := command.StdoutPipe()
	n.must(err)
	n.must(command.Start())
	_, err = out.Read(make([]byte, 1))
	n.must(err)
	n.write(processPath(command.Process.Pid)+"/maps", fmt.Sprintf("1000-2000 r--p 00000000 %02x:%02x 12 /srv/file\n", drbdMajor, minor))

	return func() syscall.Signal {
		n.must(in.Close())
		_ = command.Wait() // the state has the result

		return command.ProcessState.Sys().(syscall.WaitStatus).Signal()
	}
}

// release runs one on a clock of its own, and returns its duration.
func (n *node) release(limit time.Duration) (time.Duration, error) {
	return n.releaseBeside(limit, func() {})
}

func (n *node) releaseBeside(limit time.Duration, work func()) (took time.Duration, err error) {
	synctest.Test(n.t, func(t *testing.T) {
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(work)
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		start := time.Now()
		err = releaseDevice(ctx, slog.New(slog.DiscardHandler), testMinor, n.config.Mount)
		took = time.Since(start)
	})

	return took, err
}

func TestAReleaseEndsTheUsersBeforeItDemotes(t *testing.T) {
	for name, c := range map[string]struct {
		kernel   string
		limit    time.Duration
		stubborn syscall.Signal
		err      string
	}{
		"a user has time to end":       {primaryInSync, endTime, -1, "deadline"},
		"one that stays is named":      {primaryInSync, 2 * busyLimit, unix.SIGKILL, "which cannot be ended"},
		"a write-back has no deadline": {primaryFrozen, 2 * busyLimit, unix.SIGKILL, "deadline"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.setKernel(c.kernel)
			polite := n.startUser(testMinor, "")
			stubborn := n.startUser(testMinor, "trap '' TERM; ")
			unrelated := n.startUser(testMinor+1, "")
			took, err := n.release(c.limit)
			n.wantError(err, c.err)
			n.wantChanges()
			got := []syscall.Signal{polite(), stubborn(), unrelated()}
			if !slices.Equal(got, []syscall.Signal{unix.SIGTERM, c.stubborn, -1}) || took < min(c.limit, busyLimit) {
				t.Errorf("got the signals %d after %v", got, took)
			}
		})
	}
}

func TestARefusedDemotionRenewsTheMountPointAndFails(t *testing.T) {
	n := newNode(t)
	n.setUp(primaryInSync)
	n.fail("drbdsetup secondary")
	before, err := os.Stat(n.config.Mount)
	n.must(err)
	_, err = n.release(2 * busyLimit)
	n.wantError(err, "no process holds it")
	if after, err := os.Stat(n.config.Mount); err != nil || os.SameFile(before, after) || !n.isProtected {
		t.Errorf("the mount point is the old one, or is not protected (error: %v)", err)
	}
}

func TestAMountPointWithFilesIsNotRenewed(t *testing.T) {
	n := newNode(t)
	occupyMountPoint(n)
	n.wantError(renewMountPoint(n.config.Mount), "replace the directory")
	if !mayExist(n.config.Mount+"/file") || mayExist(n.config.Mount+".cssc-new") || !n.isProtected {
		t.Error("the mount point has changed")
	}
}

func TestAnUnknownStateIsNotTakenForReleased(t *testing.T) {
	n := newNode(t)
	n.setKernel(unreadable)
	_, err := n.release(busyLimit)
	n.must(err)
	n.wantChanges("drbdsetup secondary N")
}

func TestFrozenWritesFailOnlyWithoutUsersAndDisk(t *testing.T) {
	for kernel, want := range map[string]time.Duration{
		"StandAlone Primary/Unknown Diskless/DUnknown s": 0,
		"StandAlone Primary/Unknown Failed/DUnknown s":   detachLimit,
	} {
		n := newNode(t)
		r := n.setUp(primaryFrozen)
		n.after("drbdsetup detach", kernel)
		user := n.startUser(testMinor, "")
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := r.abandon(t.Context(), n.config.Mount)
			if took := time.Since(start); err != nil || took != want {
				t.Errorf("%s: got %v after %v", kernel, err, took)
			}
		})
		n.wantChanges("drbdsetup detach N --force", "drbdsetup resume-io N")
		if got := user(); got != unix.SIGKILL {
			t.Errorf("%s: the user has got the signal %d", kernel, got)
		}
	}
}

func TestAUserOfAMountOnTheDiskIsFound(t *testing.T) {
	n := newNode(t)
	for pid, link := range map[int]string{11: "fd/3", 12: "cwd", 13: "root", 14: "exe", 15: "other"} {
		n.must(os.MkdirAll(processPath(pid)+"/fd", directoryMode))
		n.must(os.Symlink(rootDir, processPath(pid)+"/"+link))
	}
	file, err := statFile(unix.AT_FDCWD, rootDir)
	n.must(err)
	for id, want := range map[int][]int{int(file.Mnt_id): {11, 12, 13, 14}, -1: nil} {
		m := mountTable(t, fmt.Sprint(id, " 1 0:7 / ", rootDir, " rw - tmpfs none rw"))
		if got := findUsers(testMinor, m); !slices.Equal(got, want) || isVisible(m[0]) != (want != nil) {
			t.Errorf("mount %d: got %v, want %v", id, got, want)
		}
	}
}

func TestOnlyItsFilesAndItsNodeBelongToADevice(t *testing.T) {
	t.Parallel()
	for file, want := range map[*unix.Statx_t]bool{
		{Dev_major: drbdMajor, Dev_minor: 1}:                       true,
		{Dev_major: drbdMajor, Dev_minor: 2}:                       false,
		{Dev_major: 8, Dev_minor: 1}:                               false,
		{Mode: unix.S_IFBLK, Rdev_major: drbdMajor, Rdev_minor: 1}: true,
		{Mode: unix.S_IFBLK, Rdev_major: drbdMajor, Rdev_minor: 2}: false,
		{Mode: unix.S_IFBLK, Rdev_major: 8, Rdev_minor: 1}:         false,
		{Mode: unix.S_IFCHR, Rdev_major: drbdMajor, Rdev_minor: 1}: false,
	} {
		if got := belongsTo(file, 1); got != want {
			t.Errorf("%+v: got %t", file, got)
		}
	}
}

func TestUsersAreRenewedIfANewOneComesLate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		age   time.Duration
		users []int
		want  bool
	}{{2 * endTime, []int{10, 11}, true}, {2 * endTime, []int{10}, false}, {-time.Hour, []int{11}, false}} {
		r := releasing{askedAt: map[int]time.Time{10: time.Now().Add(-c.age)}}
		if got := r.isRenewed(c.users); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
