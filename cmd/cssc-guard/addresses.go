package main

import (
	"context"
	"net/netip"
	"time"

	"github.com/cssc-ha/cssc/agent/address"
	"github.com/cssc-ha/cssc/internal/addressunit"
	"github.com/cssc-ha/cssc/internal/async"
	"github.com/cssc-ha/cssc/internal/lists"
)

// addressRemover removes addresses on its own goroutine, because another program may hold the kernel's lock of the network.
type addressRemover struct {
	requests chan []string // never closed; capacity 1, because the guard repeats its requests
}

func newAddressRemover() *addressRemover {
	return &addressRemover{requests: make(chan []string, 1)}
}

// request removes the addresses that the units have added. It returns at once.
func (a *addressRemover) request(names []string) {
	if all := lists.Filter(names, addressunit.Is); len(all) > 0 {
		async.Offer(a.requests, all)
	}
}

func (a *addressRemover) run(ctx context.Context) {
	for {
		select {
		case all := <-a.requests:
			begin := time.Now()
			var ips []netip.Addr
			for _, unit := range all {
				ips = append(ips, addressunit.Added(addressunit.RunDir, unit)...)
			}
			_ = address.RemoveAll(ips) // the next request tries again, and the kernel removes them in any case
			async.Sleep(ctx, min(restFactor*time.Since(begin), defaultTick))
		case <-ctx.Done():
			return
		}
	}
}
