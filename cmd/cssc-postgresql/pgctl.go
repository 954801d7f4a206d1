package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// restarters returns the processes that run pg_ctl restart. The server gets the same signal from them as from pg_ctl stop.
func restarters() []int {
	processes, _ := procfs.AllProcs()

	return lists.FilterMap(processes, func(p procfs.Proc) (int, bool) {
		return p.PID, isPgCtl(p.PID) && slices.Contains(strings.Fields(commandLine(p.PID)), "restart")
	})
}

func isPgCtl(pid int) bool {
	program, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/exe")

	return filepath.Base(program) == "pg_ctl"
}

// awaitRestart lets pg_ctl start its server, and then shuts that down, because it is no child of this program. Meanwhile the server
// belongs to the unit, so that it ends with the lease.
func (s *server) awaitRestart(ctx context.Context, commands []int, abandon <-chan struct{}) {
	for moved := 0; ; {
		isStarting := slices.ContainsFunc(commands, isPgCtl)
		pid := s.runningServer()
		switch {
		case pid == 0 && !isStarting:
			return
		case pid != 0 && pid != moved:
			moved = pid
			err := os.WriteFile(s.cgroup+"/cgroup.procs", []byte(strconv.Itoa(pid)), 0)
			s.log.InfoContext(ctx, "pg_ctl has started a server; restart it in this unit", "process", pid, "error", err)
		case !isStarting:
			_ = s.owner.signal(pid, syscall.SIGINT) // it may have ended
		}
		select {
		case <-abandon:
			return
		case <-time.After(sweepInterval):
		}
	}
}

// stopUnit returns when systemd has told this program to end. From then on, the agent's rules for a stopped unit apply.
func (s *server) stopUnit(ctx context.Context) error {
	err := systemctl(ctx, "stop", "--no-block", filepath.Base(s.cgroup))
	if err == nil {
		<-ctx.Done()
	}

	return err
}
