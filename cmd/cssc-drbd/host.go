package main

import (
	"io/fs"
	"syscall"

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
)

func stateDir() string { return rootDir + names.DRBDStateDir }
