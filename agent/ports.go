package agent

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// LeaseRecord contains the end of the lease of the master or the vice, for cssc-guard, cssc-address and the next agent. It is
// implemented by lease.Writer.
type LeaseRecord = voting.Record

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

// Endpoints serves health checks and metrics. All methods return at once.
type Endpoints interface {
	// Listen changes the address, host:port. An empty address closes the endpoints.
	Listen(address string)
	// Problem returns why the address cannot be used, and what to do. It is empty without a problem.
	Problem() string
}
