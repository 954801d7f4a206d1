package main

import (
	"context"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// shutdownRequest is EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN. With withoutLogFlush it makes every pending sync fail.
	shutdownRequest, withoutLogFlush = 0x8004587d, 2
	// shutdownWait lets the request take effect. It returns only after the thaw, because it writes.
	shutdownWait = 200 * time.Millisecond
	// detachLimit bounds the wait for a disk that hangs. Its failure is then real.
	detachLimit = 20 * time.Second
)

// abandon fails the I/O of a primary that cannot or must not complete it. The release follows.
//
// DRBD reports success for a frozen write that has reached the local disk, however it is thawed. So nobody must be left to hear that.
func (r *resource) abandon(ctx context.Context, mount string) error {
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		shutDown(mount, r.minor)
	}()
	select {
	case <-returned:
	case <-time.After(shutdownWait):
	}
	send(unix.SIGKILL, findUsers(r.minor, nil)...)
	minor := strconv.Itoa(r.minor)
	if err := execute(ctx, drbdsetup("detach", minor, "--force")); err != nil {
		return err
	}
	// Until the disk is gone, resume-io would write to its metadata, and the kernel would take the refusal for a failure of the disk.
	for end := time.Now().Add(detachLimit); time.Now().Before(end); <-time.After(waitInterval) {
		if kernel, err := readState(r.minor); err != nil || !kernel.isDetaching {
			break
		}
	}
	if err := execute(ctx, drbdsetup("resume-io", minor)); err != nil {
		return err
	}
	<-returned

	return nil
}

// shutDown does nothing if the directory belongs to another file system, or to one that lacks the request.
func shutDown(mount string, minor int) {
	directory, err := unix.Open(mount, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	defer func() { _ = unix.Close(directory) }()
	if isOnDevice(directory, "", minor) {
		_ = sysIoctlSet(directory, shutdownRequest, withoutLogFlush)
	}
}
