package dbusapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// ClientOptions configure a client. The zero value suits a service.
type ClientOptions struct {
	// Address of the bus. If it is empty, $DBUS_SYSTEM_BUS_ADDRESS or else the system bus is used.
	Address string
	// Logger may be nil to discard all messages.
	Logger *slog.Logger
	// Interactive lets polkit ask the user for a password. It is meant for commands on a terminal.
	Interactive bool
	// Group selects a [[group]], or "default". If it is empty, $CSSC_GROUP does, which is set for the services of a group.
	Group string
	// Observer may be nil.
	Observer CallObserver
}

// CallObserver learns of each call of the agent, so that a command can explain a slow answer.
type CallObserver interface {
	// BeginCall is called before the call, and its result after it.
	BeginCall(ctx context.Context, method string) (end func())
}

// Client is a connection to the agent. It reconnects after a loss of the bus and then repeats its
// registrations. Safe for concurrent use; Close ends it.
type Client struct {
	address     string
	busName     string
	log         *slog.Logger
	interactive bool
	observer    CallObserver

	// stop ends all goroutines. group waits for them.
	stop  context.CancelFunc
	group sync.WaitGroup
	// registrationLock serializes requests about registrations. It has capacity 1 and is never
	// closed.
	registrationLock chan struct{}
	// handlerQueue holds the waiting handler calls.
	handlerQueue *handlerQueue

	// mu guards the fields below. It is never held during a call on the bus.
	mu   sync.Mutex
	link *clientLink // nil while disconnected
	// changed is closed and replaced when link, its owner or the unit of a primary changes.
	changed       chan struct{}
	closed        bool
	registrations map[registrationKey]*desiredRegistration
	// unwell has the reason of each component whose last report is a failure.
	unwell          map[string]string
	openInvocations map[levels.Tag]*openInvocation
	closedTags      *closedTags
	canceled        func(sequence levels.Sequence, lastLevel levels.Level)
	// subscribed reports whether the caller wants cancellations without a registration.
	subscribed    bool
	subscriptions map[*subscription]bool
}

// clientLink is one connection of a client to the bus.
type clientLink struct {
	client *Client
	conn   *dbus.Conn
	name   string
	// owner is the connection that owns the agent's name. The client's lock guards it and the
	// fields below.
	owner         string
	ownerSequence dbus.Sequence
	eventsMatched bool
	// subscribedTo is the owner that has received SubscribeCancellation.
	subscribedTo string
}

// Connect connects to the bus, or returns ErrNoBus. It does not wait for the agent: without an
// agent, Register and Done wait, and other calls return ErrNoAgent. ctx bounds only the connecting.
func Connect(ctx context.Context, options ClientOptions) (*Client, error) {
	group, isValid := names.ParseGroup(cmp.Or(options.Group, names.OwnGroup()))
	if !isValid {
		return nil, fmt.Errorf("%w: group %.80q, want %s", levels.ErrInvalid, group, names.GroupRule)
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	c := &Client{
		address: options.Address, log: cmp.Or(options.Logger, slog.New(slog.DiscardHandler)), interactive: options.Interactive,
		observer: options.Observer, stop: stop, busName: names.BusOf(group),
		registrationLock: make(chan struct{}, 1), handlerQueue: newHandlerQueue(), changed: make(chan struct{}),
		registrations: map[registrationKey]*desiredRegistration{}, unwell: map[string]string{}, openInvocations: map[levels.Tag]*openInvocation{},
		closedTags: newClosedTags(), subscriptions: map[*subscription]bool{},
	}
	link, err := c.connect(ctx)
	if err != nil {
		stop()

		return nil, err
	}
	c.group.Go(c.handlerQueue.run)
	c.group.Go(func() { c.maintainLink(running, link) })

	return c, nil
}

// Close ends the connection. It does not unregister, so the agent waits for a service that restarts.
// It cancels the contexts of running handlers and waits for them.
func (c *Client) Close() error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()

		return nil
	}
	c.closed = true
	c.notifyChanged()
	link := c.link
	for _, call := range c.openInvocations {
		call.cancel()
	}
	c.mu.Unlock()
	c.stop()
	c.handlerQueue.close()
	var err error
	if link != nil {
		err = link.conn.Close()
	}
	c.group.Wait()

	return err
}

