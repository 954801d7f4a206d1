package units

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// Transient is a command that systemd runs once as a service, and so outside the sandbox of the caller.
type Transient struct {
	Unit, Description string
	Command           []string
	// Timeout is the time after which systemd ends the service with all its processes.
	Timeout time.Duration
	// RunDir is where the socket for the service is created. The default is /run/cssc.
	RunDir string
	// HasNoSyslog leaves the standard error of the command as the only way from the service to the journal.
	HasNoSyslog bool
}

// StartTransient returns a connection to the standard input and output of the command. Unlike the properties of a unit,
// other users cannot read what passes through it. systemd connects to a socket by its path, because SELinux does not let
// the bus pass on a descriptor.
func (s *System) StartTransient(ctx context.Context, t Transient) (net.Conn, error) {
	conn, err := s.startTransient(ctx, t)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", t.Unit, err)
	}

	return conn, nil
}

func (s *System) startTransient(ctx context.Context, t Transient) (net.Conn, error) {
	session, err := s.link.session(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(cmp.Or(t.RunDir, names.RunDir), ".transient-") // its mode keeps other users from the socket
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path := filepath.Join(dir, "socket")
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = listener.Close() }()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	if err = session.startTransient(ctx, t, path); err != nil {
		return nil, err
	}
	conn, err := listener.Accept()
	if err != nil {
		return nil, fmt.Errorf("systemd has not run it: %w", cmp.Or(context.Cause(ctx), err))
	}

	return conn, nil
}

func (s *session) startTransient(ctx context.Context, t Transient, socket string) error {
	limit := uint64(t.Timeout.Microseconds())
	properties := []unitProperty{
		{"Description", t.Description},
		{"ExecStart", []execCommand{{Path: t.Command[0], Arguments: t.Command}}},
		{"StandardInputFile", socket},
		{"StandardOutputFile", socket}, // for the same path, systemd connects once
		{"StandardError", "journal"},
		{"RuntimeMaxUSec", limit},
		{"TimeoutStopUSec", limit},
		{"KillSignal", int32(unix.SIGKILL)}, // no child may outlast the command
		{"CollectMode", "inactive-or-failed"},
	}
	if t.HasNoSyslog {
		sockets := []string{"-/dev/log", "-/run/systemd/journal/dev-log", "-/run/systemd/journal/socket"}
		properties = append(properties, unitProperty{"InaccessiblePaths", sockets})
	}

	return s.startTransientUnit(ctx, t.Unit, properties)
}

// execCommand is a command line of a transient unit, (sasb).
type execCommand struct {
	Path          string
	Arguments     []string
	IgnoreFailure bool
}

// unitProperty is a setting of a transient unit, (sv).
type unitProperty struct {
	Name  string
	Value any
}

func (s *session) startTransientUnit(ctx context.Context, unit string, properties []unitProperty) error {
	type auxiliary struct {
		Name       string
		Properties []unitProperty
	}

	return callManager(ctx, s, "StartTransientUnit", unit, "fail", properties, []auxiliary{}).Err
}

// StartService asks systemd to start a service, and does not wait for it. It replaces no stop.
func (s *System) StartService(ctx context.Context, service string) error {
	session, err := s.link.session(ctx)
	if err == nil {
		_, err = session.enqueue(ctx, service, "start", "fail")
	}

	return err
}
