package operations

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/internal/decide/reach"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// recoveryPart connects the recovery of the machine with the other nodes, and describes its delays.
type recoveryPart struct {
	*Feature

	// peers is what the machine received last, if hasSent is set. source is what they were computed from.
	peers      []recovery.Peer
	source     peerSource
	hasSent    bool
	dampingEnd timers.TimeOfDay
}

// peerSource changes when the peers may have changed.
type peerSource struct {
	gossip   uint64
	agreed   uint64
	role     levels.Role
	vice     levels.NodeID
	hash     string
	unheard  string
	isUrgent bool
}

// follow tells the levels of a master how healthy the other nodes are. During a fault or a shutdown, it does so on any node and after every
// batch. Gossip takes longer than the election to notice a lost node, and the levels would count on that node as successor meanwhile.
func (r *recoveryPart) follow(levels.Instant) {
	view := r.View
	if !r.plansMove() {
		r.Problems.Clear(problems.Switchover)
	}
	source := peerSource{
		gossip: r.Roster.GossipVersion(), role: view.Role, vice: view.Vice, hash: r.Config().Hash,
		agreed: r.Election.Machine.Value().Serial, unheard: r.unheardNodes(),
		isUrgent: len(view.Faults) > 0 || view.State == levels.StateShuttingDown,
	}
	if r.Startup.MustResume() || r.hasSent && source == r.source && !source.isUrgent {
		return
	}
	var peers []recovery.Peer
	if view.Role == levels.RoleMaster || source.isUrgent {
		peers = recoveryPeers(r.Roster.Cluster())
	}
	takeover.PassOverUnreachable(peers, r.Election.Machine.IsUnheardBy)
	if source.isUrgent || r.source.isUrgent { // a mark can end a fault that rests on the comparison with that node, and so itself
		takeover.MarkClaimants(peers, r.claimant)
	}
	if !r.hasSent || !reflect.DeepEqual(peers, r.peers) {
		r.Push(machine.PeersObserved{Peers: peers})
	}
	r.peers = peers
	r.source = source
	r.hasSent = true
}

func (r *recoveryPart) plansMove() bool {
	return r.View.Role == levels.RoleMaster && len(r.View.Faults) > 0 &&
		slices.ContainsFunc(r.Levels.RecoveryPlan(), func(item levels.RecoveryItem) bool { return item.Action == levels.RecoveryMove })
}

// recoveryPeers describes the other eligible nodes. It omits the texts of their faults, which would fill the boot log.
func recoveryPeers(cluster *roster.Cluster) (peers []recovery.Peer) {
	nodes := cluster.Nodes
	self := slices.IndexFunc(nodes, func(node roster.Node) bool { return node.Self })
	for i := range nodes {
		node := &nodes[i]
		if node.Self || !node.Eligible {
			continue
		}
		obstacles := cluster.Takeover.Obstacles(node.NodeView, takeover.Evidence{}).For(takeover.Forced)
		besideFile := lists.Without(obstacles, func(o takeover.Obstacle) bool { return o.Kind == levels.ProblemConfigDiffers })
		other := recovery.Peer{
			Node: node.Node, CanTakeOver: len(obstacles) == 0 && node.Answers(), IsPreferred: i < self, Standing: node.Gossip.Standing,
			IsLastResort:   obstacles.IsOnly(levels.ProblemConfigDiffers),
			IsInitializing: besideFile.IsOnly(levels.ProblemWrongState) && node.State == levels.StateInitializing,
		}
		for _, fault := range node.Faults {
			other.Faults = append(other.Faults, levels.Fault{Kind: fault.Kind, Name: fault.Name})
		}
		peers = append(peers, other)
	}

	return peers
}

// requestSwitchover requests a switchover like an operator would, with the same checks and the same permit.
func (r *recoveryPart) requestSwitchover(request machine.RequestSwitchover) {
	operation := machine.OperationRequested{Kind: levels.OperationSwitchover, To: request.To, By: request.By, Reason: request.Reason}
	r.Tasks.Run(peer.RequestTimeout, func(ctx context.Context) tasks.Result {
		_, _, err := r.Start(ctx, operation)

		return func() {
			if err != nil {
				r.Push(machine.SwitchoverRefused{})
			}
			if request.By == levels.ByFailedMember {
				err = problems.Wrap(err, "no other node takes over although "+request.Reason)
				r.Problems.Check(problems.Switchover, levels.ProblemNoSuccessor, err)
			} else if err != nil {
				r.Journal.Log(journal.ClusterOperation, "topic", "failback", "text", err.Error())
			}
		}
	})
}

