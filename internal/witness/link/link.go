package link

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const (
	queueLength = 64
	// The time from one attempt to the next doubles from minRedialDelay to maxRedialDelay.
	minRedialDelay = 10 * time.Millisecond
	maxRedialDelay = 500 * time.Millisecond
	// minSaveInterval limits the writes that a witness can cause on this node.
	minSaveInterval = time.Second
)

// Link implements witness.Link. It is safe for concurrent use.
type Link struct {
	path   string
	log    *slog.Logger
	frames chan witness.Frame
	events chan witness.Event
	// changed receives when the target or the keys have changed, unsaved when the memory has.
	changed, unsaved chan struct{}
	mayRekey         atomic.Bool

	mu     sync.Mutex
	target witness.Target
	ring   keyring.Ring
	keys   *witness.Keys
	memory witness.Memory
	// interrupt ends the present connection or attempt.
	interrupt context.CancelFunc
}

// New returns a link that keeps its witness.Memory in the file.
func New(path string, log *slog.Logger) *Link {
	l := &Link{
		path: path, log: log, frames: make(chan witness.Frame, queueLength), events: make(chan witness.Event, queueLength),
		changed: make(chan struct{}, 1), unsaved: make(chan struct{}, 1), interrupt: func() {},
	}
	if data, err := os.ReadFile(path); err == nil && json.Unmarshal(data, &l.memory) != nil {
		l.memory = witness.Memory{}
	}

	return l
}

// SetKeyring replaces the keys of the cluster. The link does not connect without them.
func (l *Link) SetKeyring(ring keyring.Ring) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ring = ring
	l.deriveKeys()
}

// Configure implements witness.Link.
func (l *Link) Configure(target witness.Target) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if target == l.target {
		return
	}
	if target.ID != l.target.ID || target.Address != l.target.Address || target.Hello.Witness != l.target.Hello.Witness {
		l.interrupt()
	}
	l.target = target
	l.deriveKeys()
}

func (l *Link) deriveKeys() {
	l.keys = nil
	if l.target.ID != "" && len(l.ring) > 0 {
		if l.keys = witness.DeriveKeys(l.ring, l.target.Hello.Witness, l.target.ID); l.memory.Follow(l.target.ID, l.keys) {
			async.Wake(l.unsaved)
		}
	}
	async.Wake(l.changed)
}

// Keys implements witness.Link.
func (l *Link) Keys() *witness.Keys {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.keys
}

// AllowRekey implements witness.Link.
func (l *Link) AllowRekey(isAllowed bool) { l.mayRekey.Store(isAllowed) }

// Send implements witness.Link.
func (l *Link) Send(frame witness.Frame) { async.Offer(l.frames, frame) }

// Events implements witness.Link.
func (l *Link) Events() <-chan witness.Event { return l.events }

// Run keeps the connection open until ctx ends.
func (l *Link) Run(ctx context.Context) error {
	var saving sync.WaitGroup
	defer saving.Wait()
	saving.Go(func() { l.saveMemory(ctx) })
	for delay := minRedialDelay; ctx.Err() == nil; delay = min(2*delay, maxRedialDelay) {
		var retry <-chan time.Time
		if l.Keys() != nil {
			retry = time.After(delay) // an attempt that has timed out has waited already
			if l.connect(ctx) {
				delay = minRedialDelay
				retry = time.After(minRedialDelay)
			}
		}
		select {
		case <-retry:
		case <-l.changed:
		case <-ctx.Done():
		}
	}

	return nil
}

// connect makes one attempt, and serves the connection until its end. Only a failed attempt is reported, so a new key or a restart of the
// witness raises no problem.
func (l *Link) connect(ctx context.Context) (wasOpen bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l.mu.Lock()
	target := l.target
	l.interrupt = cancel
	l.mu.Unlock()
	s, err := l.dial(ctx, target)
	for ; s != nil; s = s.next {
		err = s.run(ctx)
		if s.next == nil && s.heardAt.Load() != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return true
		}
	}
	event := witness.Event{ID: target.ID, Contact: witness.ContactUnreachable, Cause: causeOf(err)}
	if errors.Is(err, ErrUnknown) {
		event.Contact = witness.ContactUnknown
	} else if errors.Is(err, ErrWrongKey) {
		event.Contact = witness.ContactWrongKey
	}
	l.report(ctx, event)

	return false
}

// causeOf returns one of a few texts, because each change of the status is sent to all clients.
func causeOf(err error) string {
	errno, isErrno := errors.AsType[syscall.Errno](err)
	_, isName := errors.AsType[*net.DNSError](err)
	timeout, isNetwork := errors.AsType[net.Error](err)
	switch {
	case isName:
		return "its name cannot be resolved"
	case isErrno:
		return errno.Error()
	case isNetwork && timeout.Timeout():
		return "no answer in time"
	case errors.Is(err, io.EOF):
		return "it closes the connection"
	default:
		return "another program answers there"
	}
}

func (l *Link) report(ctx context.Context, event witness.Event) {
	if ctx.Err() == nil {
		async.Send(ctx.Done(), l.events, event)
	}
}

// saveMemory writes beside the connection, which must not wait for a disk. The next mark repeats a write that has failed.
func (l *Link) saveMemory(ctx context.Context) {
	for {
		select {
		case <-l.unsaved:
		case <-ctx.Done():
			if len(l.unsaved) == 0 {
				return
			}
			<-l.unsaved
		}
		l.mu.Lock()
		data, err := json.Marshal(l.memory)
		l.mu.Unlock()
		if err == nil {
			err = atomicfile.Write(l.path, data, atomicfile.Options{Mode: 0o600, Durability: atomicfile.Durable})
		}
		if err != nil {
			l.log.WarnContext(ctx, "cannot save what this node knows of the witness", "error", err)
		}
		async.Sleep(ctx, minSaveInterval)
	}
}
