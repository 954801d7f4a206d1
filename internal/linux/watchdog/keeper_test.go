package watchdog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

const (
	tick    = 50 * time.Millisecond
	path    = "/dev/watchdog0"
	timeout = 4 * time.Second
)

// node models the kernel's driver, systemd's store and the guard's loop. It implements Host and Device.
type node struct {
	now  time.Duration
	seen Observation

	// step is the granularity of the driver's timeout, and limit its maximum.
	step, limit          time.Duration
	isNoWayOut, isActive bool
	openError, idError   error
	timeout, resetAt     time.Duration
	isOpen               bool

	saved  State
	keeper *Keeper
	dueAt  time.Duration
	// fuse is the number of effects after which the guard is killed, or 0.
	fuse int
}

type killed struct{}

func newNode() *node {
	n := &node{step: time.Second, limit: time.Minute, timeout: 30 * time.Second, seen: Observation{Lease: LeaseReleased}}
	n.startGuard()

	return n
}

// effect kills the guard if its time has come. Each method calls it after its work.
func (n *node) effect() {
	if n.fuse--; n.fuse == 0 {
		panic(killed{})
	}
}

func (n *node) ping() {
	if n.isActive {
		n.resetAt = n.now + n.timeout
	}
}

func (n *node) Observe() Observation      { return n.seen }
func (n *node) Identify() (string, error) { return "model", n.idError }

func (n *node) Open(string) (Device, error) {
	if n.isOpen {
		return nil, errors.New("busy")
	} else if n.openError != nil {
		return nil, n.openError
	}
	n.isOpen = true

	return n, n.Start()
}

func (n *node) Save(state State) error {
	defer n.effect()
	n.saved = state

	return nil
}

func (n *node) SetTimeout(timeout time.Duration) (time.Duration, error) {
	if timeout > n.limit {
		return 0, errors.New("out of range")
	}
	n.timeout = (timeout + n.step - 1).Truncate(n.step)

	return n.timeout, n.Feed()
}

func (n *node) Start() error {
	n.isActive = true

	return n.Feed()
}

func (n *node) Feed() error {
	defer n.effect()
	n.ping()

	return nil
}

func (n *node) Stop() error {
	defer n.effect()
	if n.isActive = n.isNoWayOut; n.isActive {
		return errors.New("nowayout")
	}

	return nil
}

func (n *node) Close() {
	defer n.effect()
	n.isOpen = false
	n.ping()
}

func (n *node) startGuard() {
	var stored Device
	if n.isOpen {
		stored = n
	}
	n.keeper, n.dueAt = NewKeeper(n, n.saved, stored), n.now
}

// stopGuard is "systemctl stop", after which systemd closes its descriptor.
func (n *node) stopGuard(isFinal bool) {
	n.fuse = 0
	n.keeper.Leave(isFinal)
	if n.keeper = nil; n.isOpen {
		n.Close()
	}
}

// survive calls do, and restarts the guard if it is killed.
func (n *node) survive(do func()) (hasSurvived bool) {
	defer func() {
		if cause := recover(); cause == (killed{}) {
			n.startGuard()
		} else if cause != nil {
			panic(cause)
		}
	}()
	do()

	return true
}

// ask repeats a request until a guard survives it.
func (n *node) ask(r Request) (state State, err error) {
	for hasAnswered := false; !hasAnswered; {
		hasAnswered = n.survive(func() { err = n.keeper.Handle(r) })
	}
	n.dueAt = n.now

	return n.keeper.State(), err
}

// run lets time pass, and reports whether the device has reset the node.
func (n *node) run(length time.Duration) (isReset bool) {
	for end := n.now + length; n.now < end; n.now += tick {
		if n.isActive && n.now >= n.resetAt {
			return true
		}
		if n.keeper != nil && n.now >= n.dueAt {
			n.survive(func() {
				action, _ := n.keeper.Step()
				if n.dueAt = n.now + n.keeper.Interval(action); n.dueAt == n.now {
					n.dueAt += 24 * time.Hour
				}
			})
		}
	}

	return false
}

func (n *node) arm(t *testing.T, term uint64) time.Duration {
	t.Helper()
	n.seen = Observation{Lease: LeaseValid, Term: term}
	state, err := n.ask(Request{Device: path, Timeout: timeout, Term: term})
	if err != nil || state.Term != term || !n.isActive || state.Timeout != n.timeout {
		t.Fatalf("arm for term %d = %+v, %v; the driver is active: %t, with %v", term, state, err, n.isActive, n.timeout)
	}

	return state.Timeout
}

// disturb does something that must neither reset a healthy node nor delay the reset of a stuck one.
func (n *node) disturb(random *rand.Rand) {
	switch random.IntN(6) {
	case 0:
		n.fuse = 1 + random.IntN(8)
	case 1:
		n.startGuard()
	case 2:
		n.survive(func() { n.keeper.Leave(false) }) // systemctl restart
		n.startGuard()
	case 3: // a new configuration
		_, _ = n.ask(Request{Device: []string{"", path}[random.IntN(2)], Timeout: time.Duration(1+random.IntN(20)) * time.Second})
	case 4: // the agent repeats its request, perhaps late
		if n.saved.Term != 0 {
			_, _ = n.ask(Request{Device: path, Timeout: 20 * time.Second, Term: n.seen.Term + uint64(random.IntN(2))})
		}
	}
}

