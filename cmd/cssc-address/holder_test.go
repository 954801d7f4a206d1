package main

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// node simulates a node with one address. The kernel removes it as late as it may.
type node struct {
	t      *testing.T
	time   int64
	record lease.Record
	// expires is when the kernel removes the address, or 0 if it is not there.
	expires int64
	// linkError is returned by inspect, other is another machine with the address.
	linkError error
	other     string
	// late is a machine that answers after the question, problem what the status shows.
	late, problem string
	cut           bool
	isDeaf        bool
	packets       uint64
	isReady       bool
	hasOpenMove   bool
	// hasOldView hides the address from the first look after its addition.
	hasOldView bool
	// pausedUntil is the end of a pause of the cluster.
	pausedUntil int64
	// cached is what a switch answers to broadcast probes, and with proxiesUnicast to all probes.
	cached         string
	proxiesUnicast bool
	// received is the claim that waits in the socket, and lost the number of probes that the network drops next.
	received claim
	lost     int
	// length is that of the lease.
	length int64
	// pause is how long the process stands still before it sets the address.
	pause int64
	// asking and setting run during the question for other users, and before the kernel gets the address.
	asking, setting func()
	// announced are the times of the announcements.
	announced []int64
	// pacer limits the packets, unless it is nil.
	pacer *pacer
	// events are functions that run at their time.
	events map[int64]func()
}

func ms(n int) int64 { return int64(n) * int64(time.Millisecond) }

func (n *node) now() int64 { return n.time }

func (n *node) present() bool {
	if n.expires != 0 && n.time >= n.expires {
		n.expires = 0
	}

	return n.expires != 0
}

func (n *node) wait(until int64) {
	for n.time < until {
		n.time += ms(1)
		if event := n.events[n.time]; event != nil {
			event()
		}
		if n.present() && n.record.Until != lease.Forever && n.time >= n.record.Until {
			n.t.Errorf("the address is there at %v, after the end of the lease at %v", time.Duration(n.time), time.Duration(n.record.Until))
		}
	}
}

func (n *node) read() (lease.Record, error) { return n.record, nil }

func (n *node) isPaused() bool { return n.time < n.pausedUntil }

func (n *node) isMoving() bool { return n.hasOpenMove }

func (n *node) countTraffic() (uint64, error) { return n.packets, nil }

func (n *node) inspect() (addressState, error) {
	if !n.isDeaf {
		n.packets++
	}
	isPresent := n.present() && !n.hasOldView
	n.hasOldView = n.hasOldView && !n.present()

	return addressState{present: isPresent, connected: !n.cut, received: n.packets}, n.linkError
}

func (n *node) user() (string, error) {
	if n.pacer != nil && !n.pacer.mayTake() {
		return "", errThrottled
	}
	if n.asking != nil {
		n.asking()
	}

	return cmp.Or(n.cached, n.other), nil
}

func (n *node) ask(to string, level urgency) error {
	if n.pacer != nil && !n.pacer.mayProbe(level) {
		return errThrottled
	}
	switch user := cmp.Or(n.other, n.late); {
	case n.lost > 0:
		n.lost--
	case n.cached != "" && (to == everybody || n.proxiesUnicast):
		n.received = claim{n.cached, true}
	case user != "" && (to == everybody || to == user):
		n.received = claim{user, true}
	}

	return nil
}

func (n *node) heard() (heard claim) {
	heard, n.received = n.received, claim{}

	return heard
}

// announcedIn counts the announcements in a period of milliseconds.
func (n *node) announcedIn(from, to int) (count int) {
	for _, at := range n.announced {
		if at >= ms(from) && at < ms(to) {
			count++
		}
	}

	return count
}

func (n *node) report(problem string) { n.problem = problem }

func (n *node) set(lifetime time.Duration) error {
	n.time += n.pause
	if n.setting != nil {
		n.setting()
	}
	n.expires = n.time + int64(lifetime+expiryDelay)

	return nil
}

func (n *node) remove() error {
	n.expires = 0

	return nil
}

