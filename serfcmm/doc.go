// Package serfcmm connects the nodes of a cluster. It combines Serf's membership and gossip with election
// messages and peer requests in one [Node]. See docs/internals/gossip.md.
//
// # Model
//
// While Run runs, a [Node] keeps itself on the network. A session of Serf cannot be reused, so each return
// to the network opens a new one:
//
//	         keyring, address, Serf                   Leave
//	offline ──────────────────────────▶ member ─────────────────▶ left
//	   ▲  │ retry, see Problems           │ own address changed    │
//	   └──┴───────────────────────────────┴────────── Join ────────┘
//
// Gossip carries the gossip state of each node (Serf tags), and queries for the keys. It may be late or lose
// them.
//
// Election messages (package wire) use Serf's UDP port and keys, but not Serf. They go directly to the
// addresses of the node table, so they neither wait for memberlist nor depend on its view of the receiver.
//
// Peer requests and their responses use a TCP stream each: [Node.Call] and [Node.Requests].
//
// A node may have addresses on several networks. It sends each datagram on all of them, and opens a stream on any that
// works. Its gossip state names the paths on which nothing arrives.
//
// Package keyring defines the keyring file, and [Node.ListKeys] lists the keys of all nodes. [Node.ChangeKeyring]
// changes those of one node, for a caller that orders concurrent changes, as the agent does.
//
// # Guarantees
//
//   - Only nodes with a name and address of the node table are in [Node.GossipStates]. Messages, requests
//     and queries of other nodes are dropped.
//   - A name belongs to one machine at a time. The machine at the address of the table comes first, then the one
//     that used the name first. Another machine gets the name after 30 s of silence.
//   - A node has left only if its gossip state says so, too. Serf may deliver the leave of an earlier session.
//   - A message is decoded only within its size limit, and its values are in range.
//   - At most four streams with the state of all nodes are read at a time, so that joining nodes do not delay the
//     event loop.
//   - All queues are bounded. A full queue drops the oldest entry and counts it, but a request is rejected.
//   - A request is delivered at most once. Its session and number make a recorded request invalid.
//   - All addresses come from the node table. No program is run.
//
// # What is not guaranteed
//
//   - Messages, queries and gossip states may be lost or arrive in another order.
//   - Recorded packets may be replayed. Election messages tolerate that. Serf drops repeated queries only for a while.
//   - A holder of a key can pretend to be any node, and can flood the others.
//   - A node that was removed from the table stays in Serf's own member list until it stops.
//   - Two nodes that are each configured as a cluster of one do not find each other.
//
// # Concurrency
//
// All methods are safe for concurrent use. Only Run, Join, Leave, Call, Request.Respond, ListKeys and ChangeKeyring block.
// Channels are never closed.
//
// # Errors
//
// Methods return the sentinel errors of config.go, keyring.ErrKeyring, [ErrIncomplete], or the cause of the
// context. What keeps the node off the network is not an error: [Node.Problems] reports it, and the node tries
// again.
//
// # Testing
//
// The tests run real Serf on the simulated network of package serfcmmtest, in virtual time. Begin with
// node_test.go.
package serfcmm
