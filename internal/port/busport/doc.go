// Package busport has the complete interface through which dbusapi.Server reaches the agent. It is apart from package port, so that
// a client of dbusapi links nothing of the agent.
package busport

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// Backend is implemented by agent.Agent, which documents the methods.
type Backend interface {
	WaitPublished(ctx context.Context)
	Register(ctx context.Context, registration levels.Registration) (levels.RegistrationID, error)
	Unregister(ctx context.Context, client levels.ClientID, id levels.RegistrationID) error
	Done(ctx context.Context, done levels.CallbackDone) error
	ReportHealth(ctx context.Context, health levels.ComponentHealth) error
	SubscribeCancellation(ctx context.Context, client levels.ClientID) error
	OperationOn(ctx context.Context, node levels.NodeID, request levels.OperationRequested) (levels.OperationID, []string, error)
	Retry(ctx context.Context, sequence levels.Sequence) error
	Skip(ctx context.Context, sequence levels.Sequence) error
	Abort(ctx context.Context, sequence levels.Sequence) error
	Sync(ctx context.Context) error
	Reload(ctx context.Context) error
	Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error)
	ResetVoter(ctx context.Context, by string) error
	Failover(ctx context.Context, request levels.FailoverRequest) error
	ForgetCluster(ctx context.Context, by string) error
	Apply(ctx context.Context, request levels.ApplyRequest) ([]string, error)
	Join(ctx context.Context, request levels.JoinRequest) ([]string, error)
	ClientVanished(client levels.ClientID)
	BusLost()
	History(ctx context.Context, limit int) ([]string, error)
	NodeStatus(ctx context.Context, node levels.NodeID) (string, error)
	NodeHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error)
	ConfigValue(key string) (any, error)
	ApplyConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error)
	ConfigHistory(ctx context.Context) (levels.ConfigHistory, error)
	Rollout(ctx context.Context, generation uint64) ([]levels.NodeRollout, error)
	PlanConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ConfigPlan, error)
	Checkpoint(ctx context.Context, component string) (levels.Checkpoint, error)
	SetCheckpoint(ctx context.Context, component string, term levels.Term, data []byte) (uint64, error)
	Fence(ctx context.Context, request levels.FenceRequest) (uint64, error)
	FenceHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error)
	InSync(ctx context.Context, component string) ([]levels.NodeID, error)
	ChangeInSync(ctx context.Context, change levels.InSyncChange) ([]levels.NodeID, error)
	ReportReplicas(ctx context.Context, component string, reports []levels.ReplicaReport) error
	NodeLog(ctx context.Context, node levels.NodeID, limit int) ([]string, error)
	MergeNode(ctx context.Context, request levels.MergeRequest) error
	Migrate(ctx context.Context, node levels.NodeID, request, by string) (string, error)
	Pause(ctx context.Context, request levels.PauseRequest) (levels.PauseResult, error)
	Resume(ctx context.Context, by string) (bool, error)
	StartService(ctx context.Context, request levels.ServiceRequest) error
	ReportStandby(ctx context.Context, component string, report levels.StandbyReport) error
	ReportSetAside(ctx context.Context, component string, list []levels.SetAside) error
	EndCompat(ctx context.Context, by string, isDryRun bool) ([]string, error)
}
