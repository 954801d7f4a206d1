package main

import (
	"cmp"
	"context"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// lagStep rounds the lag up, because each change of a report is sent to all nodes.
	lagStep = 1 << 20

	// The peer relies on these parts of a report's state.
	primaryState, damagedSuffix = "primary", ", incomplete"
)

// problem says why this node cannot serve the file system, or returns "".
func (s *supervisor) problem(f *mirror.Facts) string {
	isStuck := s.machine.CannotPromote()
	switch {
	case s.busy != "":
		return s.busy
	case s.found.Load().unreadable != "" && !f.IsPrimary: // a primary serves on: as a standby it could not take over
		return s.found.Load().unreadable
	case f.Disk == mirror.Diskless && (f.IsMarked || f.IsPrimary && f.Term != 0 || s.failure != "" && s.logged == mirror.Attach):
		return "the disk " + s.resource.device + " has failed; see: cssc-drbd(8), journalctl -u " + s.name.unit()
	case f.IsMarked:
		return "the disk " + s.resource.device + " has failed, and is not yet in sync with " + string(s.config.Peer) + "; see: cssc-drbd(8)"
	case isStuck && f.Set == mirror.Set{} && f.Disk != mirror.Inconsistent:
		return advice.NoSetForPrimary
	case isStuck && !f.Set.HasSelf:
		return "this node is not in the in-sync set " + s.name.component() + "; see: cssc insync list"
	case isStuck && f.IsUnflushed && f.Disk == mirror.Consistent:
		return "this copy may lack the last writes, and waits for " + string(s.config.Peer) + "; to accept their loss: rm " +
			shell.Quote(s.name.unflushedPath())
	case isStuck && f.Disk == mirror.Inconsistent:
		return s.halfCopy()
	case isStuck && f.IsPeerPrimary:
		return string(s.config.Peer) + " has not released the disk; end what uses it there"
	case isStuck && f.Disk < mirror.Consistent:
		return "the copy on " + s.resource.device + " is incomplete, and needs that of " + string(s.config.Peer)
	case isStuck:
		return "DRBD is not promoted: " + cmp.Or(s.failure, "it takes too long")
	default:
		return ""
	}
}

func (s *supervisor) stalled() string {
	return "the disk " + s.resource.device + " does not answer; see: cssc-drbd(8)"
}

func (s *supervisor) halfCopy() string {
	return "this copy is incomplete, and needs that of " + string(s.config.Peer) + "; if that is gone for good, restore a backup, or see: " +
		"cssc-drbd salvage " + s.name.String()
}

// keptCopy describes a copy that is not overwritten while the node has the mark.
func keptCopy(reason string, node levels.NodeID, mark string) string {
	return "its disk is kept, because " + reason + "; save it as cssc-drbd(8) says; to let the master overwrite it, run on " + string(node) +
		": rm " + shell.Quote(mark)
}

// obstacle says why no switchover should go to this node, or what impairs it as master.
func (s *supervisor) obstacle(status *levels.Status, kernel state) string {
	found := s.found.Load()
	_, hasPeer := replicated.HostsOf(status)[string(s.config.Peer)]
	isPeerLost := !viewOf(status, &s.config).IsPeerAlive && kernel.Link != mirror.LinkUp
	switch {
	case s.machine.IsStalled():
		return s.stalled()
	case s.machine.IsKept():
		return keptCopy("it may have writes that "+string(s.config.Peer)+" lacks", status.Node, s.name.unsharedPath())
	case found.unreadable != "":
		return found.unreadable
	case found.stale != "" && kernel.Link != mirror.LinkUp:
		return found.stale
	case !hasPeer && len(status.Nodes) > 0 && kernel.Link != mirror.LinkUp:
		return string(s.config.Peer) + " is not an eligible node; add it, or name another: cssc-drbd relink " + s.name.String() + " --peer NODE"
	case s.machine.IsRefused():
		return "DRBD keeps refusing the connection; for the reason, see: journalctl -k -g drbd"
	case kernel.Disk == mirror.Inconsistent && isPeerLost && !status.IsServing():
		return s.halfCopy()
	default:
		return found.unsafe
	}
}

func (s *supervisor) publish(ctx context.Context, status *levels.Status, kernel state, isDamaged bool, problem string) {
	row := levels.ReplicaReport{Node: status.Node, LagBytes: levels.LagUnknown, State: kernel.describe(), Obstacle: s.obstacle(status, kernel)}
	if isDamaged {
		row.State += damagedSuffix
	}
	rows := []levels.ReplicaReport{row}
	if _, hasPeer := replicated.HostsOf(status)[string(s.config.Peer)]; hasPeer && kernel.IsPrimary && kernel.Disk == mirror.UpToDate {
		rows = append(rows, levels.ReplicaReport{Node: s.config.Peer, LagBytes: (kernel.outOfSync + lagStep - 1) / lagStep * lagStep})
		if s.machine.IsPeerKept() {
			rows[1].Obstacle = keptCopy(string(status.Node)+" was restored from an older backup", status.Node, s.name.keepPeerPath())
		}
	}
	s.setReport(ctx, problem, rows...)
}

// setReport takes the row of this node first.
func (s *supervisor) setReport(ctx context.Context, problem string, rows ...levels.ReplicaReport) {
	last := s.report.Swap(&replicated.Report{Problem: problem, Replicas: rows})
	if problem != last.Problem || len(last.Replicas) == 0 || rows[0].State != last.Replicas[0].State {
		async.Wake(s.reported)
	}
	if problem != last.Problem && problem != "" {
		s.log.ErrorContext(ctx, "this node is unhealthy", "reason", problem)
	}
}

func (s state) describe() string {
	text := map[bool]string{true: primaryState, false: "secondary"}[s.IsPrimary]
	switch {
	case s.Disk == mirror.Diskless:
		return text + ", no disk"
	case s.IsFrozen:
		return text + ", writes wait"
	case s.Link != mirror.LinkUp:
		return text + ", disconnected"
	case s.isTarget:
		return "resyncing, " + cmp.Or(s.percent, "0") + " %"
	default:
		return text
	}
}
