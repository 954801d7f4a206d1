//go:build integration

package main

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// namespace is a thread in a network namespace of its own, which ends with the test.
type namespace struct {
	t      *testing.T
	thread int
	calls  chan func()
}

func newNamespace(t *testing.T) *namespace {
	t.Helper()
	n, entered := &namespace{t: t, calls: make(chan func())}, make(chan error)
	go func() {
		runtime.LockOSThread()
		n.thread = unix.Gettid()
		entered <- unix.Unshare(unix.CLONE_NEWNET)
		for call := range n.calls {
			call()
		}
	}()
	t.Cleanup(func() { close(n.calls) })
	if err := <-entered; err != nil {
		t.Fatal(err)
	}

	return n
}

// ip runs commands of ip(8), which semicolons separate.
func (n *namespace) ip(format string, args ...any) {
	n.t.Helper()
	command := exec.CommandContext(n.t.Context(), "nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", n.thread), "ip", "-batch", "-")
	command.Stdin = strings.NewReader(strings.ReplaceAll(fmt.Sprintf(format, args...), ";", "\n"))
	if output, err := command.CombinedOutput(); err != nil {
		n.t.Fatalf("ip %s: %v: %s", format, err, output)
	}
}

// portNode runs the check of the interface eth0 in a namespace.
type portNode struct {
	*namespace

	host host
	stop func()

	mu     sync.Mutex
	result checkwire.Result
}

func (n *portNode) start(address netip.Prefix) {
	ctx, cancel := context.WithCancel(n.t.Context())
	n.stop = func() {
		cancel()
		n.calls <- func() {}
		n.report(checkwire.Result{})
	}
	n.t.Cleanup(n.stop)
	n.calls <- func() {
		n.host.watchPort(ctx, checkwire.Order{Check: config.HealthCheck{
			Name: "port:eth0", Kind: config.CheckPort, Target: "eth0", Network: address, Ignored: []netip.Addr{address.Addr()},
			Interval: 250 * time.Millisecond, ARPRate: addressunit.MaxARPRate,
		}}, n.report)
	}
}

func (n *portNode) report(result checkwire.Result) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.result = result
}

func (n *portNode) await(step string, state levels.CheckState, isUntested bool) {
	n.t.Helper()
	for deadline := time.Now().Add(20 * time.Second); ; <-time.After(10 * time.Millisecond) {
		n.mu.Lock()
		got := n.result
		n.mu.Unlock()
		if got.State == state && got.Untested == isUntested && got.Failures == 0 {
			return
		}
		if time.Now().After(deadline) {
			n.t.Fatalf("%s: got %+v, want %s, untested: %t", step, got, state, isUntested)
		}
	}
}

// TestPortAsksItsNeighbors has two nodes and a gateway on a bridge. Only the first node has a route through the gateway. A port
// of the bridge "void" has a carrier and passes nothing.
func TestPortAsksItsNeighbors(t *testing.T) {
	t.Parallel()
	for prefix, rest := range map[string]string{"192.0.2.": "/24", "2001:db8::": "/64 nodad"} {
		t.Run(prefix, func(t *testing.T) {
			t.Parallel()
			address := netip.MustParsePrefix(prefix + "100" + rest[:3])
			bridge := newNamespace(t)
			bridge.ip("link add br0 up address 02:00:00:00:00:fe type bridge; link add void type bridge; address add %s254%s dev br0", prefix, rest)
			var nodes [2]*portNode
			for i := range nodes {
				nodes[i] = &portNode{namespace: newNamespace(t), host: host{portDir: t.TempDir(), rateDir: t.TempDir()}}
				bridge.ip("link add port%d up master br0 type veth peer name eth0 netns %d", i, nodes[i].thread)
				nodes[i].ip("link set lo up; link set eth0 up; address add %s%d%s dev eth0", prefix, i+1, rest)
			}
			first, second := nodes[0], nodes[1]
			second.start(address)
			second.await("alone", levels.CheckPassing, true)
			first.ip("route add default via %s254", prefix)
			first.start(address)
			first.await("with a gateway", levels.CheckPassing, false)
			second.await("told of the gateway", levels.CheckPassing, false)

			bridge.ip("link set port0 master void")
			first.await("with a dead port", levels.CheckFailing, false)
			second.stop()
			second.start(address)
			second.await("restarted beside a dead port", levels.CheckPassing, false)
			bridge.ip("link set port0 down")
			first.await("without a carrier", levels.CheckIdle, false)
			bridge.ip("link set port0 up")
			first.await("with a new carrier", levels.CheckFailing, false)
			bridge.ip("link set port0 master br0")
			first.await("repaired", levels.CheckPassing, false)

			bridge.ip("address flush dev br0")
			first.await("without the gateway", levels.CheckPassing, true)
			second.await("without the gateway", levels.CheckPassing, true)
			bridge.ip("link set port0 master void")
			first.ip("link set eth0 arp off; link set eth0 down; link set eth0 up")
			first.await("without ARP", levels.CheckPassing, true)
		})
	}
}
