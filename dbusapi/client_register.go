package dbusapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// Registration requests an invocation at one level of one sequence. Three more values of Sequence request calls that no
// run waits for:
//
//   - levels.MasterChange, with level 0: a new master is ready.
//   - levels.Reconnect: a new master has reached the level, and the lower levels of this node have answered.
//   - levels.NodeChange, with level 0: another node has joined or left the cluster.
type Registration struct {
	// Component is the name that commands and messages show. It should be the same on every node.
	Component string
	Sequence  levels.Sequence
	Level     levels.Level
	// Cookie is returned in every invocation.
	Cookie uint64
	// Timeout and OnFailure override the configuration if they are not zero.
	Timeout   time.Duration
	OnFailure levels.Policy
	// CatchUp asks for the call even if the node has passed the level on its way to its present role. Set it on all registrations
	// of a component, and register demote and shut first, then init, then the others. See CATCH-UP in org.cssc.Agent1(5).
	CatchUp bool
	// NoCatchUp refuses even the calls that make a master, which a late program gets by default.
	NoCatchUp bool
}

// Invocation is one call of a registered component.
type Invocation struct {
	Tag       levels.Tag
	Component string
	Sequence  levels.Sequence
	Level     levels.Level
	// Noboot reports that no reboot follows the shutdown.
	Noboot bool
	// Failover reports, for levels.Promote, levels.MasterChange and levels.Reconnect, that the former master did not hand over.
	Failover bool
	// Initial reports, for levels.Reconnect and levels.NodeChange, that the call describes the state at the registration.
	Initial bool
	// CatchUp reports that the node had passed the level when the component registered. A program that has lost its
	// data in a restart can fail the call, and the master then fails over.
	CatchUp bool
	// Peer is, for levels.NodeChange, the node that has joined or left.
	Peer levels.PeerChange
	// Resume reports that a restarted agent repeats an earlier invocation.
	Resume bool
	Cookie uint64
	// Info describes the node at the start of the run. Its term is a fencing token.
	Info levels.Info
	// Owed reports that this demote was due in an earlier process, which was killed. The call cannot change a checkpoint.
	Owed bool

	isOfPrimary bool
}

func (i *Invocation) key() registrationKey {
	return registrationKey{i.Component, levels.Position{Sequence: i.Sequence, Level: i.Level}}
}

// Handler receives the invocations one after another. It should start the work and return; the work
// may call Done from any goroutine. ctx ends when the invocation is canceled or replaced, or the
// client is closed. Work in another goroutine must have ended before the component answers its next
// invocation, or a canceled promote could make it primary after its demote.
//
// The work must be idempotent by term, sequence and level, because a restart of the bus repeats an
// invocation under another tag.
type Handler func(ctx context.Context, invocation Invocation)

type registrationKey struct {
	component string
	position  levels.Position
}

// desiredRegistration is a registration that the client keeps. registrationLock guards link,
// owner and path.
type desiredRegistration struct {
	registration Registration
	handler      Handler
	// primary is nil unless RegisterPrimary has made the registration.
	primary *Primary
	// promoted is the unit of the primary as of its last promote, or nil if this registration has had none. The client's lock guards it.
	promoted *unitState
	// link is the connection on which the agent has confirmed the registration, or nil.
	link *clientLink
	// owner is the unique name of that agent.
	owner string
	path  dbus.ObjectPath
}

func (d *desiredRegistration) key() registrationKey {
	return registrationKey{d.registration.Component, levels.Position{Sequence: d.registration.Sequence, Level: d.registration.Level}}
}

// Register registers a handler and returns when the agent has accepted or refused it. Without an
// agent it waits until ctx ends. The client keeps the registration over restarts of the agent and
// of the bus.
func (c *Client) Register(ctx context.Context, registration Registration, handler Handler) error {
	return c.register(ctx, &desiredRegistration{registration: registration, handler: handler})
}

func (c *Client) register(ctx context.Context, r *desiredRegistration) error {
	registration := &r.registration
	c.mu.Lock()
	if r.primary != nil && c.primaryOf(registration.Component) != nil {
		c.mu.Unlock()

		return fmt.Errorf("register %s: %w as a primary; use another component name", registration.Component, levels.ErrAlreadyRegistered)
	}
	if _, taken := c.registrations[r.key()]; taken {
		c.mu.Unlock()

		return fmt.Errorf("register %s: %w at %s", registration.Component, levels.ErrAlreadyRegistered, r.key().position)
	}
	// Stored before the call, because the first invocation may arrive before the reply.
	c.registrations[r.key()] = r
	c.mu.Unlock()
	err := c.retryUntilDone(ctx, func(link *clientLink) error { return c.ensureRegistered(ctx, link, r) })
	if err != nil {
		c.mu.Lock()
		delete(c.registrations, r.key())
		c.mu.Unlock()

		return fmt.Errorf("register %s at %s: %w", registration.Component, r.key().position, err)
	}

	return nil
}

