package watchdog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
)

const (
	socketFile = "guard.socket"
	// retryDelay separates the attempts to reach a guard that restarts.
	retryDelay = 100 * time.Millisecond
	// maxMessage bounds a request or a report in bytes, and ioTimeout the time for transferring it.
	maxMessage = 1 << 16
	ioTimeout  = 5 * time.Second
)

// Report is the guard's answer to a [Request].
type Report struct {
	State State  `json:"state"`
	Error string `json:"error,omitempty"`
}

// Ask sends a request to the guard, and repeats it until the guard answers or ctx ends.
func (n Node) Ask(ctx context.Context, request Request) (State, error) {
	for {
		report, err := n.exchange(ctx, request)
		if err == nil && report.Error != "" {
			return report.State, errors.New(report.Error)
		} else if err == nil {
			return report.State, nil
		}
		if !async.Sleep(ctx, retryDelay) {
			return State{}, fmt.Errorf("the guard does not answer: %w; run: systemctl restart cssc-guard", err)
		}
	}
}

func (n Node) exchange(ctx context.Context, request Request) (report Report, err error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(n.RunDir, socketFile))
	if err != nil {
		return report, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	if err = json.NewEncoder(conn).Encode(request); err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&report)
	}

	return report, err
}

// Serve answers requests one by one until ctx ends. Only root may connect. If handle ends ctx, the request gets no answer.
func (n Node) Serve(ctx context.Context, handle func(Request) Report) error {
	path := filepath.Join(n.RunDir, socketFile)
	_ = os.Remove(path) // that of an earlier guard
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	for err = os.Chmod(path, 0o600); err == nil; {
		var conn net.Conn
		if conn, err = listener.Accept(); err == nil {
			answer(ctx, conn, handle)
		}
	}
	if ctx.Err() == nil {
		return err
	}

	return nil
}

func answer(ctx context.Context, conn net.Conn, handle func(Request) Report) {
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_ = conn.SetReadDeadline(time.Now().Add(ioTimeout))
	var request Request
	if json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&request) != nil {
		return
	}
	if report := handle(request); ctx.Err() == nil {
		_ = json.NewEncoder(conn).Encode(report) // fits into the socket's buffer; the agent asks again after an error
	}
}
