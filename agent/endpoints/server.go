package endpoints

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// readLimit bounds the time for receiving a request, writeLimit for sending the response.
	// maxHeader bounds the size of the header; net/http allows some more.
	readLimit  = 2 * time.Second
	writeLimit = 5 * time.Second
	maxHeader  = 4 << 10
	// retryInterval is the interval between attempts to listen on an address.
	retryInterval = 2 * time.Second
)

// Options configure a server.
type Options struct {
	Source Source
	Log    *slog.Logger
	// Groups can be nil. A listed group then counts as not running.
	Groups Groups
}

// Server serves the endpoints. Create it with New.
type Server struct {
	options Options
	handler *handler

	// metricSet is nil until the server first listens.
	metricSet atomic.Pointer[metricSet]
	address   atomic.Pointer[string]
	// changed receives after a change of address. It has capacity 1 and is never closed.
	changed chan struct{}
	problem atomic.Pointer[string]
	// bound is the actual address, for tests. It is nil while the server does not listen.
	bound atomic.Pointer[string]
}

// New returns a server. It listens after both Run and Listen were called.
func New(options Options) *Server {
	return &Server{options: options, changed: make(chan struct{}, 1)}
}

// Listen sets the address, host:port. An empty address stops listening. It returns at once.
func (s *Server) Listen(address string) {
	s.address.Store(&address)
	async.Wake(s.changed)
}

// Problem describes why the server does not listen and what to do. It returns "" if there is no
// problem.
func (s *Server) Problem() string {
	return *cmp.Or(s.problem.Load(), new(""))
}

// Observe counts the events that the agent reports with a view. Only the event loop calls it. It
// takes microseconds, and nothing if the server has never listened.
func (s *Server) Observe(view *levels.View, notices []machine.Action) {
	s.ObserveGroup("", view, notices)
}

// ObserveGroup is [Server.Observe] for the event loop of any group.
func (s *Server) ObserveGroup(group string, view *levels.View, notices []machine.Action) {
	if m := s.metricSet.Load(); m != nil {
		m.ofGroup(group).observe(view, notices)
	}
}

// Run serves until ctx ends, and returns nil.
func (s *Server) Run(ctx context.Context) error {
	var current *endpointServer
	var retry <-chan time.Time // nil unless an attempt has failed
	for {
		select {
		case <-ctx.Done():
			current.end()

			return nil
		case <-s.changed:
		case <-retry:
		}
		wanted := *s.address.Load() // Listen has set it
		if current.serves(wanted) {
			continue
		}
		current.end()
		var err error
		if current, err = s.begin(ctx, wanted); err != nil {
			retry = time.After(retryInterval)
		}
		s.logState(ctx, wanted, current, err)
	}
}

// logState updates the problem and logs changes.
func (s *Server) logState(ctx context.Context, wanted string, current *endpointServer, err error) {
	text := ""
	if err != nil {
		text = fmt.Sprintf(advice.EndpointsUnbound, err)
	}
	switch {
	case err == nil && wanted != "":
		s.options.Log.InfoContext(ctx, "endpoints available", "address", current.listener.Addr().String())
	case err == nil && s.bound.Load() != nil:
		s.options.Log.InfoContext(ctx, "endpoints closed")
	}
	s.bound.Store(nil)
	if current != nil {
		s.bound.Store(new(current.listener.Addr().String()))
	}
	s.problem.Store(&text)
}

// endpointServer is a listener with its HTTP server. A nil value does not listen.
type endpointServer struct {
	address  string
	listener net.Listener
	server   *http.Server
	serving  sync.WaitGroup
	// dead reports that the server has ended by itself.
	dead atomic.Bool
}

func (e *endpointServer) serves(address string) bool {
	if e == nil {
		return address == ""
	}

	return e.address == address && !e.dead.Load()
}

// begin listens on the address. The first call creates the metrics.
func (s *Server) begin(ctx context.Context, address string) (*endpointServer, error) {
	if address == "" {
		return nil, nil //nolint:nilnil // a nil endpointServer does not listen
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if s.handler == nil {
		m := newMetricSet(sources{s.options.Source, s.options.Groups})
		if err := m.listen(); err != nil {
			s.options.Log.WarnContext(ctx, "gossip metrics are not available", "error", err)
		}
		s.handler = newHandler(s.options.Source, m)
		s.metricSet.Store(m)
	}
	current := &endpointServer{
		address: address, listener: newConnLimiter(listener, s.handler.metricSet.rejected.Inc),
		server: &http.Server{
			Handler: s.handler, ConnContext: withConn, ConnState: noteState, MaxHeaderBytes: maxHeader,
			ReadTimeout: readLimit, WriteTimeout: writeLimit,
			ErrorLog: slog.NewLogLogger(s.options.Log.Handler(), slog.LevelDebug),
		},
	}
	// Each connection serves one request, so no client reuses one that has been closed.
	current.server.SetKeepAlivesEnabled(false)
	current.serving.Go(func() {
		if err := current.server.Serve(current.listener); !errors.Is(err, http.ErrServerClosed) {
			s.options.Log.WarnContext(ctx, "endpoints failed, restarting", "error", err)
			current.dead.Store(true)
			s.Listen(*s.address.Load())
		}
	})

	return current, nil
}

// end closes all connections at once, because the agent must not wait for clients.
func (e *endpointServer) end() {
	if e == nil {
		return
	}
	_ = e.server.Close()
	e.serving.Wait()
}
