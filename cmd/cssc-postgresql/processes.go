package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/process"
)

const (
	// killedScope takes the killed processes that cannot end. They never run again, but in the unit they would keep the role here.
	killedScope = "cssc-postgresql-killed.scope"

	// looksPerTimeout is how often within HangTimeout the processes of a silent server are looked at.
	looksPerTimeout = 50
)

// processesIn returns the processes of a control group, other than this one.
func processesIn(cgroup string) []int {
	text, _ := os.ReadFile(cgroup + "/cgroup.procs") // an empty scope has no group

	return lists.FilterMap(strings.Fields(string(text)), func(field string) (int, bool) {
		pid, _ := strconv.Atoi(field)

		return pid, pid > 0 && pid != os.Getpid()
	})
}

// commandLine returns the arguments of a process, or the title by which PostgreSQL has replaced them. It is empty for one that
// waits for a disk, because the read needs a lock on its memory, and might wait too.
func commandLine(pid int) string {
	if process.Inspect(pid).WaitsForDisk {
		return ""
	}
	text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cmdline") // it may have ended

	return strings.TrimSpace(strings.ReplaceAll(string(text), "\x00", " "))
}

func (s *server) childrenOf(postmaster int) []int {
	return lists.Filter(processesIn(s.cgroup), func(pid int) bool { return process.Inspect(pid).Parent == postmaster })
}

func (s *server) isAtWork(postmaster int) bool {
	return process.IsAtWork(postmaster) || slices.ContainsFunc(s.childrenOf(postmaster), process.IsAtWork)
}

// watch runs a task that needs the server. If that fails, it reports whether the server was at work meanwhile.
func (s *server) watch(ctx context.Context, task func(context.Context) error) (hasWorked bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.HangTimeout)
	defer cancel()
	if s.process == nil {
		return false, task(ctx)
	}
	seen := make(chan bool, 1)
	go func(postmaster int) {
		for async.Sleep(ctx, s.HangTimeout/looksPerTimeout) {
			if s.isAtWork(postmaster) {
				seen <- true

				return
			}
		}
	}(s.process.Pid)
	err = task(ctx)

	return err != nil && (len(seen) > 0 || ctx.Err() == nil && s.isAtWork(s.process.Pid)), err
}

// backlog has the bytes that each connection of the server has yet to send, by the inode of its socket.
type backlog map[uint64]uint64

func (s *server) readBacklog() backlog {
	found := backlog{}
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return found
	}
	v4, _ := proc.NetTCP()  //nolint:staticcheck // netlink is faster, but only a slow shutdown reads this
	v6, _ := proc.NetTCP6() //nolint:staticcheck // the same; the kernel may lack it
	for _, socket := range slices.Concat(v4, v6) {
		if socket.LocalPort == uint64(s.Port) && socket.RemPort != 0 && socket.Inode != 0 {
			found[socket.Inode] = socket.TxQueue
		}
	}

	return found
}

// follow reports whether one of the connections has moved more than a keepalive since the last call.
func (b backlog) follow(now backlog) (hasMoved bool) {
	const keepaliveSize = 512
	for inode, before := range b {
		if after := now[inode]; max(before, after)-min(before, after) > keepaliveSize {
			b[inode] = after
			hasMoved = true
		}
	}

	return hasMoved
}

// stop makes a fast shutdown, however long that takes, in which the members get the whole log. It kills a server that has done no work
// for HangTimeout.
func (s *server) stop(ctx context.Context, members []string) {
	if s.process == nil {
		return
	}
	senders := s.optionalSenders(members)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	go s.terminate(ctx, s.process.Pid, senders)
	if len(members) > 0 {
		go s.endArchiving(ctx)
	}
	defer s.progress.text.Store(nil)
	s.disconnect()
	unsent := sync.OnceValue(s.readBacklog)
	children := s.childrenOf(s.process.Pid) // to turn new clients away is no work
	_ = s.process.Signal(syscall.SIGINT)    // it may have ended
	begin := time.Now()
	var postmaster process.State
	for workedAt := begin; time.Since(workedAt) < s.HangTimeout; {
		if s.endsWithin(s.HangTimeout / looksPerTimeout) {
			return
		}
		before := postmaster
		postmaster = process.Inspect(s.process.Pid)
		if postmaster.IsKilled {
			break
		}
		waitsForDisk := postmaster.WaitsForDisk && postmaster == before // a fork has that state too, for a moment
		if !waitsForDisk && !slices.ContainsFunc(children, process.IsAtWork) && !unsent().follow(s.readBacklog()) {
			continue
		}
		if workedAt = time.Now(); workedAt.Sub(begin) >= s.HangTimeout && s.progress.text.Load() == nil {
			text := fmt.Sprintf("the server still computes or waits for its disk or a standby; to end it like a crash, run: kill -KILL %d",
				s.process.Pid)
			s.progress.text.Store(&text)
			s.log.WarnContext(ctx, "the shutdown is slow", "state", text)
			notify("STATUS=" + text)
			defer func() { notify("STATUS=") }()
		}
	}
	s.log.WarnContext(ctx, "the server does not stop; it does no work, or was killed", "waited", time.Since(begin).Round(time.Second))
	s.kill()
}

