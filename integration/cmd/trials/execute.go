package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	noLimit = time.Duration(math.MaxInt64)
	// grace is the time that the processes of a trial get to end after an interrupt.
	grace = 5 * time.Second
	// cleanupTime is the part of the budget that is kept for ending a trial.
	cleanupTime = 4 * grace
)

// execute runs the command of a trial into its log. At the limit, it ends all processes of the trial and removes their nodes.
func execute(ctx context.Context, t trial, limit time.Duration) (result, error) {
	if limit <= 0 {
		return cutOff, nil
	}
	log, err := os.Create(t.log())
	if err != nil {
		return "", err
	}
	defer func() { _ = log.Close() }()
	if _, err = fmt.Fprintln(log, "$", t.command()); err != nil {
		return "", err
	}
	keep, err := filepath.Abs(filepath.Join(logFolder, t.name))
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	process := exec.CommandContext(ctx, "sh", "-c", t.command())
	// The variables of the make that has started this program would override those of the trial's make.
	process.Env = append(os.Environ(), "MAKEFLAGS=", "CSSC_KEEP="+keep)
	process.Stdout, process.Stderr = log, log
	process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var beforeInterrupt []byte // the interrupt itself may cause failures
	process.Cancel = func() error {
		beforeInterrupt, _ = os.ReadFile(t.log())

		return syscall.Kill(-process.Process.Pid, syscall.SIGINT)
	}
	process.WaitDelay = grace
	err = process.Run()
	switch {
	case err == nil:
		// go test also succeeds if the test is skipped, or lacks a build tag.
		text, readErr := os.ReadFile(t.log())
		if strings.HasPrefix(t.name, "TestTrial") && !bytes.Contains(text, []byte("--- PASS: "+t.name+" ")) {
			_, err = fmt.Fprintln(log, t.name, "has not run")

			return failed, errors.Join(readErr, err)
		}

		return passed, nil
	case process.Process == nil:
		return "", err
	case beforeInterrupt != nil:
		err = endGroup(context.WithoutCancel(ctx), process.Process.Pid)
		if !regexp.MustCompile(failurePattern).Match(beforeInterrupt) {
			return cutOff, err
		}

		return failed, err
	}

	return failed, nil
}

// endGroup waits for the interrupted processes, kills those that remain, and removes their labs.
func endGroup(ctx context.Context, group int) error {
	for _, signal := range []syscall.Signal{0, syscall.SIGKILL} {
		// Without an init that collects them, dead processes stay in the group.
		_ = lab.Await(ctx, grace, func() error {
			if syscall.Kill(-group, signal) == nil {
				return errors.New("processes remain")
			}

			return nil
		})
	}
	empty, err := lab.Make(ctx) // unlike lab.Sweep, this waits for the labs that other processes are creating
	if err != nil {
		return err
	}

	return empty.Close()
}
