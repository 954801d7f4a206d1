package main

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/linux/neighbor"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// pacedNode is one of several addresses on an interface, in the time of a synctest bubble.
type pacedNode struct {
	*node

	begin time.Time
	// sent are the times of all packets, and addedAt that of the first renewal.
	sent    []int64
	addedAt int64
	err     error
}

func (n *pacedNode) wait(until int64) {
	time.Sleep(time.Duration(until - n.time))
	n.time = int64(time.Since(n.begin))
}

func (n *pacedNode) count(err error) error {
	if err == nil {
		n.sent = append(n.sent, n.time)
	}

	return err
}

func (n *pacedNode) user() (string, error) {
	user, err := n.node.user()

	return user, n.count(err)
}

func (n *pacedNode) ask(to string, level urgency) error { return n.count(n.node.ask(to, level)) }
func (n *pacedNode) announce(isFirst bool) error        { return n.count(n.node.announce(isFirst)) }
func (n *pacedNode) ready()                             { n.addedAt = n.time }

// runPaced starts count addresses at once, each with its own mapping of the budget, and runs them for two minutes.
// It fails the test if they exceed the default rate.
func runPaced(t *testing.T, count int, prepare func(int, *node)) []*pacedNode {
	t.Helper()
	nodes, path := make([]*pacedNode, count), filepath.Join(t.TempDir(), "rate")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		var all sync.WaitGroup
		begin := time.Now().Add(-time.Millisecond)
		for i := range nodes {
			n := &pacedNode{node: &node{t: t, time: ms(1), record: lease.Record{Held: true, Until: lease.Forever, KillAt: lease.Forever}}, begin: begin}
			shared, closeBudget := neighbor.OpenBudget(path)
			defer closeBudget() //nolint:gocritic // after all have ended
			n.pacer, nodes[i] = &pacer{budget: shared, rate: addressunit.DefaultARPRate, now: n.now}, n
			prepare(i, n.node)
			all.Go(func() { n.err = (&holder{host: n, role: "master"}).run(ctx) })
		}
		all.Wait()
	})
	var sent []int64
	for _, n := range nodes {
		sent = append(sent, n.sent...)
	}
	slices.Sort(sent)
	for i := addressunit.DefaultARPRate; i < len(sent); i++ {
		if sent[i]-sent[i-addressunit.DefaultARPRate] <= ms(1000) {
			t.Fatalf("%d addresses: more than %d packets in the second before %v", count, addressunit.DefaultARPRate, time.Duration(sent[i]))
		}
	}

	return nodes
}

// TestRateServesFirstAnnouncementsFirst checks that every address is added and announced in time, and later announced again.
func TestRateServesFirstAnnouncementsFirst(t *testing.T) {
	t.Parallel()
	for count, limit := range map[int]int{1: 1, 5: 1, 10: 1200, 100: 11000} {
		for i, n := range runPaced(t, count, func(int, *node) {}) {
			if n.err != nil || n.addedAt > ms(2100) || len(n.announced) < 3 || n.announced[0] > ms(limit) {
				t.Errorf("address %d of %d: %v, added at %v, announced at %v", i, count, n.err, time.Duration(n.addedAt), n.announced)
			}
		}
	}
}

func TestOldViewCausesNoSecondFirstAnnouncement(t *testing.T) {
	t.Parallel()
	if n := runPaced(t, 1, func(_ int, n *node) { n.hasOldView = true })[0]; n.announced[1] < ms(200) {
		t.Errorf("announced at %v", n.announced[:3])
	}
}

// TestRateHidesNoConflict has another machine for every tenth address. Each must fail or name that machine.
func TestRateHidesNoConflict(t *testing.T) {
	t.Parallel()
	for _, count := range []int{3, 30} {
		nodes := runPaced(t, count, func(i int, n *node) {
			if i%10 == 0 {
				n.other = lastHolder
			}
		})
		for i, n := range nodes {
			isRefused := n.err != nil && strings.Contains(n.err.Error(), lastHolder)
			if isNamed := isRefused || count > 5 && strings.Contains(n.problem, lastHolder); isNamed != (i%10 == 0) || n.err != nil && !isRefused {
				t.Errorf("address %d of %d: got %v and the status %q", i, count, n.err, n.problem)
			}
		}
	}
}

// TestRateFailsNoAddressBehindACache needs an inquiry for every address that is probed.
func TestRateFailsNoAddressBehindACache(t *testing.T) {
	t.Parallel()
	for _, proxiesUnicast := range []bool{false, true} {
		for i, n := range runPaced(t, 100, func(_ int, n *node) { n.cached, n.proxiesUnicast = lastHolder, proxiesUnicast }) {
			if n.err != nil || n.addedAt > ms(8000) || len(n.announced) == 0 || n.problem != "" {
				t.Errorf("address %d: %v, added at %v, announced at %v, status %q", i, n.err, time.Duration(n.addedAt), n.announced, n.problem)
			}
		}
	}
}

// TestNoOtherPacketDelaysFiveAddresses starts them one after the other, as systemd does, beside two packets of the network check.
func TestNoOtherPacketDelaysFiveAddresses(t *testing.T) {
	t.Parallel()
	budget := &neighbor.Budget{}
	now := ms(5000)
	budget.Take(addressunit.DefaultARPRate, 2, 0, now)
	for i := range 5 {
		p := &pacer{budget: budget, rate: addressunit.DefaultARPRate, now: func() int64 { return now }}
		if !p.mayTake() || p.mayRepeatProbe() || !p.mayAnnounce(true) || p.mayProbe(ofRoutine) || !budget.IsAwaited(neighbor.Urgencies, now) {
			t.Errorf("address %d must wait, or a packet that is not needed goes first", i)
		}
		now += ms(40)
	}
	if p := (&pacer{budget: budget, rate: 100, now: func() int64 { return now }}); !p.mayRepeatProbe() {
		t.Error("a high rate allows no second probe")
	}
}
