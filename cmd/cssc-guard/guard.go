package main

import (
	"context"
	"errors"
	"io/fs"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/units"
)

const (
	// defaultTick is the interval for reading the lease if its length is unknown, and the longest one
	// during a forced termination.
	defaultTick = 250 * time.Millisecond
	// listRefreshInterval is the interval for listing the members during a lease, in case a signal
	// was lost.
	listRefreshInterval = 5 * time.Minute
	// leaseNotHeld is the value of refreshAt on a node without a lease.
	leaseNotHeld = lease.Forever
	// logInterval is the minimum time between two messages about the same problem.
	logInterval = 10 * time.Second
	// restFactor is how many times longer than its last pass a polling loop sleeps. The guard has real-time priority, and would
	// otherwise take a slow CPU away from PID 1 and from the processes that must exit.
	restFactor = 9
)

// host is the guard's access to the node. Tests replace it. No method except wait blocks.
type host interface {
	// now returns the time of the lease clock in nanoseconds.
	now() int64
	// wait returns at the given time or earlier.
	wait(until int64)
	// read returns the current lease record.
	read() (lease.Record, error)
	// members returns the newest list of members.
	members() memberList
	// requestList requests a new list and returns at once.
	requestList()
	// expediteList skips one pause between two lists.
	expediteList()
	// disconnect closes the connections to PID 1 until the next request. Later lists omit the former members.
	disconnect()
	// forbidStarts makes systemd refuse to start members again.
	forbidStarts()
	// noteEnded tells the next agent that the guard is ending these members, which have had a process until now.
	noteEnded(term uint64, names []string)
	// stop and kill send requests to PID 1 and do not wait for the replies.
	stop(names []string)
	kill(names []string)
	// lastError returns the last error or refusal of PID 1, or "".
	lastError() string
	// isSystemdResponsive reports whether no list is outstanding from PID 1, or has sent anything since the last call.
	isSystemdResponsive() bool
	// removeAddresses removes the addresses that these units have added, and does not wait for that.
	removeAddresses(names []string)
	// killGroup kills every process of a control group, except for the stop command of a resource.
	killGroup(group string) error
	// freeze stops or continues every process of a control group.
	freeze(group string, on bool)
	// populated reports whether a control group contains a process.
	populated(group string) bool
	// inspect describes the threads of a populated control group.
	inspect(group string) threads
	// isResourceStopping reports whether the stop command of a resource runs in a control group.
	isResourceStopping(group string) bool
	// isStartPending reports whether PID 1 waits until a process of the group has called exec.
	isStartPending(group string) bool
	// reboot asks PID 1 for a forced reboot, and the kernel after the grace time.
	reboot(grace time.Duration, reason rebootReason)
	// ping notifies systemd's watchdog.
	ping()
	// setWatchdog changes the timeout of systemd's watchdog and reports whether systemd will receive that.
	setWatchdog(timeout time.Duration) bool
	log(kind messageKind, fields ...field)
}

// memberList is a list of the units that are members of the master's targets, or have been during this mastership.
type memberList struct {
	// since is the time of the request for the list, or 0 if there is no list yet.
	since   int64
	members []units.MasterMember
}

// guard watches the lease. Only the goroutine of run uses it.
type guard struct {
	host host
	// pingInterval is the longest time between two readings of the lease, each with a ping for the watchdog.
	pingInterval time.Duration
	// tick is the interval during a forced termination.
	tick time.Duration
	// watchdogTimeout is the timeout that systemd applies, or 0. pingedAt is the time of the last ping.
	watchdogTimeout time.Duration
	pingedAt        int64
	// leaseLength is the length of a regular lease, or 0 if it is unknown.
	leaseLength time.Duration

	// lastRecord is the newest valid record. It stays active if the file cannot be read later.
	lastRecord lease.Record
	// termination is the forced termination in progress, or nil.
	termination *termination
	// stoppedAt is when the orderly stop was requested, or 0. savingAt is when a member was last known to be stopping.
	stoppedAt, savingAt int64
	// refreshAt is the time of the next listing of the members.
	refreshAt int64
	// readError is the last reported error of the record. nextErrorLog is when it may be reported again.
	readError    string
	nextErrorLog int64
	// quietAt is the time at which the termination last found all members ended, or 0. The feeder reads it.
	quietAt atomic.Int64
}

func newGuard(h host, watchdogTimeout time.Duration) *guard {
	g := &guard{host: h}
	g.useWatchdog(watchdogTimeout)

	return g
}

