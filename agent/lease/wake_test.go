package lease

import (
	"context"
	"path/filepath"
	"testing"
	"time"
)

// TestShortenedLeaseEndsWait shortens a lease many times, so that the change comes both before and during the reader's wait.
func TestShortenedLeaseEndsWait(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "lease")
	writer, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = writer.Close() }()
	timer, err := NewTimer()
	if err != nil {
		t.Fatal(err)
	}
	defer timer.Close()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- Watch(ctx, path, timer.Wake) }()
	end := timer.Now() + int64(time.Minute)
	for i := range int64(200) {
		timer.Wait(end)
		writer.Write(Record{Held: true, Until: end, KillAt: end - i})
	}
	if timer.Now() >= end {
		t.Error("a wait was not ended")
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
