package tasks

import (
	"context"
	"sync"
)

// WaitFor waits until the channel receives or ctx ends. A nil channel does not make it wait.
func WaitFor[T any](ctx context.Context, ready <-chan T) {
	if ready == nil {
		return
	}
	select {
	case <-ready:
	case <-ctx.Done():
	}
}

// MapParallel calls do for each item, for at most limit of them at a time, and returns the results in their order.
func MapParallel[T, R any](items []T, limit int, do func(T) R) []R {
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

// IsClosed reports whether a caller has stopped waiting.
func IsClosed(canceled <-chan struct{}) bool {
	select {
	case <-canceled:
		return true
	default:
		return false
	}
}
