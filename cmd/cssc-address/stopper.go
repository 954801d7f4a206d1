package main

import (
	"context"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/units"
)

// stopInterval is the time after which the stop of a unit is requested again.
const stopInterval = 10 * time.Second

// stopper asks PID 1 to stop units. All addresses of an interface fail together, and with a connection for each, PID 1 would
// do little else than accept them. It is safe for concurrent use.
type stopper struct {
	mu      sync.Mutex
	systemd *units.PrivateConn
	// waiting counts the open requests. systemd drops a request if its connection closes too early.
	waiting int
}

func newStopper() *stopper { return &stopper{systemd: units.NewPrivateConn(units.Options{})} }

// stop requests the stop and returns after stopInterval, or when ctx ends.
func (s *stopper) stop(ctx context.Context, unit string) {
	ctx, cancel := context.WithTimeout(ctx, stopInterval)
	defer cancel()
	s.mu.Lock()
	s.waiting++
	if ctx.Err() == nil {
		_ = s.systemd.Stop(ctx, []string{unit}) // the caller tries again
	}
	s.mu.Unlock()
	<-ctx.Done()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting--
	if s.waiting == 0 {
		s.systemd.Close()
	}
}
