package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/async"
)

const (
	// endTime is how long a user has between SIGTERM and SIGKILL.
	endTime = 5 * time.Second
	// busyLimit is how long a release may take without a write-back. It lets the users of files end, and then those of namespaces.
	busyLimit    = 4 * endTime
	releasePause = 250 * time.Millisecond
)

// releasing is one attempt to make the device secondary. Every end of a primary goes through it.
type releasing struct {
	minor int
	log   *slog.Logger
	// askedAt has the time at which each user got SIGTERM.
	askedAt map[int]time.Time
	// syncedAt is when the cache was written back, or zero.
	syncedAt time.Time
}

// releaseDevice ends the users of the file system, unmounts it everywhere, and demotes. It waits as long as the cache is written back,
// also while DRBD holds those writes back.
func releaseDevice(ctx context.Context, log *slog.Logger, minor int, mountPoint string) error {
	r := releasing{minor: minor, log: log, askedAt: map[int]time.Time{}}
	renew := sync.OnceValue(func() error { return renewMountPoint(mountPoint) })
	var last state
	for movedAt := time.Now(); ; {
		kernel, err := readState(minor)
		if err == nil && !kernel.IsPrimary {
			return nil
		}
		users, unmountErr := r.vacate(ctx)
		if len(users) == 0 && unmountErr == nil {
			if err = execute(ctx, drbdsetup("secondary", strconv.Itoa(minor))); err == nil {
				return nil
			}
			err = errors.Join(err, renew())
		}
		// A process that exits may sync its files, or write the cache back with the last mount. Other writes bring the end no closer.
		mayEnd := unmountErr == nil || slices.ContainsFunc(users, func(pid int) bool { return pid > 1 })
		isWriting := kernel.isBusy || kernel.IsFrozen || kernel.progress() != last.progress()
		// Long after the write-back, they are those of a holder that nobody can end, such as an overlay.
		last = kernel
		if mayEnd && isWriting && (r.syncedAt.IsZero() || time.Since(r.syncedAt) < busyLimit) {
			movedAt = time.Now()
		} else if time.Since(movedAt) > busyLimit && time.Since(r.syncedAt) > busyLimit {
			writeBack(minor) // a shutdown continues all the same

			return busyError(minor, users, cmp.Or(unmountErr, err))
		}
		if !async.Sleep(ctx, releasePause) {
			return ctx.Err()
		}
	}
}

// vacate ends users or unmounts, whichever comes next. It returns the users that it has found.
func (r *releasing) vacate(ctx context.Context) (users []int, err error) {
	own, others := findNamespaces(r.minor)
	mounts := own.mounts
	for _, other := range others {
		mounts = slices.Concat(mounts, other.mounts)
	}
	users = findUsers(r.minor, mounts)
	isRenewed := r.isRenewed(users)
	if (len(users) == 0 || isRenewed) && r.syncedAt.IsZero() && writeBack(r.minor) {
		r.syncedAt = time.Now()
	}
	if len(users) > 0 {
		if isRenewed {
			_ = own.unmount(r.minor, true, unix.MNT_DETACH) // the next new user repeats it
		}
		r.end(ctx, users)
		if slices.Equal(users, []int{1}) {
			err = unix.EBUSY
		}

		return users, err
	}
	// A sandbox loses the file system together with this namespace, unless something is mounted on it there.
	for _, other := range others {
		_ = other.unmount(r.minor, len(other.processes) == 0, 0) // else its processes are ended
	}
	if err = own.unmount(r.minor, true, 0); err != nil || len(others) == 0 {
		return nil, err
	}
	// Who has kept a private mount, such as a container, would write to the directory beneath it after an unmount.
	_, others = findNamespaces(r.minor)
	for _, other := range others {
		users = append(users, other.processes...)
	}
	r.end(ctx, users)

	return users, nil
}

// isRenewed reports whether new users keep coming, as from a loop whose own process does not use the file system.
func (r *releasing) isRenewed(users []int) bool {
	for _, askedAt := range r.askedAt {
		if time.Since(askedAt) > endTime {
			return slices.ContainsFunc(users, func(pid int) bool { return r.askedAt[pid].IsZero() })
		}
	}

	return false
}

func (r *releasing) end(ctx context.Context, users []int) {
	for _, pid := range users {
		if askedAt, isAsked := r.askedAt[pid]; !isAsked {
			r.log.InfoContext(ctx, "ending a user of the file system", "process", describeProcesses([]int{pid}))
			r.askedAt[pid] = time.Now()
			send(unix.SIGTERM, pid)
		} else if time.Since(askedAt) > endTime {
			send(unix.SIGKILL, pid)
		}
	}
}

func busyError(minor int, users []int, cause error) error {
	if len(users) > 0 {
		return fmt.Errorf("%s is busy: it is held by %s, which cannot be ended", devicePath(minor), describeProcesses(users))
	}

	return fmt.Errorf("%s is busy, but no process holds it; look for a loop device, an overlay, a swap file or an NFS export: %w",
		devicePath(minor), cause)
}
