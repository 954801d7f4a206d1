package agent

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/features/alerts"
	"github.com/cssc-ha/cssc/agent/internal/features/fencing"
	"github.com/cssc-ha/cssc/agent/internal/features/migrating"
	"github.com/cssc-ha/cssc/agent/internal/features/programs"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Units controls the units of systemd. All methods are safe for concurrent use and return when ctx ends. It is
// implemented by units.Driver.
type Units interface {
	// Members returns the units that each target of a level wants, without empty targets.
	Members(ctx context.Context) (map[levels.Target][]string, error)
	// Start starts units and returns when each of them is active or has failed. It calls report for each member.
	Start(ctx context.Context, action levels.StartUnits, report func(levels.Member)) ([]levels.Member, error)
	// Stop stops units, and what they have started as a socket, a timer or a path. It returns when all are inactive.
	Stop(ctx context.Context, action levels.StopUnits) ([]levels.Member, error)
	// Unstartable returns those of the units that systemd cannot start, with the reason and what to do.
	Unstartable(ctx context.Context, units []string) (map[string]string, error)
	// Changed receives when Members, Lost, Ended or StatusTexts may have changed. It has capacity 1 and is never closed.
	Changed() <-chan struct{}
	// Reloads receives true when systemd begins a daemon-reload, and false at its end. It holds the newest state and is
	// never closed.
	Reloads() <-chan bool
	// Lost returns those of the expected targets that are not active.
	Lost(ctx context.Context, expected []levels.Target) ([]levels.Target, error)
	// Active returns the units that are active and have no job, and what they have started as a socket, a timer or a
	// path. The value reports whether systemd would refuse to start the unit without the file of its role.
	Active(ctx context.Context, units []string) (map[string]bool, error)
	// Ended returns those of the units that have ended and that systemd will not start again. See levels.MembersEnded.
	Ended(ctx context.Context, units []string) ([]levels.Member, error)
	// StatusTexts returns what those of the services that are active have reported by STATUS=, see sd_notify(3).
	StatusTexts(ctx context.Context, services []string) (map[string]string, error)
	// Reload makes systemd run its generators again, cssc-generator included.
	Reload(ctx context.Context) error
}

// RoleFiles are the files without which systemd starts no unit of a role. It is implemented by units.RoleFiles.
type RoleFiles interface {
	// Create creates the directory of the files. isNew means that systemd may not check them yet, until its next reload.
	Create() (isNew bool, err error)
	// Set creates or removes the file of a role. It may be repeated.
	Set(role levels.Role, exists bool) error
	// RecordGenerated records the members that other generators have added, such as Podman's. isNew means that systemd
	// must reload to order them by their levels.
	RecordGenerated() (isNew bool, err error)
}

// System controls the operating system by logind and PID 1. It is implemented by units.System.
type System interface {
	// PreparingForShutdown reports whether logind has announced a shutdown.
	PreparingForShutdown(ctx context.Context) (bool, error)
	// Stopping reports whether PID 1 is stopping all units.
	Stopping(ctx context.Context) (bool, error)
	// Inhibitors returns the processes that block a shutdown now, and their reasons.
	Inhibitors(ctx context.Context) ([]string, error)
	// CanSoftReboot reports whether systemd has soft reboots.
	CanSoftReboot(ctx context.Context) (bool, error)
	// Running reports whether a service has started and is still active.
	Running(ctx context.Context, service string) (bool, error)
	// Inhibit takes an inhibitor, which delays a shutdown. Release releases it; a second call does nothing.
	Inhibit(ctx context.Context) error
	Release() error
	// InhibitDelay returns the current InhibitDelayMaxUSec of logind.
	InhibitDelay(ctx context.Context) (time.Duration, error)
	// ShutdownAnnounced receives the mode when logind announces a shutdown. It has capacity 1 and is never closed.
	ShutdownAnnounced() <-chan levels.Mode
	// End shuts the system down by logind, then by a target, then by force, until one of them is accepted. It calls
	// report for each attempt.
	End(ctx context.Context, mode levels.Mode, report func(step string, err error)) error
}

