package endpoints

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxConnections bounds the open connections. Further ones are closed without a response.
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
	open   atomic.Int64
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
		if l.open.Add(1) <= maxConnections {
			return &conn{Conn: c, limiter: l}, nil
		}
		l.open.Add(-1)
		l.refused()
		_ = c.Close()
	}
}

// wait delays the next connection if too many were accepted in this window.
func (l *connLimiter) wait() {
	now := time.Now()
	if now.Sub(l.window) >= rateWindow {
		l.window, l.taken = now, 0
	}
	if l.taken < connectionsPerWindow {
		l.taken++

		return
	}
	select {
	case <-time.After(rateWindow - now.Sub(l.window)):
	case <-l.closed:
	}
	l.window, l.taken = time.Now(), 1
}

// errStaleResponse ends a connection whose response has become wrong before it was sent.
var errStaleResponse = errors.New("the response is no longer valid")

// conn is one connection. A handler can set a condition for sending the response.
type conn struct {
	net.Conn

	limiter *connLimiter
	once    sync.Once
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
	c.once.Do(func() { c.limiter.open.Add(-1) })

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
