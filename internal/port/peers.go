package port

import (
	"context"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Peers is the connection to the other nodes. serfcmm.Node documents most methods.
type Peers interface {
	Run(ctx context.Context) error
	Send(message election.Message)
	Received() <-chan election.Message
	PublishState(state levels.GossipState)
	PublishNotice(notice []byte)
	GossipStates() []levels.GossipState
	Changed() <-chan struct{}
	Problems() []string
	TypedProblems() []levels.Problem
	Call(ctx context.Context, node levels.NodeID, peerRequest []byte) ([]byte, error)
	ProbePort(ctx context.Context, node levels.NodeID) (isOpen, isKnown bool)
	HasAccepted() bool
	Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error)
	// Keyring returns nil if Keys changes the keys itself, as in version 0.2.
	Keyring() Keyring
	Reconfigure(c config.Config) error
	Leave(ctx context.Context) error
	Join(ctx context.Context) error
}

// Connection is Peers as the loop gets it. Request is agent.PeerRequest, which is released and cannot move here.
type Connection[Request any] interface {
	Peers
	Requests(ctx context.Context) (Request, error)
}

// Keyring lets the keys of a node follow the cluster state. agent.KeyringPeers documents the methods.
type Keyring interface {
	NewKey() (secret, fingerprint string)
	ChangeKeyring(secret string, plan func(keys []string, offered string) []string) ([]string, error)
	RefuseKeyCommands(refuses bool)
}

// PeerRequest is agent.PeerRequest.
type PeerRequest struct {
	From    levels.NodeID
	Outside bool
	Data    []byte
	Respond func(answer []byte) error
}
