package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
)

const immutableFlag = 0x10 // FS_IMMUTABLE_FL

// makeMountPoint must precede any change of a device, so that a command that it refuses can be repeated.
func (c *config) makeMountPoint() error {
	if err := c.checkApart(otherDisks(c.Name)); err != nil {
		return err
	}
	if err := os.MkdirAll(c.Mount, directoryMode); err != nil {
		return fmt.Errorf("make the mount point: %w", err)
	}
	entries, err := os.ReadDir(c.Mount)
	if len(entries) > 0 {
		return fmt.Errorf("%s is not empty, and the mount would hide its files; unmount it, or move them aside", c.Mount)
	}

	return err
}

// checkApart refuses a mount point below or above that of another disk. The inner one would not exist on a standby.
func (c *config) checkApart(others []config) error {
	for _, other := range others {
		if strings.HasPrefix(c.Mount+"/", other.Mount+"/") || strings.HasPrefix(other.Mount+"/", c.Mount+"/") {
			return fmt.Errorf("%s overlaps %s, the mount point of the disk %s; mount %s beside it, and make a symbolic link",
				c.Mount, other.Mount, other.Name, c.Name)
		}
	}

	return nil
}

func otherDisks(name diskName) []config {
	paths, _ := filepath.Glob(rootDir + names.DRBDConfigDir + "/*.toml") // the pattern is valid

	return lists.FilterMap(paths, func(path string) (config, bool) {
		c, err := loadConfig(strings.TrimSuffix(filepath.Base(path), ".toml"))

		return c, err == nil && c.Name != name
	})
}

// renewMountPoint replaces the empty directory, by which the kernel drops what other namespaces have mounted on it. No unmount reaches
// the copy that systemd 252 leaves beneath the root of a sandbox, once something is mounted on that.
func renewMountPoint(mount string) error {
	fresh := mount + ".cssc-new"
	if err := os.MkdirAll(fresh, directoryMode); err != nil {
		return err
	}
	_ = protect(mount, false) // it fails where the flag could not be set
	err := unix.Rename(fresh, mount)
	_ = protect(mount, true)
	if err != nil {
		return errors.Join(fmt.Errorf("replace the directory %s: %w", mount, err), os.Remove(fresh))
	}

	return nil
}

// setImmutable sets or clears the immutable flag of the directory beneath a mount. A service that outlasts the mount would otherwise write
// to the local disk, and acknowledge that.
func setImmutable(mount string, isOn bool) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("change the immutable flag of %s: %w", mount, err)
		}
	}()
	parent, err := sysOpenTree(unix.AT_FDCWD, filepath.Dir(mount), unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC) // without its mounts
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(parent) }()
	directory, err := unix.Openat(parent, filepath.Base(mount), unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(directory) }()
	flags, err := sysIoctlGet(directory, unix.FS_IOC_GETFLAGS)
	if err != nil {
		return err
	}
	flags &^= immutableFlag
	if isOn {
		flags |= immutableFlag
	}

	return sysIoctlSet(directory, unix.FS_IOC_SETFLAGS, int(flags))
}
