package endpoints

import (
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// endlessListener always has a next connection.
type endlessListener struct{ net.Listener }

func (endlessListener) Accept() (net.Conn, error) {
	one, other := net.Pipe()
	_ = other.Close()

	return one, nil
}

func (endlessListener) Close() error { return nil }

// TestConnLimiterBoundsRateAndNumber checks the rate, that connections beyond the maximum of busy ones are
// closed and counted, and that a closed one makes room.
func TestConnLimiterBoundsRateAndNumber(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		refused := 0
		g := newConnLimiter(endlessListener{}, func() { refused++ })
		begin := time.Now()
		var open []net.Conn
		for range maxConnections {
			c, err := g.Accept()
			if err != nil {
				t.Fatal(err)
			}
			noteState(c, http.StateActive)
			open = append(open, c)
		}
		if took, want := time.Since(begin), (maxConnections-1)/connectionsPerWindow*rateWindow; took != want {
			t.Errorf("%d connections were taken in %v, want %v", maxConnections, took, want)
		}
		time.AfterFunc(time.Second, func() { _ = open[0].Close() })
		begin = time.Now()
		if _, err := g.Accept(); err != nil {
			t.Fatal(err)
		}
		full := int(time.Since(begin) / rateWindow * connectionsPerWindow)
		if refused < full-connectionsPerWindow || refused > full+2*connectionsPerWindow || refused == 0 {
			t.Errorf("%d were refused in %v, want the pace of %d in %v", refused, time.Since(begin), connectionsPerWindow, rateWindow)
		}
		go func() { _ = g.Close() }()
	})
}

func TestOldestIdleConnectionMakesRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		refused := 0
		g := newConnLimiter(endlessListener{}, func() { refused++ })
		var want []*conn
		for i := range maxConnections + 1 {
			c, err := g.Accept()
			if err != nil {
				t.Fatal(err)
			}
			if i == 0 {
				noteState(c, http.StateActive)
			}
			if i != 1 {
				want = append(want, c.(*conn))
			}
		}
		if !slices.Equal(g.open, want) || refused != 1 {
			t.Errorf("%d are open and %d were closed; want all open but the second", len(g.open), refused)
		}
	})
}
