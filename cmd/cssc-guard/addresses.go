package main

import (
	"context"
	"net/netip"
	"time"

	"github.com/cssc-ha/cssc/agent/address"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// removeAddresses passes the work to runRemovals, because another program may hold the kernel's lock of the network.
func (w *systemHost) removeAddresses(names []string) {
	if all := lists.Filter(names, addressunit.Is); len(all) > 0 {
		async.Offer(w.removals, all)
	}
}

func (w *systemHost) runRemovals(ctx context.Context) {
	for {
		select {
		case all := <-w.removals:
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
