package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/linux/process"
)

const (
	// busyLoop computes, and ends with this process at the latest.
	busyLoop = "while kill -0 $PPID; do :; done"
	// deafScript makes a server that obeys no request to shut down.
	deafScript = "trap '' INT QUIT; "

	endedAlone = "exit status 0"
	wasKilled  = "signal: killed"
)

// child is a shell with the title of a server's process. Its ID stays reserved until end is called.
type child struct {
	command *exec.Cmd
	input   io.WriteCloser
	output  *bufio.Reader
	// printed is the number that its script has printed, such as the ID of its own child.
	pid, printed int
}

func (n *testNode) spawn(title, script string) *child {
	return n.spawnProgram("/bin/sh", title, script)
}

// spawnProgram returns when the script has printed a line.
func (n *testNode) spawnProgram(path, title, script string) *child {
	n.t.Helper()
	command := &exec.Cmd{Path: path, Args: []string{title}, Dir: n.DataDirectory, SysProcAttr: &syscall.SysProcAttr{Setpgid: true}}
	input, inputErr := command.StdinPipe()
	output, err := command.StdoutPipe()
	n.must(errors.Join(inputErr, err, command.Start()))
	c := &child{command: command, input: input, output: bufio.NewReader(output), pid: command.Process.Pid}
	n.t.Cleanup(func() {
		if command.ProcessState == nil {
			_ = syscall.Kill(-c.pid, syscall.SIGKILL)
			c.end()
		}
	})
	_, inputErr = fmt.Fprintln(input, script)
	line, err := c.output.ReadString('\n')
	n.must(errors.Join(inputErr, err))
	c.printed, _ = strconv.Atoi(strings.TrimSpace(line))

	return c
}

// end closes the input, and tells how the process has ended.
func (c *child) end() string {
	_ = c.input.Close()
	_ = c.command.Wait()

	return c.command.ProcessState.String()
}

// copyShell lets another process write the file, for the reason that launcher has.
func (n *testNode) copyShell(name string) string {
	path := n.root + "/" + name
	n.must(exec.CommandContext(n.t.Context(), "cp", "/bin/sh", path).Run())

	return path
}

func (n *testNode) setUnit(pids ...int) {
	n.write(n.cgroup+"/cgroup.procs", strings.Trim(fmt.Sprint(append(pids, os.Getpid())), "[]"))
}

// runAs makes a process the postmaster, and waits until that is idle.
func (n *testNode) runAs(script string) *child {
	c := n.spawn("postgres", script)
	n.process = c.command.Process
	n.await("an idle process", func() bool { return !process.IsAtWork(c.pid) })

	return c
}

// exitAfter lets the server end after a time of the bubble, or when it is abandoned.
func (n *testNode) exitAfter(delay time.Duration) {
	n.exited = make(chan struct{})
	n.abandon = make(chan struct{}, 1)
	go func() {
		defer close(n.exited)
		select {
		case <-n.abandon:
		case <-time.After(delay):
		}
	}()
}

func TestKillAbandonsOnlyAServerThatIgnoresTheImmediateShutdown(t *testing.T) {
	forEach(t, map[string]time.Duration{"obeys": quitTimeout / 2, "hangs": time.Hour}, func(n *testNode, delay time.Duration) {
		n.kill() // there is no server yet
		n.listen("n1")
		n.must(n.connect(n.t.Context()))
		postmaster := n.runAs("trap 'exit 3' QUIT; echo; read line")
		synctest.Test(n.t, func(*testing.T) {
			begin := time.Now()
			n.exitAfter(delay)
			n.mustDo(replica.Action{Kind: replica.Kill})
			n.expect("the time", time.Since(begin), min(delay, quitTimeout))
			n.expect("has ended", n.endsWithin(1), true)
		})
		n.expect("the end", []any{postmaster.end(), n.connection == nil}, []any{"exit status 3", true})
	})
}

func TestShutdownLastsAsLongAsTheServerWorks(t *testing.T) {
	type testCase struct {
		script string
		want   time.Duration
		logged string
	}
	forEach(t, map[string]testCase{
		"an idle server": {"echo", defaultHangTimeout + quitTimeout, "the server does not stop"},
		"a busy child":   {busyLoop + " & echo $!", 20 * time.Second, "the shutdown is slow"},
	}, func(n *testNode, c testCase) {
		logged := n.keepLog()
		notified := n.listenAsSystemd()
		n.Port = 1 // no connection has it
		n.stop(n.t.Context(), nil)
		postmaster := n.runAs(deafScript + c.script)
		n.setUnit(postmaster.printed)
		var early, late string
		synctest.Test(n.t, func(t *testing.T) {
			begin := time.Now()
			n.exitAfter(20 * time.Second)
			go func() {
				defer func() { n.expect("the time", time.Since(begin), c.want) }()
				n.stop(t.Context(), nil)
			}()
			pass(defaultHangTimeout - 1)
			early = n.progress.suffix()
			pass(2 * time.Second)
			late = n.progress.suffix()
			pass(time.Minute)
		})
		n.expectText(early+n.progress.suffix(), "")
		n.expect("the number of warnings", len(logged()), 1)
		n.expectText(logged()[0], c.logged)
		if postmaster.printed != 0 {
			n.expectText(late, fmt.Sprint("kill -KILL ", postmaster.pid))
			n.expectText(notified(), "STATUS=the server still computes")
			n.expect("the last status", notified(), "STATUS=")
		}
	})
}

