package written

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/localdata"
)

// A process may end at any time, so an error in this file only means that there is nothing to see.

// processSteps is the cost of a process without its descriptors.
const processSteps = 10

func (w *Watch) beginProcesses() {
	pids, _ := w.group.Processes()
	before := w.visited
	w.visited = make(map[int]string, len(pids))
	for _, pid := range pids {
		w.open.add(func() int {
			dir := "/proc/" + strconv.Itoa(pid)
			writtenBefore, isKnown := before[pid]
			w.visited[pid] = writtenBytes(dir)
			if writtenBefore != "" && w.visited[pid] == writtenBefore {
				return 2
			}
			program, _ := os.Readlink(dir + "/exe")
			if localdata.IsEngine(filepath.Base(program)) {
				delete(w.visited, pid) // it may become the container's program

				return 2
			}
			w.guests.hasLogins = w.guests.hasLogins || filepath.Base(program) == "sshd"

			return w.visitProcess(dir, !isKnown)
		})
	}
}

// writtenBytes returns a text that changes when a process or a child that has ended writes, by a system call or through mapped memory.
func writtenBytes(dir string) string {
	counters, _ := os.ReadFile(dir + "/io")

	return lineOf(string(counters), "wchar") + lineOf(string(counters), "write_bytes")
}

func (w *Watch) visitProcess(dir string, isNew bool) (cost int) {
	status, _ := os.ReadFile(dir + "/status")
	users := idsIn(string(status), "Uid")
	w.users = lists.AppendNew(w.users, users...)
	w.groups = lists.AppendNew(w.groups, idsIn(string(status), "Gid")...)
	if slices.Contains(users, 0) || isNew && isSetUID(dir+"/exe") {
		w.guests.addParent(dir)
	}
	if link, err := os.Readlink(dir + "/cwd"); err == nil && !localdata.IsCommon(link) && localdata.MayHaveData(link) {
		folder, _ := w.locate(dir, dir+"/cwd", link)
		w.addFolder(folder)
	}
	if isNew {
		w.addVolumes(dir)
	}
	descriptors := readNames(dir + "/fd")
	for _, number := range descriptors {
		if number != "1" && number != "2" { // its output is a log
			w.open.add(func() int { return w.visitDescriptor(dir, dir+"/fd/"+number) })
		}
	}

	return processSteps + len(descriptors)/namesPerStep
}

// isSetUID reports whether a server can become another user by starting its own program, as Exim does.
func isSetUID(program string) bool {
	info, err := os.Stat(program)

	return err == nil && info.Mode()&os.ModeSetuid != 0
}

// addVolumes adds the folders that a container has mounted.
func (w *Watch) addVolumes(dir string) {
	if isSameFile("/", dir+"/root") {
		return
	}
	mounts := mountsOf(dir)
	for _, mount := range mounts {
		if mount.Folder == "/" || mount.IsReadOnly || !localdata.MayHaveData(localdata.AsVolume(mount.Folder)) {
			continue
		}
		folder := mounts.Outside(w.node.Mounts, mount.Folder)
		isSettings := localdata.IsBelow(mount.Folder, "/etc") && w.node.StorageOf(folder) == localdata.Local && isRegular(folder)
		if !isSettings {
			w.addFolder(folder)
		}
	}
}

func (w *Watch) visitDescriptor(dir, descriptor string) (cost int) {
	const ownerWrites, fileSteps = 0o200, 4
	link, _ := os.Readlink(descriptor)
	if !filepath.IsAbs(link) || strings.HasSuffix(link, " (deleted)") || !localdata.MayBeData(localdata.AsVolume(link)) {
		return 1
	}
	if info, err := os.Lstat(descriptor); err != nil || info.Mode()&ownerWrites == 0 { // the mode of the link is that of the open
		return 2
	}
	switch path, storage := w.locate(dir, descriptor, link); {
	case storage == localdata.Local && localdata.MayBeData(path) && isRegular(path):
		w.addCandidate(path)
	case storage == localdata.Moving && filepath.Base(path) == filepath.Base(w.order.Known):
		w.result.HasMoved = true
	}

	return fileSteps
}

// locate returns the host's path for a link of a process, whose text is a path in the mount namespace of that process.
func (w *Watch) locate(dir, link, text string) (path string, _ localdata.Storage) {
	if storage := w.node.StorageOf(text); storage == localdata.Moving || isSameFile(text, link) {
		return text, storage
	}
	if path = mountsOf(dir).Outside(w.node.Mounts, text); path == "" {
		return "", localdata.Volatile
	}

	return path, w.node.StorageOf(path)
}

func mountsOf(dir string) localdata.Mounts {
	text, _ := os.ReadFile(dir + "/mountinfo")

	return parseMounts(text)
}

func isSameFile(first, second string) bool {
	a, err := os.Stat(first)
	if err != nil {
		return false
	}
	b, _ := os.Stat(second) // SameFile is false for nil

	return os.SameFile(a, b)
}

// lineOf returns the value of a key in a file of /proc/PID. The key must not be the first one.
func lineOf(text, key string) string {
	_, rest, _ := strings.Cut(text, "\n"+key+":")
	line, _, _ := strings.Cut(rest, "\n")

	return line
}

// idsIn returns the numbers in a line of /proc/PID/status.
func idsIn(status, key string) []uint32 {
	return lists.FilterMap(strings.Fields(lineOf(status, key)), func(field string) (uint32, bool) {
		id, err := strconv.ParseUint(field, 10, 32)

		return uint32(id), err == nil
	})
}
