package agent

import (
	"context"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// send is for an event whose only result is an error.
func (a *Agent) send(ctx context.Context, event machine.Event) error {
	_, err := a.loop.Ask(ctx, core.Request{Event: event})

	return err
}

// Register registers a callback.
func (a *Agent) Register(ctx context.Context, registration levels.Registration) (levels.RegistrationID, error) {
	result, err := a.loop.Ask(ctx, core.Request{Event: machine.Registered{Registration: registration}})

	return levels.RegistrationID(result.ID), err
}

// Unregister removes a registration.
func (a *Agent) Unregister(ctx context.Context, client levels.ClientID, id levels.RegistrationID) error {
	return a.send(ctx, machine.Unregistered{ID: id, Client: client})
}

// Done reports the result of an invocation.
func (a *Agent) Done(ctx context.Context, done machine.CallbackDone) error {
	return a.send(ctx, done)
}

// ReportHealth reports whether a component of a client is healthy.
func (a *Agent) ReportHealth(ctx context.Context, health machine.ComponentHealth) error {
	return a.send(ctx, health)
}

// SubscribeCancellation subscribes a client to SequenceCanceled.
func (a *Agent) SubscribeCancellation(ctx context.Context, client levels.ClientID) error {
	return a.send(ctx, machine.CancellationSubscribed{Client: client})
}

// Retry invokes the failed participants of a held run again.
func (a *Agent) Retry(ctx context.Context, sequence levels.Sequence) error {
	return a.send(ctx, machine.RetryRequested{Sequence: sequence})
}

// Skip continues a held run without the failed participants.
func (a *Agent) Skip(ctx context.Context, sequence levels.Sequence) error {
	return a.send(ctx, machine.SkipRequested{Sequence: sequence})
}

// Abort ends a held run as failed.
func (a *Agent) Abort(ctx context.Context, sequence levels.Sequence) error {
	return a.send(ctx, machine.AbortRequested{Sequence: sequence})
}

// Sync starts the missing units of reached levels. It reads the members and their states first, which includes units that were enabled
// or stopped just before the call.
func (a *Agent) Sync(ctx context.Context) error {
	asking, cancel := context.WithTimeout(ctx, core.QueryTimeout)
	defer cancel()
	members, err := a.loop.ports.Units.Members(asking)
	if err != nil {
		return fmt.Errorf("%w: sync: systemd cannot be asked: %s", levels.ErrTryAgain, err.Error())
	}
	if err := a.send(ctx, machine.MembersObserved{Members: members}); err != nil {
		return err
	}
	_ = a.loop.features.services.ReadUnits(asking) // a logind that hangs delays that, and must not keep the known units from starting

	return a.send(ctx, machine.SyncRequested{})
}

// ClientVanished reports that a client has disconnected.
func (a *Agent) ClientVanished(client levels.ClientID) {
	a.loop.Observe(machine.ClientVanished{Client: client})
}

// BusLost reports that the connection to the bus is lost.
func (a *Agent) BusLost() { a.loop.Observe(machine.BusLost{}) }

// History returns the newest runs first, as JSON documents. A limit of 0 returns all.
func (a *Agent) History(_ context.Context, limit int) ([]string, error) {
	return a.loop.ports.Store.HistoryDocuments(limit)
}

// ConfigValue returns the value of a key of GetConfig, or levels.ErrInvalid for an unknown key. org.cssc.Agent1(5) lists
// the keys. Package dbusapi answers those that describe the bus.
func (a *Agent) ConfigValue(key string) (any, error) {
	c := a.loop.Config()
	if c == nil {
		return nil, fmt.Errorf("%w: the configuration is not read yet", levels.ErrTryAgain)
	}
	switch key {
	case "node":
		return string(c.Levels.Node), nil
	case "cluster":
		return c.Levels.Cluster, nil
	case "config-hash":
		return c.Hash, nil
	case "services":
		return config.ChangedServices(nil, c.Services), nil
	case "shutdown.timeout":
		return uint64(c.Shutdown.Timeout.Microseconds()), nil
	case "shutdown.emergency":
		return uint64(c.Shutdown.Emergency.Microseconds()), nil
	}
	group, name, found := strings.Cut(key, ".")
	if sequence, err := levels.ParseSequence(name); found && err == nil {
		switch settings := c.Levels.Sequences[sequence]; group {
		case "levels":
			return int32(settings.LevelRange.Top), nil
		case "timeout":
			return uint64(settings.Timeout.Microseconds()), nil
		case "on-failure":
			return settings.OnFailure.String(), nil
		}
	}

	return nil, fmt.Errorf("%w: no configuration value %q", levels.ErrInvalid, key)
}