func (n *node) announce(isFirst bool) error {
	if n.pacer != nil && !n.pacer.mayAnnounce(isFirst) {
		return errThrottled
	}
	n.announced = append(n.announced, n.time)

	return nil
}

func (n *node) ready()                     { n.isReady = true }
func (n *node) log(text string, err error) { n.t.Logf("%v: %s: %v", time.Duration(n.time), text, err) }

// renewLease gives the lease of a master, counted from now, by default that of the default profile.
func (n *node) renewLease() {
	length := n.length
	if length == 0 {
		length = ms(1980)
	}
	n.record = lease.Record{Held: true, Term: 1, From: n.time, Until: n.time + length, KillAt: n.time + length - length/20}
}

// runNode runs a holder until the time in milliseconds. The agent renews the lease every 250 ms until renewed.
func runNode(t *testing.T, renewed, until int, events map[int]func(*node)) (*node, error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	n := &node{t: t, time: ms(1), events: map[int64]func(){}}
	n.renewLease()
	for at := 250; at <= renewed; at += 250 {
		n.events[ms(at)] = n.renewLease
	}
	for at, event := range events {
		n.events[ms(at)] = func() { event(n) }
	}
	n.events[ms(until)] = cancel

	return n, (&holder{host: n, role: "master"}).run(ctx)
}

// TestAddressEndsWithTheLease ends the renewals of the lease. The address is there for more than a second longer, and the
// simulated node fails the test if it is there after the lease. A later lease brings it back.
func TestAddressEndsWithTheLease(t *testing.T) {
	t.Parallel()
	check := func(want bool) func(*node) {
		return func(n *node) {
			if n.present() != want {
				t.Errorf("at %v the address is there: %v", time.Duration(n.time), n.present())
			}
		}
	}
	n, err := runNode(t, 3000, 9000, map[int]func(*node){
		100: check(true), 2999: check(true), 4200: check(true), 4990: check(false), 7001: (*node).renewLease, 7300: check(true),
	})
	if err != nil || n.present() || !n.isReady {
		t.Errorf("after the stop: %v, the address is there: %v", err, n.present())
	}
}

// Goal: an address that has expired within the lease, as in a stall of the machine, returns right after the next renewal of the lease.
func TestExpiredAddressReturnsWithTheLease(t *testing.T) {
	t.Parallel()
	_, err := runNode(t, 1000, 3000, map[int]func(*node){
		2250: func(n *node) { n.expires = 0 },
		2260: (*node).renewLease,
		2320: func(n *node) {
			if !n.present() || n.announcedIn(2260, 2320) == 0 {
				t.Errorf("the address is there: %v, and was announced at %v", n.present(), n.announced)
			}
		},
	})
	if err != nil {
		t.Error(err)
	}
}

// TestAddressWithAShortLease
//
// Goal: the process removes the address itself before the end of a lease that is too short for the kernel.
// Method: the lease of the profile floor is renewed for three seconds. The simulated node checks the end.
func TestAddressWithAShortLease(t *testing.T) {
	t.Parallel()
	n := &node{t: t, time: ms(1), length: ms(247), events: map[int64]func(){}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	n.renewLease()
	for at := 31; at <= 3000; at += 31 {
		n.events[ms(at)] = n.renewLease
	}
	wasThere := false
	n.events[ms(2999)], n.events[ms(5000)] = func() { wasThere = n.present() }, cancel
	if err := (&holder{host: n, role: "master"}).run(ctx); err != nil || !wasThere || !n.isReady {
		t.Errorf("%v, the address was there during the lease: %v", err, wasThere)
	}
}

// TestAddressOfAMasterThatGivesUpTheRole
//
// Goal: an address that is added while systemd starts its unit does not stay if the role is given up meanwhile.
// Method: the role is given up during the question for other users, and right before the kernel gets the address.
func TestAddressOfAMasterThatGivesUpTheRole(t *testing.T) {
	t.Parallel()
	n := &node{t: t, time: ms(1)}
	giveUp := func() { n.record.Held = false }
	for name, prepare := range map[string]func(){"question": func() { n.asking = giveUp }, "kernel": func() { n.asking, n.setting = nil, giveUp }} {
		n.renewLease()
		prepare()
		if _, err := (&holder{host: n, role: "master"}).tryTake(); !errors.Is(err, errNoLease) || n.present() || len(n.announced) > 0 {
			t.Errorf("%s: %v, the address is there: %v, announced %d times", name, err, n.present(), len(n.announced))
		}
	}
}

// TestUnitNamesTheAddress
//
// Goal: the guard finds the address of each unit that the configuration makes.
// Method: the name of a unit and back, for IPv4 and IPv6, and the names of other units.
func TestUnitNamesTheAddress(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"192.0.2.100/24", "2001:db8::100/64"} {
		ip := netip.MustParsePrefix(text)
		if got, ok := addressunit.Parse(config.Address{IP: ip}.Unit()); !ok || got != ip.Addr() {
			t.Errorf("%s: got %v, %v", text, got, ok)
		}
	}
	for _, unit := range []string{"db.service", "cssc-address@db.service", "db@192.0.2.100.service"} {
		if ip, ok := addressunit.Parse(unit); ok {
			t.Errorf("%s has the address %s", unit, ip)
		}
	}
}

