package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/internal/addressunit"
)

// pingInterval is the interval of the pings for systemd's watchdog, each with the status.
const pingInterval = 500 * time.Millisecond

// server runs a task for each request. It removes no address when it exits, because the next process reads the requests again.
type server struct {
	dir string
	// hold keeps the address of a request until ctx ends or the request is withdrawn.
	hold func(ctx context.Context, r request, unit unitPort) error
	// probe answers a question of the agent.
	probe func(context.Context, addressunit.ProbeRequest) addressunit.ProbeResult
	// stopUnit asks systemd to stop a unit, and returns when the request may be repeated.
	stopUnit func(ctx context.Context, unit string)

	mu       sync.Mutex
	tasks    map[netip.Addr]*task
	problems map[netip.Addr]string
	// working is the number of tasks that have not ended.
	working int
}

type task struct {
	cancel context.CancelCauseFunc
	done   chan struct{}
}

// unitPort connects the host of an address to its unit.
type unitPort struct {
	// file has no File if the process keeps one address without the holder.
	file     requestFile
	onReady  func()
	onReport func(problem string)
}

// serve runs the holder. It returns only with an error.
func serve(ctx context.Context, k *kernel) error {
	s := &server{
		dir: addressunit.RunDir, hold: k.hold, probe: k.probeAll, stopUnit: newStopper().stop,
		tasks: map[netip.Addr]*task{}, problems: map[netip.Addr]string{},
	}
	path := filepath.Join(s.dir, addressunit.SocketName)
	_ = os.Remove(path) // that of the last process
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if err != nil {
		return fmt.Errorf("open the socket: %w", err)
	}
	go keepAlive(k, func() string {
		if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
			_ = listener.Close() // the next process creates the socket again
		}
		s.mu.Lock()
		defer s.mu.Unlock()

		return "\nSTATUS=" + addressunit.Status(s.working, s.problems)
	})
	notify(daemon.SdNotifyReady)

	return s.run(ctx, listener)
}

// keepAlive pings the watchdog as long as the kernel answers.
func keepAlive(k *kernel, moreLines func() string) {
	for range time.Tick(pingInterval) {
		k.waitIdle()
		notify(daemon.SdNotifyWatchdog + moreLines())
	}
}

// run resumes the saved requests, and then accepts new ones.
func (s *server) run(ctx context.Context, listener net.Listener) error {
	entries, err := os.ReadDir(s.dir)
	for _, entry := range entries {
		if ip, err := netip.ParseAddr(entry.Name()); err == nil {
			s.begin(ctx, ip, nil)
		}
	}
	for err == nil {
		var conn net.Conn
		if conn, err = listener.Accept(); err == nil {
			go s.accept(ctx, conn)
		}
	}

	return fmt.Errorf("read the requests: %w", err)
}

func (s *server) accept(ctx context.Context, conn net.Conn) {
	var text string
	_ = conn.SetReadDeadline(time.Now().Add(holderTimeout))
	_, _ = fmt.Fscanln(conn, &text)
	if ip, err := netip.ParseAddr(text); err == nil {
		s.begin(ctx, ip, conn)

		return
	}
	var asked addressunit.ProbeRequest
	if json.Unmarshal([]byte(text), &asked) == nil {
		_ = json.NewEncoder(conn).Encode(s.probe(ctx, asked)) //nolint:errchkjson // the agent notices a missing answer
	}
	_ = conn.Close()
}

// begin replaces the task of an address. client waits for the answer, or is nil.
func (s *server) begin(ctx context.Context, ip netip.Addr, client io.WriteCloser) {
	ctx, cancel := context.WithCancelCause(ctx)
	next := &task{cancel, make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.tasks[ip]
	s.tasks[ip] = next
	s.working++
	go func() {
		defer close(next.done)
		defer cancel(nil)
		if last != nil {
			last.cancel(errReplaced)
			<-last.done
		}
		s.work(ctx, ip, client)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.working--
	}()
}

// work serves one request. A failure goes to the client if it still waits, and otherwise stops the unit.
func (s *server) work(ctx context.Context, ip netip.Addr, client io.WriteCloser) {
	answer := func(text string) {
		if client != nil {
			_, _ = io.WriteString(client, text)
			_ = client.Close()
			client = nil
		}
	}
	defer answer("")
	file, err := openRequest(s.dir, ip)
	if err != nil {
		answer(err.Error())

		return
	}
	defer func() { _ = file.Close() }()
	r, err := file.read()
	if r.hasOutlivedUnit() || r.IsDetached {
		return
	}
	if err == nil && r.Failure == "" {
		err = s.hold(ctx, r, unitPort{file, func() { answer(added) }, func(problem string) { s.report(ip, problem) }})
		s.report(ip, "")
	}
	switch {
	case errors.Is(context.Cause(ctx), errReplaced), err == nil && r.Failure == "":
	case err != nil && client != nil:
		answer(err.Error())
	default:
		if err != nil {
			_ = file.add(request{Failure: err.Error()}) // else the unit stops without a reason
		}
		for ctx.Err() == nil && !r.hasOutlivedUnit() && file.lock() {
			file.unlock()
			s.stopUnit(ctx, addressunit.Name(ip)) // its stop command reports the failure
		}
	}
}

func (s *server) report(ip netip.Addr, problem string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.problems[ip] = problem; problem == "" {
		delete(s.problems, ip)
	}
}
