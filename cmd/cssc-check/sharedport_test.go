package main

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

func TestGroupsShareTheWatchOfAPort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var ports sharedPorts
		var watches atomic.Int32
		seen := map[uint64]string{}
		watch := func(ctx context.Context, order checkwire.Order, report func(checkwire.Result)) {
			watches.Add(1)
			defer watches.Add(-1)
			report(checkwire.Result{State: levels.CheckFailing, Output: fmt.Sprint(order.State == levels.CheckFailing, order.Check.Ignored)})
			<-ctx.Done()
		}
		start := func(id uint64, address string) context.CancelFunc {
			ctx, cancel := context.WithCancel(t.Context())
			check := config.HealthCheck{Name: "port:eth0", Ignored: []netip.Addr{netip.MustParseAddr(address)}}
			go ports.run(ctx, checkwire.Order{ID: id, Check: check}, func(result checkwire.Result) { seen[result.ID] = result.Output }, watch)
			synctest.Wait()

			return cancel
		}
		stops := []context.CancelFunc{start(1, "192.0.2.100"), start(2, "192.0.2.101")}
		if want := "true [192.0.2.101 192.0.2.100]"; seen[1] != want || seen[2] != want {
			t.Errorf("got %v, want %q for both", seen, want)
		}
		for _, stop := range stops {
			if count := watches.Load(); count != 1 {
				t.Errorf("%d watches run, want 1", count)
			}
			stop()
			synctest.Wait()
		}
		if watches.Load() != 0 {
			t.Error("the watch has outlived its last order")
		}
	})
}
