// Package async has the selects that most goroutines need: a pause and a send that can be given up, and a send that never blocks.
// It also runs a function for many items at a time.
package async

import (
	"context"
	"sync"
	"time"
)

// Sleep returns false if ctx ends first.
func Sleep(ctx context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Send waits until the channel takes a value, and returns false if done is closed first.
func Send[T any](done <-chan struct{}, to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	case <-done:
		return false
	}
}

// Offer sends a value unless the channel is full, and reports whether it has.
func Offer[T any](to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	default:
		return false
	}
}

// Wake signals on a channel of capacity 1. Signals that are not received yet count as one.
func Wake(to chan<- struct{}) { Offer(to, struct{}{}) }

// MapParallel calls do for each item, for at most limit of them at a time, and returns the results in their order.
func MapParallel[T, R any](items []T, limit int, do func(T) R) []R {
	var calls sync.WaitGroup
	results := make([]R, len(items))
	slots := make(chan struct{}, limit)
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
