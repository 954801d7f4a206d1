package serfcmm

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// recentPackets is how many packets of a node may arrive before the copy of an earlier one is no longer recognized. The
	// protocols tolerate such a duplicate.
	recentPackets = 64
	// A path is silent when it has missed minMissed packets in a row over minMissedTime, and works again after minArrivals.
	minMissed     = 3
	minMissedTime = 1500 * time.Millisecond
	minArrivals   = 3
	// detourTime is how long streams prefer a network that has connected while the preferred one did not.
	detourTime = 10 * time.Second
)

// peerPaths records what arrives from one node on each network. The first four fields are constant; networks.mutex protects the
// others.
type peerPaths struct {
	name levels.NodeID
	// networks are those that both nodes are on. addresses and texts are valid for them.
	networks  []int
	addresses [MaxNetworks]netip.AddrPort
	texts     [MaxNetworks]string

	paths [MaxNetworks]path
	// recent is a ring, and next the index of its oldest entry.
	recent [recentPackets]recentPacket
	next   int
	// heardOn is the network on which the newest packet arrived first, at heardAt.
	heardOn  int
	heardAt  time.Time
	probedAt time.Time
	// detour replaces heardOn for streams until detourUntil.
	detour      int
	detourUntil time.Time
}

// path is the direction from another node to this one on one network.
type path struct {
	// missed counts the packets that have arrived only on other networks since the last one on this path.
	missed                  int
	firstMissed, lastMissed time.Time
	// arrivals counts the packets since the path was last found silent, up to minArrivals.
	arrivals int
	isSilent bool
}

// recentPacket has the hash of a packet, and a bit for each network on which it has arrived.
type recentPacket struct {
	hash     uint64
	networks uint8
}

func newPeerPaths(name levels.NodeID, addresses [MaxNetworks]netip.AddrPort) *peerPaths {
	p := &peerPaths{name: name, addresses: addresses}
	for network, address := range addresses {
		if address.IsValid() {
			p.networks = append(p.networks, network)
			p.texts[network] = address.String()
		}
	}

	return p
}

// at returns the node's address on a network.
func (p *peerPaths) at(network int) memberlist.Address {
	return memberlist.Address{Addr: p.texts[network], Name: string(p.name)}
}

// receive records a packet, and reports whether it is not the copy of an earlier one.
func (p *peerPaths) receive(network int, hash uint64, now time.Time) (isNew bool) {
	p.paths[network].arrivals = min(p.paths[network].arrivals+1, minArrivals)
	p.paths[network].missed = 0
	if p.isCopy(network, hash) {
		return false
	}
	p.heardOn = network
	p.heardAt = now
	for _, other := range p.networks {
		if way := &p.paths[other]; other != network {
			if way.missed == 0 {
				way.firstMissed = now
			}
			way.missed++
			way.lastMissed = now
		}
	}

	return true
}

// isCopy records a packet, and reports whether it has arrived on other networks only. Without encryption a sender may repeat the
// same bytes, so a second arrival on one network is a new packet.
func (p *peerPaths) isCopy(network int, hash uint64) bool {
	bit := uint8(1) << network
	at := slices.IndexFunc(p.recent[:], func(packet recentPacket) bool { return packet.hash == hash && packet.networks != 0 })
	switch {
	case at < 0:
		at = p.next
		p.next = (p.next + 1) % recentPackets
	case p.recent[at].networks&bit == 0:
		p.recent[at].networks |= bit

		return true
	}
	p.recent[at] = recentPacket{hash, bit}

	return false
}

// judge decides which paths are silent. A node from which nothing arrives at all causes no silent path.
func (p *peerPaths) judge() {
	for i := range p.paths {
		switch way := &p.paths[i]; {
		case way.missed >= minMissed && way.lastMissed.Sub(way.firstMissed) >= minMissedTime:
			way.isSilent = true
			way.arrivals = 0
		case way.arrivals == minArrivals:
			way.isSilent = false
		}
	}
}

// forget resets the paths of a node that is gone.
func (p *peerPaths) forget() { p.paths = [MaxNetworks]path{} }

// isInDoubt reports whether a path is silent or has missed the last packet.
func (p *peerPaths) isInDoubt() bool {
	return slices.ContainsFunc(p.paths[:], func(way path) bool { return way.isSilent || way.missed > 0 })
}

// dialOrder returns the networks with the preferred one first.
func (p *peerPaths) dialOrder(now time.Time) []int {
	preferred := p.heardOn
	if now.Before(p.detourUntil) {
		preferred = p.detour
	}

	return append([]int{preferred}, p.networksExcept(preferred)...)
}

func (p *peerPaths) networksExcept(network int) []int {
	return lists.Without(p.networks, func(other int) bool { return other == network })
}