// TestPausedProcessLeavesNoAddress pauses the process between its look at the lease and the renewal, until the lease has ended.
func TestPausedProcessLeavesNoAddress(t *testing.T) {
	t.Parallel()
	n := &node{t: t, time: ms(1), pause: ms(5000)}
	n.renewLease()
	h := &holder{host: n, role: "master"}
	if !h.mayRenew(renewMargin) {
		t.Fatal("a new lease does not allow the address")
	}
	if err := h.repair(); !errors.Is(err, errNoLease) || n.present() {
		t.Errorf("got %v, the address is there: %v", err, n.present())
	}
}

// TestFallbackAddressFollowsTheLease starts the unit while another node has the lease of the vice. It is ready at once, and has the
// address only while the lease is here.
func TestFallbackAddressFollowsTheLease(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	n := &node{t: t, time: ms(1)}
	check := func(want bool) func() {
		return func() {
			if !n.isReady || n.present() != want {
				t.Errorf("at %v: ready %t, address %t, want ready and %t", time.Duration(n.time), n.isReady, n.present(), want)
			}
		}
	}
	n.events = map[int64]func(){ms(5): check(false), ms(20000): n.renewLease, ms(20500): check(true), ms(22000): check(false), ms(30000): cancel}
	if err := (&holder{host: n, role: "vice", fallback: true}).run(ctx); err != nil {
		t.Error(err)
	}
}

// TestAddressComesBack deletes the address, and cuts the link. Each is followed by announcements.
func TestAddressComesBack(t *testing.T) {
	t.Parallel()
	n, err := runNode(t, 10000, 10000, map[int]func(*node){
		3001: func(n *node) { n.expires = 0 },
		3300: func(n *node) {
			if !n.present() {
				t.Error("the deleted address is not back")
			}
		},
		6001: func(n *node) { n.cut = true },
		7001: func(n *node) { n.cut = false },
	})
	if err != nil || n.announcedIn(3000, 4500) != announcements || n.announcedIn(7000, 8500) != announcements {
		t.Errorf("%v, announced at %v", err, n.announced)
	}
}

// TestOtherUserIsReported
//
// Goal: a machine that takes the address of a running service, or that has answered late at the start, is named, and the
// address stays and is announced again.
// Method: one machine answers late at the start, and another one later. Both stop.
func TestOtherUserIsReported(t *testing.T) {
	t.Parallel()
	check := func(want string) func(*node) {
		return func(n *node) {
			if !n.present() || (n.problem == "") != (want == "") || !strings.Contains(n.problem, want) {
				t.Errorf("at %v the address is there: %v, and the status shows %q, want %q", time.Duration(n.time), n.present(), n.problem, want)
			}
		}
	}
	n, err := runNode(t, 60000, 60000, map[int]func(*node){
		2:     func(n *node) { n.late, n.received = "02:00:00:00:00:07", claim{"02:00:00:00:00:07", true} },
		1100:  check("another machine, 02:00:00:00:00:07, uses it, too"),
		5000:  func(n *node) { n.late = "" },
		15000: check(""),
		20000: func(n *node) { n.other = "02:00:00:00:00:08" },
		32000: check("02:00:00:00:00:08"),
		42000: func(n *node) { n.other = "" },
		55000: check(""),
	})
	if err != nil || n.announcedIn(20100, 21500) < announcements {
		t.Errorf("%v, announced at %v", err, n.announced)
	}
}