// describe shows a move that flap_limit delays, with its end and the command that helps.
func (r *recoveryPart) describe(report *host.Report) {
	if !r.plansMove() { // the status is published before follow runs
		report.Found.Clear(problems.Switchover)
		r.describeFailedPeer(report)
		r.describeOnlyCopy(report)
		r.describeSilentPeer(report)
	}
	if unit := report.Recovery.SparedUnit; unit != "" {
		report.Found.Put("spared unit", problems.Of(advice.UnitSpared, unit, shell.Quote(unit)).WithUnit(unit))
	}
	until := report.Recovery.DampedUntil
	target := report.Recovery.DampedTarget
	if until == 0 {
		return
	}
	limits := r.Config().Levels.Recovery
	end := r.dampingEnd.Format(until, r.Clock())
	report.Found.Advise("damping", advice.MoveDamped, target, end, limits.MoveLimit, limits.MoveWindow)
}

// describeFailedPeer says why the role does not move to a node that looks fitter.
func (r *recoveryPart) describeFailedPeer(report *host.Report) {
	if node := report.Recovery.SharedWith; node != "" {
		fault := levels.Fault{Kind: report.Recovery.SharedFault.Kind, Name: report.Recovery.SharedFault.Name}
		report.Found.Put("shared fault", problems.Of(advice.SharedFault, node, fault).WithNode(node))

		return
	}
	for _, d := range report.Decisions {
		if d.Rule == levels.RuleNextTurn && d.IsWithheld && d.TakenAt == 0 {
			report.Found.Put("failed peer "+string(d.To), problems.Of(advice.PeerFailedToo, d.To).WithNode(d.To))
		}
	}
}

// describeOnlyCopy tells the operator of a broken master how to fail over to a node with outdated data, if nothing else can help.
func (r *recoveryPart) describeOnlyCopy(report *host.Report) {
	if report.Role != levels.RoleMaster {
		return
	}
	known := takeover.OnlyCopy{
		Master: report.Node, IsUp: report.State == levels.StateUp, Faults: report.Faults, Checks: report.Checks, Nodes: report.Nodes,
		Peers: r.peers, WitnessHasCandidate: r.Facts.WitnessHasCandidate,
	}
	way := known.WayOut()
	if way.Successor == "" || r.Election.Machine.IsPaused() { // a pause would refuse the lock, and the status already says how to end it
		return
	}
	locks := lists.Map(way.Locks, func(node levels.NodeID) string { return fmt.Sprintf(advice.LockByForce, node) })
	text := fmt.Sprintf(advice.OnlyCopyLock, strings.Join(locks, ", "), way.Successor)
	mayLackDefaultGroup := r.Group != "" && !r.Roster.Cluster().Find(way.Successor).Answers() // that group performs the lock
	if !r.Disk.CanSaveVote() || !known.IsUp || mayLackDefaultGroup {                          // such a master cannot be locked
		text = fmt.Sprintf(advice.OnlyCopySwitchOff, way.Successor, report.Node)
	}
	report.Found.Set("only copy", levels.ProblemNoSuccessor, text)
}

// describeSilentPeer tells the operator what to do if the master has no carrier, and cannot reach the only node that could take over.
func (r *recoveryPart) describeSilentPeer(report *host.Report) {
	others := lists.Without(report.Nodes, func(n levels.NodeView) bool { return n.Node == report.Node || !n.Eligible })
	lacksCarrier := reach.IsCutOff(report.Checks, clientnet.Carrier)
	isStuck := report.Role == levels.RoleMaster && lacksCarrier && !report.Recovery.LetsGo && r.Election.HasLease()
	if !isStuck || len(others) != 1 || others[0].Alive {
		return
	}
	report.Found.Set("silent peer", levels.ProblemNoSuccessor, fmt.Sprintf(advice.CannotHandOver, others[0].Node))
}
