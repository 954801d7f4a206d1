package cli

import (
	"context"

	"github.com/spf13/cobra"
)

// withNotices lets the waits of a command say on standard error what they are for. Commands that run until they are ended say nothing,
// nor does the completion.
func (a *App) withNotices(cmd *cobra.Command) context.Context {
	switch cmd.Name() {
	case "watch", "events", "run-callback", cobra.ShellCompRequestCmd:
		return WithNotices(cmd.Context(), nil)
	default:
		return WithNotices(cmd.Context(), func(what string) {
			a.PrintErrorf("%s waiting for %s\n", a.Paint().Dim("note:"), Printable(what))
		})
	}
}

// UnlessLive silences the waits that a terminal shows as progress. A notice would also break its live lines.
func (a *App) UnlessLive(ctx context.Context) context.Context {
	if a.drawsLive() {
		return WithNotices(ctx, nil)
	}

	return ctx
}

// callWaits makes each call on the bus a wait.
type callWaits struct{}

// BeginCall implements dbusapi.CallObserver.
func (callWaits) BeginCall(ctx context.Context, method string) (end func()) {
	return BeginWait(ctx, awaitedByCall(method)).End
}

// awaitedByCall says what can delay the answer to a method.
func awaitedByCall(method string) string {
	switch method {
	case "PlanConfiguration":
		return "a majority of the voters, and for the nodes to check the configuration"
	case "Apply", "ApplyConfiguration":
		return "the nodes to check the configuration, and for a majority of the voters to save it"
	case "ConfigHistory", "GetInSync", "GetCheckpoint":
		return "the master to confirm the cluster state"
	case "AddInSync", "RemoveInSync", "DeleteInSync":
		return "a majority of the voters to save the in-sync set"
	case "SetCheckpoint":
		return "a majority of the voters to save the checkpoint"
	case "RequestOperation":
		return "the nodes concerned to answer, and for the operation lock"
	case "PlanOperation", "ListObstacles":
		return "the nodes concerned to check the operation"
	case "Pause":
		return "the master and the voters to save the pause"
	case "Resume":
		return "the master and the voters to end the pause"
	case "Failover":
		return "the fence devices and the remaining nodes to answer"
	case "Keys":
		return "every node to answer about its keys"
	case "Join":
		return "the member to send its configuration, and for this node to install it"
	case "ResetVoter", "ForgetCluster":
		return "this node to save its vote"
	case "Reload":
		return "the agent and systemd to load the configuration"
	case "StartService":
		return "systemd to start the unit"
	case "NodeStatus", "NodeLog", "NodeHistory", "FenceHistory", "MergeNode", "Rollout", "Fence":
		return "the nodes concerned to answer"
	default:
		return "the agent to answer"
	}
}
