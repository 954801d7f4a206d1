package callback

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// pipeDrainTime limits the wait for the last output after the command has exited, because a child process may still hold the pipes open.
const pipeDrainTime = time.Second

// run runs the command in its own process group. When ctx ends, the group gets SIGTERM and, after
// the grace time, SIGKILL. The error is the reason that the agent reports.
func (r *callbackRunner) run(ctx context.Context, action string, invoked dbusapi.Invocation) error {
	last := &lastLine{}
	stderr, drained, err := forward(io.MultiWriter(r.app.Err, last))
	if err != nil {
		return err
	}
	command := exec.CommandContext(context.WithoutCancel(ctx), r.command[0], r.command[1:]...)
	command.Env = append(os.Environ(), environment(invoked)...)
	command.Env = append(command.Env, "CSSC_ACTION="+action)
	if r.app.IsGroupNamed {
		command.Env = append(command.Env, names.GroupVariable+"="+r.app.Group)
	}
	command.Stdout = r.app.Out
	command.Stderr = stderr
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.WaitDelay = pipeDrainTime
	err = command.Start()
	_ = stderr.Close()
	if err != nil {
		return err
	}
	ended := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() { r.endWith(ctx, command.Process.Pid, ended) })
	err = command.Wait()
	select {
	case <-drained:
	case <-time.After(pipeDrainTime):
	}
	close(ended)
	watching.Wait()

	return commandFailure(err, last.String())
}

// forward copies a new pipe to the writer until all processes have closed it. os/exec would close its pipe after the command, and a
// daemon that the command has started would then die of SIGPIPE.
func forward(to io.Writer) (_ *os.File, drained <-chan struct{}, _ error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, nil, fmt.Errorf("create a pipe for the errors of the command: %w", err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = io.Copy(to, reader) // the command meets a failure of the writer as a closed pipe
		_ = reader.Close()
	}()

	return writer, ended, nil
}

// endWith ends the process group if ctx ends before ended is closed.
func (r *callbackRunner) endWith(ctx context.Context, group int, ended <-chan struct{}) {
	select {
	case <-ended:
		return
	case <-ctx.Done():
	}
	_ = syscall.Kill(-group, syscall.SIGTERM)
	select {
	case <-ended:
	case <-time.After(r.grace):
	}
	_ = syscall.Kill(-group, syscall.SIGKILL)
}

// commandFailure returns the last line of the command's output with its exit status.
func commandFailure(err error, said string) error {
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return nil
	case said == "":
		return err
	default:
		return fmt.Errorf("%s (%w)", said, err)
	}
}

// environment returns the variables that describe the invocation.
func environment(invoked dbusapi.Invocation) []string {
	flags := 0
	if invoked.Noboot {
		flags |= 1
	}
	if invoked.Failover {
		flags |= 2
	}
	if invoked.Initial {
		flags |= 4
	}
	catchUp := ""
	if invoked.CatchUp {
		flags |= 8
		catchUp = "1"
	}
	owed := ""
	if invoked.Owed {
		owed = "1"
	}

	return []string{
		"CSSC_COMPONENT=" + invoked.Component,
		"CSSC_SEQUENCE=" + invoked.Sequence.String(),
		"CSSC_LEVEL=" + invoked.Level.String(),
		"CSSC_TAG=" + cli.Decimal(invoked.Tag),
		"CSSC_FLAGS=" + strconv.Itoa(flags),
		"CSSC_CATCH_UP=" + catchUp,
		"CSSC_OWED=" + owed,
		"CSSC_COOKIE=" + cli.Decimal(invoked.Cookie),
		"CSSC_NODE=" + string(invoked.Info.Node),
		"CSSC_CLUSTER=" + invoked.Info.Cluster,
		"CSSC_STATE=" + invoked.Info.State.String(),
		"CSSC_ROLE=" + invoked.Info.Role.String(),
		"CSSC_TERM=" + cli.Decimal(invoked.Info.Term),
		"CSSC_MASTER=" + string(invoked.Info.Master),
		"CSSC_VICE=" + string(invoked.Info.Vice),
		"CSSC_PEER=" + string(invoked.Peer.Node),
		"CSSC_PEER_ADDRESS=" + invoked.Peer.Address,
		"CSSC_PEER_EVENT=" + string(invoked.Peer.Event),
	}
}

// lastLine keeps the last non-empty line, cut to maxReason bytes. It is safe for concurrent use.
type lastLine struct {
	mutex             sync.Mutex
	current, complete []byte
}

// maxReason leaves room for the exit status within the agent's limit for a message.
const maxReason = 900

func (l *lastLine) Write(data []byte) (int, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for line := range bytes.Lines(data) {
		l.current = append(l.current, line[:min(len(line), maxReason-min(len(l.current), maxReason))]...)
		if line[len(line)-1] != '\n' {
			continue
		}
		if len(bytes.TrimSpace(l.current)) > 0 {
			l.complete = append(l.complete[:0], l.current...)
		}
		l.current = l.current[:0]
	}

	return len(data), nil
}

// String returns the line without control characters and invalid UTF-8.
func (l *lastLine) String() string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	line := l.complete
	if len(bytes.TrimSpace(l.current)) > 0 {
		line = l.current
	}

	return strings.TrimSpace(cli.Printable(strings.ToValidUTF8(string(line), "?")))
}
