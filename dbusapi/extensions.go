package dbusapi

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// Backend cannot gain methods, so 0.3 and 0.4 added these extensions. Only compat.go looks for them.

// ConfigBackend is the optional part of a Backend that keeps an agreed configuration. Without it, the methods of the same
// names return ErrUnknownCall, as an agent of version 0.2 does.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type ConfigBackend interface {
	// ApplyConfiguration is Apply with the generations. It returns when a quorum has saved the text.
	ApplyConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error)
	// ConfigHistory returns the agreed text and the earlier ones.
	ConfigHistory(ctx context.Context) (levels.ConfigHistory, error)
	// Rollout returns how far each node is with a generation.
	Rollout(ctx context.Context, generation uint64) ([]levels.NodeRollout, error)
}

// PlanBackend is the optional part of a Backend that says what each line of a plan means. Without it, PlanConfiguration returns
// ErrUnknownCall, as an agent of version 0.3 does.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type PlanBackend interface {
	// PlanConfiguration is a dry run of ApplyConfiguration.
	PlanConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ConfigPlan, error)
}

// CheckpointBackend is the optional part of a Backend that keeps checkpoints. Without it, their methods return ErrUnknownCall, as an
// agent of version 0.3 does.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type CheckpointBackend interface {
	// Checkpoint returns the checkpoint of a component as the master confirms it.
	Checkpoint(ctx context.Context, component string) (levels.Checkpoint, error)
	// SetCheckpoint replaces or deletes it as the master of the term, and returns its version.
	SetCheckpoint(ctx context.Context, component string, term levels.Term, data []byte) (uint64, error)
}

// FenceBackend is the optional part of a Backend that uses fence devices. Without it, its methods return ErrUnknownCall, as an
// agent of version 0.2 does.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type FenceBackend interface {
	// Fence begins the request. It returns the ID of its attempt in FenceHistory, or 0 for a check or a dry run.
	Fence(ctx context.Context, request levels.FenceRequest) (uint64, error)
	// FenceHistory returns the newest attempts that a node has made first, as JSON documents of levels.FenceAttempt. An empty
	// name means this node, and a limit of 0 all that fit into one response.
	FenceHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error)
}

// InSyncBackend is the optional part of a Backend that keeps in-sync sets. Without it, their methods return ErrUnknownCall, as an
// agent of version 0.2 does.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type InSyncBackend interface {
	// InSync returns the members of a set as the master confirms them, or none if there is no set.
	InSync(ctx context.Context, component string) ([]levels.NodeID, error)
	// ChangeInSync returns the members after the change, when no node outside them can be promoted any more.
	ChangeInSync(ctx context.Context, change levels.InSyncChange) ([]levels.NodeID, error)
	// ReportReplicas replaces what the service on this node has reported about a component.
	ReportReplicas(ctx context.Context, component string, reports []levels.ReplicaReport) error
}

// LogBackend is the optional part of a Backend that keeps a log. Without it, NodeLog returns ErrUnknownCall, as an agent of version 0.3
// does.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type LogBackend interface {
	// NodeLog is [Client.NodeLog].
	NodeLog(ctx context.Context, node levels.NodeID, limit int) ([]string, error)
}

// MergeBackend is the optional part of a Backend that merges clusters. Without it, MergeNode returns ErrUnknownCall.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type MergeBackend interface {
	// MergeNode makes a node of another cluster join that of this node. It returns when the node has begun to stop its services.
	MergeNode(ctx context.Context, request levels.MergeRequest) error
}

// MigrationBackend is the optional part of a Backend that serves cssc migrate. Without it, Migrate returns ErrUnknownCall.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type MigrationBackend interface {
	// Migrate performs a step on a node, and returns the state of that node. Both are JSON documents. by names the caller.
	Migrate(ctx context.Context, node levels.NodeID, request, by string) (string, error)
}

// PauseBackend is the optional part of a Backend that pauses the cluster. Without it, Pause and Resume return ErrUnknownCall, as an
// agent of version 0.2 does.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type PauseBackend interface {
	// Pause returns when a quorum has stored the pause.
	Pause(ctx context.Context, request levels.PauseRequest) (levels.PauseResult, error)
	// Resume ends the pause, and reports whether there was one. by names the caller.
	Resume(ctx context.Context, by string) (bool, error)
}

// ServiceBackend is the optional part of a Backend that starts single units. Without it, StartService returns ErrUnknownCall, as an
// agent of version 0.3 does.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type ServiceBackend interface {
	// StartService returns when the status of the node shows the result.
	StartService(ctx context.Context, request levels.ServiceRequest) error
}

// StandbyBackend is the optional part of a Backend that follows the verdicts of standbys. Without it, ReportStandby returns
// ErrUnknownCall, as an agent of version 0.3 does.
//
// Deprecated: Only cssc-agent serves the bus. Programs use [Client].
type StandbyBackend interface {
	// ReportStandby replaces a service's verdict on the copy of this node.
	ReportStandby(ctx context.Context, component string, report levels.StandbyReport) error
}
