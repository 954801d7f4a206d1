package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// runLimit bounds a command in a node.
const runLimit = 5 * time.Minute

// Run runs a command in the node as root and returns its standard output. An exit status other than 0 ends
// the test.
func (n *Node) Run(t TB, argv ...string) string {
	t.Helper()

	return n.RunAs(t, 0, argv...)
}

// RunAs is Run as another user of the node (65534 is nobody).
func (n *Node) RunAs(t TB, uid int, argv ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), runLimit)
	defer cancel()
	var stdout, stderr bytes.Buffer
	process := n.Command(ctx, uid, argv...)
	process.Stdout, process.Stderr = &stdout, &stderr
	if err := run(process); err != nil {
		t.Fatalf("node %s: %s: %v\n%s%s", n.Name, strings.Join(argv, " "), err, &stdout, &stderr)
	}

	return stdout.String()
}

// RunInRoot runs a shell script in the root of a node that is off. A failure ends the test.
func (n *Node) RunInRoot(t TB, script string) {
	t.Helper()
	if err := n.lab.inNetwork(context.Background(), "chroot", n.Root(), "sh", "-ec", script); err != nil {
		t.Fatalf("node %s: %v", n.Name, err)
	}
}

// Exec runs a command in the node as root and returns all its output and its exit status. It returns an error
// if the command did not run to its end.
func (n *Node) Exec(argv ...string) (output string, code int, err error) {
	return n.ExecContext(context.Background(), argv...)
}

// ExecContext is Exec with a context.
func (n *Node) ExecContext(ctx context.Context, argv ...string) (output string, code int, err error) {
	return n.ExecAs(ctx, 0, argv...)
}

// ExecAs is ExecContext as another user of the node.
func (n *Node) ExecAs(ctx context.Context, uid int, argv ...string) (all string, code int, err error) {
	ctx, cancel := context.WithTimeout(ctx, runLimit)
	defer cancel()
	var output bytes.Buffer
	process := n.Command(ctx, uid, argv...)
	process.Stdout, process.Stderr = &output, &output
	err = run(process)
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.Exited() {
		return withoutNotices(&output), exit.ExitCode(), nil
	}
	if err != nil {
		return output.String(), -1, fmt.Errorf("node %s: %s: %w", n.Name, strings.Join(argv, " "), err)
	}

	return withoutNotices(&output), 0, nil
}

// withoutNotices removes the lines in which cssc says what it waits for. They depend on the load of the machine.
func withoutNotices(output *bytes.Buffer) string {
	return regexp.MustCompile(`(?m)^note: waiting for .*\n`).ReplaceAllString(output.String(), "")
}

// Command returns a command that runs in all namespaces of the node with a clean environment. The caller sets
// pipes and starts it.
func (n *Node) Command(ctx context.Context, uid int, argv ...string) *exec.Cmd {
	id := strconv.Itoa(uid)
	args := []string{"-t", strconv.Itoa(n.PID()), "-a", "-G", id, "-S", id}
	process := exec.CommandContext(ctx, "nsenter", append(args, argv...)...)
	process.Env = []string{
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		"HOME=/root", "LANG=C.UTF-8", "TERM=dumb", "SYSTEMD_PAGER=", "SYSTEMD_COLORS=0",
	}
	process.WaitDelay = 5 * time.Second

	return process
}

// Process is a command that runs in the background of a node.
type Process struct {
	command *exec.Cmd
	output  *bytes.Buffer
	// done is closed when the command has ended and its output is complete.
	done chan struct{}
	err  error
}

// Background starts a command in the node as root. The end of the test kills it.
func (n *Node) Background(t TB, argv ...string) *Process {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	p := &Process{command: n.Command(ctx, 0, argv...), output: &bytes.Buffer{}, done: make(chan struct{})}
	p.command.Stdout, p.command.Stderr = p.output, p.output
	if err := start(p.command); err != nil {
		cancel()
		t.Fatalf("node %s: start %s: %v", n.Name, strings.Join(argv, " "), err)
	}
	go func() {
		p.err = p.command.Wait()
		close(p.done)
	}()
	t.Cleanup(func() {
		cancel()
		<-p.done
	})

	return p
}

// Wait waits for the end and returns all output and the exit status.
func (p *Process) Wait(t TB) (output string, code int) {
	t.Helper()
	timer := time.NewTimer(runLimit)
	defer timer.Stop()
	select {
	case <-p.done:
	case <-timer.C:
		t.Fatalf("%s still runs after %v", p.command, runLimit)
	}

	return withoutNotices(p.output), p.command.ProcessState.ExitCode()
}
