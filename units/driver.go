package units

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/packagelock"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	defaultPollInterval = time.Second
	// jobBatchDelay delays the reading after the end of a job, so that other jobs that end at the
	// same time are read with the same call.
	jobBatchDelay = 10 * time.Millisecond
	// killInterval is the interval at which a unit that still runs gets SIGKILL again.
	killInterval = 200 * time.Millisecond
	// sparedKills is the number of these signals that spare the unit's stop commands.
	sparedKills = 5
)

// Driver starts and stops the members of level targets. [Driver.Run] must be running. Safe for
// concurrent use.
type Driver struct {
	link *link
	jobs *jobTracker
	// memberCache holds the members of all level targets.
	memberCache memberCache
	watch       unitWatch
	statuses    statusWatch
	restarts    restartWatch
	servers     serverWatch
	// jobResults holds the property Result of the services of timers and paths.
	jobResults statusWatch
	// subunitFiles has the unit file of each subunit that was seen as a key.
	subunitFiles sync.Map
	// attempts maps a unit to its attempt.
	attempts sync.Map
	// reloaded has the units that FailedReload need not read, because no job of theirs has failed since it did.
	reloaded sync.Map
	// packages reads what the package manager does to the units.
	packages func(units []packagelock.Unit) levels.PackageActivity
	// progress maps a levels.TaskID to its *progressWatch.
	progress sync.Map
	// pollInterval is the interval at which a task reads the units' states, in case a signal was lost.
	pollInterval time.Duration
	// guardActive holds a bool, from the first signal about the guard on.
	guardActive atomic.Value
	// isHolderOverdue reports that the holder of the addresses did not run at the last reading.
	isHolderOverdue atomic.Bool
	// changed has capacity 1, because several changes need one new reading. It is never closed.
	changed chan struct{}
	// reloads has capacity 1 and holds the newest state. It is never closed.
	reloads chan bool
}

// NewDriver returns a Driver that is not connected yet.
func NewDriver(options Options) *Driver {
	d := &Driver{
		link: newLink(options, systemdName), jobs: newJobTracker(), pollInterval: defaultPollInterval,
		changed: make(chan struct{}, 1), reloads: make(chan bool, 1),
		restarts: restartWatch{histories: map[dbus.ObjectPath]*restartHistory{}},
		servers:  serverWatch{all: map[string]*server{}, createdAt: monotonicNow()},
		packages: func(units []packagelock.Unit) levels.PackageActivity { return packagelock.Activity("/", units...) },
	}
	d.link.onSignal = d.handleSignal
	d.link.ready = d.subscribe
	d.link.ends.isWatched = d.watch.contains
	for _, member := range []string{"JobRemoved", "Reloading", "UnitFilesChanged"} {
		d.link.matches = append(d.link.matches, []dbus.MatchOption{
			dbus.WithMatchSender(systemdName), dbus.WithMatchObjectPath(systemdObject),
			dbus.WithMatchInterface(systemdManager), dbus.WithMatchMember(member),
		})
	}
	d.link.matches = append(d.link.matches, []dbus.MatchOption{
		dbus.WithMatchSender(systemdName), dbus.WithMatchPathNamespace(systemdObject + "/unit"),
		dbus.WithMatchInterface(propertiesInterface), dbus.WithMatchMember("PropertiesChanged"), dbus.WithMatchArg(0, unitInterface),
	})

	return d
}

// ForGroup returns a Driver for a named group that uses the connection of d, so d must keep running. With a connection for each group, the
// bus would copy each signal that often, and this process would decode each copy.
func (d *Driver) ForGroup(group string, log *slog.Logger) *Driver {
	own := NewDriver(Options{Address: d.link.options.Address, Logger: log, Group: group})
	own.link.lender = d.link

	return own
}

// Run keeps the driver connected until ctx ends. Then it returns nil.
func (d *Driver) Run(ctx context.Context) error {
	var beside sync.WaitGroup
	defer beside.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	beside.Go(func() { d.watchServers(ctx) })

	return d.link.run(ctx)
}

// Changed receives after a daemon-reload, after a reconnect, after a level target or a member was started
// or stopped by others, and after the guard or a unit of the last call of Ended has ended, restarts or has become active. The
// caller should then read Members, Lost and Ended again. The channel has
// capacity 1 and is never closed.
func (d *Driver) Changed() <-chan struct{} { return d.changed }

// Reloads receives true when systemd begins a daemon-reload, during which it neither starts nor stops a unit, and false
// at its end.
func (d *Driver) Reloads() <-chan bool { return d.reloads }

// reportReload replaces a state that was not received yet.
func (d *Driver) reportReload(active bool) {
	select {
	case <-d.reloads:
	default:
	}
	async.Offer(d.reloads, active)
}

func (d *Driver) notifyChanged() {
	async.Wake(d.changed)
}

