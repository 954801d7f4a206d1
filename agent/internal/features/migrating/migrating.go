// Package migrating is a node's part of cssc migrate. It stops, disables and restores the units of migration.Tools for a command on any
// node. While its record is open, it also makes them follow the configuration without a command.
package migrating

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

// Units controls units outside the levels. It is implemented by units.Foreign, which documents the methods.
type Units interface {
	Read(ctx context.Context, units []string) ([]migration.Unit, error)
	HasAddressUnit(ctx context.Context) (bool, error)
	HasResourceUnit(ctx context.Context) (bool, error)
	Reload(ctx context.Context) error
	Enqueue(ctx context.Context, unit, verb string) error
	RepeatHooks(ctx context.Context) error
	SetEnabled(ctx context.Context, unit string, isEnabled bool) error
	IPs() ([]netip.Addr, error)
	Listeners() []netip.AddrPort
}

// Processes finds the processes of a program. It is implemented by units.Foreign.
type Processes interface {
	Processes(ctx context.Context, within, program string) ([]migration.Process, error)
}

// Store keeps the record. It is implemented by store.Store, which documents the methods.
type Store interface {
	LoadMigration(record any) bool
	SaveMigration(data []byte) error
}

// Ports are the surroundings of the feature. Without Units, it refuses every request.
type Ports struct {
	Units Units
	Store Store
	// MarkRetired is for names.RetiredName, and MarkMoving for names.MovingName. Either may be nil.
	MarkRetired, MarkMoving marker
	// Files returns migration.Report.Files for its File. It may be nil.
	Files func(path string) []byte
	// Processes can be nil.
	Processes Processes
	// Balanced returns migration.Report.Balanced. It may be nil.
	Balanced func() []netip.AddrPort
	// Loopback returns migration.Report.Loopback. It may be nil.
	Loopback func() ([]netip.Addr, error)
	// RunsHook returns migration.Report.RunsHook. It may be nil.
	RunsHook func() bool
	// IsVacant reports whether a probe has found that no machine has the addresses.
	IsVacant func(ctx context.Context, addresses []migration.Address) bool
	// Prober is the ARP probe of two_node = "available", and Connect tries a TCP port. Either may be nil.
	Prober  addressunit.Prober
	Connect func(ctx context.Context, target netip.AddrPort) error
}

// marker creates or removes a file that other programs look for.
type marker func(exists bool) error

func (m marker) set(exists bool) error {
	if m == nil {
		return nil
	}

	return m(exists)
}

// Feature is safe for concurrent use.
type Feature struct {
	*host.Host

	ports Ports
	// change is for the actions that may take long, read for the others.
	change, read peer.Method[migration.Request, migration.Report]
	// record is nil without one. It is replaced only by the task that has put a value into busy.
	record atomic.Pointer[migration.Record]
	busy   chan struct{}
	// heardAt is when a command was last heard, or cssc last had addresses here.
	heardAt atomic.Pointer[time.Time]
	// commandAt is when a command was last heard.
	commandAt atomic.Pointer[time.Time]
	// expected is the last request Expect.
	expected atomic.Pointer[expectation]
	// changed wakes the task that follows the configuration and the record.
	changed chan struct{}
}

type expectation struct {
	plan  *migration.Plan
	until time.Time
}

// expectTimeout ends an expectation whose command was killed.
const expectTimeout = time.Minute

// peekTimeout keeps a silent node from delaying the others.
const peekTimeout = 2 * time.Second

// New adds the feature.
func New(h *host.Host, ports Ports) *Feature {
	f := &Feature{Host: h, ports: ports, busy: make(chan struct{}, 1), changed: make(chan struct{}, 1)}
	access := peer.Needs(config.RemoteApply) // an apply can stop any service too
	f.change = peer.Register(h.Peers, peer.Spec{Name: "migrate", Access: access, IsJob: true, SkipsAbsent: true}, f.handle)
	f.read = peer.Register(h.Peers, peer.Spec{Name: "migration-state", Access: access, Timeout: peekTimeout, SkipsAbsent: true}, f.handle)
	if ports.Units != nil {
		h.Add(host.Hooks{Start: func() { f.Tasks.Go(f.follow) }, Configured: func() { async.Wake(f.changed) }})
		f.load()
	}

	return f
}

