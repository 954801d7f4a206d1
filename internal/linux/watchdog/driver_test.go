package watchdog

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// board models one driver of Linux 6.12 with its hardware, below the system calls. It implements deviceFile and Host.
type board struct {
	Driver

	identity, action    string
	options             uint32
	timeout, pretimeout int
	// clearPretimeout is the driver's answer to WDIOC_SETPRETIMEOUT with 0. If it is nil, the driver knows no such requests.
	clearPretimeout func(*board) error
	// extraExpiries is the number of times that the timer expires without a reset.
	extraExpiries int

	isActive   bool
	now, fedAt time.Duration
	seen       Observation
}

func (b *board) support() (string, uint32, error) { return b.identity, b.options, nil }
func (b *board) attribute(string) string          { return "" }
func (b *board) parameter(_, _ string) string     { return b.action }
func (b *board) Observe() Observation             { return b.seen }
func (b *board) Save(State) error                 { return nil }
func (b *board) Close()                           {}

func (b *board) Open(string) (Device, error) {
	b.Driver, b.isActive = Driver{b}, true

	return b, b.write()
}

func (b *board) write() error {
	b.fedAt = b.now

	return nil
}

func (b *board) get(request uint) (int, error) {
	switch {
	case request == unix.WDIOC_GETTIMEOUT:
		return b.timeout, nil
	case request == unix.WDIOC_GETPRETIMEOUT && b.clearPretimeout != nil:
		return b.pretimeout, nil
	default:
		return 0, unix.ENOTTY
	}
}

func (b *board) set(request uint, value int) error {
	switch {
	case request == unix.WDIOC_SETTIMEOUT:
		b.timeout = value

		return b.write()
	case request == unix.WDIOC_SETOPTIONS:
		b.isActive = value == unix.WDIOS_ENABLECARD

		return nil
	case request == unix.WDIOC_SETPRETIMEOUT && value == 0 && b.clearPretimeout != nil:
		return b.clearPretimeout(b)
	default:
		return unix.ENOTTY
	}
}

// run steps the keeper as the guard does, and reports whether the node has panicked or was reset.
func (b *board) run(keeper *Keeper, length time.Duration) bool {
	for end, dueAt := b.now+length, b.now; b.now < end; b.now += tick {
		limit := time.Duration(b.timeout*(1+b.extraExpiries)-b.pretimeout) * time.Second
		if b.isActive && b.now-b.fedAt >= limit {
			return true
		}
		if b.now >= dueAt {
			action, _ := keeper.Step()
			dueAt = b.now + keeper.Interval(action)
		}
	}

	return false
}

// Goal: with each driver, a healthy master stays up, and a stuck one ends within the time that the next master is told.
func TestDriversThatDeviate(t *testing.T) {
	t.Parallel()
	const core = unix.WDIOF_SETTIMEOUT | unix.WDIOF_MAGICCLOSE
	clears := func(b *board) error { b.pretimeout = 0; return nil }
	refuses := func(*board) error { return unix.EINVAL }
	keepsOneSecond := func(b *board) error { b.pretimeout = 1; return nil }
	for name, c := range map[string]struct {
		board
		// endsAfter is the time from the last feed to the panic or reset, and told the time for the next master.
		endsAfter, told time.Duration
		refusal         string
	}{
		"hpwdt": {
			board:     board{identity: "HPE iLO2+ HW Watchdog Timer", options: core, timeout: 30, pretimeout: 9, clearPretimeout: clears},
			endsAfter: 10 * time.Second, told: 10 * time.Second,
		},
		"ipmi_watchdog with a pretimeout": {
			board:     board{identity: "IPMI", action: "reset", timeout: 60, pretimeout: 30, clearPretimeout: clears},
			endsAfter: 10 * time.Second, told: 10 * time.Second,
		},
		"ipmi_watchdog without an action": {
			board: board{identity: "IPMI", action: "none", timeout: 10, clearPretimeout: clears}, refusal: "action=none",
		},
		"realtek_otto_wdt": {
			board:     board{options: core, timeout: 30, pretimeout: 15, clearPretimeout: keepsOneSecond},
			endsAfter: 9 * time.Second, told: 10 * time.Second,
		},
		"sprd_wdt": {
			board: board{options: core, timeout: 30, pretimeout: 9, clearPretimeout: refuses}, refusal: "set watchdog_timeout to 11s or more",
		},
		"iTCO_wdt": {
			board: board{identity: "iTCO_wdt", options: core, timeout: 30, extraExpiries: 1}, endsAfter: 20 * time.Second, told: 20 * time.Second,
		},
		"alarm only":        {board: board{options: core | unix.WDIOF_ALARMONLY, timeout: 30}, refusal: "only raises an alarm"},
		"stops when closed": {board: board{options: unix.WDIOF_SETTIMEOUT, timeout: 30}, refusal: "stops when its device is closed"},
	} {
		b := &c.board
		b.seen = Observation{Lease: LeaseValid, Term: 1}
		keeper := NewKeeper(b, State{}, nil)
		err := keeper.Handle(Request{Device: path, Timeout: 10 * time.Second, Term: 1})
		if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) || keeper.State().ResetTime() != c.told {
			t.Errorf("%s: %v, reset time %v; want %q, %v", name, err, keeper.State().ResetTime(), c.refusal, c.told)
		}
		if b.run(keeper, time.Minute) {
			t.Errorf("%s: a healthy master ends %v after a feed", name, b.now-b.fedAt)
		}
		b.seen.Lease = LeaseEnded
		if hasEnded := b.run(keeper, time.Minute); hasEnded != (err == nil) || hasEnded && b.now-b.fedAt != c.endsAfter {
			t.Errorf("%s: a stuck master has ended: %t, %v after a feed; want %v", name, hasEnded, b.now-b.fedAt, c.endsAfter)
		}
	}
}

func TestLegacyDeviceIsSuggested(t *testing.T) {
	t.Parallel()
	for legacy, want := range map[string]string{"/dev/null": `set watchdog = "/dev/null"`, t.TempDir() + "/missing": "load the driver"} {
		if err := missingError(firstDevice, legacy); !strings.Contains(err.Error(), want) {
			t.Errorf("with %s: %v, want %q", legacy, err, want)
		}
	}
}
