package agent

import (
	"context"
	"net/netip"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// The commands of an operator. Each belongs to a feature.

// Operation starts an operation, or with DryRun returns its steps. While PID 1 stops all units, a shutdown only invokes
// callbacks: starting a unit would cancel the shutdown of the system, and stopping one would wait for the agent's own
// stop.
func (a *Agent) Operation(ctx context.Context, operation machine.OperationRequested) (levels.OperationID, []string, error) {
	if err := a.requireMachine(operation.Kind); err != nil {
		return 0, nil, err
	}

	return a.loop.features.operations.Start(ctx, operation)
}

// OperationOn starts an operation on a node, or with DryRun returns its steps. An empty node means this node, or the
// master for a switchover or a cluster-wide operation. An operation on another node gets a number of this node, whose
// status shows its progress.
//
// Besides the errors of the node, it returns levels.ErrNoSuchNode, levels.ErrUnreachable, or context.DeadlineExceeded if
// the node has not responded and may have started the operation.
func (a *Agent) OperationOn(
	ctx context.Context, node levels.NodeID, operation machine.OperationRequested,
) (levels.OperationID, []string, error) {
	if err := a.requireMachine(operation.Kind); err != nil {
		return 0, nil, err
	}

	return a.loop.features.operations.StartOn(ctx, node, operation)
}

// Reload loads the configuration files and the keyring. If they are not valid, it returns levels.ErrInvalid with every
// problem, and nothing changes. The reload continues if ctx ends first, because the stop of a removed resource can take long.
func (a *Agent) Reload(ctx context.Context) error {
	return a.cluster.loop.features.configuring.Reload(ctx)
}

// Apply is ApplyConfiguration that returns only the plan.
func (a *Agent) Apply(ctx context.Context, request levels.ApplyRequest) ([]string, error) {
	return a.cluster.loop.features.applying.Apply(ctx, request)
}

// ApplyConfiguration replaces the agreed configuration, or with DryRun only checks it. It returns when a quorum has saved the text, and
// needs no master. The nodes install it afterwards, see Rollout. A dry run adds the warnings of all nodes about resources.
func (a *Agent) ApplyConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error) {
	return a.cluster.loop.features.applying.ApplyConfiguration(ctx, request)
}

// PlanConfiguration is a dry run of ApplyConfiguration that returns the kind of each line.
func (a *Agent) PlanConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ConfigPlan, error) {
	return a.cluster.loop.features.applying.PlanConfiguration(ctx, request)
}

// Rollout asks each listed node how far it is with a generation of the configuration.
func (a *Agent) Rollout(ctx context.Context, generation uint64) ([]levels.NodeRollout, error) {
	return a.cluster.loop.features.configuring.Rollout(ctx, generation)
}

// ConfigHistory returns the agreed configuration and the earlier ones. Without a master it returns this node's copy, and before a
// text is agreed the one that this node has loaded. It never causes an election.
func (a *Agent) ConfigHistory(ctx context.Context) (levels.ConfigHistory, error) {
	return a.cluster.loop.features.configuring.ConfigHistory(ctx)
}

// Join installs the configuration of a cluster, named by the address of a member, and returns the steps. A new member restarts its
// agent, and is refused while its services run. A node that already belongs to that cluster keeps its vote. There are no
// steps if it also knows its master.
func (a *Agent) Join(ctx context.Context, request levels.JoinRequest) (steps []string, err error) {
	return a.cluster.loop.features.configuring.Join(ctx, request)
}

// ForgetCluster makes this node a new one, which may join another cluster.
func (a *Agent) ForgetCluster(ctx context.Context, by string) error {
	return a.loop.features.voters.ForgetCluster(ctx, by)
}

// MergeNode makes a node of another cluster stop its services, forget that cluster, and join the one of this node. It returns when
// the node has begun. A node of this cluster does nothing.
func (a *Agent) MergeNode(ctx context.Context, request levels.MergeRequest) error {
	return a.loop.features.voters.MergeNode(ctx, request)
}

