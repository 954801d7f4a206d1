package serfcmm

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// Listed nodes without a common key cannot read each other's gossip. They exchange their levels.Membership in beacons, so that
// both sides see the same clusters:
//
//	beaconMark  beaconVersion  the value of tagMembership
//
// A beacon is neither encrypted nor authenticated. It serves only the status, and is sent to and accepted from only the listed
// address of a node that is missing in gossip and whose packets no key decrypts.
const (
	beaconMark     = 0xC9
	beaconVersion  = 1
	beaconInterval = time.Second
	beaconTimeout  = 4 * beaconInterval
)

// beacons holds the newest beacon of each node. It is safe for concurrent use.
type beacons struct {
	mutex sync.Mutex
	all   map[levels.NodeID]beacon
	// needed has capacity 1, and signals a packet that no key decrypts.
	needed chan struct{}
}

type beacon struct {
	membership levels.Membership
	receivedAt time.Time
}

func newBeacons() *beacons {
	return &beacons{all: map[levels.NodeID]beacon{}, needed: make(chan struct{}, 1)}
}

func (b *beacons) put(node levels.NodeID, membership levels.Membership) (hasChanged bool) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	hasChanged = b.all[node].membership != membership
	b.all[node] = beacon{membership, time.Now()}

	return hasChanged
}

// retain removes the beacons that have expired, and those of other nodes than the given ones.
func (b *beacons) retain(nodes []levels.NodeID) (hasChanged bool) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	before := len(b.all)
	maps.DeleteFunc(b.all, func(node levels.NodeID, one beacon) bool {
		return time.Since(one.receivedAt) > beaconTimeout || !slices.Contains(nodes, node)
	})

	return len(b.all) != before
}

// complete adds the beacons to the states of the nodes that are not alive.
func (b *beacons) complete(states []levels.GossipState) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	for i := range states {
		if one, exists := b.all[states[i].Node]; exists && !states[i].Alive {
			states[i].Membership = one.membership
		}
	}
}

// keyTopic is the key of the problem of a host whose packets no key decrypts.
func keyTopic(address string) string { return "key " + printable(hostOf(address)) }

// sendBeacons sends beacons while a listed node has other keys. It sets no timer otherwise.
func (n *Node) sendBeacons(ctx context.Context, s *session) {
	defer n.beacons.retain(nil)
	for ctx.Err() == nil {
		table := n.table.Load()
		nodes := slices.DeleteFunc(n.missingNodes(s), func(node levels.NodeID) bool {
			return !n.problems.has(keyTopic(table.addressTexts[node]))
		})
		if n.beacons.retain(nodes) {
			n.notifyChanged()
		}
		if own := n.state.Load().Membership; own.Cluster != 0 {
			packet := append([]byte{beaconMark, beaconVersion}, membershipTag(own)...)
			for _, node := range nodes { // the next round repeats what fails
				_, _ = s.transport.WriteToAddress(packet, memberlist.Address{Addr: table.addressTexts[node], Name: string(node)})
			}
		}
		if len(nodes) == 0 {
			select {
			case <-n.beacons.needed:
			case <-ctx.Done():
			}
		}
		async.Sleep(ctx, beaconInterval)
	}
}

// receiveBeacon records a beacon. It never blocks.
func (n *Node) receiveBeacon(packet []byte, from netip.AddrPort) {
	const head = 2
	from = netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
	if len(packet) < head || len(packet) > head+maxTagLength || packet[1] != beaconVersion || !n.problems.has(keyTopic(from.String())) {
		return
	}
	membership := readMembership(string(packet[head:]))
	membership.HasOtherKey = true
	for node, address := range n.table.Load().addresses {
		if address == from && membership.Cluster != 0 && n.beacons.put(node, membership) {
			n.notifyChanged()
		}
	}
}
