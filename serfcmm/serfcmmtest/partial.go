package serfcmmtest

import (
	"math"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/serfcmm"
)

// NewPartial returns a node of a large cluster that knows only itself and the given nodes by gossip, so that its cost
// does not grow with the cluster. Those nodes receive as many pings and exchanges from it as from a node that knows all
// of options.Peers, and each of its updates once.
func NewPartial(options serfcmm.Options, known []serfcmm.Peer) (node *serfcmm.Node, err error) {
	share := float64(len(options.Peers)-1) / float64(len(known))
	options.Tune = func(list *memberlist.Config) {
		if list.Ping != nil { // a small cluster pauses for a second after each answer
			list.ProbeInterval = max(list.ProbeInterval, time.Second)
			list.Ping = nil
		}
		list.ProbeInterval = stretch(list.ProbeInterval, share)
		list.PushPullInterval = stretch(list.PushPullInterval, share*exchangeScale(len(options.Peers)))
		list.GossipInterval = max(list.GossipInterval, time.Second)
		list.GossipNodes = len(known)
		list.RetransmitMult = len(known)
		_ = node.Reconfigure(append([]serfcmm.Peer{self(&options)}, known...))
	}
	node, err = serfcmm.New(options)

	return node, err
}

func self(options *serfcmm.Options) (self serfcmm.Peer) {
	for _, peer := range options.Peers {
		if peer.Name == options.Self {
			self = peer
		}
	}

	return self
}

// exchangeScale is the factor by which memberlist multiplies the interval of exchanges.
func exchangeScale(nodes int) float64 {
	const unscaled = 32

	return math.Ceil(max(0, math.Log2(float64(nodes)/unscaled))) + 1
}

func stretch(interval time.Duration, factor float64) time.Duration {
	return time.Duration(float64(interval) * factor)
}
