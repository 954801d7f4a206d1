package replicated

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

const (
	callTimeout     = 15 * time.Second
	refreshInterval = time.Second
)

// Service describes an adapter to the agent.
type Service struct {
	// Component names the registrations and the in-sync set. Units are those in which the adapter runs.
	Component string
	Units     []string
	Group     Group
	// HasReaders means that standbys serve readers. Otherwise Report.Standby is not sent, by which they would count as stale.
	HasReaders bool
	// OnStatus gets each status that is read, in order.
	OnStatus func(*levels.Status)
	// OnCall gets a call after a status that is at least as new. The adapter answers it with [Agent.Done].
	OnCall func(Call, dbusapi.Invocation)
}

// Agent is the connection to the local agent. It is safe for concurrent use.
type Agent struct {
	// The agent runs one call of a connection at a time, so changes of the set, which may wait, have their own.
	client, writer *dbusapi.Client
	log            *slog.Logger
	service        Service
	// refreshLock keeps the statuses in order.
	refreshLock sync.Mutex
	status      atomic.Pointer[levels.Status]
	// addresses has the last IP address of each host name.
	addresses sync.Map
}

// NewLogger returns the log of an adapter. It omits the time, which the journal adds.
func NewLogger() *slog.Logger {
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{ReplaceAttr: func(_ []string, attribute slog.Attr) slog.Attr {
		if attribute.Key == slog.TimeKey {
			return slog.Attr{}
		}

		return attribute
	}}))
}

// Connect connects to the system bus.
func Connect(ctx context.Context, log *slog.Logger, service Service) (*Agent, error) {
	client, err := service.Group.connect(ctx, log)
	if err != nil {
		return nil, err
	}
	writer, err := service.Group.connect(ctx, log)
	if err != nil {
		return nil, errors.Join(err, client.Close())
	}

	return &Agent{client: client, writer: writer, log: log, service: service}, nil
}

// Close ends the connection, and with it the registrations.
func (a *Agent) Close() { _ = errors.Join(a.client.Close(), a.writer.Close()) }

// Watch passes on the status after each signal, and once a second in case one is lost. It also continues a run that the failure of the last
// process has held.
func (a *Agent) Watch(ctx context.Context) {
	ticks := time.Tick(refreshInterval)
	var resolver sync.WaitGroup
	defer resolver.Wait()
	resolver.Go(func() { a.resolve(ctx) })
	var events <-chan dbusapi.Event
	for hasRetried := false; ctx.Err() == nil; {
		if events == nil {
			events, _ = a.client.Events(ctx) // without a bus, the next tick tries again
		}
		if status := a.refresh(ctx); status != nil && !hasRetried && a.service.isHeldByOwnFailure(status.Run) {
			hasRetried = a.client.Retry(ctx, status.Run.Sequence) == nil
		}
		select {
		case <-ctx.Done():
		case <-ticks:
		case _, isOpen := <-events:
			for range len(events) {
				<-events
			}
			if !isOpen {
				events = nil
			}
		}
	}
}

// Continue retries a run that is held only by a failure of the service, which is now over.
func (a *Agent) Continue(ctx context.Context) {
	if status := a.refresh(ctx); status != nil && a.service.isHeldByOwnFailure(status.Run) {
		_ = a.client.Retry(ctx, status.Run.Sequence) // else an operator has been faster
	}
}

// isHeldByOwnFailure reports whether a run waits for an operator only because an earlier process of this program has failed.
func (s *Service) isHeldByOwnFailure(run *levels.RunView) bool {
	return run != nil && run.Phase == levels.PhaseHeld && !slices.ContainsFunc(run.Participants, func(p levels.Participant) bool {
		return p.Outcome == levels.OutcomeFailed && (p.Stop || p.Name != s.Component && !slices.Contains(s.Units, p.Name))
	})
}

// refresh passes on the present status. Without an answer the last one stays; the guard ends a primary whose lease has ended.
func (a *Agent) refresh(ctx context.Context) *levels.Status {
	a.refreshLock.Lock()
	defer a.refreshLock.Unlock()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	status, err := a.client.Status(ctx)
	if err != nil {
		return nil
	}
	a.status.Store(status)
	a.service.OnStatus(status)

	return status
}

// InSync returns the members of the set, as the master confirms them.
func (a *Agent) InSync(ctx context.Context) ([]levels.NodeID, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()

	return a.writer.InSync(ctx, a.service.Component)
}

// IsInSync reports whether the master confirms that this node is in the set.
func (a *Agent) IsInSync(ctx context.Context) (bool, error) {
	members, err := a.InSync(ctx)

	return slices.Contains(members, a.status.Load().Node), err
}

// AddInSync adds nodes to the in-sync set, as the master of the term. After an error they may be members all the same.
func (a *Agent) AddInSync(ctx context.Context, term levels.Term, nodes ...levels.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, err := a.writer.AddInSync(ctx, a.service.Component, term, nodes...)

	return err
}

// RemoveInSync removes nodes from the in-sync set, as the master of the term.
func (a *Agent) RemoveInSync(ctx context.Context, term levels.Term, nodes ...levels.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, err := a.writer.RemoveInSync(ctx, a.service.Component, term, nodes...)

	return err
}
