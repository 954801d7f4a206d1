package agent

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/features/alerts"
	"github.com/cssc-ha/cssc/agent/internal/features/fencing"
	"github.com/cssc-ha/cssc/agent/internal/features/migrating"
	"github.com/cssc-ha/cssc/agent/internal/features/programs"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// LeaseRecord contains the end of the lease of the master or the vice, for cssc-guard, cssc-address and the next agent. It is
// implemented by lease.Writer.
type LeaseRecord interface {
	// Last returns the newest record. An earlier process may have written it.
	Last() (lease.Record, error)
	// Write replaces the record. It neither fails nor blocks.
	Write(record lease.Record)
}

// Bus invokes the callbacks of clients and publishes the status. Only Alive and IsSilent block. It is implemented by
// dbusapi.Server.
type Bus interface {
	Invoke(call machine.Invoke) error
	NotifyCanceled(notice machine.NotifyCanceled)
	// Publish first replaces the readable status, then sends the signals of the notices.
	Publish(status *levels.Status, notices []machine.Action)
	// Alive reports which of the clients are still connected.
	Alive(ctx context.Context, clients []levels.ClientID) (map[levels.ClientID]bool, error)
	// IsSilent reports whether a client leaves a ping unanswered until ctx ends.
	IsSilent(ctx context.Context, client levels.ClientID) bool
}

// Clock reads CLOCK_BOOTTIME. Leases use the lease clock instead.
type Clock func() levels.Instant

// alertRunner runs the command or unit of an alert until its end. It is implemented by units.AlertRunner.
type alertRunner alerts.Runner

// fenceRunner runs a fence agent outside this process.
type fenceRunner fencing.Runner

// watchdogPort is implemented by watchdog.Node.
type watchdogPort fencing.Watchdog

// Endpoints serves health checks and metrics. All methods return at once.
type Endpoints interface {
	// Listen changes the address, host:port. An empty address closes the endpoints.
	Listen(address string)
	// Problem returns why the address cannot be used, and what to do. It is empty without a problem.
	Problem() string
}

// oldTools controls the units of the tools that cssc migrate replaces. It is implemented by units.Foreign.
type oldTools = migrating.Units

// programWatch finds the services that run a replaced program.
type programWatch = programs.Port

// oldProcesses is implemented by units.Foreign.
type oldProcesses = migrating.Processes

// migrationStore is implemented by store.Store.
type migrationStore = migrating.Store

// addressProber asks cssc-address.service who has the master's addresses.
type addressProber addressunit.Prober
