package main

import (
	"io/fs"
	"syscall"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
)

//nolint:gochecknoglobals // only tests change them, to run a node in a directory
var (
	// rootDir precedes the fixed paths.
	rootDir       string
	deviceMode    = fs.ModeDevice
	statDevice    = syscall.Stat
	protect       = setImmutable
	checkUnit     = replicated.Group.CheckUnit
	awaitInterval = 3 * waitInterval
	// connectLimit is how long a command waits for the replication link.
	connectLimit = time.Minute

	ownMounts   = mountinfo.GetMounts
	sysStatx    = unix.Statx
	sysStatfs   = unix.Statfs
	sysSyncfs   = unix.Syncfs
	sysMount    = unix.Mount
	sysUnmount  = unix.Unmount
	sysUnshare  = unix.Unshare
	sysSetns    = unix.Setns
	sysOpenTree = unix.OpenTree
	sysIoctlGet = unix.IoctlGetUint32
	sysIoctlSet = unix.IoctlSetPointerInt
	sysKill     = unix.Kill
)

func stateDir() string { return rootDir + names.DRBDStateDir }