// TestWhyThereIsNoAddress checks the reasons of a failed start, and of a failure later.
func TestWhyThereIsNoAddress(t *testing.T) {
	t.Parallel()
	gone := errors.New("this node has no interface")
	for _, c := range []struct {
		name, want string
		prepare    func(n *node)
		isReady    bool
	}{
		{"no interface", "no interface", func(n *node) { n.linkError = gone }, false},
		{"conflict", "used by another machine, 02:00:00:00:00:07", func(n *node) { n.other = "02:00:00:00:00:07" }, false},
		{"no lease", "does not hold the lease", func(n *node) { n.record.Held = false }, false},
		{"removed interface", "no interface", func(n *node) { n.events[ms(3000)] = func() { n.linkError = gone } }, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			n := &node{t: t, time: ms(1), events: map[int64]func(){}}
			n.record = lease.Record{Held: true, Until: lease.Forever, KillAt: lease.Forever} // a cluster of one
			c.prepare(n)
			err := (&holder{host: n, role: "master"}).run(t.Context())
			if err == nil || !strings.Contains(err.Error(), c.want) || n.isReady != c.isReady || n.present() {
				t.Errorf("got %v, ready %v, the address is there: %v", err, n.isReady, n.present())
			}
		})
	}
}

// TestAddressWaitsForTheOldTool ends an obstacle after 30 s. Only a move waits so long, and only for an address that is in use.
func TestAddressWaitsForTheOldTool(t *testing.T) {
	t.Parallel()
	const other = "02:00:00:00:00:09"
	for name, c := range map[string]struct {
		node
		waits bool
	}{
		"on this node":    {node{hasOpenMove: true, linkError: &inUseError{errors.New("in use")}}, true},
		"on another node": {node{hasOpenMove: true, other: other}, true},
		"without a move":  {node{other: other}, false},
		"without a link":  {node{hasOpenMove: true, linkError: errors.New("down")}, false},
	} {
		n := &c.node
		n.t, n.time, n.record = t, ms(1), lease.Record{Held: true, Term: 1, Until: lease.Forever, KillAt: lease.Forever}
		n.events = map[int64]func(){ms(30000): func() { n.other, n.linkError = "", nil }}
		if err := (&holder{host: n, role: "master"}).take(t.Context()); (err == nil) != c.waits {
			t.Errorf("%s: got %v after %v", name, err, time.Duration(n.time))
		}
	}
}

// Goal: whenever the holder hangs, the kernel removes the address, and a long lifetime does not outlast the wait for a lost agent.
func TestLifetimeIsLongOnlyUnderALeaseWithoutAnEnd(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		until, killAt int64
		want          time.Duration
	}{
		"a pair that holds":       {lease.Forever, lease.Forever, longLifetime},
		"an available pair":       {lease.Forever, ms(12000), longLifetime},
		"its agent is gone":       {lease.Forever, ms(5000), lifetime},
		"a lease that may shrink": {ms(60000), ms(59000), lifetime},
	} {
		n := &node{t: t, record: lease.Record{Held: true, Until: c.until, KillAt: c.killAt}}
		if _, err := (&holder{host: n}).tryTake(); err != nil || n.expires != int64(c.want+expiryDelay) {
			t.Errorf("%s: the address expires after %v, want a lifetime of %v; error: %v", name, time.Duration(n.expires), c.want, err)
		}
	}
}
