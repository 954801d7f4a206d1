package serfcmm

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// watchInterval separates the checks of the paths.
	watchInterval = 500 * time.Millisecond
	// idleProbeDelay is the time without a packet after which a node of a small cluster is pinged. Only the master exchanges
	// messages with all others more often.
	idleProbeDelay = 2 * time.Second
	// maxProbes limits the pings of one check.
	maxProbes = 4
)

// watchNetworks makes the sockets follow the node table, and publishes the silent paths. It sets no timer while this node has one
// working network.
func (n *Node) watchNetworks(ctx context.Context, s *session) {
	defer func() {
		n.setSilentPaths(nil)
		n.reportLinks(&routes{})
	}()
	for {
		r := s.networks.update(ctx, n.table.Load())
		var next <-chan time.Time
		var silent []levels.SilentPath
		if hasFailure := n.reportLinks(r); hasFailure || len(r.peers) > 0 {
			next = time.After(watchInterval)
			silent = n.checkPaths(s, r)
		}
		n.setSilentPaths(silent)
		select {
		case <-next:
		case <-n.addressesChanged:
		case <-ctx.Done():
			return
		}
	}
}

// reportLinks sets a problem for each network whose sockets cannot be opened.
func (n *Node) reportLinks(r *routes) (hasFailure bool) {
	for network, err := range r.failures {
		text := ""
		if err != nil {
			text = fmt.Sprintf("network %d is not used: %v; check that no other program uses the port", network+1, err)
			hasFailure = true
		}
		n.problems.setStanding(fmt.Sprintf("link %d", network), text)
	}

	return hasFailure
}

// checkPaths returns the silent paths from the live nodes. It pings the nodes whose packets are too rare for a verdict; each
// answer travels on all networks.
func (n *Node) checkPaths(s *session, r *routes) (silent []levels.SilentPath) {
	isMissing := lists.Set(n.missingNodes(s), func(name levels.NodeID) levels.NodeID { return name })
	s.networks.mutex.Lock()
	defer s.networks.mutex.Unlock()
	now := time.Now()
	var due []*peerPaths
	for _, peer := range r.peers {
		if isMissing[peer.name] {
			peer.forget()

			continue
		}
		peer.judge()
		for _, network := range peer.networks {
			if peer.paths[network].isSilent {
				silent = append(silent, levels.SilentPath{Network: network, From: r.table.index[peer.name]})
			}
		}
		if idle := now.Sub(peer.heardAt); peer.isInDoubt() && idle >= watchInterval/2 || s.pushed > 0 && idle >= idleProbeDelay {
			due = append(due, peer)
		}
	}
	for _, peer := range selectProbes(due) {
		peer.probedAt = now
		go func() { // it ends after the probe timeout
			_, _ = s.serf.Memberlist().Ping(string(peer.name), net.UDPAddrFromAddrPort(peer.addresses[0]))
		}()
	}

	return silent
}

// selectProbes returns the nodes to ping now: those in doubt first, and then those that have waited longest.
func selectProbes(due []*peerPaths) []*peerPaths {
	slices.SortFunc(due, func(a, b *peerPaths) int {
		switch {
		case a.isInDoubt() == b.isInDoubt():
			return a.probedAt.Compare(b.probedAt)
		case a.isInDoubt():
			return -1
		default:
			return 1
		}
	})

	return due[:min(len(due), maxProbes)]
}

// setSilentPaths adds the paths to this node's gossip state.
func (n *Node) setSilentPaths(paths []levels.SilentPath) {
	if packed := levels.PackSilentPaths(paths); *n.silentPaths.Swap(&packed) != packed {
		async.Wake(n.stateChanged)
		n.notifyChanged()
	}
}

// ownState returns the gossip state of this node.
func (n *Node) ownState() levels.GossipState {
	state := *n.state.Load()
	state.SilentPaths = *n.silentPaths.Load()

	return state
}
