package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// ownerName is the system user of PostgreSQL, and its superuser.
const ownerName = "postgres"

// owner is the user who owns the data and runs the server.
type owner struct {
	credential syscall.Credential
	home       string
}

func lookUpOwner() (owner, error) {
	account, err := user.Lookup(ownerName)
	if err != nil {
		return owner{}, fmt.Errorf("%w; install PostgreSQL first", err)
	}
	groups, err := account.GroupIds()
	if err != nil {
		return owner{}, fmt.Errorf("read the groups of %s: %w", ownerName, err)
	}
	var ids []uint32
	for _, text := range append([]string{account.Uid, account.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return owner{}, fmt.Errorf("read the IDs of %s: %w", ownerName, err)
		}
		ids = append(ids, uint32(id))
	}

	return owner{syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, account.HomeDir}, nil
}

// do runs work with the owner's IDs, so that no link in the owner's directories can misuse root's rights. The raw system calls
// change only one thread, which ends with its goroutine.
func (o *owner) do(work func() error) error {
	const unchanged = ^uintptr(0)
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		for _, call := range [][2]uintptr{{unix.SYS_SETRESGID, uintptr(o.credential.Gid)}, {unix.SYS_SETRESUID, uintptr(o.credential.Uid)}} {
			if _, _, errno := unix.RawSyscall(call[0], unchanged, call[1], unchanged); errno != 0 {
				result <- fmt.Errorf("become %s: %w", ownerName, errno)

				return
			}
		}
		result <- work()
	}()

	return <-result
}

// asOwner is do for work that has a result.
func asOwner[T any](o *owner, work func() (T, error)) (result T, err error) {
	err = o.do(func() (err error) {
		result, err = work()

		return err
	})

	return result, err
}

func (o *owner) remove(path string) error {
	return o.do(func() error { return os.Remove(path) })
}

func (o *owner) signal(pid int, signal syscall.Signal) error {
	return o.do(func() error { return syscall.Kill(pid, signal) })
}

// command returns a program that runs as the owner. The end of ctx kills it with its children.
func (o *owner) command(ctx context.Context, path string, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, path, args...)
	command.Dir = "/"
	command.Env = []string{"PATH=/usr/local/bin:/usr/bin:/bin", "HOME=" + o.home, "USER=" + ownerName, "LC_ALL=C"}
	command.SysProcAttr = &syscall.SysProcAttr{Credential: &o.credential, Setpgid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGKILL) }

	return command
}

// output runs a program and returns its standard output. An error has the end of its messages.
func output(command *exec.Cmd) (string, error) {
	var messages bytes.Buffer
	command.Stderr = &messages
	text, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", filepath.Base(command.Path), err, lastLines(messages.String()))
	}

	return strings.TrimSpace(string(text)), nil
}

func lastLines(text string) string {
	const count = 2
	lines := strings.Split(strings.TrimSpace(text), "\n")

	return strings.Join(lines[max(0, len(lines)-count):], "; ")
}
