package serfcmm_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/serfcmm"
)

// firewall fails the dials to the hosts in closed with their error, and a timeout only after the wait.
type firewall struct {
	serfcmm.Transport

	closed *sync.Map
}

func (f firewall) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	failure, isClosed := f.closed.Load(netip.MustParseAddrPort(to.Addr).Addr().String())
	if !isClosed {
		return f.Transport.DialAddressTimeout(to, timeout)
	}
	if errors.Is(failure.(error), os.ErrDeadlineExceeded) {
		time.Sleep(timeout)
	}

	return nil, failure.(error)
}

// startWithClosedPorts starts all nodes. Dials to all but n1 fail.
func (c *cluster) startWithClosedPorts(failure error) (closed *sync.Map) {
	closed = new(sync.Map)
	for i, name := range c.names() {
		if i > 0 {
			closed.Store(hostOn(0, i), failure)
			closed.Store(hostOn(1, i), failure)
		}
		c.start(name, func(o *serfcmm.Options) {
			o.Listen = func(ctx context.Context, address netip.AddrPort) (serfcmm.Transport, error) {
				transport, err := c.network.Listen(ctx, address)

				return firewall{transport, closed}, err
			}
		})
	}
	c.formed(30*time.Second, c.names()...)

	return closed
}

// Goal: requests and responses arrive exactly once if one of the two nodes has an open port. Only the first one waits.
// Method: firewalls that drop, reject and reset, on one network and on two.
func TestClosedPortDialsBack(t *testing.T) {
	t.Parallel()
	for _, failure := range []error{os.ErrDeadlineExceeded, syscall.EHOSTUNREACH, syscall.ECONNREFUSED} {
		for _, onSecondNetwork := range []int{0, 3} {
			bubble(t, 3, func(t *testing.T, c *cluster) {
				t.Helper()
				c.addSecondNetwork(onSecondNetwork)
				c.startWithClosedPorts(failure)
				c.requireContact("n2", "n1", 250*time.Millisecond)
				c.requireContact("n1", "n2", 10*time.Millisecond)
				if _, err := c.members["n2"].Call(t.Context(), "n3", nil); !errors.Is(err, serfcmm.ErrUnreached) {
					t.Errorf("%v: a request between two closed ports: got %v, want ErrUnreached", failure, err)
				}
				c.network.SetConditions(0.2, time.Millisecond)
				_, stop := c.answering("n1", func(request *serfcmm.Request) []byte { return request.Data })
				defer stop()
				data := bytes.Repeat([]byte("x"), serfcmm.MaxRequest)
				for range 10 {
					if answer, err := c.members["n2"].Call(t.Context(), "n1", data); err != nil || !bytes.Equal(answer, data) {
						t.Errorf("%v, with loss: got %d bytes, %v", failure, len(answer), err)
					}
				}
			})
		}
	}
}

func TestProbeTellsAClosedPortFromALostNode(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		closed := c.startWithClosedPorts(os.ErrDeadlineExceeded)
		expect := func(what string, want [3]bool) {
			t.Helper()
			isOpen, isKnown := c.members["n1"].ProbePort(t.Context(), "n2")
			time.Sleep(time.Second)
			if got := [3]bool{isOpen, isKnown, c.members["n2"].HasAccepted()}; got != want {
				t.Errorf("%s: open, known and accepted are %v, want %v", what, got, want)
			}
		}
		c.requireContact("n1", "n2", time.Second)
		expect("closed", [3]bool{false, true, false})
		closed.Clear()
		expect("open", [3]bool{true, true, true})
		c.network.Cut(host(0), host(1))
		expect("cut in one direction", [3]bool{false, false, true})
		c.network.Heal(host(0), host(1))
		c.members["n2"].stop()
		expect("down", [3]bool{})
	})
}
