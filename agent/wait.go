package agent

import (
	"context"
	"sync"
	"time"
)

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// waitFor waits until the channel receives or ctx ends. A nil channel does not make it wait.
func waitFor[T any](ctx context.Context, ready <-chan T) {
	if ready == nil {
		return
	}
	select {
	case <-ready:
	case <-ctx.Done():
	}
}

// mapParallel calls do for each item, for at most limit of them at a time, and returns the results in their order.
func mapParallel[T, R any](items []T, limit int, do func(T) R) []R {
	var calls sync.WaitGroup
	results, slots := make([]R, len(items)), make(chan struct{}, limit)
	for i, item := range items {
		slots <- struct{}{}
		calls.Go(func() {
			results[i] = do(item)
			<-slots
		})
	}
	calls.Wait()

	return results
}
