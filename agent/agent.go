package agent

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/features/alerts"
	"github.com/cssc-ha/cssc/agent/internal/features/fencing"
	"github.com/cssc-ha/cssc/agent/internal/features/migrating"
	"github.com/cssc-ha/cssc/agent/internal/features/programs"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/publish"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Notifier sends a service state to systemd, such as "READY=1". It does not block.
type Notifier = publish.Notifier

// Ports are the interfaces of the agent to its surroundings.
type Ports struct {
	Units     port.Units
	RoleFiles port.RoleFiles
	System    port.System
	// NewPeers is called once, if the configuration lists more than one node. The agent calls Run of the result.
	NewPeers func(c config.Config) (port.Peers, error)
	// Lease, ViceLease and FenceRight can be nil in a cluster of one.
	Lease, ViceLease, FenceRight LeaseRecord
	Bus                          Bus
	Store                        port.Store
	// Pause receives the end of a pause as a lease, for cssc-address. It can be nil.
	Pause LeaseRecord
	// Files can be nil. Then no file can be applied.
	Files port.ConfigFiles
	// AskAt sends a request to the node at an address, encrypted with the keys of a keyring file. This node need not be
	// in the node table there. If that node has other keys, AskAt returns its notice with the error. AskAt is nil in tests without a network.
	AskAt func(ctx context.Context, keyring, address string, from levels.NodeID, request []byte) ([]byte, error)
	// DialChecker connects to cssc-check.service. If it is nil, no check runs.
	DialChecker func(ctx context.Context) (net.Conn, error)
	// DialObserver connects to the same service, for the files that services write. If it is nil, nobody looks at those.
	DialObserver func(ctx context.Context) (net.Conn, error)
	// Endpoints can be nil.
	Endpoints Endpoints
	// Connect tries a TCP port for cssc migrate and cssc drill. It can be nil.
	Connect func(ctx context.Context, target netip.AddrPort) error
	// RunsHook tells cssc drill whether the command of a hook runs. It can be nil.
	RunsHook func() bool
	// OldTools can be nil. Then no migration is possible. Migration keeps its record.
	OldTools  migrating.Units
	Migration migrating.Store
	// MarkRetired keeps the old tool from starting, and MarkMoving lets the addresses wait for its stop. Either can be nil.
	MarkRetired, MarkMoving func(isSet bool) error
	// OldFiles returns the configuration of keepalived for cssc import. An empty path is the default. It can be nil.
	OldFiles func(path string) []byte
	// Balanced returns the TCP services of IPVS that have a real server. It can be nil.
	Balanced func() []netip.AddrPort
	// OwnAddresses returns that field of the status. It can be nil.
	OwnAddresses func() []levels.OwnAddress
	// Loopback returns the node's own addresses on lo. It can be nil.
	Loopback func() ([]netip.Addr, error)
	// OldProcesses can be nil. Then no migration notices an old tool in a container.
	OldProcesses migrating.Processes
	// Alerts can be nil. Then no alert runs.
	Alerts alerts.Runner
	// Programs can be nil. Then no outdated program is reported.
	Programs programs.Port
	// Fence can be nil. Then every fence device fails.
	Fence fencing.Runner
	// Watchdog can be nil. Then no hardware watchdog is armed.
	Watchdog fencing.Watchdog
	// Addresses can be nil. Then no node takes over by a probe.
	Addresses addressunit.Prober
	// Witness can be nil. Then a [[witness]] never answers.
	Witness witness.Link
	// Groups can be nil. Then no [[group]] runs.
	Groups groupPorts
	// Notify can be nil.
	Notify Notifier
	Clock  Clock
	// LeaseClock reads the lease clock. Like Clock, it never goes back.
	LeaseClock func() election.Instant
	// Timer wakes the event loop, which then owns it. It can be nil.
	Timer *lease.Timer
}

// Options configures an agent.
type Options struct {
	Ports Ports
	// Journal receives every message. It applies the log level itself.
	Journal slog.Handler
	Version string
	// Incarnation identifies the boot, or the soft reboot. The saved state of another one is not used.
	Incarnation string
	// Load reads the configuration. Digest changes when the files do; it costs less than Load.
	Load   func() (config.Config, error)
	Digest func() string
	// FirstTag is the first tag of a new boot. It is random, so that clients cannot guess the tags of others.
	FirstTag levels.Tag
	// BusReady is closed when clients can reach the agent on the bus.
	BusReady <-chan struct{}
	// WatchdogInterval is WatchdogSec= of the unit, or 0 without a watchdog.
	WatchdogInterval time.Duration
}

// Agent runs the sequences of one node. All methods but Run are safe for concurrent use. They respond while Run runs.
type Agent struct {
	loop *loop
	// cluster is the agent of the default group, which may be this one. Only that has groups.
	cluster *Agent
	groups  *groupRunner
}

// New returns an agent, which starts with Run.
func New(options Options) *Agent {
	if options.Digest == nil {
		options.Digest = func() string { return "" }
	}
	family := &host.Family{Turn: make(chan struct{}, 1)}
	a := &Agent{loop: newLoop(options, "", family)}
	a.cluster = a
	a.groups = &groupRunner{cluster: a, ports: options.Ports.Groups}
	family.Cluster = a.loop.Host
	family.Forget = a.forgetGroups

	return a
}

// Status returns the newest published status, or nil before the first one.
func (a *Agent) Status() *levels.Status {
	if a.groups != nil && a.groups.last.Load() != nil {
		return a.groups.last.Load()
	}

	return a.loop.Status()
}

// WaitPublished returns when the published status includes the effects of all earlier responses, or when ctx ends.
func (a *Agent) WaitPublished(ctx context.Context) { a.loop.WaitPublished(ctx) }

// Run runs the agent until ctx ends, and then returns nil. Services keep running, and the node keeps its role for the
// next start of the agent. An error means that the agent could not start, or that an invariant of the machine is broken.
func (a *Agent) Run(ctx context.Context) error {
	if a.groups == nil {
		return a.loop.run(ctx)
	}

	return a.groups.run(ctx)
}

// CheckLease reports whether this node has the lease of a term, and for how long without a renewal. It does not wait for
// the loop. Callers must check again before each action that only a master may perform.
func (a *Agent) CheckLease(term levels.Term) (remains time.Duration, held bool) {
	return a.loop.Election.CheckLease(term)
}

// Heartbeat returns nil when the loop has responded, between two batches. It returns an error if ctx ends first.
func (a *Agent) Heartbeat(ctx context.Context) error { return a.loop.Tasks.Enter(ctx, func() {}) }
