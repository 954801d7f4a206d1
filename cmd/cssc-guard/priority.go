package main

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

const (
	// priority is the real-time priority: above the threads that handle interrupts, below the
	// kernel's own real-time threads.
	priority = 90
	// niceness is used where real-time scheduling is not allowed.
	niceness = -20
)

// raisePriority locks the process's memory and gives it real-time priority. Without the permission
// the process continues unchanged. The result describes what was achieved.
func raisePriority() string {
	memory := "pageable"
	scheduling := "normal"
	// MCL_ONFAULT locks only used pages, because the Go runtime reserves far more.
	if unix.Mlockall(unix.MCL_CURRENT|unix.MCL_FUTURE|unix.MCL_ONFAULT) == nil {
		memory = "locked"
	}
	tasks, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return memory + ", " + scheduling
	}
	// Threads created later inherit the scheduling policy.
	for _, task := range tasks {
		thread, err := strconv.Atoi(task.Name())
		if err != nil {
			continue
		}
		attributes := unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_FIFO, Priority: priority}
		if unix.SchedSetAttr(thread, &attributes, 0) == nil {
			scheduling = "realtime"
		} else if unix.Setpriority(unix.PRIO_PROCESS, thread, niceness) == nil {
			scheduling = "nice"
		}
	}

	return memory + ", " + scheduling
}
