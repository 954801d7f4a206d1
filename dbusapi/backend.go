package dbusapi

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// Backend is the interface of the agent that the server calls. All methods are safe for concurrent
// use and return before ctx ends. Errors wrap the sentinel errors of package levels; errors.go maps
// them to D-Bus names. cmd/cssc-agent contains the implementation.
type Backend interface {
	// WaitPublished returns when the effects of all earlier replies are published.
	WaitPublished(ctx context.Context)
	Register(ctx context.Context, registration levels.Registration) (levels.RegistrationID, error)
	Unregister(ctx context.Context, client levels.ClientID, id levels.RegistrationID) error
	Done(ctx context.Context, done levels.CallbackDone) error
	ReportHealth(ctx context.Context, health levels.ComponentHealth) error
	SubscribeCancellation(ctx context.Context, client levels.ClientID) error
	// OperationOn starts an operation on a node. With DryRun it only returns the planned steps. An
	// empty node means this node, or the master for a switchover or a cluster-wide operation.
	OperationOn(ctx context.Context, node levels.NodeID, request levels.OperationRequested) (levels.OperationID, []string, error)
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
}

// Status is the content of all properties and lists.
type Status = levels.Status
