package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
)

const (
	// lifetime is the time after which the kernel removes the address without a renewal. The kernel
	// counts whole seconds.
	lifetime = time.Second
	// longLifetime replaces it under a lease without an end. Each renewal is an event for all programs that follow the addresses, and ntpd
	// looks for a new one only after 3 s without any.
	longLifetime = ifaddr.LeasedSeconds * time.Second
	// expiryDelay is the time by which the kernel may be late, because it rounds its timer up.
	expiryDelay = 250 * time.Millisecond
	// renewMargin is the time that a renewal may take.
	renewMargin = 50 * time.Millisecond
	// shortLease is the longest lease that the kernel cannot enforce. The guard removes the address at its end.
	shortLease = 1750 * time.Millisecond
	// renewInterval is the interval between two renewals.
	renewInterval = lifetime / 4
	// retryInterval is the interval between two attempts to add the address.
	retryInterval = 50 * time.Millisecond
	// startLimit bounds the wait for the lease and for the interface.
	startLimit = 10 * time.Second
	// conflictLimit bounds the wait until another machine gives the address up.
	conflictLimit = 3 * time.Second
	// repairLimit bounds the time without the address before the program gives up.
	repairLimit = 5 * time.Second
	// announcements is how often the address is announced, at intervals of renewInterval. A switch or a
	// neighbor may miss one.
	announcements = 5
	// announceInterval is the interval between later announcements. A former holder that resumes from a pause answers the requests in
	// its queue by unicast, which this node cannot see. The next announcement brings those clients back.
	announceInterval = 2 * time.Second
	// deafDelay postpones them while the interface receives nothing. Such a node would draw the clients from one that serves them, and that
	// one defends its address only once in checkInterval.
	deafDelay = 2 * checkInterval
	// checkInterval is the interval at which the network is asked again who uses the address. RFC 5227 allows one defense in
	// that time.
	checkInterval = 10 * time.Second
)

// host is the access to the node. Tests replace it. A method that sends returns errThrottled if it must be called again later.
type host interface {
	// now returns the time of the lease clock in nanoseconds, and wait returns at such a time or earlier.
	now() int64
	wait(until int64)
	// read returns the current lease record.
	read() (lease.Record, error)
	// isPaused reports whether the cluster is paused.
	isPaused() bool
	// isMoving reports whether cssc migrate is taking the addresses over from another tool.
	isMoving() bool
	// inspect returns the state of the address. The error says why this node cannot have it.
	inspect() (addressState, error)
	// countTraffic returns a number that grows when the protocols of the address receive a packet. It follows inspect.
	countTraffic() (uint64, error)
	// user probes for the address and returns the hardware address of another machine that claims it, or "".
	user() (string, error)
	// ask sends a probe to a hardware address, and heard returns a claim since its last call. Neither waits.
	ask(hardware string, level urgency) error
	heard() claim
	// set adds the address or renews it. It may leave out a renewal of longLifetime that is not due.
	set(lifetime time.Duration) error
	// remove removes the address if it is there.
	remove() error
	// announce tells the neighbors that the address is here.
	announce(isFirst bool) error
	// ready reports to systemd that the address is there.
	ready()
	// report shows a problem in the status, until the next call. An empty text ends it.
	report(problem string)
	log(text string, err error)
}

// addressState is the state of the address on this node.
type addressState struct {
	// present reports that the kernel has the address.
	present bool
	// connected reports that the interface has a link.
	connected bool
	// received counts the packets of the interface.
	received uint64
}

