package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/agent/sdnotify"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/units"
)

const (
	// queryTimeout bounds the questions to PID 1 for a request of the agent, and those at the guard's exit.
	queryTimeout = 5 * time.Second
	// markTimeout bounds the wait for the mark on disk. A slow disk must not keep the watchdog from being armed.
	markTimeout = time.Second
)

// feeder runs the keeper of the hardware watchdog. It has its own goroutine, because a driver may block. The goroutine of the
// socket waits for PID 1 and for the disk, so that neither delays a feed.
type feeder struct {
	system *systemHost
	node   watchdog.Node
	// quietAt is that of the guard.
	quietAt *atomic.Int64
	// restart ends the guard, which systemd starts again.
	restart func()
	// calls carries work to the goroutine of run. It is unbuffered and never closed.
	calls chan func()
	mark  *armedMark

	// Only the goroutine of run uses the remaining fields.
	keeper     *watchdog.Keeper
	record     *lease.Follower
	lastRecord lease.Record
	store      descriptorStore
	// armedTerm, lastError and hasWarned are what the journal has been told. fedAt is the time of the last feed.
	armedTerm uint64
	lastError string
	hasWarned bool
	fedAt     int64
}

// startFeeder starts the goroutines, which end with the host.
func startFeeder(w *systemHost, quietAt *atomic.Int64, restart func()) {
	f := &feeder{
		system: w, node: watchdog.Node{RunDir: w.runDir, StateDir: stateDir, Boot: watchdog.BootID()}, quietAt: quietAt, restart: restart,
		calls: make(chan func()), record: lease.NewFollower(w.recordPath), fedAt: w.now(),
		store: descriptorStore{sdnotify.New(os.Getenv("NOTIFY_SOCKET"))},
	}
	f.mark = &armedMark{node: f.node}
	f.keeper = watchdog.NewKeeper(f, f.node.LoadState(), f.store.inherited())
	f.mark.set(f.keeper.State().Term != 0)
	w.active.Go(func() { f.run(w.ctx) })
	w.active.Go(func() {
		err := f.node.Serve(w.ctx, func(r watchdog.Request) watchdog.Report { return f.handle(w.ctx, r) })
		if err != nil && hasDeviceAccess() {
			w.log(msgWatchdogFailed, field{"error", err.Error()})
		}
	})
}

func (f *feeder) run(ctx context.Context) {
	defer f.record.Close()
	for {
		var due <-chan time.Time // nil while the device rests
		if interval := f.step(); interval > 0 {
			due = time.After(interval)
		}
		select {
		case <-due:
		case call := <-f.calls:
			call()
		case <-ctx.Done():
			f.leave(context.WithoutCancel(ctx))

			return
		}
	}
}

// step steps the keeper, reports what has changed, and returns the time until the next step.
func (f *feeder) step() time.Duration {
	action, err := f.keeper.Step()
	state := f.keeper.State()
	now := f.system.now()
	if state.Term != f.armedTerm {
		kind := msgWatchdogArmed
		if state.Term == 0 {
			kind = msgWatchdogDisarmed
		}
		f.system.log(kind, field{"device", state.Device}, field{"timeout", state.Timeout.String()},
			field{"term", number(cmp.Or(state.Term, f.armedTerm))})
		f.armedTerm = state.Term
	}
	switch {
	case err != nil && err.Error() != f.lastError:
		f.lastError = err.Error()
		f.system.log(msgWatchdogFailed, field{"error", f.lastError})
	case err == nil && action != watchdog.Starve:
		f.fedAt = now
		f.hasWarned = false
		f.lastError = ""
	case !f.hasWarned && now-f.fedAt >= int64(state.Timeout/2):
		f.hasWarned = true
		f.system.log(msgWatchdogStarves, field{"device", state.Device}, field{"timeout", state.Timeout.String()},
			field{"term", number(state.Term)})
	}

	return f.keeper.Interval(action)
}

// handle answers a request of the agent, on the goroutine of the socket.
func (f *feeder) handle(ctx context.Context, request watchdog.Request) (report watchdog.Report) {
	if request.Device != "" && needsRestart() {
		f.restart()

		return report
	}
	conflict := checkSystemd(ctx, request.Device)
	if conflict != nil {
		request = watchdog.Request{} // gives up a device that is not armed
	}
	handled := make(chan error, 1) // buffered, so that run does not wait
	call := func() {
		err := f.keeper.Handle(request)
		report.State = f.keeper.State()
		handled <- err
	}
	if !async.Send(ctx.Done(), f.calls, call) {
		return report
	}
	if err := cmp.Or(conflict, <-handled); err != nil {
		report.Error = err.Error()
	}
	if err := f.mark.await(); err != nil {
		f.system.log(msgWatchdogFailed, field{"error", "resets are not counted: " + err.Error()})
	}

	return report
}

// hasDeviceAccess reports whether a watchdog was configured when this process started. Otherwise its /dev is private.
func hasDeviceAccess() bool { return os.Getenv("CSSC_WATCHDOG") != "" }

// needsRestart reports whether a watchdog has been configured since.
func needsRestart() bool {
	_, err := os.Stat(filepath.Join("/run/systemd/generator", units.GuardDeviceDropIn))

	return err == nil && !hasDeviceAccess()
}

// checkSystemd returns an error unless systemd leaves the device alone.
func checkSystemd(ctx context.Context, device string) error {
	if device == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	conn := units.NewPrivateConn(units.Options{})
	defer conn.Close()
	own, settings, err := conn.WatchdogUse(ctx)
	if err != nil {
		return fmt.Errorf("find out whether systemd uses %s: %w", device, err)
	}

	return watchdog.CheckSystemd(device, own, settings)
}

// leave disarms the device at a shutdown in which systemd has stopped the members after the agent, which could not release the lease.
func (f *feeder) leave(ctx context.Context) {
	_, _ = f.keeper.Step()
	if f.keeper.State().Device == "" {
		return
	}
	f.store.notify.Send("EXTEND_TIMEOUT_USEC=" + signed((queryTimeout + 2*markTimeout).Microseconds()))
	f.keeper.Leave(f.keeper.State().Term != 0 && f.hasShutDown(ctx))
	_ = f.mark.await() // the next boot counts a reset too many
}

// hasShutDown reports whether the system shuts down and all members have ended.
func (f *feeder) hasShutDown(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	conn := units.NewPrivateConn(units.Options{})
	defer conn.Close()
	if isStopping, err := conn.Stopping(ctx); err != nil || !isStopping {
		return false
	}
	members, err := f.system.systemd.read(ctx, conn, f.system.systemd.members.Load().ofTargets())

	return err == nil && !slices.ContainsFunc(members, func(m units.MasterMember) bool {
		return !holdsNothing(m) || m.Group != "" && f.system.populated(m.Group)
	})
}

// Observe implements [watchdog.Host]. As for the guard, the last record stays active if the file cannot be read.
func (f *feeder) Observe() watchdog.Observation {
	if record, err := f.record.Inspect(); err == nil {
		f.lastRecord = record
	}
	seen := observeLease(f.lastRecord, f.quietAt.Load(), f.system.now())
	if seen.IsQuiet {
		_, err := os.Lstat(filepath.Join(f.node.RunDir, "role", "master"))
		seen.IsQuiet = errors.Is(err, fs.ErrNotExist)
	}

	return seen
}

// Open implements [watchdog.Host].
func (f *feeder) Open(path string) (watchdog.Device, error) { return f.store.open(path) }

// Save implements [watchdog.Host].
func (f *feeder) Save(state watchdog.State) error {
	f.mark.set(state.Term != 0)

	return f.node.SaveState(state)
}
