package link

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// countedConn counts the open connections.
type countedConn struct {
	net.Conn

	open *atomic.Int32
}

func (c countedConn) Close() error {
	c.open.Add(-1)

	return nil
}

// Goal: a witness is reached within an interval of its return, a slow one is reached too, and only one connection stays open.
func TestDialEvery(t *testing.T) {
	t.Parallel()
	const interval, timeout = 200 * time.Millisecond, 2 * time.Second
	for name, test := range map[string]struct {
		// An attempt that begins before backAt gets no answer. No other gets one before answersAt.
		backAt, answersAt, want time.Duration
		wantErr                 error
	}{
		"returns": {backAt: 1100 * time.Millisecond, want: 1200 * time.Millisecond},
		"slow":    {answersAt: 700 * time.Millisecond, want: 700 * time.Millisecond},
		"away":    {backAt: time.Hour, want: timeout, wantErr: context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			var open atomic.Int32
			start := time.Now()
			_, err := dialEvery(t.Context(), interval, func(ctx context.Context) (net.Conn, error) {
				if time.Since(start) < test.backAt {
					ctx, cancel := context.WithTimeout(ctx, timeout)
					defer cancel()
					<-ctx.Done()

					return nil, ctx.Err()
				}
				<-time.After(test.answersAt - time.Since(start))
				open.Add(1)

				return countedConn{open: &open}, nil
			})
			if took := time.Since(start); took != test.want || !errors.Is(err, test.wantErr) {
				t.Errorf("%s: got %v after %v, want %v after %v", name, err, took, test.wantErr, test.want)
			}
			if synctest.Wait(); err == nil && open.Load() != 1 {
				t.Errorf("%s: %d open connections, want 1", name, open.Load())
			}
		})
	}
}
