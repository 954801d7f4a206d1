package serfcmm

import (
	"sync/atomic"
	"time"
)

// Stats counts messages since the start of the process.
type Stats struct {
	// Sent and Received count election messages. Unsent had no address, no network, no space in the queue
	// or values out of range.
	Sent, Received, Unsent uint64
	// Dropped counts received messages that were replaced in the full queue.
	Dropped uint64
	// Malformed could not be decoded, Unlisted came from a node outside the table, Misdirected was for
	// another node, Impostor came from a second machine with the same name.
	Malformed, Unlisted, Misdirected, Impostor uint64
	// Refused counts members of gossip that are not in the node table.
	Refused uint64
	// Undecryptable counts packets and streams that no key of this node decrypts.
	Undecryptable uint64
	// GossipLost counts gossip packets that were dropped because memberlist was too slow.
	GossipLost uint64
	// EventsDropped counts queries for the keys that were dropped from a full queue.
	EventsDropped uint64
	// RequestsRejected counts requests of other nodes that were rejected because too many were open.
	RequestsRejected uint64
	// PingPauses is the time in which pings of gossip were paused. memberlist's metric of their duration includes it.
	PingPauses time.Duration
}

// counters are the values of Stats. They are safe for concurrent use.
type counters struct {
	sent, received, unsent, dropped            atomic.Uint64
	malformed, unlisted, misdirected, impostor atomic.Uint64
	refused, undecryptable, eventsDropped      atomic.Uint64
	requestsRejected, gossipLost               atomic.Uint64
	pingPauses                                 atomic.Int64
}

func (c *counters) read() Stats {
	return Stats{
		Sent: c.sent.Load(), Received: c.received.Load(), Unsent: c.unsent.Load(), Dropped: c.dropped.Load(),
		Malformed: c.malformed.Load(), Unlisted: c.unlisted.Load(), Misdirected: c.misdirected.Load(),
		Impostor: c.impostor.Load(), Refused: c.refused.Load(), Undecryptable: c.undecryptable.Load(),
		GossipLost:    c.gossipLost.Load(),
		EventsDropped: c.eventsDropped.Load(), RequestsRejected: c.requestsRejected.Load(),
		PingPauses: time.Duration(c.pingPauses.Load()),
	}
}