// run watches the lease until ctx ends.
func (g *guard) run(ctx context.Context) {
	g.host.log(msgStarted, field{"tick", g.pingInterval.String()})
	next := g.check()
	g.thawLeftovers()
	for ctx.Err() == nil {
		g.host.wait(next)
		next = g.check()
	}
	g.thawAll()
}

// thawLeftovers thaws groups that a killed guard has left frozen. run calls check first, so that
// members without a lease are dead by then.
func (g *guard) thawLeftovers() {
	for _, member := range g.host.members().members {
		if member.Group != "" && (g.termination == nil || !g.termination.frozen[member.Group]) {
			g.host.freeze(member.Group, false)
		}
	}
}

// thawAll thaws all groups, because PID 1 would block on a command that it starts in a frozen
// group.
func (g *guard) thawAll() {
	if g.termination != nil {
		for group := range g.termination.frozen {
			g.thaw(group)
		}
	}
}

// check reads the lease once, does what is due, and returns the time of the next check.
func (g *guard) check() int64 {
	now := g.host.now() // before the record, which may be renewed during a delay between the two
	g.readLease()
	g.serveWatchdog(now)
	nextPing := g.pingedAt + int64(g.pingInterval)
	g.stopInOrder(now)
	switch {
	case g.lastRecord.Due(now) && g.awaitsStop(now):
		g.host.removeAddresses(unitNames(g.host.members().members))
		g.host.requestList()

		return min(nextPing, now+int64(g.tick))
	case g.lastRecord.Due(now):
		next := g.terminate(now)
		end := g.host.now()

		return min(nextPing, max(next, end+min(restFactor*(end-now), int64(g.tick))))
	case g.lastRecord.Held:
		g.endTermination()
		if g.refreshAt == leaseNotHeld { // a list would slow down the first starts of the takeover
			g.refreshAt = now + int64(min(g.leaseLength/8, relistDelay))
		}
		if now >= g.refreshAt {
			g.refreshAt = now + int64(listRefreshInterval)
			g.host.requestList()
		}
	default:
		g.endTermination()
		g.refreshAt = leaseNotHeld
		g.host.disconnect()
	}

	return min(nextPing, g.refreshAt, g.nextReading(now))
}

// nextReading returns the time of the next reading. Without a lease it is early enough for one that begins meanwhile: the
// agent records a lease up to 0.6 of its length after its start, and the guard must act after 0.89. A lease that follows
// another begins after the last reading, so its time to act comes later.
func (g *guard) nextReading(now int64) int64 {
	r := g.lastRecord
	next := now + int64(g.pingInterval)
	if now < r.StopAt {
		next = min(next, r.StopAt)
	}
	length := r.Until - r.From
	switch {
	case r.Until == lease.Forever, length <= 0: // the next lease may have any length
		return min(next, now+int64(defaultTick))
	case !r.Held, r.KillAt == 0:
		return min(next, now+length/4)
	}
	if last := r.KillAt - int64(g.pingInterval/8); now < last { // the last wait is short, because CLOCK_BOOTTIME may be slow by a tenth
		return min(next, last)
	}

	return min(next, r.KillAt)
}

// endTermination ends a forced termination, because there is a new lease or the agent has released
// it.
func (g *guard) endTermination() {
	if g.termination != nil {
		g.thawAll()
		g.host.log(msgTerminationOver, field{"term", number(g.termination.term)})
		g.termination = nil
		g.quietAt.Store(0)
	}
}

// readLease reads the record. If that fails, the last record stays active.
func (g *guard) readLease() {
	record, err := g.host.read()
	switch {
	case err == nil:
		if g.lastRecord.Held != record.Held || g.lastRecord.Term != record.Term {
			g.host.log(msgLeaseRecorded, field{"term", number(record.Term)}, field{"held", strconv.FormatBool(record.Held)})
		}
		g.noteLeaseLength(record)
		g.lastRecord = record
		g.readError = ""
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, lease.ErrNone):
		if g.lastRecord.Held { // the agent can neither renew nor release this lease
			g.logReadError("the lease record was deleted")
		}
	default:
		g.logReadError(err.Error())
	}
}

// logReadError reports an unreadable record, the same error at most once in logInterval.
func (g *guard) logReadError(why string) {
	now := g.host.now()
	if why == g.readError && now < g.nextErrorLog {
		return
	}
	g.readError = why
	g.nextErrorLog = now + int64(logInterval)
	g.host.log(msgLeaseUnreadable, field{"error", why}, field{"held", strconv.FormatBool(g.lastRecord.Held)})
}
