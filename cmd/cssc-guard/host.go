package main

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/agent/sdnotify"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// systemHost implements host on the real system.
type systemHost struct {
	groups

	record     *lease.Follower
	recordPath string
	runDir     string
	reboots    rebootStore
	timer      *lease.Timer
	systemd    *systemdClient
	notify     *sdnotify.Notifier
	journal    *journal
	// removals has the units whose addresses must go. It is never closed, and has capacity 1, because the guard repeats its requests.
	removals chan []string
	// disconnected reports whether the connections to PID 1 are closed or about to be.
	disconnected bool
	// primaries is what the agent had listed at the last call of members.
	primaries []string
	// interval is that of systemd's watchdog, or 0 if there is none.
	interval time.Duration

	ctx    context.Context //nolint:containedctx // ends with the process
	cancel context.CancelFunc
	active sync.WaitGroup
}

func newSystemHost(ctx context.Context, s settings) (*systemHost, error) {
	timer, err := lease.NewTimer()
	if err != nil {
		return nil, err
	}
	interval, _ := daemon.SdWatchdogEnabled(false) // 0 after an error
	w := &systemHost{
		record: lease.NewFollower(s.record), runDir: filepath.Dir(s.record), timer: timer, groups: findGroups(s.groups),
		notify: sdnotify.New(os.Getenv("NOTIFY_SOCKET")), journal: newJournal(), interval: interval,
		removals: make(chan []string, 1), recordPath: s.record,
	}
	w.systemd = newSystemdClient(filepath.Join(w.runDir, "guard-members"), w.now)
	w.reboots = rebootStore{stateDir: names.DirOf(names.OwnGroup(), stateDir), runDir: w.runDir}
	w.ctx, w.cancel = context.WithCancel(ctx)

	return w, nil
}

// start starts the guard's helper goroutines and reports to systemd that the guard is ready.
func (w *systemHost) start() {
	status := raisePriority()
	w.active.Go(func() { w.systemd.run(w.ctx, w.systemd.listQueue) })
	w.active.Go(func() { w.systemd.run(w.ctx, w.systemd.commandQueue) })
	w.active.Go(func() { w.journal.run(w.ctx) })
	w.active.Go(func() { w.runRemovals(w.ctx) })
	w.active.Go(func() {
		if err := lease.Watch(w.ctx, w.recordPath, w.timer.Wake); err != nil {
			w.log(msgLeaseUnwatched, field{"error", err.Error()})
		}
	})
	go w.reboots.report(w.journal.send) // close does not wait for the disk
	// The end of ctx interrupts wait.
	w.active.Go(func() {
		<-w.ctx.Done()
		w.timer.Interrupt()
	})
	w.warmUp()
	w.requestList() // a list is then available even if PID 1 does not answer later
	w.notify.Send("READY=1\nSTATUS=" + status)
}

// warmUp calls the functions of the forced termination once, so that their code is in memory if the
// disk fails.
func (w *systemHost) warmUp() {
	const missingGroup = "/cssc-guard-rehearsal"
	_ = w.killGroup(missingGroup)
	_ = w.inspect(missingGroup)
	_ = w.populated(missingGroup)
	_ = w.hasUnexecutedChild(missingGroup)
}

func (w *systemHost) close() {
	w.cancel()
	w.active.Wait()
	w.timer.Close()
	w.record.Close()
}

func (w *systemHost) now() int64 { return w.timer.Now() }

// wait sleeps at most an eighth of the lease, so a slowed CLOCK_BOOTTIME delays it little.
func (w *systemHost) wait(until int64)            { w.timer.Wait(until) }
func (w *systemHost) read() (lease.Record, error) { return w.record.Inspect() }

func (w *systemHost) requestList() {
	w.disconnected = false
	w.systemd.listQueue.enqueue(func(p *pendingRequests) {
		p.list = true
		p.disconnect = false
	})
	w.systemd.commandQueue.enqueue(func(p *pendingRequests) {
		p.connect = true
		p.disconnect = false
	})
}

func (w *systemHost) expediteList() { async.Wake(w.systemd.urgent) }

func (w *systemHost) disconnect() {
	if w.disconnected {
		return
	}
	w.disconnected = true
	for _, queue := range []*requestQueue{w.systemd.listQueue, w.systemd.commandQueue} {
		queue.enqueue(func(p *pendingRequests) {
			p.disconnect = true
			p.forget = true
		})
	}
}

// forbidStarts removes the file on which the members have a condition. An error changes nothing: the
// members are killed again if they start.
func (w *systemHost) forbidStarts() {
	_ = units.RoleFiles{RunDir: w.runDir}.Set(levels.RoleMaster, false)
}

func (w *systemHost) stop(members []string) {
	w.systemd.commandQueue.enqueue(func(p *pendingRequests) { p.stop = lists.AppendNew(p.stop, members...) })
}

func (w *systemHost) kill(members []string) {
	w.systemd.commandQueue.enqueue(func(p *pendingRequests) { p.kill = lists.AppendNew(p.kill, members...) })
}

func (w *systemHost) lastError() string { return w.systemd.lastError() }
func (w *systemHost) ping()             { w.notify.Send("WATCHDOG=1") }

func (w *systemHost) isSystemdResponsive() bool { return w.systemd.isResponsive() }

func (w *systemHost) setWatchdog(timeout time.Duration) bool {
	return w.notify.Send("WATCHDOG_USEC=" + signed(timeout.Microseconds()))
}

func (w *systemHost) log(kind messageKind, fields ...field) {
	w.journal.put(kind, fields)
}

// reboot asks PID 1 for the reboot, which syncs the file systems first. After the grace time it
// calls reboot(2), so that neither a hanging PID 1 nor the disk can prevent the reboot.
func (w *systemHost) reboot(grace time.Duration, reason rebootReason) {
	reason.Time = time.Now()
	w.log(msgReboot, field{"grace", grace.String()})
	w.systemd.commandQueue.enqueue(func(p *pendingRequests) { p.reboot = true })
	w.active.Go(func() {
		waitForReboot(w.ctx, grace, func() { _ = w.reboots.save(reason) }) // the journal has the reason too, if it survives
		_ = unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART)
	})
}
