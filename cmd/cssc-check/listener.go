package main

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/cssc-ha/cssc/internal/linux/sockets"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// listeners finds the processes that listen on TCP ports. The zero value is ready, and it is safe for concurrent use.
type listeners struct {
	mu sync.Mutex
	// known spares the search through all processes while a port keeps its socket.
	known map[netip.AddrPort]listener
}

type listener struct{ inode, process, unit string }

// find answers an order of the kind checkwire.KindListener.
func (l *listeners) find(order checkwire.Order) checkwire.Result {
	target, _ := netip.ParseAddrPort(order.Check.Target) // nothing listens at the zero value
	inode := socketFor(target).inode
	if inode == "" {
		return checkwire.Result{ID: order.ID, State: levels.CheckFailing, Output: "nothing listens"}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.known == nil {
		l.known = map[netip.AddrPort]listener{}
	}
	if l.known[target].inode != inode {
		l.known[target] = socketOwner(inode)
	}

	return checkwire.Result{ID: order.ID, State: levels.CheckPassing, Output: l.known[target].process, Owner: l.known[target].unit}
}

// socket is a listening one. hasBacklog means that connections wait for its process to accept them.
type socket struct {
	inode      string
	hasBacklog bool
}

// socketFor returns a socket that accepts connections to the target, or the zero value.
func socketFor(target netip.AddrPort) socket {
	all, _ := sockets.Listening() // the kernel may lack sock_diag(7)
	for _, one := range all {
		ip := one.Address.Addr() // localhost also has the address ::1
		if one.Address.Port() == target.Port() && (ip.IsUnspecified() || ip == target.Addr() || ip == netip.IPv6Loopback()) {
			return socket{strconv.FormatUint(uint64(one.Inode), 10), one.Queued > 0}
		}
	}

	return socket{}
}

// socketOwner describes a process that has the socket. One of the kernel has none.
func socketOwner(inode string) listener {
	found := listener{inode: inode}
	processes, _ := filepath.Glob("/proc/[0-9]*") // here and below, a process may exit at any time
	for _, dir := range processes {
		descriptors, _ := os.ReadDir(dir + "/fd")
		if !slices.ContainsFunc(descriptors, func(entry os.DirEntry) bool {
			link, _ := os.Readlink(dir + "/fd/" + entry.Name())

			return link == "socket:["+inode+"]"
		}) {
			continue
		}
		name, _ := os.ReadFile(dir + "/comm")
		groups, _ := os.ReadFile(dir + "/cgroup")
		found.process = fmt.Sprintf("process %s (%s)", filepath.Base(dir), plainText(string(name)))
		found.unit = unitOfGroup(string(groups))

		break
	}

	return found
}

// unitOfGroup returns the unit of the system in the text of /proc/PID/cgroup, or "".
func unitOfGroup(groups string) string {
	_, path, _ := strings.Cut(groups, "0::/")
	for part := range strings.SplitSeq(strings.TrimSpace(path), "/") {
		if strings.HasSuffix(part, ".service") || strings.HasSuffix(part, ".scope") {
			return part
		}
	}

	return ""
}
