package dbusapi

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Backend is the interface of the agent that the server calls. All methods are safe for concurrent
// use and return before ctx ends. Errors wrap the sentinel errors of package levels; errors.go maps
// them to D-Bus names. cmd/cssc-agent contains the implementation.
type Backend interface {
	// WaitPublished returns when the effects of all earlier replies are published.
	WaitPublished(ctx context.Context)
	Register(ctx context.Context, registration levels.Registration) (levels.RegistrationID, error)
	Unregister(ctx context.Context, client levels.ClientID, id levels.RegistrationID) error
	Done(ctx context.Context, done machine.CallbackDone) error
	ReportHealth(ctx context.Context, health machine.ComponentHealth) error
	SubscribeCancellation(ctx context.Context, client levels.ClientID) error
	// OperationOn starts an operation on a node. With DryRun it only returns the planned steps. An
	// empty node means this node, or the master for a switchover or a cluster-wide operation.
	OperationOn(ctx context.Context, node levels.NodeID, request machine.OperationRequested) (levels.OperationID, []string, error)
	Retry(ctx context.Context, sequence levels.Sequence) error
	Skip(ctx context.Context, sequence levels.Sequence) error
	Abort(ctx context.Context, sequence levels.Sequence) error
	Sync(ctx context.Context) error
	Reload(ctx context.Context) error
	// Keys performs the request and returns the resulting keys of the cluster, the primary key
	// first. Keys, ResetVoter and Failover return levels.ErrRefused in a cluster of one.
	Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error)
	// ResetVoter founds the cluster without the unreachable nodes, which the caller declares off. by names the caller.
	ResetVoter(ctx context.Context, by string) error
	// Failover records an operator's statement that a node is off.
	Failover(ctx context.Context, request levels.FailoverRequest) error
	// ForgetCluster removes this node from its cluster, so that it can join another one.
	ForgetCluster(ctx context.Context, by string) error
	// Apply replaces the configuration on every node, or only checks it with DryRun. It returns the
	// changes and steps.
	Apply(ctx context.Context, request levels.ApplyRequest) ([]string, error)
	// Join takes over the configuration of another cluster and restarts the agent.
	Join(ctx context.Context, request levels.JoinRequest) ([]string, error)
	// ClientVanished and BusLost report events and do not wait for the agent.
	ClientVanished(client levels.ClientID)
	BusLost()
	// History returns the newest run records first, as JSON documents of levels.RunRecord with wall
	// clock times. A limit of 0 returns all stored records.
	History(ctx context.Context, limit int) ([]string, error)
	// NodeStatus returns the document of GetStatus of any node. NodeHistory returns the records of
	// any node that fit into one response. An empty name means this node.
	NodeStatus(ctx context.Context, node levels.NodeID) (string, error)
	NodeHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error)
	// ConfigValue returns a configuration value, or levels.ErrInvalid for an unknown key.
	ConfigValue(key string) (any, error)
	// ApplyConfiguration is Apply with the generations. It returns when a quorum has saved the text.
	ApplyConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error)
	// ConfigHistory returns the agreed text and the earlier ones.
	ConfigHistory(ctx context.Context) (levels.ConfigHistory, error)
	// Rollout returns how far each node is with a generation.
	Rollout(ctx context.Context, generation uint64) ([]levels.NodeRollout, error)
	// PlanConfiguration is a dry run of ApplyConfiguration.
	PlanConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ConfigPlan, error)
	// Checkpoint returns the checkpoint of a component as the master confirms it.
	Checkpoint(ctx context.Context, component string) (levels.Checkpoint, error)
	// SetCheckpoint replaces or deletes it as the master of the term, and returns its version.
	SetCheckpoint(ctx context.Context, component string, term levels.Term, data []byte) (uint64, error)
	// Fence begins the request. It returns the ID of its attempt in FenceHistory, or 0 for a check or a dry run.
	Fence(ctx context.Context, request levels.FenceRequest) (uint64, error)
	// FenceHistory returns the newest attempts that a node has made first, as JSON documents of levels.FenceAttempt. An empty
	// name means this node, and a limit of 0 all that fit into one response.
	FenceHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error)
	// InSync returns the members of a set as the master confirms them, or none if there is no set.
	InSync(ctx context.Context, component string) ([]levels.NodeID, error)
	// ChangeInSync returns the members after the change, when no node outside them can be promoted any more.
	ChangeInSync(ctx context.Context, change levels.InSyncChange) ([]levels.NodeID, error)
	// ReportReplicas replaces what the service on this node has reported about a component.
	ReportReplicas(ctx context.Context, component string, reports []levels.ReplicaReport) error
	// NodeLog is [Client.NodeLog].
	NodeLog(ctx context.Context, node levels.NodeID, limit int) ([]string, error)
	// MergeNode makes a node of another cluster join that of this node. It returns when the node has begun to stop its services.
	MergeNode(ctx context.Context, request levels.MergeRequest) error
	// Migrate performs a step on a node, and returns the state of that node. Both are JSON documents. by names the caller.
	Migrate(ctx context.Context, node levels.NodeID, request, by string) (string, error)
	// Pause returns when a quorum has stored the pause.
	Pause(ctx context.Context, request levels.PauseRequest) (levels.PauseResult, error)
	// Resume ends the pause, and reports whether there was one. by names the caller.
	Resume(ctx context.Context, by string) (bool, error)
	// StartService returns when the status of the node shows the result.
	StartService(ctx context.Context, request levels.ServiceRequest) error
	// ReportStandby replaces a service's verdict on the copy of this node.
	ReportStandby(ctx context.Context, component string, report levels.StandbyReport) error
	// ReportSetAside replaces what the service on this node has reported about data that it has set aside.
	ReportSetAside(ctx context.Context, component string, list []levels.SetAside) error
}

// Status is the content of all properties and lists.
type Status = levels.Status
