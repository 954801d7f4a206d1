package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// unitReadInterval bounds the delay after a lost signal of systemd.
	unitReadInterval = 5 * time.Second
	// unitStartInterval separates the reads of a unit for whose start a call waits.
	unitStartInterval = 20 * time.Millisecond
)

// Primary describes a service that is primary on the master, and a standby on all other nodes. It must start as a standby.
type Primary struct {
	// Component is the name that commands and messages show. It should be the same on every node.
	Component string
	// Level orders the primaries of a node: a lower one is promoted earlier, and demoted later.
	Level levels.Level
	// Promote is called when the node becomes master, or already is. Demote is called when it ceases to be. They never run at the
	// same time, must be safe to run twice, and should return when ctx ends. An error fails the call.
	Promote, Demote func(ctx context.Context, call Invocation) error
	// Unit is the service that serves, if that is not this process. It is ended if Demote does not succeed, and promoted again after
	// its restart. Only root may name another unit than its own.
	Unit string
	// Timeout and OnFailure override the configuration if they are not zero.
	Timeout   time.Duration
	OnFailure levels.Policy
}

// RegisterPrimary is Register for a primary. A component has at most one. Unregister knows it by levels.Promote and its level.
func (c *Client) RegisterPrimary(ctx context.Context, primary Primary) error {
	if primary.Promote == nil || primary.Demote == nil {
		return fmt.Errorf("register %s: %w: a primary needs both Promote and Demote", primary.Component, levels.ErrInvalid)
	}
	r := &desiredRegistration{primary: &primary, registration: Registration{
		Component: primary.Component, Sequence: levels.Promote, Level: primary.Level, Timeout: primary.Timeout, OnFailure: primary.OnFailure,
	}}
	r.handler = c.primaryHandler(r)
	if err := c.register(ctx, r); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if primary.Unit != "" && !c.closed {
		c.group.Go(func() { c.followUnit(context.WithoutCancel(ctx), r) })
	}

	return nil
}

// primaryHandler runs each call when the one before has ended. It also answers a canceled call, which shows that the program does not hang.
func (c *Client) primaryHandler(r *desiredRegistration) Handler {
	turn := make(chan struct{})
	close(turn)

	return func(ctx context.Context, call Invocation) {
		earlier := turn
		ended := make(chan struct{})
		turn = ended
		c.group.Go(func() {
			defer close(ended)
			<-earlier
			err := c.Done(context.WithoutCancel(ctx), call.Tag, c.callPrimary(ctx, r, call))
			if err != nil && !errors.Is(err, levels.ErrNoSuchInvocation) && !errors.Is(err, ErrClosed) {
				c.log.WarnContext(ctx, "cannot answer the agent", "error", err)
			}
		})
	}
}

func (c *Client) callPrimary(ctx context.Context, r *desiredRegistration, call Invocation) error {
	primary := r.primary
	isPromote := call.Sequence == levels.Promote
	var state unitState
	for primary.Unit != "" && (isPromote || call.Owed) {
		state, _ = c.unit(ctx, primary.Unit) // an unknown start costs one more promote
		if !state.isComing() || !async.Sleep(ctx, unitStartInterval) {
			break
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if isPromote {
		c.mu.Lock()
		r.promoted = &state
		c.notifyChanged()
		c.mu.Unlock()
		if state.isKeptStopped { // it would fail on every node; the next start is promoted
			return nil
		}

		return primary.Promote(ctx, call)
	}
	err := primary.Demote(ctx, call)
	if err != nil && !call.Owed && c.isUnitIn(ctx, primary.Unit, "inactive", "failed", "activating") {
		return nil // the primary has ended with its unit; an owed demote is for a role that the unit may have saved
	}

	return err
}

// isUnitIn reports whether a unit is known to have one of the active states.
func (c *Client) isUnitIn(ctx context.Context, unit string, states ...string) bool {
	if unit == "" {
		return false
	}
	state, err := c.unit(ctx, unit)

	return err == nil && slices.Contains(states, state.activeState)
}

func (c *Client) unit(ctx context.Context, name string) (unitState, error) {
	link, err := c.current()
	if err != nil {
		return unitState{}, err
	}

	return readUnit(ctx, link.conn, name)
}

// followUnit registers a primary anew as soon as its promoted unit begins to restart. The agent then promotes it again, and the higher
// levels wait for that. It ends with the registration.
func (c *Client) followUnit(ctx context.Context, r *desiredRegistration) {
	var watched *clientLink
	for {
		c.mu.Lock()
		link := c.link
		changed := c.changed
		promoted := r.promoted
		hasEnded := c.closed || c.registrations[r.key()] != r
		c.mu.Unlock()
		if hasEnded {
			return
		}
		state, err := c.unit(ctx, r.primary.Unit)
		if state.name != "" && link != nil && link != watched && link.watchUnit(ctx, state.name) == nil {
			watched = link

			continue // the unit may have changed before the subscription
		}
		if promoted != nil && (state.isComing() || state.invocation != "" && state.invocation != promoted.invocation) {
			err = c.retryUntilDone(ctx, func(link *clientLink) error { return c.renew(ctx, link, r) })
			c.mu.Lock()
			if err == nil && r.promoted == promoted {
				r.promoted = nil
			}
			c.mu.Unlock()
		}
		if err != nil {
			c.log.WarnContext(ctx, "cannot follow the restarts of a primary", "unit", r.primary.Unit, "error", err)
		}
		select {
		case <-changed:
		case <-time.After(unitReadInterval):
		}
	}
}

// watchUnit asks for the changes of a unit, which DeliverSignal takes.
func (l *clientLink) watchUnit(ctx context.Context, unit string) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	l.conn.Object(systemdName, systemdPath).GoWithContext(ctx, systemdManager+".Subscribe", dbus.FlagNoReplyExpected, nil)

	return l.conn.AddMatchSignalContext(ctx, dbus.WithMatchSender(systemdName), dbus.WithMatchObjectPath(unitPath(unit)))
}

// renew replaces a registration in one step. It first registers after a restart of the bus, because the agent remembers the old one.
func (c *Client) renew(ctx context.Context, link *clientLink, r *desiredRegistration) error {
	if err := c.ensureRegistered(ctx, link, r); err != nil {
		return err
	}
	var path dbus.ObjectPath
	options := map[string]any{"renew": true}
	arguments := []any{r.registration.Component, levels.PrimaryWord, int32(r.registration.Level), options}
	if err := link.manager(ctx, "RegisterCallback", arguments, &path); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r.path = path

	return nil
}

// primaryOf returns the primary of a component, or nil. The caller must hold the lock.
func (c *Client) primaryOf(component string) *desiredRegistration {
	for key, r := range c.registrations {
		if r.primary != nil && key.component == component {
			return r
		}
	}

	return nil
}

// registrationOf returns the registration that a call is for, or nil. The caller must hold the lock.
func (c *Client) registrationOf(call *Invocation) *desiredRegistration {
	if call.isOfPrimary {
		return c.primaryOf(call.Component)
	}

	return c.registrations[call.key()]
}
