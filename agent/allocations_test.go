//go:build !race

// The race detector empties pools at random, and slows the chain so much that the agent's periodic work counts.

package agent

import (
	"runtime"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// countChain returns the allocations for each callback of a chain, and all writes to the boot log.
func countChain(t *testing.T, chain levels.Level) (allocations uint64, written int) {
	t.Helper()
	bus, register, stop := startEcho(t)
	defer stop()
	for level := range chain {
		register("chain", level+2)
	}
	var before, after runtime.MemStats
	writes := bus.store.writes.Load()
	runtime.ReadMemStats(&before)
	register("last", 1)
	<-bus.ready
	runtime.ReadMemStats(&after)

	return (after.Mallocs - before.Mallocs) / uint64(chain), int(bus.store.writes.Load() - writes)
}

// TestCallbackOfAChainCostsFewAllocations counts the memory allocations of the agent for one callback on each level.
// Goal: callbacks stay cheap, on any machine. Method: an init with a chain of callbacks that are answered at once. The least of several
// runs counts, because the agent's periodic work adds to one that waits for a processor.
func TestCallbackOfAChainCostsFewAllocations(t *testing.T) { //nolint:paralleltest // counts the allocations of the process
	const chain, runs, limit = 90, 40, 72
	allocations, written := countChain(t, chain)
	for run := 1; run < runs && allocations > limit; run++ {
		again, _ := countChain(t, chain)
		allocations = min(allocations, again)
	}
	t.Logf("%d allocations, %d writes for %d callbacks", allocations, written, chain)
	if allocations > limit {
		t.Errorf("%d allocations for each callback, want at most %d", allocations, limit)
	}
	if written > chain*4/3 {
		t.Errorf("%d writes to the boot log for %d callbacks, want one for each", written, chain)
	}
}
