package main

import (
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
)

const (
	// watchdogParts and minWatchdogTimeout give the timeout that cssc-generator writes for a lease.
	watchdogParts      = 3
	minWatchdogTimeout = 250 * time.Millisecond
	// leastSpare is the minimum time that remains of the watchdog's timeout at a ping, in case the guard wakes up late.
	leastSpare = 25 * time.Millisecond
)

// useWatchdog makes the guard ping after three quarters of the timeout, or earlier if less than leastSpare would remain. A timeout
// of 0 means that there is no watchdog.
func (g *guard) useWatchdog(timeout time.Duration) {
	g.watchdogTimeout = timeout
	g.pingInterval = defaultTick
	if timeout > 0 {
		g.pingInterval = max(timeout-max(timeout/4, leastSpare), timeout/2)
	}
	g.tick = min(g.pingInterval, defaultTick)
}

// noteLeaseLength derives the configured lease from a new record. A longer lease counts once it is renewed, because the one
// for a restart of the agent is longer too. That of a pause never counts: renewals do not move its end.
func (g *guard) noteLeaseLength(r lease.Record) {
	length := time.Duration(r.Until - r.From)
	if r == g.lastRecord || r.Until == lease.Forever || length <= 0 || r.Due(g.host.now()) {
		return
	}
	before := time.Duration(g.lastRecord.Until - g.lastRecord.From)
	if g.lastRecord.Held && 2*(length-before).Abs() >= time.Duration(r.From-g.lastRecord.From) {
		before = 0
	}
	if r.Held {
		length = min(length, max(before, g.leaseLength, watchdogParts*g.watchdogTimeout))
	}
	g.leaseLength = length
}

// serveWatchdog pings the watchdog and adapts its timeout to the lease, because systemd reads WatchdogSec= only when the guard
// starts. Not every check pings: PID 1 handles notifications before it runs any job.
func (g *guard) serveWatchdog(now int64) {
	timeout := max(g.leaseLength/watchdogParts, minWatchdogTimeout)
	hasChanged := (timeout - g.watchdogTimeout).Abs() > g.watchdogTimeout/10 // a held lease is shorter by the clock drift
	if g.watchdogTimeout > 0 && g.leaseLength > 0 && hasChanged && g.host.setWatchdog(timeout) {
		g.useWatchdog(timeout)
	}
	if g.pingedAt == 0 || now >= g.pingedAt+int64(g.pingInterval/4) {
		g.pingedAt = now
		g.host.ping()
	}
}
