package serfcmm_test

import (
	"context"
	"net/netip"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/serfcmm"
)

// unroutedTransport has no route to n3 while isLost is set.
type unroutedTransport struct {
	serfcmm.Transport

	isLost *atomic.Bool
}

func (u unroutedTransport) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	if host := netip.MustParseAddrPort(to.Addr).Addr().String(); u.isLost.Load() && (host == hostOn(0, 2) || host == hostOn(1, 2)) {
		return time.Time{}, syscall.EHOSTUNREACH
	}

	return u.Transport.WriteToAddress(packet, to)
}

func TestNodeWithoutARouteFails(t *testing.T) {
	t.Parallel()
	for _, onSecondNetwork := range []int{0, 3} {
		bubble(t, 3, func(_ *testing.T, c *cluster) {
			c.addSecondNetwork(onSecondNetwork)
			var isLost atomic.Bool
			for _, peer := range c.peers {
				c.start(string(peer.Name), func(o *serfcmm.Options) {
					o.Listen = func(ctx context.Context, address netip.AddrPort) (serfcmm.Transport, error) {
						transport, err := c.network.Listen(ctx, address)

						return unroutedTransport{transport, &isLost}, err
					}
				})
			}
			c.formed(10*time.Second, c.names()...)
			isLost.Store(true)
			for network := range 2 {
				c.setPaths(network, "13 23 31 32", c.network.Cut)
			}
			c.formed(30*time.Second, "n1", "n2")
		})
	}
}
