package migrate

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// requestInterval is the resolution of a gap.
const requestInterval = 50 * time.Millisecond

// DrillTarget is what the client of a drill saw of one URL.
type DrillTarget struct {
	URL      string `json:"url"`
	Requests int    `json:"requests"`
	Failures int    `json:"failures"`
	// LongestGap is the longest time without an answer, in milliseconds.
	LongestGap int64 `json:"longest_gap_ms"`
}

func (t DrillTarget) describe(client levels.NodeID, isConfirmed bool) string {
	text := fmt.Sprintf("%s from %s: %d requests, %d failed, longest gap %.2fs",
		t.URL, client, t.Requests, t.Failures, (time.Duration(t.LongestGap) * time.Millisecond).Seconds())
	if isConfirmed {
		text += "; another node has reached it on both masters"
	}

	return text
}

// startClient tries the probes until stop is called, which returns their results in the same order.
func startClient(ctx context.Context, probes []migration.Probe) (stop func() []DrillTarget) {
	running, cancel := context.WithCancel(ctx)
	targets := make([]DrillTarget, len(probes))
	var group sync.WaitGroup
	for i, probe := range probes {
		group.Go(func() {
			targets[i] = measure(running, func() error { return try(ctx, probe.URL) })
			targets[i].URL = publicURL(probe)
		})
	}

	return func() []DrillTarget {
		cancel()
		group.Wait()

		return targets
	}
}

// measure starts a request at each interval until ctx ends. A request that hangs does not delay the next, which would widen the gap.
func measure(ctx context.Context, request func() error) (target DrillTarget) {
	var (
		mutex sync.Mutex
		group sync.WaitGroup
	)
	answeredAt := time.Now()
	noteGap := func() { target.LongestGap = max(target.LongestGap, time.Since(answeredAt).Milliseconds()) }
	for ; ctx.Err() == nil; async.Sleep(ctx, requestInterval) {
		target.Requests++
		group.Go(func() {
			err := request()
			mutex.Lock()
			defer mutex.Unlock()
			if err != nil {
				target.Failures++

				return
			}
			noteGap()
			answeredAt = time.Now()
		})
	}
	mutex.Lock()
	noteGap()
	mutex.Unlock()
	group.Wait()

	return target
}
