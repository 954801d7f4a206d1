package lab

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
)

// raisedShares is the weight of a process with the niceness -15.
const raisedShares = "29154"

// priorityGroup is in version 1 of the CPU controller.
func priorityGroup(lab string) string { return "/sys/fs/cgroup/cpu/cssc-lab-" + lab }

// RaisePriority lets the nodes run before those of labs that have not called it, also after a reboot. It does nothing on a host without
// that controller. The kernel may refuse real-time priority in the group; processes that have it already stay outside.
func (l *Lab) RaisePriority() {
	if os.Mkdir(priorityGroup(l.name), 0o755) == nil {
		l.writePriority("cpu.shares", raisedShares)
		for _, process := range groupProcesses(l.groups, 0) {
			l.joinPriority(process)
		}
	}
}

// joinPriority has no effect before RaisePriority.
func (l *Lab) joinPriority(process int) { l.writePriority("cgroup.procs", strconv.Itoa(process)) }

func (l *Lab) writePriority(file, value string) {
	_ = os.WriteFile(filepath.Join(priorityGroup(l.name), file), []byte(value), 0)
}

// RaiseOwnPriority keeps the clients in this process on time. Where the kernel schedules by sessions, each service of a node is one, and
// gets as much CPU time as this whole process. Elsewhere the file is missing or has no effect.
func RaiseOwnPriority() (restore func()) {
	const file = "/proc/self/autogroup"
	text, _ := os.ReadFile(file)
	_, former, _ := bytes.Cut(text, []byte("nice "))
	_ = os.WriteFile(file, []byte("-15"), 0)

	return func() { _ = os.WriteFile(file, former, 0) }
}
