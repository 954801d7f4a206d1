package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
)

const (
	// maxCommandOutput is the output at which a command is killed, in bytes. keptOutput is the part that the result is made of.
	maxCommandOutput = 1 << 20
	keptOutput       = 4 << 10
	// killTimeout bounds the wait for killed processes, which may hang in the kernel.
	killTimeout = 500 * time.Millisecond
	// commandNice keeps commands that use much CPU time from delaying the agent.
	commandNice     = 5
	commandLanguage = "LANG=C.UTF-8"
)

var (
	errFlood          = fmt.Errorf("killed after %d MiB of output", maxCommandOutput>>20)
	errCommandTimeout = errors.New("killed after the timeout")
)

// checkCommand runs the command, and then kills what it has left behind.
func checkCommand(ctx context.Context, check config.HealthCheck, groups *controlGroups, outputDir string) error {
	cmd, err := prepareCommand(check)
	if err != nil {
		return err
	}
	group, err := groups.create(check.Name)
	if err != nil {
		return err
	}
	defer group.remove()
	output, input, err := os.Pipe()
	if err != nil {
		return err
	}
	defer func() { _ = output.Close() }()
	cmd.Stdout = input
	cmd.Stderr = input
	group.attach(cmd.SysProcAttr)
	err = cmd.Start()
	_ = input.Close()
	if err != nil {
		return fmt.Errorf("cannot run %s as %s: %w", check.Command[0], check.User, rootCause(err))
	}
	_ = unix.Setpriority(unix.PRIO_PGRP, cmd.Process.Pid, commandNice) // it may have exited
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	text := make(chan string, 1)
	go func() { text <- readOutput(output, abort) }()
	err = awaitCommand(ctx, cmd, group)
	_ = output.SetReadDeadline(time.Now().Add(killTimeout)) // a process that survives may keep the pipe open
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w of %s", errCommandTimeout, check.Timeout)
	}
	if text := strings.TrimSpace(<-text); err != nil && text != "" {
		if check.Command[0] != names.AddressProgram { // its output is our own text, and says why an address is refused
			text = keepOutput(outputDir, check.Name, text)
		}

		return fmt.Errorf("%w: %s", err, text)
	}

	return err
}

func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}

	return err
}

// awaitCommand waits until the command exits or ctx ends, and kills all its processes in both cases.
func awaitCommand(ctx context.Context, cmd *exec.Cmd, group *controlGroup) error {
	pid := cmd.Process.Pid
	exited := make(chan struct{})
	reaped := make(chan error, 1)
	killed := make(chan struct{})
	go func() {
		awaitExit(pid)
		close(exited)
		<-killed
		reaped <- cmd.Wait()
	}()
	var cause error
	select {
	case <-exited:
	case <-ctx.Done():
		cause = context.Cause(ctx)
	}
	group.kill()
	_ = unix.Kill(-pid, unix.SIGKILL)
	close(killed)
	select {
	case err := <-reaped:
		if cause == nil {
			return err
		}
	case <-time.After(killTimeout):
		if cause == nil {
			return <-reaped
		}
	}

	return cause
}

// awaitExit does not reap the process. Until then, no other process can get the ID of its process group.
func awaitExit(pid int) {
	for errors.Is(unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil), unix.EINTR) {
		continue
	}
}

// readOutput returns the beginning of the output, when that has ended or is too long.
func readOutput(output io.Reader, abort context.CancelCauseFunc) string {
	head, _ := io.ReadAll(io.LimitReader(output, keptOutput))
	if _, err := io.CopyN(io.Discard, output, maxCommandOutput-keptOutput); err == nil {
		abort(errFlood)
	}

	return string(head)
}

// prepareCommand returns the command with its user and a fixed environment.
func prepareCommand(check config.HealthCheck) (*exec.Cmd, error) {
	program, err := check.Program()
	if err != nil {
		return nil, err
	}
	account, err := check.Account()
	if err != nil {
		return nil, err
	}
	env := []string{
		"PATH=" + config.CheckPath, commandLanguage, "USER=" + account.Username, "LOGNAME=" + account.Username, "HOME=" + account.HomeDir,
		"CSSC_CHECK=" + check.Name, "CSSC_UNIT=" + check.Unit,
	}
	if check.Group != "" {
		env = append(env, names.GroupVariable+"="+check.Group)
	}
	arguments, hidden := shell.HideText(check.Command)
	attributes := &syscall.SysProcAttr{Setpgid: true, Credential: credentialOf(account)}
	if attributes.Credential != nil {
		attributes.AmbientCaps = shell.AmbientCapabilities(check.User)
	}

	return &exec.Cmd{Path: program, Args: arguments, Dir: "/", Env: append(env, hidden...), SysProcAttr: attributes}, nil
}

// credentialOf returns nil for the user of this process.
func credentialOf(account *user.User) *syscall.Credential {
	if account.Uid == strconv.Itoa(os.Geteuid()) {
		return nil
	}
	number := func(text string) uint32 {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return ^uint32(0) // which the kernel refuses
		}

		return uint32(id)
	}
	groups, _ := account.GroupIds() // without them the command has fewer rights

	return &syscall.Credential{Uid: number(account.Uid), Gid: number(account.Gid), Groups: lists.Map(groups, number)}
}