// holder keeps the address. One goroutine owns it.
type holder struct {
	host host
	// role is "master" or "vice".
	role string
	// force adds the address even if another machine still answers after leftoverTimeout.
	force bool
	// fallback makes the start succeed at once without the lease, which another node may have for good.
	fallback bool
	// absent reports that the address was removed at the end of a lease, or that there was none yet.
	absent bool
	// isRemoved reports that the address was removed and has not been set since.
	isRemoved bool
	// record is the newest valid record. It remains active if the file cannot be read later.
	record lease.Record
	// pending is the number of announcements to make, and announceAt the time of the next one after them.
	pending    int
	announceAt int64
	// received is the last count of the interface, and receivedBefore the one at the last announcement.
	received, receivedBefore uint64
	// silent reports that the last announcement has failed.
	silent bool
	// connected is the last state of the link.
	connected bool
	// checkAt is the time of the next check for another user, and defendAt the earliest time of the next defense.
	checkAt, defendAt int64
	// inquiry is the running check of a claim, or nil.
	inquiry *inquiry
	// claimedSince is the time of the first claim that keeps this node from adding the address, or 0.
	claimedSince int64
	// claimant is the hardware address in that claim.
	claimant string
	// throttledSince is the time since which the probe before the addition has had to wait, or 0.
	throttledSince int64
	// reported is the other user that the status shows.
	reported string
	// failedSince is the time since which the address cannot be set, or 0.
	failedSince int64
}

// errNoLease says that the lease does not allow the address.
var errNoLease = errors.New("this node does not hold the lease of the")

// noLease returns errNoLease with the role.
func (h *holder) noLease() error { return fmt.Errorf("%w %s", errNoLease, h.role) }

// errReplaced ends a holder whose successor continues to renew the address.
var errReplaced = errors.New("the address was requested again")

// run adds the address, keeps it until ctx ends, and removes it.
func (h *holder) run(ctx context.Context) error {
	defer func() {
		if errors.Is(context.Cause(ctx), errReplaced) {
			return
		}
		if err := h.host.remove(); err != nil {
			h.host.log("remove the address", err)
		}
	}()
	err := h.take(ctx)
	if h.role == "vice" && errors.Is(err, errNoLease) { // there may be no master to give it, and the other services of the vice run
		if !h.fallback {
			h.host.log("the address is added later", err)
		}
		h.absent = true
		err = nil
	}
	if err != nil || ctx.Err() != nil {
		return err
	}
	h.host.ready()
	for ctx.Err() == nil {
		if err := h.keep(); err != nil {
			return err
		}
	}

	return nil
}

// take adds the address as soon as the lease allows it and no other machine uses it.
func (h *holder) take(ctx context.Context) error {
	begin := h.host.now()
	extension := time.Duration(0)
	for ctx.Err() == nil {
		limit, err := h.tryTake()
		if err == nil {
			return nil
		}
		if errors.Is(err, errThrottled) { // the wait for the lease may have used the time
			begin = h.host.now()
		}
		if _, isUsed := errors.AsType[*inUseError](err); isUsed && h.host.isMoving() { // the old tool serves until an agent has stopped it
			extension = migration.HandoverTimeout
		}
		if h.host.now() >= max(begin, h.claimedSince)+int64(max(limit, extension)) || h.fallback && errors.Is(err, errNoLease) {
			return err
		}
		h.host.wait(nextMultiple(h.host.now(), retryInterval))
	}

	return nil
}

// nextMultiple returns a time after now at which all waiting addresses wake together, and share one view of the kernel.
func nextMultiple(now int64, interval time.Duration) int64 {
	return (now/int64(interval) + 1) * int64(interval)
}

// tryTake tries once to add the address. With an error it returns how long to try again.
func (h *holder) tryTake() (limit time.Duration, err error) {
	if !h.mayRenew(renewMargin) {
		h.forgetProbes()

		return startLimit, h.noLease()
	}
	state, err := h.host.inspect()
	if err != nil {
		return startLimit, err
	}
	if !state.present { // else a killed process of this program has left it
		if limit, err := h.requireUnused(); err != nil {
			return limit, err
		}
	}
	if !h.mayRenew(renewMargin) { // the role can be given up during the question
		return startLimit, h.noLease()
	}
	h.connected = state.connected
	h.pending = announcements
	h.checkAt = h.host.now()
	h.forgetProbes()

	return startLimit, h.renew()
}

func (h *holder) forgetProbes() {
	h.inquiry = nil
	h.claimedSince = 0
	h.throttledSince = 0
}

// mayRenew reads the lease and reports whether it allows a renewal within the margin.
func (h *holder) mayRenew(margin time.Duration) bool {
	if record, err := h.host.read(); err == nil {
		h.record = record
	}

	return h.allows(margin)
}