// Peers is the connection to the other nodes of the cluster. All methods but Run, Call, Requests, Join, Leave and Keys
// return at once.
type Peers interface {
	// Run keeps the connection open until ctx ends.
	Run(ctx context.Context) error
	// Send sends a message, which may get lost.
	Send(message election.Message)
	// Received receives the messages of listed nodes. If it is full, the oldest message is dropped.
	Received() <-chan election.Message
	// PublishState replaces the gossip state of this node.
	PublishState(state levels.GossipState)
	// GossipStates returns the gossip states of the listed nodes.
	GossipStates() []levels.GossipState
	// Changed receives when GossipStates or Problems have changed. It has capacity 1.
	Changed() <-chan struct{}
	// Problems returns the current problems of the connection, for operators.
	Problems() []string
	// Call sends a request to a node and returns its response. With the errors levels.ErrNoSuchNode,
	// levels.ErrUnreachable and levels.ErrBusy, the node has not received the request. With any other, it may have.
	Call(ctx context.Context, node levels.NodeID, peerRequest []byte) ([]byte, error)
	// Requests returns the next request of another node.
	Requests(ctx context.Context) (PeerRequest, error)
	// Keys changes the keys of all nodes, if the request says so, and returns them.
	Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error)
	// Reconfigure replaces the node table.
	Reconfigure(c config.Config) error
	// Leave ends the gossip of this node, Join begins it again.
	Leave(ctx context.Context) error
	Join(ctx context.Context) error
}

// PeerRequest is a request of another node. Respond may be called once. It waits no longer than the other node.
type PeerRequest struct {
	From levels.NodeID
	// Outside means that the sender need not be in the node table. From is then its own claim.
	Outside bool
	Data    []byte
	Respond func(answer []byte) error
}

// LeaseRecord contains the end of the lease of the master or the vice, for cssc-guard, cssc-address and the next agent. It is
// implemented by lease.Writer.
type LeaseRecord interface {
	// Last returns the newest record. An earlier process may have written it.
	Last() (lease.Record, error)
	// Write replaces the record. It neither fails nor blocks.
	Write(record lease.Record)
}

// Bus invokes the callbacks of clients and publishes the status. Only Alive blocks. It is implemented by
// dbusapi.Server.
type Bus interface {
	Invoke(call levels.Invoke) error
	NotifyCanceled(notice levels.NotifyCanceled)
	// Publish first replaces the readable status, then sends the signals of the notices.
	Publish(status *levels.Status, notices []levels.Action)
	// Alive reports which of the clients are still connected.
	Alive(ctx context.Context, clients []levels.ClientID) (map[levels.ClientID]bool, error)
}

// Store keeps the state that must outlive the process. It is implemented by store.Store, which documents the methods.
type Store interface {
	LoadBoot() (*store.BootState, error)
	Append(events []store.LoggedEvent) error
	Snapshot(state *store.BootState) error
	LoadDurable() (*store.DurableState, error)
	SaveDurable(state *store.DurableState) error
	LoadVote() (*election.State, error)
	SaveVote(state *election.State) error
	LoadApplied() (store.AppliedState, error)
	SaveApplied(state store.AppliedState) error
	SaveConfig(c config.Config) error
	LoadConfig() (config.Config, error)
	AppendHistory(entry store.HistoryEntry) error
	History(limit int) ([]store.HistoryEntry, error)
	HistoryDocuments(limit int) ([]string, error)
	SetStandalone() error
}

// Clock reads CLOCK_BOOTTIME. Leases use the lease clock instead.
type Clock func() levels.Instant

// alertRunner runs the command or unit of an alert until its end. It is implemented by units.AlertRunner.
type alertRunner alerts.Runner

// fenceRunner runs a fence agent outside this process.
type fenceRunner fencing.Runner

// watchdogPort is implemented by watchdog.Node.
type watchdogPort fencing.Watchdog

// ConfigFiles are the configuration files of this node.
type ConfigFiles interface {
	// Check returns the configuration that results from a new text of cssc.toml. It returns an error if the agent could
	// not start with it.
	Check(ctx context.Context, text string) (config.Config, error)
	// Replace replaces cssc.toml atomically.
	Replace(text string) error
	// HasNewKeys reports whether a keyring file has other keys than the agent uses. It returns an error if the agent could
	// not start with the file.
	HasNewKeys(path string) (bool, error)
}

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
