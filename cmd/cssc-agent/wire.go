package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/agent"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/endpoints"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/agent/sdnotify"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/internal/move/keepalivedconf"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/internal/witness/link"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/units"
)

const (
	// gcPercent lets the heap grow while many callbacks run. A memory limit would cost CPU time for
	// garbage collection then. An idle process stays below 20 MB.
	gcPercent = 100
	// tagBits keeps tags below 2^53, the largest integer that every JSON parser reads exactly.
	tagBits = 48
	// bootTimeout limits the wait for the system bus.
	bootTimeout = 20 * time.Second
)

// serve runs the agent until ctx ends.
func serve(ctx context.Context, s settings, complaints io.Writer) error {
	debug.SetGCPercent(gcPercent)
	lease.LockProgram()
	_ = os.MkdirAll(s.stateDir, 0o711) // the agent reports a directory that it cannot use
	level := new(slog.LevelVar)
	if !isJournal() {
		return serveNode(ctx, s, slog.NewTextHandler(complaints, &slog.HandlerOptions{Level: level}), level)
	}
	background, stopBackground := context.WithCancel(context.WithoutCancel(ctx))
	defer stopBackground()
	queue := &journalQueue{entries: make(chan entry, queueSize)}
	go queue.run(background)
	defer queue.flush()
	handler := agent.NewJournalHandler(level, queue.put)
	if err := serveNode(ctx, s, handler, level); err != nil {
		agent.LogEnded(background, handler, err)

		return errLogged
	}

	return nil
}

// serveNode runs the agent and the components around it.
func serveNode(ctx context.Context, s settings, handler slog.Handler, level *slog.LevelVar) error {
	log := slog.New(handler)
	n := newNode(ctx, s, log, "", &machine{
		systemd: units.NewDriver(units.Options{Address: s.bus, Logger: log}), reloading: make(chan struct{}, 1), binders: map[string][]string{},
	})
	defer n.end()
	incarnation, err := n.incarnation(ctx, s)
	if err != nil {
		return err
	}
	state, err := n.wire(ctx, s, handler, level, incarnation)
	if err != nil {
		return err
	}

	return errors.Join(n.run(), state.Close())
}

// node holds the components of one group.
type node struct {
	ctx              context.Context //nolint:containedctx // ends with the process or the first failed component
	fail             context.CancelCauseFunc
	componentContext context.Context //nolint:containedctx // ends after the agent, for the other components
	stop             context.CancelFunc
	active           sync.WaitGroup

	group   string
	machine *machine
	log     *slog.Logger
	driver  *units.Driver
	system  *units.System
	server  *dbusapi.Server
	backend backend
	// records are the open lease records.
	records []*lease.Writer
	// peerNode is the connection to the other nodes; nil in a cluster of one.
	peerNode atomic.Pointer[serfcmm.Node]
	// witness connects to a cssc-witness, if the configuration has one.
	witness *link.Link
	// endpointServer serves HTTP, if the configuration enables it. Only the default group has one.
	endpointServer *endpoints.Server
}

// newNode connects to systemd and logind.
func newNode(ctx context.Context, s settings, log *slog.Logger, group string, shared *machine) *node {
	n := &node{
		log: log, group: group, machine: shared,
		driver: shared.systemd,
		system: units.NewSystem(units.Options{Address: s.bus, Logger: log}),
	}
	n.ctx, n.fail = context.WithCancelCause(ctx)
	n.componentContext, n.stop = context.WithCancel(context.WithoutCancel(ctx))
	if group == "" { // it waits for the other groups
		keepInhibitor(n.system)
	} else {
		n.driver = shared.systemd.ForGroup(group, log)
	}
	n.start("talk to systemd", n.driver.Run)
	n.start("talk to logind", n.system.Run)

	return n
}

// keepInhibitor lets systemd hold the inhibitor while the agent restarts during a shutdown.
func keepInhibitor(system *units.System) {
	const name = "inhibitor"
	var inherited *os.File
	if fd, exists := sdnotify.Inherited(name); exists {
		inherited = os.NewFile(uintptr(fd), name)
	}
	manager := sdnotify.New(os.Getenv("NOTIFY_SOCKET"))
	system.KeepInhibitor(inherited, func(lock *os.File) {
		if lock == nil {
			manager.Remove(name)
		} else {
			manager.Store(name, int(lock.Fd()))
		}
	})
}