// Keys changes the keys of all nodes, if the request says so, and returns them.
func (a *Agent) Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error) {
	return a.cluster.loop.features.keys.Keys(ctx, request)
}

// InSync returns the members of a component's in-sync set as the master confirms them, or none if it has no set.
func (a *Agent) InSync(ctx context.Context, component string) ([]levels.NodeID, error) {
	return a.loop.features.replication.InSync(ctx, component)
}

// ChangeInSync changes an in-sync set. It returns the members when no other node can be promoted any more.
func (a *Agent) ChangeInSync(ctx context.Context, change levels.InSyncChange) ([]levels.NodeID, error) {
	return a.loop.features.replication.ChangeInSync(ctx, change)
}

// ReportReplicas replaces what the service on this node has reported about a component.
func (a *Agent) ReportReplicas(ctx context.Context, component string, reports []levels.ReplicaReport) error {
	return a.loop.features.replication.ReportReplicas(ctx, component, reports)
}

// Checkpoint returns the checkpoint of a component as the master confirms it.
func (a *Agent) Checkpoint(ctx context.Context, component string) (levels.Checkpoint, error) {
	return a.loop.features.checkpoints.Get(ctx, component)
}

// SetCheckpoint replaces a checkpoint as the master of the term, and returns its version when a quorum has saved it.
func (a *Agent) SetCheckpoint(ctx context.Context, component string, term levels.Term, data []byte) (uint64, error) {
	return a.loop.features.checkpoints.Set(ctx, component, term, data)
}

// ReportSetAside replaces the list of the data that a service has set aside on this node.
func (a *Agent) ReportSetAside(ctx context.Context, component string, list []levels.SetAside) error {
	return a.loop.features.replication.ReportSetAside(ctx, component, list)
}

// ReportStandby replaces a service's verdict on the copy of this node.
func (a *Agent) ReportStandby(ctx context.Context, component string, report levels.StandbyReport) error {
	return a.loop.features.replication.ReportStandby(ctx, component, report)
}

// Fence begins a check of the devices on all nodes, a test or a power-on. It returns the ID of the attempt in FenceHistory, or 0
// for a check.
func (a *Agent) Fence(ctx context.Context, request levels.FenceRequest) (uint64, error) {
	return a.loop.features.fencing.Fence(ctx, request)
}

// FenceHistory returns the newest attempts that a node has made first, as JSON documents of levels.FenceAttempt. An empty name
// means this node, and a limit of 0 all that fit into one response.
func (a *Agent) FenceHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	return a.loop.features.fencing.FenceHistory(ctx, node, limit)
}

// NodeHistory returns the newest runs of a node first, as many as fit into one response.
func (a *Agent) NodeHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	return a.loop.features.history.NodeHistory(ctx, node, limit)
}

// NodeLog returns the newest entries of a node's log first, as JSON documents of levels.LogEntry. An empty name means this node, and a
// limit of 0 all that fit into one response.
func (a *Agent) NodeLog(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	return a.loop.features.eventlog.NodeLog(ctx, node, limit)
}

// StartService starts or restarts a unit on a node that runs it in its role. It returns when the status of that node shows the result.
func (a *Agent) StartService(ctx context.Context, request levels.ServiceRequest) error {
	return a.loop.features.services.Start(ctx, request)
}

// Migrate performs a step of cssc migrate on a node. It takes a migration.Request and returns a migration.Report, both as JSON.
func (a *Agent) Migrate(ctx context.Context, node levels.NodeID, request, by string) (string, error) {
	return a.cluster.loop.features.migrating.Migrate(ctx, node, request, by)
}

// MigratingAddresses returns the addresses that another tool may have on this node, because cssc migrate takes them over.
func (a *Agent) MigratingAddresses() []netip.Addr {
	return a.cluster.loop.features.migrating.Addresses()
}

// NodeStatus returns the document of GetStatus of a node. An empty name means this node.
func (a *Agent) NodeStatus(ctx context.Context, node levels.NodeID) (string, error) {
	return a.loop.NodeStatus(ctx, node)
}
