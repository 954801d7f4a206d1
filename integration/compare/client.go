package compare

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// interval is the time between two requests on new connections, and so the resolution of all times.
	interval = 100 * time.Millisecond
	// patience is how long such a request may take.
	patience = time.Second
	// sessionPatience is how long the lasting connection or a download may be silent.
	sessionPatience = 10 * time.Second
)

// client uses one service at one address.
type client struct {
	t       lab.TB
	lab     *lab.Lab
	service service
	address string
	// isSpared means that cssc must answer every request.
	isSpared bool

	mutex sync.Mutex
	// acknowledged has the numbers that the server has confirmed.
	acknowledged map[int64]bool
	// failed has the times at which unanswered requests were sent.
	failed     []time.Time
	lastAnswer time.Time
	broken     int
	// hasDownloaded means that a download has begun.
	hasDownloaded bool
	// delay is the longest time by which a request was sent late.
	delay time.Duration
}

func newClient(s *site, v service, n network) *client {
	return &client{
		t: s.t, lab: s.lab, service: v, address: fmt.Sprintf("%s:%d", n.address(), v.port), acknowledged: map[int64]bool{},
		isSpared: s.system == Current && s.servers[n.home].Name == s.row.spared,
	}
}

// connect calls use with a new connection, which ends at the deadline or with the context.
func (c *client) connect(ctx context.Context, limit time.Duration, use func(net.Conn, connection) error) error {
	deadline := time.Now().Add(limit)
	socket, err := c.lab.DialTCP(c.address, patience)
	if err != nil {
		return err
	}
	defer func() { _ = socket.Close() }()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	if err = socket.SetDeadline(deadline); err != nil {
		return err
	}
	server, err := speak(context.WithoutCancel(ctx), c.service, socket)
	if err != nil {
		return err
	}

	return use(socket, server)
}

// greet makes the request that precedes the steps.
func (c *client) greet(ctx context.Context) error {
	return c.connect(ctx, patience, func(_ net.Conn, server connection) error { return server.ask(ctx, 0) })
}

// ask makes a request with a new number.
func (c *client) ask(server connection) error {
	number := rand.Int64()
	err := server.ask(context.Background(), number)
	if (err == nil || errors.Is(err, errClosed)) && c.service.isDatabase() {
		c.update(func() { c.acknowledged[number] = true })
	}

	return err
}

func (c *client) update(change func()) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	change()
}

// sample makes the request on a new connection that is due at a time.
func (c *client) sample(sent time.Time) {
	c.update(func() { c.delay = max(c.delay, time.Since(sent)) })
	err := c.connect(context.Background(), patience, func(_ net.Conn, server connection) error { return c.ask(server) })
	c.update(func() {
		if err == nil || errors.Is(err, errClosed) {
			c.lastAnswer = time.Now()
		} else {
			c.failed = append(c.failed, sent)
		}
	})
}

// keepSession keeps one connection in use until the context ends, and counts how often it breaks. It finishes its last request.
func (c *client) keepSession(ctx context.Context) {
	for lab.Pause(ctx, interval) {
		wasInUse := false
		err := c.connect(context.WithoutCancel(ctx), patience, func(socket net.Conn, server connection) error {
			for lab.Pause(ctx, interval) {
				if err := errors.Join(socket.SetDeadline(time.Now().Add(sessionPatience)), c.ask(server)); err != nil {
					return err
				}
				wasInUse = true
			}

			return nil
		})
		c.countBreak(wasInUse, err)
	}
}

// download gets the large file again and again. Only a download that has begun can break.
func (c *client) download(ctx context.Context) {
	for lab.Pause(ctx, interval) {
		hasBegun := false
		err := c.connect(context.WithoutCancel(ctx), patience, func(socket net.Conn, _ connection) error {
			return web{socket, bufio.NewReader(stream{socket, ctx.Err}), "/download"}.get(func() { hasBegun = true })
		})
		c.update(func() { c.hasDownloaded = c.hasDownloaded || hasBegun })
		c.countBreak(hasBegun, err)
	}
}

// stream ends only between two reads. A download sends nothing, so silence is all that shows the loss of its server.
type stream struct {
	socket net.Conn
	ended  func() error
}

func (s stream) Read(buffer []byte) (int, error) {
	if s.ended() != nil {
		return 0, errClosed
	}
	if err := s.socket.SetReadDeadline(time.Now().Add(sessionPatience)); err != nil {
		return 0, err
	}

	return s.socket.Read(buffer)
}

func isBroken(err error) bool {
	_, isAnswer := errors.AsType[refusal](err)

	return err != nil && !isAnswer && !errors.Is(err, errClosed)
}

func (c *client) countBreak(wasInUse bool, err error) {
	if wasInUse && isBroken(err) {
		c.t.Logf("client of %s: a connection is broken: %v", c.address, err)
		c.update(func() { c.broken++ })
	}
}

// lost returns the number of acknowledged writes that the server does not have.
func (c *client) lost(ctx context.Context) (int, error) {
	missing := maps.Clone(c.acknowledged)
	err := c.connect(ctx, sessionPatience, func(_ net.Conn, server connection) error {
		numbers, err := server.stored(ctx)
		for _, number := range numbers {
			delete(missing, number)
		}

		return err
	})

	return len(missing), err
}

// isUnserved reports whether the client gets no answer now, and has lately got none for longer than a status may take to notice.
func (c *client) isUnserved() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	var outage time.Duration
	for _, sent := range c.failed {
		if time.Since(sent) < 2*statusGrace {
			outage += interval
		}
	}

	return outage > statusGrace && time.Since(c.lastAnswer) > 2*patience
}

// endsUnserved reports whether requests have failed for a second or more since the last answer.
func (c *client) endsUnserved() bool {
	return slices.ContainsFunc(c.failed, func(sent time.Time) bool { return sent.Sub(c.lastAnswer) >= patience })
}

// logOutages joins the failed requests to periods.
func (c *client) logOutages(begin time.Time) {
	slices.SortFunc(c.failed, time.Time.Compare)
	first := 0
	for i, sent := range c.failed {
		if i+1 == len(c.failed) || c.failed[i+1].Sub(sent) > interval*3/2 {
			c.t.Logf("client of %s: no service from %.1fs to %.1fs", c.address, c.failed[first].Sub(begin).Seconds(), sent.Add(interval).Sub(begin).Seconds())
			first = i + 1
		}
	}
}