func (n *node) start(what string, run func(context.Context) error) {
	n.active.Go(func() {
		if err := run(n.componentContext); err != nil {
			n.fail(partError{fmt.Errorf("%s: %w", what, err)})
		}
	})
}

// end stops the components.
func (n *node) end() {
	n.stop()
	n.active.Wait()
	n.fail(nil)
	for _, record := range n.records {
		_ = record.Close() // its content stays valid
	}
}

// wire creates the agent, its D-Bus server and its HTTP endpoints.
func (n *node) wire(ctx context.Context, s settings, handler slog.Handler, level *slog.LevelVar, incarnation string) (*store.Store, error) {
	load := func() (config.Config, error) {
		if err := protectNewFiles(s.configDir); err != nil {
			n.log.WarnContext(ctx, "every user can read the configuration; give it the mode 0600", "error", err)
		}
		c, err := config.Load(s.configDir)
		if err == nil {
			_ = level.UnmarshalText([]byte(c.Local.LogLevel)) // config.Load has checked the value
		}

		return c, err
	}
	var now *config.Config
	if loaded, err := load(); err == nil { // else the agent reports the error
		now = &loaded
	}
	options, state, err := n.wireGroup(s, now, incarnation)
	if err != nil {
		return nil, err
	}
	if options.WatchdogInterval, err = daemon.SdWatchdogEnabled(false); err != nil {
		n.log.WarnContext(ctx, "watchdog not usable", "error", err)
	}
	options.Journal = handler
	options.Load = load
	options.Digest = func() string { return config.Digest(s.configDir) }
	source := endpointSource{&n.backend, n}
	n.endpointServer = endpoints.New(endpoints.Options{Source: source, Groups: source, Log: n.log})
	migrating := func() []netip.Addr { return n.backend.MigratingAddresses() }
	files := configFiles{s.configDir, n.peerNode.Load, migrating, n.system, s.runDir, &n.machine.scanning}
	p := &options.Ports
	foreign := units.Foreign{System: n.system}
	p.Bus = &busAdapter{n.server, n.endpointServer}
	p.Endpoints = n.endpointServer
	p.Groups = groupPorts{n, s, &options}
	p.Files = files
	p.AskAt = askAt
	p.Programs = watchPrograms(s, n.system)
	p.Notify = notifier{sdnotify.New(os.Getenv("NOTIFY_SOCKET")), n.machine}
	p.Fence = fenceUnits{n.system, s.runDir}
	p.Watchdog = watchdog.Node{RunDir: s.runDir, StateDir: s.stateDir, Boot: watchdog.BootID()}
	p.OldTools = foreign
	p.OldProcesses = foreign
	p.Balanced = foreign.VirtualServices
	p.Migration = state
	p.Connect = connect
	p.RunsHook = runsHook
	p.Loopback = ifaddr.LoopbackCopies
	p.MarkRetired = markerAt(filepath.Join(s.stateDir, names.RetiredName))
	p.MarkMoving = markerAt(filepath.Join(s.runDir, names.MovingName))
	p.OldFiles = func(path string) []byte {
		return keepalivedconf.Collect(cmp.Or(path, keepalivedconf.DefaultFile)).Pack()
	}
	n.backend.Agent = agent.New(options)

	return state, nil
}

// markerAt returns a function that creates or removes an empty file, so that a power cut does not undo it.
func markerAt(path string) func(exists bool) error {
	return func(exists bool) error {
		if exists {
			return atomicfile.Write(path, nil, atomicfile.Options{Mode: 0o644, Durability: atomicfile.Durable})
		}

		return errors.Join(atomicfile.Remove(path), atomicfile.Sync(filepath.Dir(path)))
	}
}

