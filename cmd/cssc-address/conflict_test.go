package main

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
)

const lastHolder = "02:00:00:00:00:07"

// TestOnlyMachinesBlockTheAddress checks when the address is added behind each kind of switch, and that a cache is never reported.
func TestOnlyMachinesBlockTheAddress(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		network node
		force   bool
		// leaves is when the other machine removes the address, and added when this node has it at the earliest, in ms. 0 is never.
		leaves, added int
	}{
		{name: "cache", network: node{cached: lastHolder}, added: 1},
		{name: "cache that answers unicast", network: node{cached: lastHolder, proxiesUnicast: true}, added: 2000},
		{name: "machine behind a cache", network: node{cached: lastHolder, other: lastHolder}},
		{name: "leftover behind a cache", network: node{cached: lastHolder, other: lastHolder}, leaves: 1250, added: 1250},
		{name: "machine and a lost probe", network: node{other: lastHolder, lost: 1}},
		{name: "force", network: node{other: lastHolder}, force: true, added: 2000},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			n := &c.network
			n.t, n.time, n.events = t, ms(1), map[int64]func(){ms(c.leaves): func() { n.other = "" }}
			n.record = lease.Record{Held: true, Until: lease.Forever, KillAt: lease.Forever}
			h := &holder{host: n, role: "master", force: c.force}
			err := h.take(t.Context())
			if want := c.added > 0; n.present() != want || (err == nil) != want || want && (n.time < ms(c.added) || n.time > ms(c.added+300)) {
				t.Fatalf("after %v: %v, the address is there: %v", time.Duration(n.time), err, n.present())
			}
			for c.added > 0 && !c.force && n.time < ms(30000) {
				if err := h.keep(); err != nil || n.problem != "" {
					t.Fatalf("after %v: %v, the status shows %q", time.Duration(n.time), err, n.problem)
				}
			}
		})
	}
}

// TestAddressIsAnnouncedAgain checks the regular announcements, one defense against many claims, and silence without the lease.
func TestAddressIsAnnouncedAgain(t *testing.T) {
	t.Parallel()
	events := map[int]func(*node){}
	for at := 23100; at < 40000; at += 250 {
		events[at] = func(n *node) { n.received = claim{user: lastHolder} }
	}
	n, err := runNode(t, 31000, 40000, events)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]int{{2000, 22000, 10}, {23100, 24350, announcements}, {25000, 31000, 3}, {32000, 40000, 0}} {
		if got := n.announcedIn(c[0], c[1]); got != c[2] {
			t.Errorf("%d announcements from %d to %d ms, want %d", got, c[0], c[1], c[2])
		}
	}
}

func TestDeafNodeSeldomAnnounces(t *testing.T) {
	t.Parallel()
	n, err := runNode(t, 60000, 50000, map[int]func(*node){
		3000:  func(n *node) { n.isDeaf = true },
		40000: func(n *node) { n.isDeaf = false },
	})
	if err != nil {
		t.Fatal(err)
	}
	if deaf, after := n.announcedIn(6000, 39900), n.announcedIn(39900, 40600); deaf != 1 || after != 1 {
		t.Errorf("%d announcements while deaf and %d right afterwards, want one each", deaf, after)
	}
}