// allows reports whether the kernel removes an address that is renewed within the margin before the lease ends. If the whole
// lease is too short for that, the guard does.
func (h *holder) allows(margin time.Duration) bool {
	r := h.record
	now := h.host.now()
	if !r.Held || r.Due(now) {
		return false
	}

	return r.Until == lease.Forever || r.Until-r.From <= int64(shortLease) || now+int64(lifetime+expiryDelay+margin) <= r.Until
}

// allowedLifetime returns longLifetime if no other node counts on an end of the lease, and the address would expire before the guard acts.
func (h *holder) allowedLifetime() time.Duration {
	if h.record.Until == lease.Forever && !h.record.Due(h.host.now()+int64(longLifetime+expiryDelay+renewMargin)) {
		return longLifetime
	}

	return lifetime
}

// renew sets the address and announces it if that is due. The process may have been paused in between, and the lease have
// ended, so it removes an address that was renewed too late.
func (h *holder) renew() error {
	h.isRemoved = false
	if err := h.host.set(h.allowedLifetime()); err != nil {
		return err
	}
	if !h.mayRenew(0) {
		_ = h.host.remove() // the kernel removes it otherwise

		return h.noLease()
	}
	h.announce()

	return nil
}

// announce makes an announcement if one is due. After an error it is repeated with the next renewal.
func (h *holder) announce() {
	due := h.announceAt
	if h.received == h.receivedBefore {
		due += int64(deafDelay)
	}
	if h.pending == 0 && h.host.now() < due {
		return
	}
	err := h.host.announce(h.pending == announcements)
	if errors.Is(err, errThrottled) {
		return
	}
	if err == nil {
		h.pending = max(h.pending-1, 0)
		h.announceAt = h.host.now() + int64(announceInterval)
		h.receivedBefore = h.received
	} else if !h.silent {
		h.host.log("announce the address", err)
	}
	h.silent = err != nil
}

// keep renews the address once and waits until the next renewal. It returns an error if the address cannot be set for
// repairLimit outside a pause.
func (h *holder) keep() error {
	now := h.host.now()
	may := h.mayRenew(renewMargin)
	next := now + int64(renewInterval)
	if h.record.KillAt > now {
		next = min(next, h.record.KillAt)
	}
	if !may {
		if !h.record.Held || h.record.Due(now) {
			h.absent = true
			h.isRemoved = h.isRemoved || h.host.remove() == nil
		} else if now+int64(lifetime) > h.record.Until { // after a stall the address has expired, and the agent is about to renew the lease
			next = min(next, nextMultiple(now, retryInterval))
		}
		h.forgetProbes()
		h.host.wait(next)

		return nil
	}
	err := h.repair()
	if err == nil {
		h.checkUser()
	}
	switch {
	case err == nil, errors.Is(err, errNoLease), errors.Is(err, errThrottled):
		h.failedSince = 0
	case h.failedSince == 0:
		h.failedSince = now
		if h.inquiry == nil { // else the claim may come from a cache
			h.host.log("renew the address", err)
		}
	case h.host.isPaused():
		h.failedSince = now
	case now >= h.failedSince+int64(repairLimit):
		return err
	}
	if h.pending == announcements && !h.silent { // clients wait for the first one
		next = min(next, nextMultiple(h.host.now(), renewInterval/2))
	}
	h.host.wait(next)

	return nil
}

// repair renews the address. If it was removed, or the link was down, it announces it again. After a time without a
// lease it is taken as at the start.
func (h *holder) repair() error {
	if h.absent {
		_, err := h.tryTake()
		h.absent = err != nil

		return err
	}
	state, err := h.host.inspect()
	if err != nil {
		return err
	}
	// The view that addresses share may be from before the addition. Another first announcement would then delay that of the next address.
	wasRemoved := !state.present && h.pending < announcements-1
	if wasRemoved || state.connected && !h.connected {
		h.pending = announcements
	}
	h.connected = state.connected
	h.received = state.received

	return h.renew()
}