// connect opens a connection and finds the owner of the agent's name.
func (c *Client) connect(ctx context.Context) (*clientLink, error) {
	connectCtx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	link := &clientLink{client: c}
	conn, _, err := connectBus(connectCtx, c.address, maxBusMessage, link.takeCallback,
		dbus.WithSignalHandler(link), dbus.WithHandler(noObjects{}))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoBus, err)
	}
	link.conn = conn
	link.name = conn.Names()[0]
	err = conn.AddMatchSignalContext(connectCtx,
		dbus.WithMatchSender(driverName), dbus.WithMatchInterface(driverName),
		dbus.WithMatchMember("NameOwnerChanged"), dbus.WithMatchArg(0, c.busName))
	if err != nil {
		_ = conn.Close()

		return nil, fmt.Errorf("%w: watch for the agent: %w", ErrNoBus, err)
	}
	call := conn.BusObject().CallWithContext(connectCtx, driverName+".GetNameOwner", 0, c.busName)
	var owner string
	if err = decodeError(call.Store(&owner)); err != nil && !errors.Is(err, ErrNoAgent) {
		_ = conn.Close()

		return nil, fmt.Errorf("find the agent: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// A signal that arrived after the reply is newer.
	if link.ownerSequence < call.ResponseSequence {
		link.owner = owner
	}
	c.link = link
	c.notifyChanged()

	return link, nil
}

// notifyChanged wakes all goroutines that wait for a change of link or owner. The caller must hold
// the lock.
func (c *Client) notifyChanged() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// maintainLink replaces a lost connection and registers everything again at a new agent.
func (c *Client) maintainLink(ctx context.Context, link *clientLink) {
	synced := ""
	delay := minRetryDelay
	for {
		c.mu.Lock()
		owner := link.owner
		changed := c.changed
		c.mu.Unlock()
		var retry <-chan time.Time
		if owner != synced && owner != "" {
			if err := c.resync(ctx, link, owner); err != nil {
				c.log.DebugContext(ctx, "registrations not synchronized, retrying", "error", err, "pause", delay)
				retry = time.After(delay)
				delay = min(2*delay, maxRetryDelay)
			} else {
				synced = owner
				delay = minRetryDelay
			}
		}
		if owner == "" {
			synced = ""
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-retry:
		case <-link.conn.Context().Done():
			if link = c.reconnect(ctx, link); link == nil {
				return
			}
			synced = ""
		}
	}
}

// reconnect replaces a lost connection. It returns nil if the client is closed.
func (c *Client) reconnect(ctx context.Context, lost *clientLink) *clientLink {
	c.mu.Lock()
	if c.link == lost {
		c.link = nil
	}
	for s := range c.subscriptions {
		c.endSubscription(s)
	}
	c.notifyChanged()
	c.mu.Unlock()
	c.log.DebugContext(ctx, "message bus lost, reconnecting")
	for delay := minRetryDelay; ; delay = min(2*delay, maxRetryDelay) {
		if !async.Sleep(ctx, delay) {
			return nil
		}
		if link, err := c.connect(ctx); err == nil {
			if ctx.Err() != nil {
				_ = link.conn.Close()

				return nil
			}

			return link
		}
	}
}

// DeliverSignal implements dbus.SignalHandler. It runs on the reading goroutine in the order of the
// messages and never blocks. Signals from senders other than the bus and the owner of the agent's
// name are ignored as forged.
func (l *clientLink) DeliverSignal(iface, name string, signal *dbus.Signal) {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	switch {
	case signal.Sender == driverName:
		if iface == driverName && name == "NameOwnerChanged" {
			l.ownerChanged(signal)
		}
	case strings.HasPrefix(string(signal.Path), systemdUnits): // only a hint for followUnit, which asks systemd
		l.client.notifyChanged()
	case signal.Sender != l.owner || l.client.closed:
	case iface == ManagerInterface && name == "Callback":
		if call, valid := parseCallback(signal.Body); valid {
			l.client.queueInvocation(l, call)
		}
	case iface == ManagerInterface && name == "SequenceCanceled":
		l.client.takeCanceled(signal.Body)
	default:
		l.client.publishSignal(iface, name, signal)
	}
}

// takeCallback takes invocations before godbus decodes them, like DeliverSignal.
func (l *clientLink) takeCallback(message []byte) bool {
	call, sender, valid := decodeCallback(message)
	if !valid {
		return false
	}
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	if sender == l.owner && !l.client.closed {
		l.client.queueInvocation(l, call)
	}

	return true
}

// ownerChanged stores the new owner of the agent's name.
func (l *clientLink) ownerChanged(signal *dbus.Signal) {
	if len(signal.Body) != 3 || signal.Body[0] != l.client.busName {
		return
	}
	owner, isText := signal.Body[2].(string)
	if !isText {
		return
	}
	was := l.owner
	l.owner = owner
	l.ownerSequence = signal.Sequence
	if was != "" && was != owner {
		l.client.publishEvent(Event{Name: EventAgentLost})
	}
	if owner != "" {
		l.client.publishEvent(Event{Name: EventAgentFound})
	}
	l.client.notifyChanged()
}

// current returns the current connection, or an error if there is none.
func (c *Client) current() (*clientLink, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return nil, ErrClosed
	case c.link == nil:
		return nil, ErrNoBus
	default:
		return c.link, nil
	}
}

