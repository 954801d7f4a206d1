package dbusapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// Options configure a server.
type Options struct {
	// Backend is the agent. It is required.
	Backend Backend
	// Logger may be nil to discard all messages.
	Logger *slog.Logger
	// Address of the bus. If it is empty, $DBUS_SYSTEM_BUS_ADDRESS or else the system bus is used.
	Address string
	// Group is the [[group]] that the backend runs, or empty.
	Group string
	// CheckMethod, if set, gets the name of each called method of the manager. Its error is the reply, and the backend is not called.
	CheckMethod func(name string) error
}

// Server owns the name org.cssc.Agent1 and answers the calls to it. All methods are safe for
// concurrent use. Publish, Invoke and NotifyCanceled never block; signals keep the order of their
// calls.
type Server struct {
	backend Backend
	log     *slog.Logger
	address string
	busName string
	objects *objectTree
	// privileged is the function privileged. Tests replace it to act as an unprivileged caller.
	privileged func(uid uint32) bool
	ready      chan struct{}
	readyNow   sync.Once

	// session is the current connection, or nil.
	session atomic.Pointer[session]
	// snapshot is the published status, or nil before the first Publish.
	snapshot atomic.Pointer[snapshot]

	// qualified says for each node whether it could hold a role when that was last known. Only Publish uses it.
	qualified map[levels.NodeID]bool

	// mu guards the fields below.
	mu sync.Mutex
	// connected is closed when a connection begins to serve, and replaced when it ends.
	connected chan struct{}
	// watchedClients are the connections whose end is reported to the backend.
	watchedClients map[levels.ClientID]bool
}

// New returns a server that does nothing before Run. It panics if the embedded interface files are
// not valid; a test prevents that.
func New(options Options) *Server {
	s := &Server{
		backend:        options.Backend,
		log:            cmp.Or(options.Logger, slog.New(slog.DiscardHandler)),
		address:        options.Address,
		busName:        names.BusOf(options.Group),
		privileged:     privileged,
		ready:          make(chan struct{}),
		connected:      make(chan struct{}),
		watchedClients: map[levels.ClientID]bool{},
		qualified:      map[levels.NodeID]bool{},
	}
	tree, err := newObjectTree(s, withCheck(s.managerMethods(), options.CheckMethod))
	if err != nil {
		panic("dbusapi: " + err.Error())
	}
	s.objects = tree

	return s
}

func withCheck(methods []method, check func(name string) error) []method {
	if check == nil {
		return methods
	}
	for i, plain := range methods {
		methods[i].prepare = func(c *call) (preparedCall, error) {
			if err := check(plain.name); err != nil {
				return preparedCall{}, err
			}

			return plain.prepare(c)
		}
	}

	return methods
}

// Ready returns a channel that is closed when the server first owns its name.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// Run serves until ctx ends and then returns nil. It reconnects whenever the bus is lost. It
// returns ErrNameTaken if another process owns the name, because two agents must not run on one
// node.
func (s *Server) Run(ctx context.Context) error {
	delay := minRetryDelay
	for {
		served, err := s.serve(ctx)
		switch {
		case errors.Is(err, ErrNameTaken):
			return err
		case ctx.Err() != nil:
			return nil //nolint:nilerr // the end of ctx is not a failure
		case served:
			delay = minRetryDelay
			s.log.WarnContext(ctx, "message bus lost, reconnecting", "error", err)
		default:
			s.log.DebugContext(ctx, "message bus not reachable", "error", err, "pause", delay)
		}
		if !async.Sleep(ctx, delay) {
			return nil
		}
		delay = min(2*delay, maxRetryDelay)
	}
}

// serve opens one connection and serves it until it ends. It reports whether the name was owned.
func (s *Server) serve(ctx context.Context) (served bool, err error) {
	current, err := s.open(ctx)
	if err != nil {
		return false, err
	}
	s.readyNow.Do(func() { close(s.ready) })
	s.log.InfoContext(ctx, "bus name acquired", "name", s.busName)
	select {
	case <-ctx.Done():
		s.deactivate(current)
		current.sendQueue.flush()
		current.stop()

		return true, nil
	case <-current.conn.Context().Done():
		s.deactivate(current)
		current.stop()
		// stop has waited for all running calls, so no event of the old connection can follow.
		s.backend.BusLost()

		return true, ErrNotConnected
	}
}

// open connects, begins to serve and then requests the name, so that no call to the name remains
// unanswered.
func (s *Server) open(ctx context.Context) (*session, error) {
	connectCtx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	current, err := newSession(connectCtx, s)
	if err != nil {
		return nil, err
	}
	s.activate(current)
	if err = current.requestName(connectCtx); err != nil {
		s.deactivate(current)
		current.stop()

		return nil, err
	}

	return current, nil
}

func (s *Server) activate(current *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.session.Store(current)
	close(s.connected)
}

func (s *Server) deactivate(current *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session.CompareAndSwap(current, nil) {
		s.connected = make(chan struct{})
		clear(s.watchedClients)
	}
}

// Alive reports which clients are connected to the bus. From then on it reports their end to the
// backend. It waits for a connection until ctx ends.
func (s *Server) Alive(ctx context.Context, clients []levels.ClientID) (map[levels.ClientID]bool, error) {
	for {
		s.mu.Lock()
		connected := s.connected
		s.mu.Unlock()
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("look up clients on the bus: %w: %w", ErrNotConnected, context.Cause(ctx))
		case <-connected:
		}
		current := s.session.Load()
		if current == nil {
			continue
		}
		s.watchClients(clients...)
		present, err := current.names(ctx)
		if err != nil {
			return nil, fmt.Errorf("look up clients on the bus: %w", decodeError(err))
		}
		alive := make(map[levels.ClientID]bool, len(clients))
		for _, client := range clients {
			alive[client] = slices.Contains(present, string(client))
			if !alive[client] {
				s.unwatchClient(client)
			}
		}

		return alive, nil
	}
}

// watchClients marks clients whose end is reported to the backend.
func (s *Server) watchClients(clients ...levels.ClientID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, client := range clients {
		s.watchedClients[client] = true
	}
}

// unwatchClient removes the mark and reports whether it was set.
func (s *Server) unwatchClient(client levels.ClientID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	known := s.watchedClients[client]
	delete(s.watchedClients, client)

	return known
}
