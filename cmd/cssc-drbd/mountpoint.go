package main

import (
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"
)

const immutableFlag = 0x10 // FS_IMMUTABLE_FL

// protect sets or clears the immutable flag of the directory beneath a mount. A service that outlasts the mount would otherwise write
// to the local disk, and acknowledge that.
func protect(mount string, isOn bool) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("change the immutable flag of %s: %w", mount, err)
		}
	}()
	parent, err := unix.OpenTree(unix.AT_FDCWD, filepath.Dir(mount), unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC) // without its mounts
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(parent) }()
	directory, err := unix.Openat(parent, filepath.Base(mount), unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(directory) }()
	flags, err := unix.IoctlGetUint32(directory, unix.FS_IOC_GETFLAGS)
	if err != nil {
		return err
	}
	if flags &^= immutableFlag; isOn {
		flags |= immutableFlag
	}

	return unix.IoctlSetPointerInt(directory, unix.FS_IOC_SETFLAGS, int(flags))
}