// manager calls a method of the Manager interface and stores the results.
func (c *Client) manager(ctx context.Context, method string, arguments []any, results ...any) error {
	link, err := c.current()
	if err != nil {
		return err
	}

	return link.manager(ctx, method, arguments, results...)
}

func (l *clientLink) manager(ctx context.Context, method string, arguments []any, results ...any) error {
	if l.client.observer != nil {
		defer l.client.observer.BeginCall(ctx, method)()
	}
	timeout := methodTimeout(method) + lookupTimeout
	flags := dbus.FlagNoAutoStart
	if l.client.interactive {
		timeout += interactionTimeout
		flags |= dbus.FlagAllowInteractiveAuthorization
	}
	bounded, cancel := context.WithTimeoutCause(ctx, timeout, ErrTimeout)
	defer cancel()
	// godbus's Call would drop the flag for interactive authorization.
	message := busMessage(dbus.TypeMethodCall, headerValues{
		dbus.FieldDestination: l.client.busName, dbus.FieldPath: dbus.ObjectPath(RootPath),
		dbus.FieldInterface: ManagerInterface, dbus.FieldMember: method,
	}, arguments...)
	message.Flags = flags
	call := <-l.conn.SendWithContext(bounded, message, make(chan *dbus.Call, 1)).Done
	err := decodeError(call.Err)
	switch {
	case err == nil:
		if err = call.Store(results...); err != nil {
			return fmt.Errorf("decode the reply to %s: %w", method, err)
		}

		return nil
	case ctx.Err() == nil && bounded.Err() != nil:
		return fmt.Errorf("%s: %w", method, ErrTimeout)
	default:
		return err
	}
}

// retry repeats an attempt until it succeeds, fails permanently, or ctx ends. A change of link or owner ends the delay.
func (c *Client) retry(ctx context.Context, attempt func() error) error {
	for delay := minRetryDelay; ; delay = min(2*delay, maxRetryDelay) {
		c.mu.Lock()
		changed := c.changed
		c.mu.Unlock()
		err := attempt()
		if !isTransient(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		case <-changed:
		case <-time.After(delay):
		}
	}
}

// isTransient reports whether repeating the call may succeed later.
func isTransient(err error) bool {
	return slices.ContainsFunc([]error{ErrNoAgent, ErrNoBus, ErrTimeout, levels.ErrBusy, levels.ErrTryAgain},
		func(sentinel error) bool { return errors.Is(err, sentinel) })
}