// subscribe requests all signals of PID 1. Without it, PID 1 reports only the jobs that this
// connection requested, and not their dependencies.
func (d *Driver) subscribe(ctx context.Context, s *session) error {
	err := callManager(ctx, s, "Subscribe").Err
	if err != nil && !isRemote(err, systemdName+".AlreadySubscribed") {
		return fmt.Errorf("subscribe to systemd: %w", err)
	}
	s.ends.listenFrom(monotonicNow())
	d.watch.forget()
	d.notifyChanged()
	d.reportReload(false) // systemd answers, and the signal may be lost

	return nil
}

// handleSignal handles a signal of PID 1. It ignores signals with arguments of unexpected types.
func (d *Driver) handleSignal(signal *dbus.Signal) {
	switch signal.Name {
	case systemdManager + ".JobRemoved":
		id, known := argument[uint32](signal, 0)
		_, placed := argument[dbus.ObjectPath](signal, 1)
		unit, named := argument[string](signal, 2)
		result, ended := argument[string](signal, 3)
		if !known || !placed || !named || !ended {
			return
		}
		switch result {
		case "canceled":
			d.noteCanceledJob(unit)
		case "failed":
			d.link.ends.jobFailed(unit, id)
			d.reloaded.Delete(unit)
		}
		target, _ := parseTarget(unit)
		isTarget := isTargetOf(d.link.options.Group, unit)
		isOther := !d.jobs.hasTasks() && (d.memberCache.contains(unit) || d.mayBeSubunit(unit))
		if isTaskTarget := d.jobs.removed(id, unit, result); isOther || !isTaskTarget && isTarget && !target.Momentary() {
			d.notifyChanged()
		}
	case propertiesChanged:
		d.handleProperties(signal)
	case systemdManager + ".Reloading":
		d.memberCache.invalidate()
		if active, ok := argument[bool](signal, 0); ok {
			d.reportReload(active)
			if !active {
				d.notifyChanged()
			}
		}
	case systemdManager + ".UnitFilesChanged":
		d.memberCache.invalidate()
		d.notifyChanged()
	}
}

// noteCanceledJob has a watched unit read again. A stop may have replaced its restart, which changes no state.
func (d *Driver) noteCanceledJob(unit string) {
	isWatched := d.watch.contains(busPath(unit))
	if isWatched || d.jobs.hasTasks() {
		d.link.ends.noteCancellation(unit, monotonicNow())
	}
	if isWatched {
		d.watch.forget()
		d.notifyChanged()
	}
}

func (d *Driver) handleProperties(signal *dbus.Signal) {
	changed, _ := argument[propertyValues](signal, 1)
	activeState := value[string](changed, "ActiveState")
	isHolder := signal.Path == busPath(addressunit.Holder)
	if activeState != "" {
		st := parseState(changed)
		d.link.ends.observe(signal.Path, st)
		isRestarted := d.watch.contains(signal.Path) && d.restarts.observe(signal.Path, st)
		hasChanged := d.watch.unitChanged(signal.Path, st) || d.guardChanged(signal.Path, activeState)
		if hasChanged || (isRestarted || isHolder) && !d.watch.isSuspended() {
			d.notifyChanged()
		}
	}
	if kind, _ := argument[string](signal, 0); kind == serviceInterface &&
		(d.statuses.set(signal.Path, value[string](changed, "StatusText"), false) ||
			d.jobResults.set(signal.Path, value[string](changed, "Result"), false)) {
		d.notifyChanged()
	}
}

func (d *Driver) guardPath() dbus.ObjectPath {
	return busPath(names.UnitOf(d.link.options.Group, names.GuardUnit))
}

// guardChanged reports whether a signal says that the guard has become active, or is no longer active.
func (d *Driver) guardChanged(path dbus.ObjectPath, activeState string) bool {
	isActive := activeState == "active"

	return path == d.guardPath() && d.guardActive.Swap(isActive) != isActive
}

// argument returns one argument of a signal if it has exactly the type T. dbus.Store would convert
// other types.
func argument[T any](signal *dbus.Signal, index int) (T, bool) {
	if index >= len(signal.Body) {
		var zero T

		return zero, false
	}
	value, ok := signal.Body[index].(T)

	return value, ok
}

// Lost returns the expected targets that are neither active nor activating, in the given order.
// Momentary targets are skipped.
func (d *Driver) Lost(ctx context.Context, expected []levels.Target) ([]levels.Target, error) {
	expected = lists.Without(expected, levels.Target.Momentary)
	if len(expected) == 0 {
		return nil, nil
	}
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, fmt.Errorf("read level targets: %w", err)
	}
	states, err := s.readSummaries(ctx, lists.Map(expected, d.targetUnit))
	if err != nil {
		return nil, fmt.Errorf("read level targets: %w", err)
	}

	return lists.Filter(expected, func(target levels.Target) bool {
		return states[d.targetUnit(target)].down() || states[d.targetUnit(target)].activeState == "deactivating"
	}), nil
}
