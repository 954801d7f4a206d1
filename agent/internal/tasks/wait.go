package tasks

import "context"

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

// IsClosed reports whether a caller has stopped waiting.
func IsClosed(canceled <-chan struct{}) bool {
	select {
	case <-canceled:
		return true
	default:
		return false
	}
}