// kill tries an immediate shutdown, and then kills the server. It returns when no process is left that could run again.
func (s *server) kill() {
	if s.process == nil {
		return
	}
	s.disconnect()
	_ = s.process.Signal(syscall.SIGQUIT) // it may have ended
	if !s.endsWithin(quitTimeout) {
		async.Wake(s.abandon)
		<-s.exited
	}
}

func (s *server) endsWithin(limit time.Duration) bool {
	select {
	case <-s.exited:
		return true
	case <-time.After(limit):
		return false
	}
}

// stopStandby also waits until an asynchronous primary has removed this node from the set, because the node's shutdown may take the
// majority for that away. It would then count as in sync without the primary's last commits.
func (s *server) stopStandby(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*s.HangTimeout)
	defer cancel()
	isStreaming := false
	if s.process != nil && s.Mode == replica.Asynchronous {
		asking, cancel := context.WithTimeout(ctx, probeTimeout)
		if s.connect(asking) == nil {
			_, _, isStreaming = s.localPosition(asking)
		}
		cancel()
	}
	s.stop(ctx, nil)
	for isStreaming && async.Sleep(ctx, consumerTimeout/10) {
		isStreaming, _ = s.agent.IsInSync(ctx) // without an answer, nobody can remove it
	}
}

// terminate ends the senders in the first column of the rows after consumerTimeout. It repeats that, because one with a full socket
// blocks while it tells its client, and gives that up only at the next signal.
func (i *installation) terminate(ctx context.Context, postmaster int, rows [][]string) {
	for async.Sleep(ctx, consumerTimeout) {
		for _, row := range rows {
			if pid, _ := strconv.Atoi(row[0]); pid > 0 && process.Inspect(pid).Parent == postmaster {
				_ = i.owner.signal(pid, syscall.SIGTERM) // it may have ended
			}
		}
	}
}

// endArchiving kills an archive_command that holds up the shutdown, and so the successor. Its file is archived later.
func (i *installation) endArchiving(ctx context.Context) {
	const limit = 10 * time.Second
	for async.Sleep(ctx, consumerTimeout/10) {
		for _, pid := range processesIn(i.cgroup) {
			if strings.Contains(commandLine(process.Inspect(pid).Parent), ": archiver") && ageOf(pid) >= limit {
				_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
			}
		}
	}
}

// ageOf is 0 for a process that has ended.
func ageOf(pid int) time.Duration {
	proc, _ := procfs.NewProc(pid)
	stat, err := proc.Stat()
	if err != nil {
		return 0
	}
	started, _ := stat.StartTime() // it fails only without /proc

	return time.Since(time.Unix(int64(started), 0))
}

// sweep kills all other processes of the unit, and returns when they have ended or left it. Backends outlive a killed postmaster, and
// each has its own process group.
func (s *server) sweep(ctx context.Context) {
	for since, logged := time.Now(), ""; ; <-time.After(sweepInterval) {
		left := processesIn(s.cgroup)
		if len(left) == 0 {
			return
		}
		for _, pid := range left {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		if time.Since(since) < quitTimeout {
			continue
		}
		err := moveToKilledScope(ctx, left)
		if text := fmt.Sprint(left, err); text != logged {
			s.log.WarnContext(ctx, "killed processes wait for their disk; move them to "+killedScope, "processes", left, "error", err)
			logged = text
		}
		since = time.Now()
	}
}

func moveToKilledScope(ctx context.Context, pids []int) error {
	if len(processesIn(killedGroup)) > 0 {
		return os.WriteFile(killedGroup+"/cgroup.procs", []byte(strconv.Itoa(pids[0])), 0) // the next call moves the next one
	}
	args := strings.Fields("call org.freedesktop.systemd1 /org/freedesktop/systemd1 org.freedesktop.systemd1.Manager StartTransientUnit " +
		"ssa(sv)a(sa(sv)) " + killedScope + " fail 3 DefaultDependencies b false CollectMode s inactive-or-failed PIDs au")
	args = slices.Concat(args, []string{strconv.Itoa(len(pids))}, lists.Map(pids, strconv.Itoa), []string{"0"})
	_, err := output(exec.CommandContext(ctx, "busctl", args...))

	return err
}

func cgroupsOf(pid int) ([]procfs.Cgroup, error) {
	proc, err := procfs.NewProc(pid)
	if err != nil {
		return nil, err
	}

	return proc.Cgroups()
}