func TestFailedTaskTellsWhetherTheServerWasAtWork(t *testing.T) {
	type testCase struct {
		script string
		lasts  time.Duration
		err    error
		want   bool
	}
	const busy = busyLoop + " & echo $!"
	forEach(t, map[string]testCase{
		"an idle server": {"echo", time.Hour, io.EOF, false}, "a timeout": {busy, time.Hour, io.EOF, true},
		"a fast failure": {busy, 0, io.EOF, true}, "a success": {busy, time.Second, nil, false}, "a refusal": {"echo", 0, io.EOF, false},
	}, func(n *testNode, c testCase) {
		n.setUnit(n.runAs(c.script).printed)
		synctest.Test(n.t, func(t *testing.T) {
			begin := time.Now()
			hasWorked, err := n.watch(t.Context(), func(ctx context.Context) error {
				select {
				case <-ctx.Done():
				case <-time.After(c.lasts):
				}

				return c.err
			})
			n.expect("the result", []any{hasWorked, err, time.Since(begin)}, []any{c.want, c.err, min(c.lasts, n.HangTimeout)})
		})
	})
}

func TestBacklogCountsOnlyRealProgressOfTheServersConnections(t *testing.T) {
	n := newNode(t)
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	n.must(err)
	defer func() { _ = listener.Close() }()
	address, _ := listener.Addr().(*net.TCPAddr)
	n.Port = address.Port
	client, err := net.DialTCP("tcp", nil, address)
	n.must(err)
	defer func() { _ = client.Close() }()
	accepted, err := listener.Accept()
	n.must(err)
	defer func() { _ = accepted.Close() }()
	n.await("one connection", func() bool { return len(n.readBacklog()) == 1 }) // a read of /proc may skip a line
	unsent := backlog{1: 1000}
	for _, step := range []struct {
		now  backlog
		want bool
	}{{backlog{1: 488, 2: 9000}, false}, {backlog{1: 487}, true}, {backlog{1: 487}, false}, {backlog{1: 1000}, true}, {nil, true}} {
		n.expect(fmt.Sprint(step.now), unsent.follow(step.now), step.want)
	}
}

func TestOnlySendersOfTheServerAreTerminated(t *testing.T) {
	type testCase struct {
		postmaster int
		waited     time.Duration
		want       string
	}
	forEach(t, map[string]testCase{
		"a sender":     {os.Getpid(), consumerTimeout, "signal: terminated"},
		"too early":    {os.Getpid(), consumerTimeout - 1, endedAlone},
		"another's ID": {os.Getppid(), consumerTimeout, endedAlone},
	}, func(n *testNode, c testCase) {
		sender := n.spawn("postgres: walsender", "echo")
		synctest.Test(n.t, func(t *testing.T) {
			go n.terminate(t.Context(), c.postmaster, [][]string{{strconv.Itoa(sender.pid)}})
			pass(c.waited)
		})
		n.expect("the end", sender.end(), c.want)
	})
}

func TestOnlyAnOldArchiveCommandIsKilled(t *testing.T) {
	type testCase struct {
		title string
		isOld bool
		want  string
	}
	forEach(t, map[string]testCase{
		"an old one": {"postgres: archiver", true, "exit status 137"}, "a new one": {"postgres: archiver", false, endedAlone},
		"another command": {"postgres: startup", true, endedAlone},
	}, func(n *testNode, c testCase) {
		now := time.Now()
		parent := n.spawn(c.title, "exec 3<&0; cat <&3 & echo $!; wait $!; exit $?")
		if c.isOld {
			now = time.Now().Add(12 * time.Second)
		}
		n.setUnit(parent.pid, parent.printed)
		synctest.Test(n.t, func(t *testing.T) {
			pass(time.Until(now))
			go n.endArchiving(t.Context())
			pass(consumerTimeout / 10)
		})
		n.expect("the end", parent.end(), c.want)
	})
}