// Unregister removes a registration.
func (c *Client) Unregister(ctx context.Context, component string, position levels.Position) error {
	c.mu.Lock()
	r := c.registrations[registrationKey{component, position}]
	c.mu.Unlock()
	if r == nil {
		return fmt.Errorf("unregister %s: %w at %s", component, levels.ErrNoSuchRegistration, position)
	}
	retried := false
	err := c.retryUntilDone(ctx, func(link *clientLink) error {
		if r.link != link {
			return nil // it ended with its connection
		}
		err := link.manager(ctx, "UnregisterCallback", []any{r.path})
		if retried && errors.Is(err, levels.ErrNoSuchRegistration) {
			return nil // an earlier attempt succeeded, but its reply was lost
		}
		retried = true

		return err
	})
	if err != nil && !errors.Is(err, levels.ErrNoSuchRegistration) {
		return fmt.Errorf("unregister %s at %s: %w", component, position, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.registrations, r.key())
	if !c.hasRegistered(component) {
		delete(c.unwell, component)
	}

	return err
}

// ReportHealth reports that a component is unhealthy, or with nil that it is healthy again. A component that is registered
// for promote or demote counts like a failed unit of the node's role, so a master hands over.
//
// It returns when the agent has accepted the report, which the client then keeps over restarts of the agent and of the
// bus. Without an agent it waits until ctx ends, and the earlier report stays. The component must be registered.
func (c *Client) ReportHealth(ctx context.Context, component string, failure error) error {
	reason := ""
	if failure != nil {
		reason = failureText(failure.Error())
	}
	err := c.retryUntilDone(ctx, func(link *clientLink) error {
		err := link.manager(ctx, "ReportHealth", []any{component, failure == nil, reason})
		c.mu.Lock()
		defer c.mu.Unlock()
		switch {
		case errors.Is(err, levels.ErrNoSuchRegistration) && c.hasRegistered(component):
			return fmt.Errorf("%w: %w", levels.ErrTryAgain, err) // resync registers it again
		case err != nil:
			return err
		case failure == nil:
			delete(c.unwell, component)
		default:
			c.unwell[component] = reason
		}

		return nil
	})
	if err != nil {
		return fmt.Errorf("report the health of %s: %w", component, err)
	}

	return nil
}

// hasRegistered reports whether the client keeps a registration of the component. The caller must hold mu.
func (c *Client) hasRegistered(component string) bool {
	for key := range c.registrations {
		if key.component == component {
			return true
		}
	}

	return false
}

// repeatHealth reports the unhealthy components to a new agent.
func (c *Client) repeatHealth(ctx context.Context, link *clientLink) error {
	c.mu.Lock()
	unwell := maps.Clone(c.unwell)
	c.mu.Unlock()
	for component, reason := range unwell {
		if err := link.manager(ctx, "ReportHealth", []any{component, false, reason}); err != nil {
			return err
		}
	}

	return nil
}

// OnCanceled sets the function that is called when a sequence was canceled. The contexts of its
// invocations have ended by then. The function runs on the goroutine of the handlers.
func (c *Client) OnCanceled(canceled func(sequence levels.Sequence, lastLevel levels.Level)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.canceled = canceled
}

// SubscribeCancellation requests the signal SequenceCanceled without a registration. Register
// requests it as well.
func (c *Client) SubscribeCancellation(ctx context.Context) error {
	if err := c.retryUntilDone(ctx, func(link *clientLink) error { return c.subscribeCancellation(ctx, link) }); err != nil {
		return fmt.Errorf("subscribe cancellation: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.subscribed = true

	return nil
}

// retryUntilDone is retry for an attempt that needs the registration lock.
func (c *Client) retryUntilDone(ctx context.Context, attempt func(link *clientLink) error) error {
	return c.retry(ctx, func() error { return c.withRegistrationLock(ctx, attempt) })
}

func (c *Client) withRegistrationLock(ctx context.Context, attempt func(link *clientLink) error) error {
	if !async.Send(ctx.Done(), c.registrationLock, struct{}{}) {
		return context.Cause(ctx)
	}
	defer func() { <-c.registrationLock }()
	link, err := c.current()
	if err != nil {
		return err
	}

	return attempt(link)
}

// ensureRegistered registers at the agent unless the registration already exists on this
// connection.
func (c *Client) ensureRegistered(ctx context.Context, link *clientLink, r *desiredRegistration) error {
	if r.link == link {
		return nil
	}
	if err := c.subscribeCancellation(ctx, link); err != nil {
		return err
	}
	options := map[string]any{"cookie": r.registration.Cookie}
	if r.registration.Timeout != 0 {
		options["timeout-usec"] = uint64(r.registration.Timeout.Microseconds())
	}
	if r.registration.OnFailure != levels.PolicyInherit {
		options["on-failure"] = r.registration.OnFailure.String()
	}
	if r.registration.CatchUp || r.registration.NoCatchUp {
		options["catch-up"] = !r.registration.NoCatchUp
	}
	sequence := r.registration.Sequence.String()
	if r.primary != nil {
		sequence = levels.PrimaryWord
		if r.primary.Unit != "" {
			options["unit"] = r.primary.Unit
		}
	}
	var path dbus.ObjectPath
	err := link.manager(ctx, "RegisterCallback", []any{r.registration.Component, sequence, int32(r.registration.Level), options}, &path)
	if errors.Is(err, levels.ErrAlreadyRegistered) {
		// An earlier attempt may have succeeded, with its reply lost.
		registered, listErr := link.listed(ctx)
		if listErr != nil {
			return listErr
		}
		var found bool
		if path, found = registered[r.key()]; !found {
			return err
		}
		err = nil
	}
	if err == nil {
		c.mu.Lock()
		r.link = link
		r.owner = link.owner
		r.path = path
		c.mu.Unlock()
	}

	return err
}

func (c *Client) subscribeCancellation(ctx context.Context, link *clientLink) error {
	c.mu.Lock()
	owner := link.owner
	isSubscribed := owner != "" && link.subscribedTo == owner
	c.mu.Unlock()
	if isSubscribed {
		return nil
	}
	err := link.manager(ctx, "SubscribeCancellation", []any{noFlags})
	if err != nil && !errors.Is(err, levels.ErrAlreadyRegistered) {
		return err
	}
	c.mu.Lock()
	link.subscribedTo = owner
	c.mu.Unlock()

	return nil
}

// listed returns the registrations that the agent has for this connection.
func (l *clientLink) listed(ctx context.Context) (map[registrationKey]dbus.ObjectPath, error) {
	var rows []registrationRow
	if err := l.manager(ctx, "ListRegistrations", []any{noFlags}, &rows); err != nil {
		return nil, err
	}
	registered := map[registrationKey]dbus.ObjectPath{}
	for _, row := range rows {
		sequence, err := parseRegisteredSequence(row.Sequence)
		if row.Client != l.name || err != nil {
			continue
		}
		registered[registrationKey{row.Component, levels.Position{Sequence: sequence, Level: levels.Level(row.Level)}}] = row.Path
	}

	return registered, nil
}

// resync aligns the client with a new agent. It repeats missing registrations, delivers missed
// invocations and closes those that the agent does not know.
func (c *Client) resync(ctx context.Context, link *clientLink, owner string) error {
	c.mu.Lock()
	wanted := slices.Collect(maps.Values(c.registrations))
	isUnused := len(wanted) == 0 && !c.subscribed
	c.mu.Unlock()
	if isUnused {
		return nil
	}
	slices.SortFunc(wanted, func(a, b *desiredRegistration) int {
		return cmp.Or(cmp.Compare(a.registration.Sequence, b.registration.Sequence),
			cmp.Compare(uint(a.registration.Level), uint(b.registration.Level)), // ascending, then last: reconnect calls at once
			cmp.Compare(a.registration.Component, b.registration.Component))
	})

	return c.withRegistrationLock(ctx, func(current *clientLink) error {
		if current != link {
			return nil
		}
		bounded, cancel := context.WithTimeout(ctx, backendTimeout)
		defer cancel()
		if err := c.registerMissing(bounded, link, wanted); err != nil {
			return err
		}
		if err := c.repeatHealth(bounded, link); err != nil {
			return err
		}
		if err := c.subscribeCancellation(bounded, link); err != nil {
			return err
		}

		return c.resyncPending(bounded, link, owner)
	})
}

// registerMissing repeats the registrations that the agent does not have.
func (c *Client) registerMissing(ctx context.Context, link *clientLink, wanted []*desiredRegistration) error {
	registered, err := link.listed(ctx)
	if err != nil {
		return err
	}
	for _, r := range wanted {
		if _, found := registered[r.key()]; !found && r.link == link {
			r.link = nil
		}
		if err = c.ensureRegistered(ctx, link, r); err != nil {
			return err
		}
	}

	return nil
}

// resyncPending aligns the open invocations of client and agent.
func (c *Client) resyncPending(ctx context.Context, link *clientLink, owner string) error {
	var rows []invocationRow
	if err := link.manager(ctx, "GetPendingCallbacks", nil, &rows); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if link.owner != owner || c.closed {
		return nil
	}
	listed := map[levels.Tag]bool{}
	for _, row := range rows {
		if call, valid := newInvocation(row, row.entry); valid {
			listed[call.Tag] = true
			// The list marks each call as repeated, also a first one whose signal is still on its way.
			if r := c.registrationOf(&call); r != nil && r.owner == owner {
				call.Resume = false
			}
			c.queueInvocation(link, call)
		}
	}
	for tag, call := range c.openInvocations {
		if !listed[tag] && !call.answering && call.link == link && call.owner != owner {
			call.cancel()
			delete(c.openInvocations, tag)
		}
	}

	return nil
}
