package main

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
)

const (
	// firstClientTimeout is how long the service waits for the agent that has started it.
	firstClientTimeout = 10 * time.Second
	// watchdogInterval is a third of WatchdogSec= of the unit.
	watchdogInterval = 3 * time.Second
)

// serve runs the checks of each connection. It returns when ctx or the last connection has ended, and closes the listener.
func serve(ctx context.Context, listener net.Listener, h *host) {
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer cancel()
	defer func() { _ = listener.Close() }()
	accepted := make(chan net.Conn)
	ended := make(chan struct{})
	tasks.Go(func() {
		defer cancel()
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			if !async.Send(ctx.Done(), accepted, conn) {
				_ = conn.Close()
			}
		}
	})
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady) // without systemd there is no receiver
	unused := time.After(firstClientTimeout)
	for clients := 0; ; {
		select {
		case conn := <-accepted:
			clients++
			unused = nil
			tasks.Go(func() {
				serveClient(ctx, conn, h)
				async.Send(ctx.Done(), ended, struct{}{})
			})
		case <-ended:
			clients--
			if clients == 0 {
				return
			}
		case <-time.After(untilNext(watchdogInterval)):
			_, _ = daemon.SdNotify(false, daemon.SdNotifyWatchdog)
		case <-unused:
			return
		case <-ctx.Done():
			return
		}
	}
}

// untilNext lets all periodic work begin at the same moments, because a wake-up costs an idle process more than that work.
func untilNext(interval time.Duration) time.Duration {
	return time.Until(time.Now().Truncate(interval).Add(interval))
}

// client holds the checks of one connection. It is safe for concurrent use.
type client struct {
	// changed has capacity 1.
	changed chan struct{}

	mu      sync.Mutex
	results map[uint64]checkwire.Result
}

// serveClient returns when the connection and all of its checks have ended.
func serveClient(ctx context.Context, conn net.Conn, h *host) {
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	c := &client{changed: make(chan struct{}, 1), results: map[uint64]checkwire.Result{}}
	tasks.Go(func() {
		defer cancel()
		c.report(ctx, json.NewEncoder(conn))
	})
	running := map[uint64]context.CancelFunc{}
	for decoder := json.NewDecoder(conn); ; {
		var request checkwire.Request
		if decoder.Decode(&request) != nil {
			return
		}
		for id, stop := range running {
			if !slices.ContainsFunc(request.Orders, func(order checkwire.Order) bool { return order.ID == id }) {
				stop()
				delete(running, id)
			}
		}
		for _, order := range request.Orders {
			if running[order.ID] == nil {
				checkCtx, stop := context.WithCancel(ctx)
				running[order.ID] = stop
				tasks.Go(func() {
					switch order.Check.Kind {
					case checkwire.KindListener:
						c.set(h.listeners.find(order))
						<-checkCtx.Done()
					case checkwire.KindData:
						h.files.run(checkCtx, order, c.set)
					case config.CheckPort:
						h.ports.run(checkCtx, order, c.set, h.watchPort)
					case config.CheckStandIn:
						h.watchStandIn(checkCtx, order, c.set)
					default:
						h.repeat(checkCtx, order, c.set)
					}
					c.forget(order.ID)
				})
			}
		}
	}
}

func (c *client) set(result checkwire.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.results[result.ID] != result {
		c.results[result.ID] = result
		async.Wake(c.changed)
	}
}

func (c *client) forget(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.results, id)
}

// report sends the results until the connection fails. A client that does not read delays no check.
func (c *client) report(ctx context.Context, encoder *json.Encoder) {
	for {
		c.mu.Lock()
		results := slices.SortedFunc(maps.Values(c.results), func(a, b checkwire.Result) int { return cmp.Compare(a.ID, b.ID) })
		c.mu.Unlock()
		if encoder.Encode(checkwire.Report{Results: results}) != nil {
			return
		}
		select {
		case <-c.changed:
		case <-time.After(untilNext(checkwire.HeartbeatInterval)):
		case <-ctx.Done():
			return
		}
	}
}
