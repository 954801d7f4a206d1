// Package process tells from /proc what a process is doing.
package process

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// State is what the kernel shows of a process. All is zero if it has ended.
type State struct {
	Parent int
	// Ticks is the CPU time that it has used. A wait for a disk uses none.
	Ticks int
	// Each of these holds if it does for one of its threads. A killed process cannot end while it waits for a disk.
	Computes, WaitsForDisk, IsStopped, IsKilled bool
}

// Inspect reads the state of a process.
func Inspect(pid int) State {
	var s State
	threads, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*")
	for _, thread := range threads {
		stat, _ := os.ReadFile(thread + "/stat") // the thread may have ended
		wait, _ := os.ReadFile(thread + "/wchan")
		s.addThread(string(stat), string(wait))
	}

	return s
}

// addThread follows proc_pid_stat(5). A thread that waits for a FUSE file system, such as GlusterFS, has the state S, and only the
// name of its wait tells it from an idle one.
func (s *State) addThread(stat, wait string) {
	const state, parent, userTime, systemTime, signals = 0, 1, 11, 12, 28 // after the name
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if len(fields) <= signals {
		return
	}
	number := func(field int) int {
		value, _ := strconv.Atoi(fields[field])

		return value
	}
	s.Parent = number(parent)
	s.Ticks += number(userTime) + number(systemTime)
	s.Computes = s.Computes || fields[state] == "R"
	s.WaitsForDisk = s.WaitsForDisk || fields[state] == "D" || wait == "request_wait_answer"
	s.IsStopped = s.IsStopped || fields[state] == "T"
	s.IsKilled = s.IsKilled || number(signals)&(1<<(syscall.SIGKILL-1)) != 0
}

// IsAtWork reports whether a process computes or waits for a disk.
func IsAtWork(pid int) bool {
	s := Inspect(pid)

	return s.Computes || s.WaitsForDisk
}
