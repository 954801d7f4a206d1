package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// These are the kernel's flags of a thread.
const (
	flagExiting    = 0x4   // PF_EXITING
	flagForkNoExec = 0x40  // PF_FORKNOEXEC: it has not called exec since its fork
	flagSignaled   = 0x400 // PF_SIGNALED: it has accepted a fatal signal
)

// maxKillPasses bounds the passes of killEach. A second one finds the children of forks that were under way.
const maxKillPasses = 8

// process holds fields of /proc/PID/stat.
type process struct {
	name, state     string
	parent, session int
	flags           uint64
	isKillPending   bool
}

// process reads one thread. The ID of a process is that of its first thread.
func (g groups) process(id int) (process, bool) {
	name := strconv.Itoa(id)
	text, err := os.ReadFile(filepath.Join(g.processes, name, "task", name, "stat"))
	// The command name is in parentheses and may contain any character.
	begin := bytes.IndexByte(text, '(')
	end := bytes.LastIndexByte(text, ')')
	fields := strings.Fields(string(text[end+1:]))
	if err != nil || end <= begin || len(fields) < 29 {
		return process{}, false
	}
	p := process{name: string(text[begin+1 : end]), state: fields[0]}
	p.parent, _ = strconv.Atoi(fields[1])
	p.session, _ = strconv.Atoi(fields[3])
	p.flags, _ = strconv.ParseUint(fields[6], 10, 64)
	pending, _ := strconv.ParseUint(fields[28], 10, 64)
	p.isKillPending = pending&(1<<(unix.SIGKILL-1)) != 0

	return p, true
}

// read returns what cgroup.procs or cgroup.threads lists in the group and its subgroups, by ID.
func (g groups) read(group, file string) map[int]process {
	found := map[int]process{}
	_ = filepath.WalkDir(g.root+group, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return fs.SkipDir // the group may be removed meanwhile
		case !entry.IsDir():
			return nil
		}
		text, _ := os.ReadFile(filepath.Join(path, file))
		for word := range strings.FieldsSeq(string(text)) {
			id, _ := strconv.Atoi(word)
			if p, ok := g.process(id); ok {
				found[id] = p
			}
		}

		return nil
	})

	return found
}

// threads describes the threads of a control group.
type threads struct {
	// hasRunning reports a thread that was not killed. hasDying reports one that never executes its program again.
	hasRunning, hasDying bool
	// hasBlocked reports a dying thread that sleeps in a system call, which may still write. hasClosing reports one that sleeps
	// during its exit, for example to flush a file.
	hasBlocked, hasClosing bool
}

// inspect describes the threads of a populated group.
func (g groups) inspect(group string) threads {
	var found threads
	for _, p := range g.read(group, "cgroup.threads") {
		isAsleep := !strings.Contains("RZX", p.state)
		switch {
		case p.flags&(flagExiting|flagSignaled) != 0:
			found.hasDying = true
			found.hasClosing = found.hasClosing || isAsleep
		case p.isKillPending:
			found.hasDying = true
			found.hasBlocked = found.hasBlocked || isAsleep
		default:
			found.hasRunning = true
		}
	}
	found.hasDying = found.hasDying || !found.hasRunning // the kernel may omit exiting threads from the list

	return found
}

// isResource reports whether a unit, or the unit of a control group, is that of a [[resource]].
func isResource(name string) bool {
	return strings.HasPrefix(filepath.Base(name), names.ResourcePrefix)
}

// isResourceStopping reports whether the stop command of a resource runs in the group.
func (g groups) isResourceStopping(group string) bool {
	return isResource(group) && g.findStopCommand(g.read(group, "cgroup.procs")) != 0
}

// findStopCommand returns the process of ExecStop= or ExecStopPost= of cssc-resource@.service, or 0. PID 1 knows it too, but may
// not answer in time.
func (g groups) findStopCommand(all map[int]process) int {
	for pid, p := range all {
		if p.parent != 1 || p.name != names.ResourceProgram {
			continue
		}
		text, _ := os.ReadFile(filepath.Join(g.processes, strconv.Itoa(pid), "cmdline"))
		args := strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00")
		if action := len(args) - 2; action > 0 && (args[action] == "stop" || args[action] == "clean-up") {
			return pid
		}
	}

	return 0
}

// belongsTo reports whether a process descends from a command of a unit. PID 1 gives each command a session, which also identifies
// descendants whose parent has exited.
func belongsTo(all map[int]process, pid, command int) bool {
	for range len(all) {
		p, ok := all[pid]
		if !ok {
			break
		}
		if pid == command || p.session == command {
			return true
		}
		pid = p.parent
	}

	return false
}

// killGroup kills the processes of a member. It spares the stop command of a resource, which would otherwise start over.
func (g groups) killGroup(group string) error {
	if !g.isResourceStopping(group) {
		if err := g.kill(group); !errors.Is(err, fs.ErrNotExist) { // Linux before 5.14 has no cgroup.kill
			return err
		}
	}

	return g.killEach(group, func(pid int) error { return unix.Kill(pid, unix.SIGKILL) })
}

// killEach kills the processes of a group one by one, except for the stop command of a resource and its descendants. The group is
// frozen meanwhile, so that no process escapes by forking.
func (g groups) killEach(group string, kill func(pid int) error) error {
	g.freeze(group, true)
	defer g.freeze(group, false)
	killed := map[int]bool{}
	for range maxKillPasses {
		all := g.read(group, "cgroup.procs")
		before := len(killed)
		command := g.findStopCommand(all)
		for pid := range all {
			if killed[pid] || command != 0 && belongsTo(all, pid, command) {
				continue
			}
			killed[pid] = true
			if err := kill(pid); err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("kill process %d of %s: %w", pid, group, err)
			}
		}
		if len(killed) == before {
			return nil
		}
	}

	return fmt.Errorf("kill the processes of %s: new ones keep appearing", group)
}
