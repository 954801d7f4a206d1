package operations

import (
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
)

// unsavedDelay is how long the disk of a master must fail before it hands over, and the time between two attempts. It outlasts
// a second test of the disk.
const unsavedDelay = 6 * time.Second

// unsavedPart hands the role over when the master cannot save the cluster state. It could change neither an in-sync set nor the voters.
type unsavedPart struct {
	*Feature

	// moveAt is the time of the next attempt, or 0.
	moveAt levels.Instant
	// refusal is why the last attempt has not begun.
	refusal error
}

func (u *unsavedPart) deadline() levels.Instant { return timers.If(u.moveAt != 0, u.moveAt) }

func (u *unsavedPart) follow(now levels.Instant) {
	switch {
	case u.Disk.CanSaveVote() || u.View.Role != levels.RoleMaster || u.Election.Machine.IsPaused():
		u.moveAt, u.refusal = 0, nil
	case u.moveAt == 0:
		u.moveAt = now.Add(unsavedDelay)
	case now >= u.moveAt:
		u.moveAt = now.Add(unsavedDelay)
		if to := u.successor(); to != "" && u.OwnText() == "" {
			u.handOver(to)
		}
	}
}

func (u *unsavedPart) handOver(to levels.NodeID) {
	request := levels.OperationRequested{
		Kind: levels.OperationSwitchover, To: to, By: "failed disk", Reason: "this node cannot save its state",
	}
	u.Tasks.Run(peer.RequestTimeout, func(ctx context.Context) tasks.Result {
		_, _, err := u.Start(ctx, request)

		return func() { u.refusal = err }
	})
}

func (u *unsavedPart) describe(report *host.Report) {
	if u.refusal != nil {
		report.Found.Set("unsaved master", levels.ProblemNoSuccessor, "no other node takes over from this one: "+u.refusal.Error())
	}
}

// successor returns a node that would serve as well as this one, the vice first, or "".
func (u *unsavedPart) successor() levels.NodeID {
	fit := slices.DeleteFunc(recoveryPeers(u.Roster.Cluster().Nodes), func(other levels.Peer) bool {
		return !other.CanTakeOver || other.Standing.IsWorseThan(u.View.Recovery.Standing)
	})
	if len(fit) == 0 {
		return ""
	}

	return fit[max(0, slices.IndexFunc(fit, func(other levels.Peer) bool { return other.Node == u.View.Vice }))].Node
}