func TestSweepMovesKilledProcessesThatDoNotEnd(t *testing.T) {
	n := newNode(t)
	logged := n.keepLog()
	backend := n.spawn("postgres", "echo")
	n.setUnit(backend.pid)
	n.program("busctl", `test ! -e "$0.ran" || rm `+n.cgroup+`/cgroup.procs; : >"$0.ran"`)
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		n.sweep(t.Context())
		n.expect("the time", time.Since(begin), 2*quitTimeout+sweepInterval)
	})
	call := fmt.Sprint("call org.freedesktop.systemd1 /org/freedesktop/systemd1 org.freedesktop.systemd1.Manager StartTransientUnit ",
		"ssa(sv)a(sa(sv)) ", killedScope, " fail 3 DefaultDependencies b false CollectMode s inactive-or-failed PIDs au 1 ", backend.pid, " 0")
	n.expectLines("the calls", lines(n.calls("busctl")), call, call)
	n.expect("the end and the warnings", []any{backend.end(), len(logged())}, []any{wasKilled, 1})
	n.write(killedGroup+"/cgroup.procs", "1")
	n.must(moveToKilledScope(t.Context(), []int{7, 8}))
	n.expect("the process that joins the scope", n.read(killedGroup+"/cgroup.procs"), "7")
}

func TestOnlyAStreamingAsynchronousStandbyWaitsForItsRemoval(t *testing.T) {
	type testCase struct {
		mode      replica.Mode
		isMember  bool
		streaming string
		want      time.Duration
	}
	forEach(t, map[string]testCase{
		"a member":    {replica.Asynchronous, true, "t", 2 * defaultHangTimeout},
		"removed":     {replica.Asynchronous, false, "t", consumerTimeout / 10},
		"no stream":   {replica.Asynchronous, true, "f", 0},
		"synchronous": {replica.Synchronous, true, "t", 0},
	}, func(n *testNode, c testCase) {
		n.Mode = c.mode
		n.cluster.isMember = c.isMember
		end := n.runPostmaster()
		n.listenAsStandby("0/1|0/1|"+c.streaming, "1")
		n.disconnect()
		synctest.Test(n.t, func(t *testing.T) {
			begin := time.Now()
			n.exitAfter(0)
			n.stopStandby(t.Context())
			n.expect("the time", time.Since(begin), c.want)
		})
		n.expect("the signal", end(), syscall.SIGINT)
	})
}

// addBackend puts a process into the unit, which it leaves when it dies.
func (n *testNode) addBackend() *child {
	backend := n.spawn("postgres", "echo")
	n.setUnit(backend.pid)
	go func() {
		_, _ = io.Copy(io.Discard, backend.output)
		_ = os.Remove(n.cgroup + "/cgroup.procs")
	}()

	return backend
}

func TestEndOfTheServerIsExplainedAndLeavesNoBackend(t *testing.T) {
	const advice = "); see: journalctl -u 'cssc-postgresql*'"
	const early = "the server does not start, and has not read its data yet ("
	type testCase struct {
		script, status, trial string
		want                  replica.Exited
	}
	forEach(t, map[string]testCase{
		"a crash":         {"exit 1", "ready", brokenScript, replica.Exited{Reason: "the server has ended (exit status 1" + advice}},
		"an early kill":   {"kill -KILL $$", "", brokenScript, replica.Exited{Reason: early + wasKilled + advice, IsBeforeRecovery: true}},
		"an unknown flaw": {"exit 1", "", "", replica.Exited{Reason: early + "exit status 1" + advice, IsBeforeRecovery: true}},
		"a shutdown": {
			"", "ready", "", replica.Exited{Reason: "the server has ended (" + endedAlone + advice, Request: replica.RequestStop},
		},
	}, func(n *testNode, c testCase) {
		backend := n.addBackend()
		n.program("postgres", c.trial)
		n.program("server", c.script)
		command := n.tool(n.t.Context(), "server")
		n.must(command.Start())
		n.writeLockFile(command.Process.Pid, c.status)
		n.expect("the exit", n.wait(n.t.Context(), command, nil), c.want)
		n.expect("the backend and the requests for an audit", []any{backend.end(), len(n.auditor.changed)}, []any{wasKilled, 1})
	})
}

func TestAbandonedPostmasterIsNotAwaited(t *testing.T) {
	n := newNode(t)
	backend := n.addBackend()
	command := n.owner.command(t.Context(), "/bin/cat")
	_, err := command.StdinPipe()
	n.must(errors.Join(err, command.Start()))
	n.writeLockFile(command.Process.Pid, "ready")
	abandon := make(chan struct{})
	close(abandon)
	n.expect("the exit", n.wait(t.Context(), command, abandon), replica.Exited{Reason: "the server has ended"})
	n.expect("the backend", backend.end(), wasKilled)
}
