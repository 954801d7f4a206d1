package main

import (
	"context"
	"net/netip"
	"time"

	"github.com/cssc-ha/cssc/agent/address"
)

// addressRemover removes addresses on its own goroutine, because another program may hold the kernel's lock of the network.
type addressRemover struct {
	requests chan []netip.Addr // never closed; capacity 1, because the guard repeats its requests
}

func newAddressRemover() *addressRemover {
	return &addressRemover{requests: make(chan []netip.Addr, 1)}
}

// request removes the addresses that the units have added. It returns at once.
func (a *addressRemover) request(names []string) {
	var all []netip.Addr
	for _, name := range names {
		if ip, ok := address.OfUnit(name); ok {
			all = append(all, ip)
		}
	}
	if len(all) == 0 {
		return
	}
	select {
	case a.requests <- all:
	default:
	}
}

func (a *addressRemover) run(ctx context.Context) {
	for {
		select {
		case all := <-a.requests:
			begin := time.Now()
			for _, ip := range all {
				_ = address.Remove(ip) // the next request tries again, and the kernel removes it in any case
			}
			rest(ctx, min(restFactor*time.Since(begin), defaultTick))
		case <-ctx.Done():
			return
		}
	}
}
