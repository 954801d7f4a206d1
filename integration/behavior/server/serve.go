package main

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/integration/behavior/life"
)

const (
	// slowTime is that of a slow start, a slow stop and a long computation. It is in the middle of the outages that the table calls "a wait".
	slowTime = 25 * time.Second
	// crashTime is how long a server with the fault "crashes" works.
	crashTime = 3 * time.Second
	// loadTime is how long a client burdens a server with the fault "overload".
	loadTime = time.Second
)

type server struct {
	node string
	life life.Life

	// work is held for everything that the server does, so that a hang or a computation also delays a stop, as in a single thread.
	work               sync.Mutex
	isWrong, isStandby bool
	lastClient         time.Time
}

func (s *server) has(fault string) bool {
	_, own := os.Stat("/lab/faults/" + s.node + "." + fault)
	_, shared := os.Stat("/lab/faults/all." + fault)

	return own == nil || shared == nil
}

func serve(node string, o options) (err error) {
	s := &server{node: node, isStandby: o.hasCallbacks}
	if s.life, err = life.Begin(lives, node); err != nil {
		return err
	}
	if s.has("failed-start") {
		return errors.New("the configuration has a mistake")
	}
	if s.has("slow-start") {
		<-time.After(slowTime)
	}
	if s.has("crashes") {
		time.AfterFunc(crashTime, func() { s.exit(life.Marked, 1) })
	}
	sockets, err := s.listen(o)
	if err == nil && o.hasCallbacks {
		err = s.register()
	}
	stops := make(chan os.Signal, 1)
	signal.Notify(stops, syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT)
	if err != nil {
		return err
	}
	if err = s.announce(o); err != nil {
		return err
	}
	go func() {
		<-stops
		s.stop()
	}()
	failures := make(chan error)
	for _, socket := range sockets {
		go func() { failures <- s.accept(socket) }()
	}

	return <-failures
}

func (s *server) stop() {
	s.work.Lock()
	notify(daemon.SdNotifyStopping)
	if s.has("slow-stop") {
		<-time.After(slowTime)
	}
	s.exit(life.Stopped, 0)
}

func (s *server) exit(word string, status int) {
	if err := s.life.Note(word); err != nil {
		fmt.Fprintln(os.Stderr, "server:", err)
	}
	os.Exit(status)
}

func (s *server) accept(listener int) error {
	for {
		socket, peer, err := unix.Accept4(listener, unix.SOCK_CLOEXEC)
		if errors.Is(err, unix.EINTR) || errors.Is(err, unix.ECONNABORTED) {
			continue
		} else if err != nil {
			return err
		}
		s.work.Lock()
		if from, isIPv4 := peer.(*unix.SockaddrInet4); isIPv4 && !netip.AddrFrom4(from.Addr).IsLoopback() {
			s.lastClient = time.Now()
		}
		if order, isOrder := strings.CutPrefix(s.answer(socket), orderPath); isOrder {
			s.obey(order)
		}
		s.work.Unlock()
	}
}

// answer returns the path of the request. It ignores errors, because a client may leave at any time.
func (s *server) answer(socket int) (path string) {
	_ = unix.SetsockoptTimeval(socket, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Usec: 300_000})
	connection := os.NewFile(uintptr(socket), "connection")
	defer func() { _ = connection.Close() }()
	request := make([]byte, 4096)
	length, _ := connection.Read(request)
	if words := strings.Fields(string(request[:length])); len(words) > 1 {
		path = words[1]
	}
	status := "200 OK"
	switch {
	case strings.HasPrefix(path, orderPath):
	case s.isWrong, s.has("wrong-answer"), s.has("overload") && time.Since(s.lastClient) < loadTime:
		status = "500 Internal Server Error"
	case s.isStandby && path != "/health":
		status = "503 Service Unavailable"
	}
	_, _ = fmt.Fprintf(connection, "HTTP/1.0 %s\r\nContent-Length: %d\r\n\r\n%s", status, len(s.node), s.node)

	return path
}
