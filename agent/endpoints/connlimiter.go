package endpoints

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxConnections bounds the open connections. A further one replaces the oldest that has sent no request, or else is closed.
	maxConnections = 128
	// connectionsPerWindow is the number of connections that are accepted in each rateWindow. The
	// others wait in the kernel. So a flood takes only a small part of the agent's CPU time.
	connectionsPerWindow = 5
	rateWindow           = 10 * time.Millisecond
)

// connLimiter is a listener that limits the number and the rate of connections.
type connLimiter struct {
	net.Listener

	closed chan struct{} // closed by Close
	once   sync.Once
	// open has the connections, the oldest first.
	open []*conn
	mu   sync.Mutex
	// refused counts a connection that was closed without a response.
	refused func()
	// window and taken belong to the goroutine that calls Accept.
	window time.Time
	taken  int
}

func newConnLimiter(listener net.Listener, refused func()) *connLimiter {
	return &connLimiter{Listener: listener, closed: make(chan struct{}), refused: refused}
}

// Close ends Accept.
func (l *connLimiter) Close() error {
	l.once.Do(func() { close(l.closed) })

	return l.Listener.Close()
}

// Accept returns the next connection when the rate allows it.
func (l *connLimiter) Accept() (net.Conn, error) {
	for {
		l.wait()
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		added := &conn{Conn: c, limiter: l}
		excess := l.add(added)
		if excess != nil {
			l.refused()
			_ = excess.Close()
		}
		if excess != added {
			return added, nil
		}
	}
}

// add records a connection. It returns the one that must be closed for the limit, or nil.
func (l *connLimiter) add(c *conn) *conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open = append(l.open, c); len(l.open) <= maxConnections {
		return nil
	}

	return l.open[slices.IndexFunc(l.open, func(other *conn) bool { return !other.hasRequest.Load() })] // the new one has none
}

// noteState marks a connection whose request has arrived.
func noteState(c net.Conn, state http.ConnState) {
	if limited, ok := c.(*conn); ok && state == http.StateActive {
		limited.hasRequest.Store(true)
	}
}

// wait delays the next connection if too many were accepted in this window.
func (l *connLimiter) wait() {
	now := time.Now()
	if now.Sub(l.window) >= rateWindow {
		l.window = now
		l.taken = 0
	}
	if l.taken < connectionsPerWindow {
		l.taken++

		return
	}
	select {
	case <-time.After(rateWindow - now.Sub(l.window)):
	case <-l.closed:
	}
	l.window = time.Now()
	l.taken = 1
}

// errStaleResponse ends a connection whose response has become wrong before it was sent.
var errStaleResponse = errors.New("the response is no longer valid")

// conn is one connection. A handler can set a condition for sending the response.
type conn struct {
	net.Conn

	limiter    *connLimiter
	hasRequest atomic.Bool
	// isValid is the condition, or nil if there is none.
	isValid atomic.Pointer[func() bool]
}

// Write sends the data if the condition still holds. Otherwise it sends nothing, and the connection
// ends. The check directly precedes the system call.
func (c *conn) Write(data []byte) (int, error) {
	if isValid := c.isValid.Load(); isValid != nil && !(*isValid)() {
		return 0, errStaleResponse
	}

	return c.Conn.Write(data)
}

// Close closes the connection and makes room for another one.
func (c *conn) Close() error {
	c.limiter.mu.Lock()
	c.limiter.open = slices.DeleteFunc(c.limiter.open, func(other *conn) bool { return other == c })
	c.limiter.mu.Unlock()

	return c.Conn.Close()
}

type connKey struct{}

// withConn adds the connection to the context of its requests.
func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// sendOnlyWhile sets the condition for sending the response to a request.
func sendOnlyWhile(ctx context.Context, holds func() bool) {
	if c, ok := ctx.Value(connKey{}).(*conn); ok {
		c.isValid.Store(&holds)
	}
}