// wireGroup returns the options with the ports that every group has for itself. now is nil if the files are not valid.
func (n *node) wireGroup(s settings, now *config.Config, incarnation string) (agent.Options, *store.Store, error) {
	alerts := alertRunner{units.AlertRunner{Address: s.bus, RunDir: s.runDir}, n.machine}
	files := roleFiles{units.RoleFiles{RunDir: s.runDir, Group: n.group}, n.machine}
	s.runDir = names.DirOf(n.group, s.runDir)
	s.stateDir = names.DirOf(n.group, s.stateDir)
	known := cmp.Or(now, &config.Config{})
	state := store.New(store.Options{
		RunDir: s.runDir, StateDir: s.stateDir, Incarnation: incarnation, Machine: machineName(), HistoryRuns: known.Limits.HistoryRuns,
		Node: string(known.Levels.Node),
	})
	masterLease, err := n.openLease(s, lease.Path)
	viceLease, viceErr := n.openLease(s, lease.VicePath)
	pause, pauseErr := n.openLease(s, lease.PausePath)
	fenceRight, rightErr := n.openLease(s, lease.FenceRightPath)
	// A cluster of one has no lease that expires, so it also starts with a full or read-only /run.
	if err := errors.Join(err, viceErr, pauseErr, rightErr); err != nil && (now == nil || !now.ClusterOfOne()) {
		return agent.Options{}, nil, err
	}
	timer, err := lease.NewTimer()
	if err != nil {
		return agent.Options{}, nil, err
	}
	n.witness = link.New(filepath.Join(s.stateDir, names.WitnessKeysName), n.log)
	n.server = dbusapi.New(dbusapi.Options{Backend: &n.backend, Logger: n.log, Address: s.bus, Group: n.group})

	return agent.Options{
		Ports: agent.Ports{
			Units: driver{n.driver, n.machine}, RoleFiles: files, System: n.system, Store: state,
			NewPeers: n.newPeers(s), Lease: masterLease, ViceLease: viceLease, FenceRight: fenceRight, Pause: pause, Bus: n.server,
			DialChecker: dialChecker, DialObserver: dialChecker,
			Clock: agent.BootClock, LeaseClock: agent.NewLeaseClock(), Timer: timer,
			Alerts: alerts, Addresses: addressProber{n.system}, Witness: n.witness, OwnAddresses: nodecheck.OwnAddresses,
		},
		Version: version, Incarnation: incarnation, FirstTag: firstTag(), BusReady: n.server.Ready(),
	}, state, nil
}

// run returns when the agent has stopped or a required component has failed.
func (n *node) run() error {
	n.start("serve the bus", n.server.Run)
	n.start("talk to the witness", n.witness.Run)
	if n.endpointServer != nil {
		n.start("serve the HTTP endpoints", n.endpointServer.Run)
	}
	err := n.backend.Run(n.ctx)
	if failed, ok := errors.AsType[partError](context.Cause(n.ctx)); ok && err == nil {
		err = failed.error
	}

	return err
}

// partError marks the failure of a component among the causes that end the process.
type partError struct{ error }

func dialChecker(ctx context.Context) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "unix", checkwire.Socket)
}

// firstTag returns a random tag, so that a client cannot guess the tags of other invocations.
func firstTag() levels.Tag {
	var bytes [8]byte
	_, _ = rand.Read(bytes[:]) // never fails

	return levels.Tag(binary.LittleEndian.Uint64(bytes[:])>>(64-tagBits)) | 1
}

// notifier sends service states to systemd, if NOTIFY_SOCKET is set.
type notifier struct {
	pings   *sdnotify.Notifier
	machine *machine
}

// Notify sends one state. It waits if systemd does not read them.
func (n notifier) Notify(state string) error {
	if state == daemon.SdNotifyWatchdog && (n.machine.hasHungGroup() || n.pings.Send(state)) {
		return nil
	}
	_, err := daemon.SdNotify(false, state)

	return err
}

// busAdapter publishes on the bus and counts for the endpoints.
type busAdapter struct {
	*dbusapi.Server

	endpointServer *endpoints.Server
}

// Publish publishes the status and the notices.
func (b *busAdapter) Publish(status *levels.Status, notices []levelsmachine.Action) {
	b.Server.Publish(status, notices)
	b.endpointServer.ObserveGroup(status.Group, &status.View, notices)
}

// backend passes the agent to its servers, which must exist before it.
type backend struct{ *agent.Agent }

func runsHook() bool {
	marks, _ := filepath.Glob(names.HooksRunDir + "*/*") // the only error is a malformed pattern

	return len(marks) > 0
}
