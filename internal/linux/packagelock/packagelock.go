// Package packagelock tells whether a package manager is at work, and whether it changes the package of a unit.
package packagelock

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/levels"
)

const dpkgDir = "var/lib/dpkg/"

// Unit describes a stopped unit.
type Unit struct {
	Name string
	// Programs are those of its ExecStart=.
	Programs []string
	// StartedAt is the time of its last start.
	StartedAt time.Time
}

// Activity returns what the package manager does to the packages that own these units or their programs, on the system with this root
// directory.
//
// apt holds the locks of dpkg while it downloads or asks a question, and one of them between the runs of dpkg. rpm does not show which
// packages it is changing, so its work counts for every unit until it has ended, and the files tell.
func Activity(root string, units ...Unit) levels.PackageActivity {
	isHeld := func(name string) bool {
		file, err := os.Open(filepath.Join(root, name))
		if err != nil {
			return false
		}
		defer func() { _ = file.Close() }()

		return IsLocked(file)
	}
	exists := func(name string) bool { return unix.Access(filepath.Join(root, name), unix.F_OK) == nil }
	rpmLocks := []string{"var/lib/rpm/.rpm.lock", "usr/lib/sysimage/rpm/.rpm.lock"}
	hasDatabase := isHeld(dpkgDir + "lock")
	hasFrontend := isHeld(dpkgDir + "lock-frontend")
	hasRPM := slices.ContainsFunc(rpmLocks, isHeld)
	owners := readOwners(root, units)
	isReplaced := func(u Unit) bool { return u.isReplaced(root) }
	switch {
	case hasRPM, owners.isReconfigured, owners.isUnfinished && hasDatabase:
		return levels.PackagesChanging
	case hasDatabase, hasFrontend:
		return levels.PackagesLocked
	case owners.isUnfinished:
		return levels.PackagesUnconfigured
	case len(units) > 0 && !owners.hasDpkg && slices.ContainsFunc(rpmLocks, exists) && !slices.ContainsFunc(units, isReplaced):
		return levels.PackagesUnchanged
	default:
		return levels.PackagesIdle
	}
}

// owners is what dpkg says about the packages of some units.
type owners struct{ hasDpkg, isUnfinished, isReconfigured bool }

func readOwners(root string, units []Unit) (found owners) {
	if len(units) == 0 {
		return found
	}
	var unitFiles, programs []string
	for _, u := range units {
		unitFiles = append(unitFiles, u.file())
		programs = append(programs, u.programs(root)...)
	}
	files := os.DirFS(root)
	arguments := reconfigured(files)
	for name, p := range readPackages(files) {
		found.hasDpkg = true
		if isUnfinished, isNamed := p.isUnfinished(), p.isAmong(arguments); isUnfinished || isNamed {
			list, _ := fs.ReadFile(files, dpkgDir+"info/"+name+".list") // a new package has none yet
			if p.owns(string(list), unitFiles, programs) {
				found.isUnfinished = found.isUnfinished || isUnfinished
				found.isReconfigured = found.isReconfigured || isNamed
			}
		}
	}

	return found
}

// file returns the name of the unit's file, which is the template for an instance.
func (u Unit) file() string {
	if template, _, isInstance := strings.Cut(u.Name, "@"); isInstance {
		return template + "@" + path.Ext(u.Name)
	}

	return u.Name
}

// programs returns the paths of the unit's programs, and where their links lead.
func (u Unit) programs(root string) (paths []string) {
	for _, program := range u.Programs {
		if path.IsAbs(program) {
			paths = append(paths, program)
		} else {
			paths = append(paths, "/usr/bin/"+program, "/usr/sbin/"+program)
		}
	}
	// Debian's unit names only a launcher. The server is in a package for each version, whose scripts stop it.
	if instance, isCluster := strings.CutPrefix(u.Name, "postgresql@"); isCluster {
		version, _, _ := strings.Cut(instance, "-")
		paths = append(paths, "/usr/lib/postgresql/"+version+"/bin/postgres")
	}
	for _, program := range paths {
		if target, err := filepath.EvalSymlinks(filepath.Join(root, program)); err == nil {
			paths = append(paths, path.Join("/", strings.TrimPrefix(target, root)))
		}
	}

	return paths
}

// isReplaced reports whether the unit's file or a program was written since its start. rpm sets the time of modification to that of the
// build, so the time of the inode counts.
func (u Unit) isReplaced(root string) bool {
	return slices.ContainsFunc(append(u.programs(root), "/usr/lib/systemd/system/"+u.file()), func(name string) bool {
		var info unix.Stat_t

		return unix.Stat(filepath.Join(root, name), &info) == nil && time.Unix(info.Ctim.Unix()).After(u.StartedAt)
	})
}

// IsLocked reports whether a process has a write lock on the file. It takes no lock, which would make that process fail.
func IsLocked(file *os.File) bool {
	lock := unix.Flock_t{Type: unix.F_RDLCK}

	return unix.FcntlFlock(file.Fd(), unix.F_OFD_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}
