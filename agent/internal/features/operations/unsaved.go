package operations

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// unsavedDelay is how long the disk of a master must fail before it hands over, and the time between two attempts. The other nodes may use
// the same storage, in which case a handover would not help. The delay lets them test their disks, even if the write hangs.
const unsavedDelay = 12 * time.Second

// unsavedPart hands the role over when the master cannot save the cluster state. Such a master can change neither an in-sync set nor the
// voters, so it could not cope with the loss of a standby.
type unsavedPart struct {
	*Feature

	// moveAt is the time of the next attempt, or 0.
	moveAt levels.Instant
	// refusal is why the last attempt has not begun.
	refusal error
	// gossip is the version in which this node has last looked at the master, isMasterUnsaved what it has found.
	gossip          uint64
	isMasterUnsaved bool
}

func (u *unsavedPart) deadline() levels.Instant { return timers.IfSet(u.moveAt) }

func (u *unsavedPart) follow(now levels.Instant) {
	u.followMaster()
	switch {
	case u.Disk.CanSaveVote() || u.View.Role != levels.RoleMaster || u.Election.Machine.IsPaused(), u.hasTakenOverUnsaved():
		u.moveAt = 0
		u.refusal = nil
	case u.moveAt == 0:
		u.moveAt = now.Add(unsavedDelay)
	case now >= u.moveAt:
		u.moveAt = now.Add(unsavedDelay)
		if to := u.successor(); to == "" {
			u.refusal = errors.New("no other node is up, in sync and as healthy")
		} else if u.OwnText() == "" {
			u.handOver(to)
		}
	}
}

// hasTakenOverUnsaved reports whether this one of an available pair is the only voter. A handover would then interrupt the services for a
// lease, and changes would still need this disk.
func (u *unsavedPart) hasTakenOverUnsaved() bool {
	twin := levels.NodeID(u.Election.Machine.Twin())

	return twin != "" && !u.Election.HasVote(twin)
}

// followMaster tests the disk of this node when that of the master has failed.
func (u *unsavedPart) followMaster() {
	if version := u.Roster.GossipVersion(); version != u.gossip && u.View.Master != "" {
		isUnsaved := u.GossipState(u.View.Master).ProblemKind == levels.ProblemCannotVote
		if isUnsaved && !u.isMasterUnsaved {
			u.Disk.ProbeSoon()
		}
		u.gossip = version
		u.isMasterUnsaved = isUnsaved
	}
}

func (u *unsavedPart) handOver(to levels.NodeID) {
	request := machine.OperationRequested{
		Kind: levels.OperationSwitchover, To: to, By: "failed disk", Reason: "this node cannot save its state",
	}
	u.Tasks.Run(peer.RequestTimeout, func(ctx context.Context) tasks.Result {
		_, _, err := u.Start(ctx, request)

		return func() { u.refusal = err }
	})
}

func (u *unsavedPart) describe(report *host.Report) {
	if u.refusal != nil {
		report.Found.Set("unsaved master", levels.ProblemNoSuccessor, "no other node takes over from this one: "+u.refusal.Error()+
			"; if clients wait and the disk cannot be repaired, switch this node off")
	}
}

// successor returns a node that would serve as well as this one, the vice first, or "".
func (u *unsavedPart) successor() levels.NodeID {
	fit := slices.DeleteFunc(recoveryPeers(u.Roster.Cluster()), func(other recovery.Peer) bool {
		return !other.CanTakeOver || other.Standing.IsWorseThan(u.View.Recovery.Standing)
	})
	if len(fit) == 0 {
		return ""
	}

	return fit[max(0, slices.IndexFunc(fit, func(other recovery.Peer) bool { return other.Node == u.View.Vice }))].Node
}
