package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/move/scriptenv"
)

const (
	// termTimeout is the time between SIGTERM and SIGKILL at the timeout of a script, and stopTimeout when its check ends. Both are
	// keepalived's.
	termTimeout = 2 * time.Second
	stopTimeout = time.Second
	// maxLastingRuns bounds the runs of one script whose processes still exist. A service is one.
	maxLastingRuns = 128
	// scriptsStartTimeout bounds the wait for the control group of the scripts.
	scriptsStartTimeout = 5 * time.Second
)

// scriptGroups gives each run of a script a control group in a unit of its own, where its processes outlast this program. It is safe for
// concurrent use. With a nil value they stay in this service.
type scriptGroups struct {
	dir       string
	startUnit func(ctx context.Context, unit string) error

	// mu keeps one run from removing the group of another, which is empty until its script starts.
	mu sync.Mutex
}

// start starts the command in a new group, and removes the groups that have become empty.
func (g *scriptGroups) start(ctx context.Context, check string, cmd *exec.Cmd) error {
	if g == nil {
		return cmd.Start()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.awaitUnit(ctx); err != nil {
		return fmt.Errorf("start %s: %w", names.ScriptsUnit, err)
	}
	prefix := "check-" + check + "@"
	runs, _ := filepath.Glob(filepath.Join(g.dir, prefix+"*")) // a name has no special character
	if runs = slices.DeleteFunc(runs, func(dir string) bool { return os.Remove(dir) == nil }); len(runs) >= maxLastingRuns {
		return fmt.Errorf("%d earlier runs have left processes behind; end them, see: systemctl status %s", len(runs), names.ScriptsUnit)
	}
	path, err := os.MkdirTemp(g.dir, prefix)
	if err != nil {
		return fmt.Errorf("create a control group: %w", err)
	}
	_ = os.Chmod(path, 0o755) // runtimes read their limits there
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	cmd.SysProcAttr.UseCgroupFD = true
	cmd.SysProcAttr.CgroupFD = int(dir.Fd())
	if err = cmd.Start(); errors.Is(err, unix.EAGAIN) {
		return fmt.Errorf("the scripts have too many processes; end them, see: systemctl status %s", names.ScriptsUnit)
	}

	return err
}

func (g *scriptGroups) awaitUnit(ctx context.Context) error {
	if _, err := os.Stat(g.dir); err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, scriptsStartTimeout)
	defer cancel()
	if err := g.startUnit(ctx, names.ScriptsUnit); err != nil {
		return err
	}
	for async.Sleep(ctx, firstRetryDelay) {
		if _, err := os.Stat(g.dir); err == nil {
			return nil
		}
	}

	return ctx.Err()
}

// checkScript runs a command by keepalived's rules. Its output goes nowhere: a service that it starts inherits the descriptors, and would
// get SIGPIPE from a pipe when this program exits.
func checkScript(ctx context.Context, check config.HealthCheck, groups *scriptGroups) error {
	cmd, err := prepareCommand(check)
	if err = cmp.Or(ctx.Err(), err); err != nil { // the check may have ended while it waited for the stand-in
		return err
	}
	// The shell sets the mask for this process alone, and interprets a script without #!.
	cmd.Args = append([]string{"sh", "-c", fmt.Sprintf(`umask %03o; exec "$@"`, scriptenv.Umask), "sh", cmd.Path}, cmd.Args[1:]...)
	cmd.Path = "/bin/sh"
	cmd.SysProcAttr.Pdeathsig = syscall.SIGTERM
	cmd.Env = scriptenv.With(lists.Except(cmd.Env, commandLanguage)...)
	if err := groups.start(ctx, check.Name, cmd); err != nil {
		return fmt.Errorf("cannot run %s as %s: %w", check.Command[0], check.User, err)
	}
	if err := awaitScript(ctx, cmd, check.Timeout); !check.IgnoresResult {
		return err
	}

	return nil
}

// awaitScript waits until the script exits. At the timeout it ends the process group, which a daemon has left.
func awaitScript(ctx context.Context, cmd *exec.Cmd, timeout time.Duration) error {
	pid := cmd.Process.Pid
	exited := make(chan struct{})
	go func() {
		awaitExit(pid)
		close(exited)
	}()
	grace := termTimeout
	select {
	case <-exited:
		return cmd.Wait()
	case <-time.After(timeout):
	case <-ctx.Done():
		grace = stopTimeout
	}
	_ = unix.Kill(-pid, unix.SIGTERM)
	select {
	case <-exited:
	case <-time.After(grace):
	}
	_ = unix.Kill(-pid, unix.SIGKILL)
	reaped := make(chan error, 1) // buffered, so that the goroutine ends with a script that hangs in the kernel
	go func() { reaped <- cmd.Wait() }()
	select {
	case err := <-reaped:
		if cmd.ProcessState != nil && cmd.ProcessState.Exited() { // it has caught the signal, and keepalived counts its status
			return err
		}
	case <-time.After(killTimeout):
	}

	return fmt.Errorf("%w of %s", errCommandTimeout, timeout)
}