// Goal: a stuck role is reset within the reported timeout, and no healthy node is reset. Method: random histories of several
// terms, in which the guard is killed between any two of its effects. A stop of the guard may cost a second timeout.
func TestStuckRoleIsResetInTime(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		n := newNode()
		n.isNoWayOut, n.step = seed%3 == 0, time.Duration(1+seed%5)*time.Second
		stayUp := func(phase string, want time.Duration) {
			for range random.IntN(12) {
				n.disturb(random)
				if n.run(time.Duration(1+random.IntN(40))*tick) || want != 0 && (!n.isActive || n.timeout != want) {
					t.Fatalf("seed %d, %s: reset or changed: %+v", seed, phase, n)
				}
			}
		}
		var reported time.Duration
		for term := range 1 + random.Uint64N(3) {
			if random.IntN(2) == 0 { // otherwise the guard misses the release
				n.seen = Observation{Lease: LeaseReleased}
				stayUp("released", 0)
				n.fuse = 0
				if n.run(2*time.Second) || n.isActive != (n.isNoWayOut && n.isOpen) || n.saved.Term != 0 {
					t.Fatalf("seed %d: not disarmed: %+v", seed, n)
				}
			}
			n.fuse = random.IntN(10)
			reported = n.arm(t, term+1)
			stayUp("valid", reported)
			n.seen.Lease, n.seen.IsQuiet = LeaseEnded, true
			stayUp("quiet", reported)
		}
		n.seen.Lease, n.seen.IsQuiet = []Lease{LeaseEnded, LeaseUnknown}[seed%2], false
		limit, isStopped := n.now+reported, false
		for !n.run(time.Duration(1+random.IntN(10)) * tick) {
			if n.disturb(random); random.IntN(10) == 0 {
				n.stopGuard(false)
				n.startGuard()
				if !isStopped {
					limit, isStopped = limit+reported, true
				}
			}
			if n.now > limit {
				t.Fatalf("seed %d: no reset by %v: %+v", seed, limit, n)
			}
		}
	}
}

func TestDeviceIsCheckedAndHeldWithoutBeingArmed(t *testing.T) {
	t.Parallel()
	n := newNode()
	n.step = 3 * time.Second
	state, err := n.ask(Request{Device: path, Timeout: timeout})
	want := State{Device: path, Identity: "model", Requested: timeout, Timeout: 6 * time.Second}
	if err != nil || state != want || n.isActive || !n.isOpen {
		t.Errorf("check = %+v, %v, active %t, open %t; want %+v, stopped and open", state, err, n.isActive, n.isOpen, want)
	}
	if state, err = n.ask(Request{}); err != nil || state != (State{}) || n.isOpen {
		t.Errorf("removal = %+v, %v, open %t", state, err, n.isOpen)
	}
}

func TestUnusableDeviceIsRefused(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[string]func(*node){
		"does not exist":    func(n *node) { n.openError = errors.New("does not exist") },
		"stops when closed": func(n *node) { n.idError = errors.New("stops when closed") },
		"out of range":      func(n *node) { n.limit = time.Second },
		"no lease":          func(n *node) { n.seen.Lease = LeaseEnded },
		"for term 1":        func(n *node) { n.seen.Term = 2 },
	} {
		for _, isNoWayOut := range []bool{false, true} {
			n := newNode()
			n.isNoWayOut, n.seen = isNoWayOut, Observation{Lease: LeaseValid, Term: 1}
			spoil(n)
			state, err := n.ask(Request{Device: path, Timeout: timeout, Term: 1})
			if !strings.Contains(fmt.Sprint(err), want) || state.Term != 0 || n.isOpen && !isNoWayOut || n.run(time.Hour) {
				t.Errorf("%s, nowayout %t: %+v, %v; open %t, reset %t", want, isNoWayOut, state, err, n.isOpen, n.now < time.Hour)
			}
		}
	}
}

func TestGuardThatStops(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                          string
		isMaster, isFinal, isNoWayOut bool
		// after is the time of the reset, or 0 for none.
		after time.Duration
	}{
		{name: "vice"},
		{name: "master", isMaster: true, after: timeout},
		{name: "master at shutdown", isMaster: true, isFinal: true},
		{name: "vice with nowayout", isNoWayOut: true, after: 38 * time.Second},
		{name: "master with nowayout", isMaster: true, isNoWayOut: true, after: timeout},
		{name: "master with nowayout at shutdown", isMaster: true, isFinal: true, isNoWayOut: true, after: 38 * time.Second},
	} {
		n := newNode()
		n.isNoWayOut = c.isNoWayOut
		if n.arm(t, 1); !c.isMaster {
			n.seen.Lease = LeaseReleased
		}
		n.stopGuard(c.isFinal)
		if isReset := n.run(time.Hour); isReset != (c.after != 0) || isReset && n.now != c.after {
			t.Errorf("%s: reset %t after %v, want one after %v", c.name, isReset, n.now, c.after)
		}
	}
}

func TestGuardStartedInTimeOpensTheDeviceAgain(t *testing.T) {
	t.Parallel()
	n := newNode()
	n.arm(t, 1)
	n.stopGuard(false)
	n.run(timeout / 2)
	n.timeout = time.Minute // as wdctl could
	if n.startGuard(); n.run(time.Minute) || n.timeout != timeout {
		t.Errorf("reset at %v, or the timeout is %v", n.now, n.timeout)
	}
}

func TestDeviceWithoutSavedStateCountsAsArmed(t *testing.T) {
	t.Parallel()
	n := newNode()
	n.arm(t, 1)
	n.saved = State{}
	n.startGuard()
	if _, err := n.ask(Request{Device: path, Timeout: time.Minute, Term: 1}); err == nil || n.timeout != timeout || n.run(time.Minute) {
		t.Fatalf("error %v, timeout %v at %v; want an error, the old timeout and no reset", err, n.timeout, n.now)
	}
	if n.seen.Lease = LeaseEnded; !n.run(timeout + tick) {
		t.Error("no reset after the end of the lease")
	}
}
