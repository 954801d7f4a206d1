package agent

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// The released ports cannot gain methods, so 0.3 and 0.4 added these extensions. Only compat.go looks for them.

// TypedPeers is an optional extension of Peers.
//
// Deprecated: Only cssc-agent implements the ports. Programs use dbusapi.Client.
type TypedPeers interface {
	// TypedProblems returns Problems with their kinds.
	TypedProblems() []levels.Problem
}

// TypedUnits is an optional extension of Units.
//
// Deprecated: Only cssc-agent implements the ports. Programs use dbusapi.Client.
type TypedUnits interface {
	// TypedUnstartable returns the result of Unstartable as one problem for each unit.
	TypedUnstartable(ctx context.Context, units []string) ([]levels.Problem, error)
}

// KeyringPeers is an optional extension of Peers. With it, the keys follow the cluster state, and Peers.Keys only lists them.
//
// Deprecated: Only cssc-agent implements the ports. Programs use dbusapi.Client.
type KeyringPeers interface {
	// NewKey returns a random key.
	NewKey() (secret, fingerprint string)
	// ChangeKeyring changes the keys of this node, and returns when they are on disk and in use. plan gets their fingerprints, the
	// encrypting key first, and that of secret, which may be empty. It returns the fingerprints of the next keyring, and so does
	// ChangeKeyring. Without a network the error is levels.ErrUnreachable.
	ChangeKeyring(secret string, plan func(keys []string, offered string) []string) ([]string, error)
	// RefuseKeyCommands sets whether this node refuses the changes that nodes of earlier releases send. It returns at once.
	RefuseKeyCommands(refuses bool)
}

// EditableFiles is an optional extension of ConfigFiles for files that people also edit. Without it, the agent takes
// cssc.toml for the text that it has loaded, and keeps no copy of an edit.
//
// Deprecated: Only cssc-agent implements the ports. Programs use dbusapi.Client.
type EditableFiles interface {
	// Read returns the text of cssc.toml.
	Read() (string, error)
	// CheckReplace returns an error if Replace would fail or must not be called. It changes nothing.
	CheckReplace(text string) error
	// KeepEdit saves a text beside cssc.toml, synced, and returns its path. KeptEdits returns those that still exist.
	KeepEdit(text string) (string, error)
	KeptEdits() []string
}

// PortProber is an optional extension of Peers. Without it, the agent finds no closed port.
//
// Deprecated: Only cssc-agent implements the ports. Programs use dbusapi.Client.
type PortProber interface {
	// ProbePort reports whether a node accepts TCP connections of this one. isKnown is false if it answers no datagrams either.
	ProbePort(ctx context.Context, node levels.NodeID) (isOpen, isKnown bool)
	// HasAccepted reports at once whether a TCP connection has arrived at this node since it opened its port.
	HasAccepted() bool
}
