package watchdog

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

const (
	// feedsPerTimeout and maxFeedInterval determine the interval of the feeds.
	feedsPerTimeout = 4
	maxFeedInterval = time.Second
	// minFeedsBeforePretimeout is the number of feed intervals that must fit before a pretimeout that cannot be cleared.
	minFeedsBeforePretimeout = 2
	// starveInterval is the interval for checking whether the device may be fed again.
	starveInterval = 50 * time.Millisecond
	// shutdownTimeout is the timeout for a device that cannot be stopped and will not be fed again.
	shutdownTimeout = 10 * time.Minute
)

// Device is an open watchdog.
type Device interface {
	// Identify returns the name of the driver. It fails if the device cannot prove a stop.
	Identify() (string, error)
	// SetTimeout returns the timeout that the driver uses instead. It feeds the device, and fails if a pretimeout leaves no time for feeds.
	SetTimeout(timeout time.Duration) (time.Duration, error)
	Start() error
	Feed() error
	Stop() error
	// Close also takes the descriptor out of systemd's store.
	Close()
}

// Host is the keeper's access to the node.
type Host interface {
	// Observe reads the clock and the lease.
	Observe() Observation
	// Open opens a device, which starts and feeds it, and puts the descriptor into systemd's store.
	Open(path string) (Device, error)
	// Save stores the state for the next guard of this boot.
	Save(state State) error
}

// Keeper owns the device.
type Keeper struct {
	host  Host
	state State
	// device is nil if there is none, or if its descriptor was closed when the guard was stopped.
	device Device
}

// NewKeeper continues from the state that an earlier guard has saved. stored is the device in systemd's store, or nil.
func NewKeeper(host Host, saved State, stored Device) *Keeper {
	switch {
	case stored != nil && saved.Device == "":
		saved = State{Device: "the watchdog", Term: unknownTerm, IsRunning: true}
	case stored == nil && !saved.IsRunning:
		saved = State{}
	}

	return &Keeper{host: host, state: saved, device: stored}
}

// State returns the state of the device.
func (k *Keeper) State() State { return k.state }

// Step feeds or disarms the device if it may, and returns what it has done.
func (k *Keeper) Step() (Action, error) {
	action := decide(k.state, k.host.Observe())
	if action == Rest || action == Starve {
		return action, nil
	}
	if err := k.open(); err != nil {
		if action == Disarm { // another program has taken the device, or the driver is gone
			return action, errors.Join(err, k.save(State{}))
		}

		return action, err
	}
	if action == Disarm {
		return action, k.disarm()
	}

	return action, k.device.Feed()
}

// Interval returns the time from a step with the action to the next one, or 0 if none is needed before the next request.
func (k *Keeper) Interval(action Action) time.Duration {
	switch {
	case !k.state.IsRunning:
		return 0
	case action == Starve:
		return starveInterval
	default:
		return feedInterval(k.state.Timeout)
	}
}

func feedInterval(timeout time.Duration) time.Duration {
	return min(max(timeout, time.Second)/feedsPerTimeout, maxFeedInterval)
}

// Handle sets the device up, and arms it if the request has a term. State has the result.
func (k *Keeper) Handle(r Request) error {
	if _, err := k.Step(); err != nil && k.state.Term != 0 {
		return err
	}
	if mayChange, err := admit(k.state, k.host.Observe(), r); !mayChange {
		return err
	}
	if r.Device != k.state.Device || r.Device == "" {
		if err := k.close(); err != nil || r.Device == "" {
			return err
		}
	}
	err := k.setUp(r)
	if err != nil {
		_ = k.close() // a device that stays open is fed
	}

	return err
}

// Leave prepares for the exit of the guard. isFinal reports that the system shuts down and nothing of the role runs any more.
func (k *Keeper) Leave(isFinal bool) {
	_, _ = k.Step() // the next guard has the whole timeout
	if k.device == nil || k.state.Term != 0 && !isFinal {
		return
	}
	_ = k.disarm()
	if !k.state.IsRunning {
		return
	}
	next := k.state
	next.Requested = 0
	if k.save(next) != nil {
		return
	}
	for timeout := shutdownTimeout; timeout > k.state.Timeout; timeout /= 2 {
		if _, err := k.device.SetTimeout(timeout); err == nil {
			return
		}
	}
}

// setUp saves the term last, so that no later guard reports a device as armed that has not been started.
func (k *Keeper) setUp(r Request) (err error) {
	next := State{Device: r.Device, IsRunning: true, CannotStop: k.state.CannotStop}
	if err = k.save(next); err != nil {
		return err
	}
	if err = k.open(); err != nil {
		return err
	}
	if next.Identity, err = k.device.Identify(); err != nil {
		return fmt.Errorf("%s: %w", r.Device, err)
	}
	if next.Timeout, err = k.device.SetTimeout(r.Timeout); err != nil {
		return fmt.Errorf("%s: %w", r.Device, err)
	}
	next.Requested = r.Timeout
	if r.Term == 0 {
		k.state = next

		return k.disarm()
	}
	if err = k.device.Start(); err != nil {
		return fmt.Errorf("start %s: %w", r.Device, err)
	}
	next.Term = r.Term

	return k.save(next)
}

func (k *Keeper) open() error {
	if k.device != nil {
		return nil
	}
	device, err := k.host.Open(k.state.Device)
	if err != nil {
		return err
	}
	k.device = device
	if k.state.Term != 0 { // another program may have changed it since the guard was stopped
		_, err = device.SetTimeout(k.state.Timeout)
	}

	return err
}

// disarm saves the end of the term first, so that no later guard reports a stopped device as armed.
func (k *Keeper) disarm() error {
	next := k.state
	next.Term = 0
	saved := k.save(next)
	next.CannotStop = k.device.Stop() != nil
	if next.IsRunning = next.CannotStop; next.IsRunning {
		_ = k.device.Feed() // the next step reports an error
	}

	return cmp.Or(saved, k.save(next))
}

func (k *Keeper) close() error {
	if k.device != nil {
		_ = k.disarm()
		if k.state.CannotStop {
			return fmt.Errorf("%s cannot be stopped (nowayout), so the guard keeps feeding it; reboot this node to release it", k.state.Device)
		}
		k.device.Close()
		k.device = nil
	}

	return k.save(State{})
}

func (k *Keeper) save(next State) error {
	k.state = next

	return k.host.Save(next)
}
