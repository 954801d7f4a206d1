package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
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
	tasks    map[string]*task
	problems map[addressunit.Subject]string
	// working is the number of tasks that have not ended.
	working int
}

// unitPort connects the host of an address to its unit.
type unitPort struct {
	// instance is that of the unit. beat is nil, and the file has no File, if the process keeps one address without the holder.
	instance string
	file     requestFile
	beat     *beat
	onReady  func()
	onReport func(problem string)
}

// serve runs the holder. It returns only with an error.
func serve(ctx context.Context, k *kernel) error {
	s := &server{
		dir: addressunit.RunDir, hold: k.hold, probe: k.probeAll, stopUnit: newStopper().stop,
		tasks: map[string]*task{}, problems: map[addressunit.Subject]string{},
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
		if entry.IsDir() {
			s.begin(ctx, entry.Name(), nil)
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
	var asked addressunit.ProbeRequest
	switch instance, isReload := strings.CutPrefix(text, reloadPrefix); {
	case json.Unmarshal([]byte(text), &asked) == nil:
		_ = json.NewEncoder(conn).Encode(s.probe(ctx, asked)) //nolint:errchkjson // the agent notices a missing answer
		_ = conn.Close()
	case !isInstance(instance):
		_ = conn.Close()
	case !isReload || !s.passOn(instance, conn):
		s.begin(ctx, instance, conn)
	}
}

// isInstance reports whether the text can name a directory of a unit.
func isInstance(text string) bool {
	return text != "" && text[0] != '.' && !strings.ContainsAny(text, "/{")
}

// passOn gives the client of a reload to the task of its unit, and reports whether there is one.
func (s *server) passOn(instance string, client io.WriteCloser) bool {
	s.mu.Lock()
	t := s.tasks[instance]
	s.mu.Unlock()

	return t != nil && async.Send(t.done, t.reloads, client)
}

// begin replaces the task of a unit. client waits for the answer, or is nil.
func (s *server) begin(ctx context.Context, instance string, client io.WriteCloser) {
	ctx, cancel := context.WithCancelCause(ctx)
	next := &task{server: s, instance: instance, cancel: cancel, done: make(chan struct{}), reloads: make(chan io.WriteCloser), client: client}
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.tasks[instance]
	s.tasks[instance] = next
	s.working++
	go func() {
		defer close(next.done)
		if last != nil {
			last.cancel(errReplaced)
			<-last.done
		}
		next.work(ctx)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.working--
	}()
}

func (s *server) report(subject addressunit.Subject, problem string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.problems[subject] = problem
	if problem == "" {
		delete(s.problems, subject)
	}
}
