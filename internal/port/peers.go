package port

import (
	"context"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Peers is the connection to the other nodes. Methods without a context return at once.
type Peers interface {
	// Run keeps the connection open until ctx ends.
	Run(ctx context.Context) error
	// Send sends a message, which may get lost.
	Send(message election.Message)
	// Received receives the messages of listed nodes. If it is full, the oldest message is dropped.
	Received() <-chan election.Message
	// PublishState replaces the gossip state of this node.
	PublishState(state levels.GossipState)
	// PublishNotice replaces what this node answers in clear to a request that it cannot decrypt.
	PublishNotice(notice []byte)
	// GossipStates returns the gossip states of the listed nodes.
	GossipStates() []levels.GossipState
	// Changed receives when GossipStates or TypedProblems have changed. It has capacity 1.
	Changed() <-chan struct{}
	// TypedProblems returns the current problems of the connection, for operators.
	TypedProblems() []levels.Problem
	// Call sends a request to a node and returns its response. With the errors levels.ErrNoSuchNode,
	// levels.ErrUnreachable and levels.ErrBusy, the node has not received the request. With any other, it may have.
	Call(ctx context.Context, node levels.NodeID, peerRequest []byte) ([]byte, error)
	// Requests returns the next request of another node.
	Requests(ctx context.Context) (PeerRequest, error)
	// ProbePort reports whether a node accepts TCP connections of this one. isKnown is false if it answers no datagrams either.
	ProbePort(ctx context.Context, node levels.NodeID) (isOpen, isKnown bool)
	// HasAccepted reports whether a TCP connection has arrived at this node since it opened its port.
	HasAccepted() bool
	// ListKeys returns the keys of all nodes that answer.
	ListKeys(ctx context.Context) ([]levels.KeyView, error)
	// Keyring returns nil in a named group, which has the keys of the cluster.
	Keyring() Keyring
	// Reconfigure replaces the node table.
	Reconfigure(c config.Config) error
	// Leave ends the gossip of this node, Join begins it again.
	Leave(ctx context.Context) error
	Join(ctx context.Context) error
}

// Keyring lets the keys of a node follow the cluster state.
type Keyring interface {
	// NewKey returns a random key.
	NewKey() (secret, fingerprint string)
	// ChangeKeyring changes the keys of this node, and returns when they are on disk and in use. plan gets their fingerprints, the
	// encrypting key first, and that of secret, which may be empty. It returns the fingerprints of the next keyring, and so does
	// ChangeKeyring. Without a network the error is levels.ErrUnreachable.
	ChangeKeyring(secret string, plan func(keys []string, offered string) []string) ([]string, error)
}

// PeerRequest is a request of another node. Respond may be called once. It waits no longer than the other node.
type PeerRequest struct {
	From levels.NodeID
	// Outside means that the sender need not be in the node table. From is then its own claim.
	Outside bool
	Data    []byte
	Respond func(answer []byte) error
}
