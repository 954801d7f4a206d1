package main

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// heldAddress is one call of server.hold, which the test controls.
type heldAddress struct {
	unitPort

	request request
	// end ends the call with an error, and ended receives the cause if the server ends it.
	end, ended chan error
}

// testServer is a server without a kernel and without systemd.
type testServer struct {
	t       *testing.T
	dir     string
	request unitRequest
	held    chan heldAddress
	stopped chan string
}

func newTestServer(t *testing.T) *testServer {
	t.Helper()
	r := request{IP: netip.MustParsePrefix("2001:db8::5/64"), Role: "vice", Force: true}

	return &testServer{t, t.TempDir(), unitRequest{request: r}, make(chan heldAddress), make(chan string)}
}

func (s *testServer) ip() netip.Addr { return s.request.IP.Addr() }

// run starts a holder. exit ends it.
func (s *testServer) run() (exit func()) {
	s.t.Helper()
	listener, err := new(net.ListenConfig).Listen(s.t.Context(), "unix", filepath.Join(s.dir, addressunit.SocketName))
	if err != nil {
		s.t.Fatal(err)
	}
	holder := &server{dir: s.dir, tasks: map[string]*task{}, problems: map[addressunit.Subject]string{}}
	holder.hold = func(ctx context.Context, r request, unit unitPort) error {
		held := heldAddress{unit, r, make(chan error), make(chan error, 1)}
		select {
		case s.held <- held:
		case <-ctx.Done():
		}
		select {
		case err := <-held.end:
			return err
		case <-ctx.Done():
			held.ended <- context.Cause(ctx)

			return nil
		}
	}
	holder.stopUnit = func(ctx context.Context, unit string) {
		select {
		case s.stopped <- unit:
		case <-ctx.Done():
		}
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	go func() { _ = holder.run(ctx, listener) }()
	exit = func() {
		_ = listener.Close()
		cancel()
	}
	s.t.Cleanup(exit)
	// The answer also shows that the holder has read the saved requests.
	if answer, err := askHolder(s.t.Context(), s.dir, "192.0.2.9"); err != nil || answer == added {
		s.t.Fatalf("an address without a request: got %q, %v", answer, err)
	}

	return exit
}

// start runs the start command of the unit, and returns when the holder works on it.
func (s *testServer) start() (heldAddress, <-chan error) {
	s.t.Helper()
	if err := os.MkdirAll(filepath.Join(s.dir, s.ip().String()), 0o700); err != nil {
		s.t.Fatal(err)
	}
	result := make(chan error, 1)
	go func() { result <- start(s.t.Context(), s.dir, s.ip().String(), s.request) }()

	return <-s.held, result
}

// startAndAdd is start with success.
func (s *testServer) startAndAdd() heldAddress {
	s.t.Helper()
	held, result := s.start()
	err := held.file.add(unitRequest{Link: 7})
	held.onReady()
	if err = errors.Join(err, <-result); err != nil || held.request.IP != s.request.IP || held.request.Role != "vice" || !held.request.Force {
		s.t.Fatalf("start: %v, and the holder got %+v", err, held.request)
	}

	return held
}

// stop runs the stop command, and returns the interface from which it has removed the address.
func (s *testServer) stop() (link int, err error) {
	err = stop(s.dir, s.ip().String(), func([]request) {}, func(all []request) error {
		link = all[0].Link

		return nil
	})

	return link, err
}

// TestStopWaitsForARenewal checks that no renewal can follow the removal of the address.
func TestStopWaitsForARenewal(t *testing.T) {
	t.Parallel()
	s := newTestServer(t)
	s.run()
	held := s.startAndAdd()
	if !held.file.lock() {
		t.Fatal("the request of an active unit does not stand")
	}
	removed := make(chan int)
	go func() {
		link, _ := s.stop()
		removed <- link
	}()
	select {
	case <-removed:
		t.Fatal("the stop has ended during a renewal")
	case <-time.After(100 * time.Millisecond):
	}
	held.file.unlock()
	if link := <-removed; link != 7 || held.file.lock() {
		t.Errorf("the address was removed from interface %d, and its request stands: %v", link, held.file.lock())
	}
}

func TestAddressStillAnswersDuringTheReset(t *testing.T) {
	t.Parallel()
	s := newTestServer(t)
	s.run()
	held := s.startAndAdd()
	var stands []bool
	note := func([]request) { stands = append(stands, held.file.isLinked()) }
	err := stop(s.dir, s.ip().String(), note, func(all []request) error {
		note(all)

		return nil
	})
	if err != nil || !slices.Equal(stands, []bool{true, false}) {
		t.Errorf("got %v, and the request stands at the reset and at the removal: %v", err, stands)
	}
}

// TestNextHolderResumes restarts the holder during a start and after it. A stop needs no holder.
func TestNextHolderResumes(t *testing.T) {
	t.Parallel()
	s := newTestServer(t)
	exit := s.run()
	_, result := s.start()
	exit()
	exit = s.run()
	for isStarted := false; !isStarted; { // the holder may resume the request before the command asks again
		select {
		case held := <-s.held:
			held.onReady()
		case err := <-result:
			if isStarted = true; err != nil {
				t.Fatal(err)
			}
		}
	}
	exit()
	exit = s.run()
	held := <-s.held
	if err := held.file.add(unitRequest{Link: 8}); err != nil || held.request != s.request.request {
		t.Errorf("%v, the next holder got %+v, want %+v", err, held.request, s.request)
	}
	exit()
	if link, err := s.stop(); link != 8 || err != nil {
		t.Errorf("the stop without a holder: interface %d, %v", link, err)
	}
}

// TestNewRequestReplacesTheTask checks that the task of an earlier start leaves the address to its successor.
func TestNewRequestReplacesTheTask(t *testing.T) {
	t.Parallel()
	s := newTestServer(t)
	s.run()
	first := s.startAndAdd()
	s.startAndAdd()
	if cause := <-first.ended; !errors.Is(cause, errReplaced) {
		t.Errorf("the first task has ended with %v", cause)
	}
}

// TestFailureReachesTheUnit checks the reason of a failed start, and that of a later failure, even across a restart of the holder.
func TestFailureReachesTheUnit(t *testing.T) {
	t.Parallel()
	s, reason := newTestServer(t), errors.New("interface eth0 is down")
	exit := s.run()
	held, result := s.start()
	held.end <- reason
	if err := <-result; err == nil || err.Error() != reason.Error() {
		t.Errorf("the failed start: got %v, want %v", err, reason)
	}
	if link, err := s.stop(); link != 0 || err != nil {
		t.Errorf("the stop after a failed start: interface %d, %v", link, err)
	}
	s.startAndAdd().end <- reason
	<-s.stopped
	exit()
	s.run()
	if unit := <-s.stopped; unit != "cssc-address@2001:db8::5.service" {
		t.Errorf("systemd was asked to stop %s", unit)
	}
	if _, err := s.stop(); err == nil || err.Error() != reason.Error() {
		t.Errorf("the stop after a failure: got %v, want %v", err, reason)
	}
}

// TestRequestEndsWithItsUnit checks that the next holder ignores the request of a unit that has stopped without its stop command.
func TestRequestEndsWithItsUnit(t *testing.T) {
	t.Parallel()
	s := newTestServer(t)
	s.request.InvocationLink = filepath.Join(t.TempDir(), "invocation")
	if err := os.Symlink("0123", s.request.InvocationLink); err != nil {
		t.Fatal(err)
	}
	exit := s.run()
	saved, _ := s.startAndAdd().file.read()
	if saved.hasOutlivedUnit() {
		t.Error("the request of an active unit does not stand")
	}
	exit()
	if err := os.Remove(s.request.InvocationLink); err != nil || !saved.hasOutlivedUnit() {
		t.Errorf("the request of an inactive unit stands (%v)", err)
	}
	s.run()
	if answer, _ := askHolder(t.Context(), s.dir, s.ip().String()); answer != "" {
		t.Errorf("the next holder answers %q", answer)
	}
}

// TestWrongCommandLines checks exit status 2.
func TestWrongCommandLines(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"", "192.0.2.100", "--role spare 192.0.2.100/24", "--start", "--start --stop 192.0.2.100/24", "--serve 192.0.2.100/24", "--stop", "--stop db",
		"--arp-rate=1 192.0.2.100/24", "--arp-rate=1001 192.0.2.100/24", "--probe --stop 192.0.2.100", "--mac=1 192.0.2.100/24",
		"--reload 192.0.2.100/24", "--list=a 192.0.2.100/24", "--start --list=a", "--stop --list=../a",
		"--start --list=a 192.0.2.100/24,,,1",
	} {
		if code := run(t.Context(), strings.Fields(line), io.Discard, io.Discard); code != 2 {
			t.Errorf("%q: exit status %d, want 2", line, code)
		}
	}
}
