package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// Group has the folders of a control group and of those below it, by their inodes.
type Group map[uint64]string

// FindGroup returns the control group in a folder. It is empty if there is none.
func FindGroup(folder string) Group {
	group := Group{}
	_ = filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error { // a group may end at any time
		var info syscall.Stat_t
		if err == nil && entry.IsDir() && syscall.Stat(path, &info) == nil {
			group[info.Ino] = path
		}

		return nil
	})

	return group
}

// Processes returns the IDs of its processes, in ascending order.
func (g Group) Processes() (pids []int, _ error) {
	for _, folder := range g {
		text, err := os.ReadFile(folder + "/cgroup.procs")
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		pids = append(pids, parseIDs(text)...)
	}
	slices.Sort(pids)

	return pids, nil
}

// CPUTime returns a sum that grows whenever one of its processes runs.
func (g Group) CPUTime() (sum time.Duration) {
	for _, folder := range g {
		var used int64
		text, _ := os.ReadFile(folder + "/cpu.stat")
		_, _ = fmt.Sscanf(string(text), "usage_usec %d", &used)
		sum += time.Duration(used) * time.Microsecond
	}

	return sum
}

// Parent returns that of a process, or 0.
func Parent(pid int) int {
	var s State
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat") // it may have ended
	s.addThread(string(stat), "")

	return s.Parent
}
