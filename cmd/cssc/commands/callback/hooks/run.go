package hooks

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/move/scriptenv"
)

// Patience is how long a command delays the next one.
const Patience = 10 * time.Second

// Run runs a command, and returns when it has ended or after patience. It never kills one, which may be a daemon by design. If it stops
// waiting, late gets the result in another goroutine.
func (c Call) Run(output io.Writer, patience time.Duration, late func(error)) error {
	command, copied, err := c.start(output)
	if err != nil {
		return fmt.Errorf("%w as %s: %w", errNotStarted, c.Hook.User, err)
	}
	mark := filepath.Join(names.HooksRunDirOf(names.OwnGroup()), strconv.Itoa(command.Process.Pid))
	_ = os.WriteFile(mark, nil, 0o600) // outside the service there is no directory, and no drill asks
	done := make(chan error)
	go func() {
		err := command.Wait()
		_ = os.Remove(mark)
		select {
		case <-copied:
		case <-time.After(drainTimeout):
		}
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(patience):
		go func() { late(<-done) }()

		return fmt.Errorf("%w after %s; the next hook does not wait for it", errStillRunning, patience)
	}
}

// start returns the running command, and a channel that is closed at the end of its output.
func (c Call) start(output io.Writer) (*exec.Cmd, <-chan struct{}, error) {
	from, to, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = to.Close() }()
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		copyOutput(output, from, c.Hook.Name)
		_ = from.Close()
	}()
	words := c.Hook.Command[c.State]
	command, err := start(words, c.Hook, to)
	if errors.Is(err, syscall.ENOEXEC) { // a script without #!
		command, err = start(append([]string{"/bin/sh", command.Path}, words[1:]...), c.Hook, to)
	}

	return command, copied, err
}

func start(words []string, hook config.Hook, output *os.File) (*exec.Cmd, error) {
	name := hook.User
	account, err := user.Lookup(name)
	if err != nil {
		return nil, err
	}
	words, hidden := shell.HideText(words)
	command := exec.Command(words[0], words[1:]...) //nolint:gosec,noctx // the configuration names it, and it is never killed
	command.Dir = "/"
	command.Stdout = output
	command.Stderr = output
	command.Env = []string{
		"PATH=" + os.Getenv("PATH"), "LANG=" + os.Getenv("LANG"), "HOME=" + account.HomeDir, "USER=" + name, "LOGNAME=" + name,
	}
	command.Env = append(command.Env, hidden...)
	if group := names.OwnGroup(); group != "" {
		command.Env = append(command.Env, names.GroupVariable+"="+group)
	}
	if hook.Keepalived {
		command.Env = scriptenv.With(command.Env...)
		defer syscall.Umask(syscall.Umask(scriptenv.Umask)) // commands start one at a time, and no other goroutine creates a file
	}
	if account.Uid != strconv.Itoa(os.Geteuid()) {
		credential, err := credentialOf(account)
		if err != nil {
			return nil, fmt.Errorf("user %s: %w", name, err)
		}
		command.SysProcAttr = &syscall.SysProcAttr{Credential: credential, AmbientCaps: shell.AmbientCapabilities(name)}
	}

	return command, command.Start()
}

func credentialOf(account *user.User) (*syscall.Credential, error) {
	groups, err := account.GroupIds()
	if err != nil {
		return nil, err
	}
	var ids []uint32
	for _, text := range append([]string{account.Uid, account.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, err
		}
		ids = append(ids, uint32(id))
	}

	return &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, nil
}
