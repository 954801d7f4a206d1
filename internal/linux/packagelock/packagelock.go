// Package packagelock tells from the locks of dpkg and rpm whether a package manager is at work.
package packagelock

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/levels"
)

// Activity returns what the package manager does to these units, on the system with this root directory.
//
// apt holds the locks of dpkg while it downloads or asks a question, and one of them between the runs of dpkg. rpm does not show which
// packages it is changing, so its work counts for every unit.
func Activity(root string, units ...string) levels.PackageActivity {
	isHeld := func(path string) bool {
		file, err := os.Open(filepath.Join(root, path))
		if err != nil {
			return false
		}
		defer func() { _ = file.Close() }()

		return IsLocked(file)
	}
	hasDatabase := isHeld("var/lib/dpkg/lock")
	switch {
	case hasDatabase && concerns(os.DirFS(filepath.Join(root, "var/lib/dpkg")), units),
		isHeld("var/lib/rpm/.rpm.lock"), isHeld("usr/lib/sysimage/rpm/.rpm.lock"):
		return levels.PackagesChanging
	case hasDatabase, isHeld("var/lib/dpkg/lock-frontend"):
		return levels.PackagesLocked
	default:
		return levels.PackagesIdle
	}
}

// IsLocked reports whether a process has a write lock on the file. It takes no lock, which would make that process fail.
func IsLocked(file *os.File) bool {
	lock := unix.Flock_t{Type: unix.F_RDLCK}

	return unix.FcntlFlock(file.Fd(), unix.F_OFD_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}
