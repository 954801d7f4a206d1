package written

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/localdata"
)

const (
	// namesPerStep is the number of names whose reading costs as much as a system call.
	namesPerStep = 8
	folderSteps  = 4
)

func (w *Watch) beginFolders() {
	isDue := w.guests.isDue
	w.guests.isDue = false
	w.since = cmp.Or(w.nextSince, w.unit.Started)
	w.nextSince = cmp.Or(w.unit.Started, w.since) // systemd forgets a unit that has stopped
	if w.since.IsZero() {
		return
	}
	folders := lists.Union(lists.Map(w.folders, w.resolve))
	for _, folder := range folders {
		if w.node.StorageOf(folder) == localdata.Moving {
			w.noteMove(folder)
		} else if !slices.ContainsFunc(folders, func(outer string) bool { return outer != folder && localdata.IsBelow(folder, outer) }) {
			w.changed.add(func() int { return w.visit(folder, w.isWritten) })
		}
	}
	if isDue {
		w.beginGuests()
	}
}

// noteMove finds the known file in a folder of the service that moves, as after a change of its data directory.
func (w *Watch) noteMove(folder string) {
	if w.order.Known == "" || !w.unit.IsActive {
		return
	}
	for _, former := range append(slices.Clone(w.folders), filepath.Dir(w.order.Known)) {
		name, isBelow := strings.CutPrefix(w.order.Known, former+"/")
		w.result.HasMoved = w.result.HasMoved || isBelow && isRegular(folder+"/"+name)
	}
}

func (w *Watch) visit(path string, isWritten func(fs.FileInfo) bool) (cost int) {
	if w.node.StorageOf(path) != localdata.Local {
		return 1
	}
	info, err := os.Lstat(path)
	switch {
	case err != nil: // it has been deleted
	case info.IsDir() && localdata.MayHaveData(path):
		names := readNames(path)
		w.addNames(path, names, !info.ModTime().Before(w.since), isWritten)

		return folderSteps + len(names)/namesPerStep
	case !hasContent(info) || !changeTime(info).After(w.since) || !localdata.MayBeData(path):
	case isWritten(info) && w.hasNewContent(path, info):
		w.addCandidate(path)
	}

	return 1
}

// addNames puts a folder that has got or lost a file before the others, since a pass through a large tree takes many looks.
func (w *Watch) addNames(folder string, names []string, isChanged bool, isWritten func(fs.FileInfo) bool) {
	var next func() int
	next = func() int {
		name := names[0]
		if names = names[1:]; len(names) > 0 {
			w.changed.push(next, isChanged)
		}

		return w.visit(folder+"/"+name, isWritten)
	}
	if len(names) > 0 {
		w.changed.push(next, isChanged)
	}
}

// isWritten leaves out what the service cannot have written, such as a program that root has deployed.
func (w *Watch) isWritten(info fs.FileInfo) bool {
	const othersWrite = 0o022

	return slices.Contains(w.users, owner(info)) || slices.Contains(w.users, 0) || info.Mode()&othersWrite != 0
}

// hasNewContent leaves out an old file that has only got another owner or mode. The time of its creation shows a new file whose time of
// modification has been set back.
func (w *Watch) hasNewContent(path string, info fs.FileInfo) bool {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME, &stat)
	isOld := err == nil && stat.Mask&unix.STATX_BTIME != 0 && time.Unix(stat.Btime.Sec, int64(stat.Btime.Nsec)).Before(w.since)

	return !isOld || !info.ModTime().Before(w.since)
}

// changeTime is that of the status, which a rename sets too, and a program cannot set back.
func changeTime(info fs.FileInfo) time.Time {
	stat, _ := info.Sys().(*syscall.Stat_t)

	return time.Unix(stat.Ctim.Unix())
}

func readNames(folder string) []string { return readSomeNames(folder, 0) }

func readSomeNames(folder string, limit int) []string {
	file, err := os.OpenFile(folder, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }()
	names, _ := file.Readdirnames(limit) // the next pass reads the rest

	return names
}
