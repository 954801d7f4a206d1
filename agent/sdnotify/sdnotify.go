// Package sdnotify notifies systemd of the state of a service, without the cost of a new socket each time.
package sdnotify

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Notifier sends notifications to systemd without blocking, because PID 1 may not read them. One goroutine must own it.
type Notifier struct {
	socket int // -1 without a service manager
	to     unix.SockaddrUnix
}

// New returns a Notifier for the socket in NOTIFY_SOCKET. Without a path it sends nothing.
func New(path string) *Notifier {
	n := &Notifier{socket: -1, to: unix.SockaddrUnix{Name: path}}
	if path == "" {
		return n
	}
	socket, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err == nil {
		n.socket = socket
	}

	return n
}

// Send sends one state and reports whether systemd will receive it. It connects the socket at the first call, and again if
// systemd has replaced its socket.
func (n *Notifier) Send(state string) bool { return n.send(state, nil) }

// SendDescriptor is Send with a file descriptor, for FDSTORE=1.
func (n *Notifier) SendDescriptor(state string, fd int) bool {
	return n.send(state, unix.UnixRights(fd))
}

func (n *Notifier) send(state string, control []byte) bool {
	if n.socket < 0 {
		return false
	}
	for range 2 {
		err := unix.Sendmsg(n.socket, []byte(state), control, nil, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
		if !errors.Is(err, unix.ENOTCONN) && !errors.Is(err, unix.ECONNREFUSED) {
			return err == nil
		}
		_ = unix.Connect(n.socket, &n.to) // the next attempt fails if this one does
	}

	return false
}

// Store gives systemd a file descriptor to keep for the next process. The service needs FileDescriptorStoreMax=.
func (n *Notifier) Store(name string, fd int) {
	n.SendDescriptor("FDSTORE=1\nFDPOLL=0\nFDNAME="+name, fd)
}

// Remove lets systemd close a stored descriptor.
func (n *Notifier) Remove(name string) { n.Send("FDSTOREREMOVE=1\nFDNAME=" + name) }

// Inherited returns the descriptor that an earlier process has stored under the name.
func Inherited(name string) (fd int, exists bool) {
	const first = 3 // see sd_listen_fds(3)
	index := slices.Index(strings.Split(os.Getenv("LISTEN_FDNAMES"), ":"), name)
	if index < 0 || os.Getenv("LISTEN_PID") != strconv.Itoa(os.Getpid()) {
		return 0, false
	}
	unix.CloseOnExec(first + index)

	return first + index, true
}