// Migrate is agent.Agent.Migrate.
func (f *Feature) Migrate(ctx context.Context, node levels.NodeID, text, by string) (string, error) {
	var request migration.Request
	if err := json.Unmarshal([]byte(text), &request); err != nil {
		return "", fmt.Errorf("%w: the request cannot be read: %s", levels.ErrInvalid, err.Error())
	}
	if _, err := f.IsLocal(node); err != nil {
		return "", err
	}
	node = cmp.Or(node, f.Self())
	method := f.change
	if isRead(request.Action) && request.Action != migration.TestProbe { // that one takes longer
		method = f.read
	}
	report, err := method.Call(peer.WithRequester(ctx, by, ""), node, request)
	if err != nil {
		return "", err
	}
	if request.Action == migration.TestProbe && report.ProbeFlaw == "" {
		f.noteProbeWorks(ctx, request.Plan)
	}
	data, err := json.Marshal(report)

	return string(data), err
}

// Addresses is agent.Agent.MigratingAddresses.
func (f *Feature) Addresses() (ips []netip.Addr) {
	var addresses []migration.Address
	if record := f.record.Load(); record != nil && record.Phase != migration.Done {
		addresses = record.Addresses
	} else if e := f.expected.Load(); e != nil && e.plan != nil && time.Now().Before(e.until) {
		addresses = e.plan.Addresses
	}
	for _, address := range addresses {
		ips = append(ips, address.IP.Addr())
	}

	return ips
}

func isRead(action migration.Action) bool {
	return slices.Contains([]migration.Action{
		migration.Inspect, migration.Peek, migration.KeepAlive, migration.Expect, migration.Connect, migration.TestProbe,
	}, action)
}

func (f *Feature) handle(ctx context.Context, _ levels.NodeID, request migration.Request) (report migration.Report, err error) {
	tool, isKnown := migration.FindTool(request.Tool)
	if !isKnown || f.ports.Units == nil {
		return report, fmt.Errorf("%w: this agent cannot migrate from %.40q", levels.ErrRefused, request.Tool)
	}
	if request.Action != migration.Inspect && request.Action != migration.Peek {
		f.heardAt.Store(new(time.Now()))
		f.commandAt.Store(new(time.Now()))
	}
	if request.Action == migration.KeepAlive { // a report would wait for a reload of systemd, and delay the next one
		return report, nil
	}
	if request.Action == migration.Expect {
		f.expected.Store(&expectation{request.Plan, time.Now().Add(expectTimeout)})
	}
	if !isRead(request.Action) {
		f.LogRun(ctx, "step of a migration", "tool", tool.Name, "step", peer.Clean(string(request.Action)))
		if err := f.locked(ctx, func(ctx context.Context) error { return f.perform(ctx, tool, request) }); err != nil {
			return report, err
		}
	}
	report, err = f.observe(ctx, tool)
	if request.Action == migration.Inspect {
		report.Record = f.record.Load()
		report.Listeners = f.ports.Units.Listeners()
		report.RunsHook = f.ports.RunsHook != nil && f.ports.RunsHook()
		if f.ports.Balanced != nil {
			report.Balanced = f.ports.Balanced()
		}
	}
	if request.WithFiles && f.ports.Files != nil {
		report.Files = f.ports.Files(report.File)
	}
	if err == nil {
		err = f.assistProof(ctx, request, &report)
	}

	return report, err
}

// stepTimeout exceeds the time after which systemd kills a unit that does not stop.
const stepTimeout = 3 * time.Minute

// locked runs one change at a time. A change that has begun outlasts its requester, but not the agent.
func (f *Feature) locked(ctx context.Context, do func(context.Context) error) error {
	if !async.Send(ctx.Done(), f.busy, struct{}{}) {
		return ctx.Err()
	}
	defer func() { <-f.busy }()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	defer context.AfterFunc(f.Tasks.Context(), cancel)()

	return do(ctx)
}

func (f *Feature) load() {
	f.heardAt.Store(new(time.Now()))
	f.commandAt.Store(new(time.Now()))
	if record := new(migration.Record); f.ports.Store.LoadMigration(record) {
		f.setRecord(record)
	}
}

func (f *Feature) setRecord(record *migration.Record) {
	f.record.Store(record)
	f.Facts.HasProbeWorked.Store(false)
	f.Facts.IsMoving.Store(record != nil && record.Phase == migration.Open && !record.IsBack)
	_ = f.ports.MarkMoving.set(f.Facts.IsMoving.Load()) // otherwise an address waits only for the usual time
	f.Facts.HasOldServices.Store(record != nil && record.RunsServices() && (record.IsBack || record.Phase == migration.Restored))
}

// save replaces the record, or removes it for nil.
func (f *Feature) save(record *migration.Record) (err error) {
	var data []byte
	if record != nil {
		data, err = json.Marshal(record)
	}
	if err == nil {
		err = f.ports.Store.SaveMigration(data)
	}
	if err != nil {
		return fmt.Errorf("save the state of the migration: %w", err)
	}
	f.setRecord(record)
	async.Wake(f.changed)

	return nil
}
