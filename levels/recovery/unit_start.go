package recovery

import (
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// Without an explicit on_failure, a failed start need not end its run. The unit then counts as crashed, the units of higher levels are
// deferred, and the recovery starts them all in order.

// TakeOverStart makes a fault of a member that has failed in a run, which continues without it.
func (s *Supervision) TakeOverStart(target levels.Target, name, reason string) {
	s.supervise(name).course = course{at: s.Now, isOwed: true, start: startFailed}
	s.markFailed(target, name, reason)
}

// Blocker returns the name of what keeps a member from starting, or "". The name is empty for the callbacks of the target's level.
func (s *Supervision) Blocker(target levels.Target, name string, work *Work) string {
	if step := work.FailedStep; step != nil && s.blocks(levels.SequenceTarget(step.Position), target, name, work) {
		return step.Name
	}
	if resource := layout.ResourceOf(name); resource != "" && s.of(resource).isStuck { // the monitor is bound to it
		return resource
	}
	for _, below := range layout.Sorted(s.ended) {
		if blocker := s.blockerIn(below, target, name, work); blocker != "" {
			return blocker
		}
	}

	return s.missingBelow(target, name, work)
}

// blockerIn looks among the ended members of one target. Storage blocks whenever it is gone, or a service would write into the empty mount
// point. A service blocks only until it has started once.
func (s *Supervision) blockerIn(below, target levels.Target, name string, work *Work) string {
	isOfAll := layout.IsOfAllRoles(below)
	isLower := s.blocks(below, target, name, work)
	precedesInLevel := isOfAll && !layout.IsOfAllRoles(target) && below.Height() == target.Height() // all nodes go before a role
	if !isLower && !precedesInLevel {
		return ""
	}
	needsStorage := s.MayRestartUnits() && (below.Group == target.Group || isOfAll) // else nothing would ever bring it back
	for _, e := range s.ended[below] {
		isStorage := layout.IsStorage(e.Unit)
		isLacking := isStorage && needsStorage || e.unit.isUnstarted()
		if isLacking && (isLower || isStorage) && e.Unit != name && s.isNeededBy(name, below, e.Unit) {
			return e.Unit
		}
	}

	return ""
}

// isNeededBy reports whether a unit must wait for a lower member. What has run without a new service does not need it, but new storage
// may be meant to hold its data.
func (s *Supervision) isNeededBy(name string, target levels.Target, lower string) bool {
	return !s.continuesWithout(target, lower) && (!s.of(lower).novelty.isNew() || s.of(name).novelty.isNew() || layout.IsStorage(lower))
}

// blocks reports whether a failure at one target keeps a member of a higher target from starting. An address starts as soon as one service
// of the failed level runs, so that one broken service does not cut the clients off from the others.
func (s *Supervision) blocks(failed, target levels.Target, name string, work *Work) bool {
	isServing := func(sibling levels.Target, other string) bool {
		return sibling.Height() == failed.Height() && layout.IsService(other) && s.runs(sibling, other, work)
	}

	return target.Height() > failed.Height() && (!layout.IsAddress(name) || !s.Targets.HasOnMaster(isServing))
}

// DeferBlocked takes over the units that are stuck, stopped or blocked, and returns the others. A node at rest has observed its stops
// again, and hasCarried reports that one which is not has met a stop from before its run.
func (s *Supervision) DeferBlocked(target levels.Target, units []string, work *Work, isAtRest bool) (free []string, hasCarried bool) {
	free = lists.Without(units, func(name string) bool {
		if u := s.of(name); u.isStuck {
			u.isOwed = true
			s.markFailed(target, name, string(s.Name)+" still runs it after a forced stop")

			return true
		}
		if !isAtRest && s.of(serverOf(name)).carried != notCarried {
			hasCarried = true
			if s.resumeStop(target, name) {
				return true
			}
		}
		blocker := s.Blocker(target, name, work)
		if e := s.of(name).endIn(target); blocker != "" && (e == nil || e.Outcome != levels.OutcomeFailed) { // its own failure says more
			s.supervise(name).course = course{isOwed: true}
			s.listEnded(levels.MemberView{Unit: name, Target: target, Outcome: levels.OutcomeFailed, Reason: "it waits for " + blocker})
		}

		return blocker != ""
	})

	return free, hasCarried
}

// FailIfMissed makes a failure of a skipped start if clients miss the unit: it has run here before this restart, or it is a listed service
// with an unmet condition.
func (n *Node) FailIfMissed(target levels.Target, member levels.Member, isRestart bool) levels.Member {
	if isRestart && member.Outcome == levels.OutcomeSkipped ||
		member.IsUnmet && n.IsListed(target, member.Unit) && !n.isMadeOptional(target, member.Unit) {
		member.Outcome = levels.OutcomeFailed
	}

	return member
}

// A standby cannot test the services of the master, so its last start of each is all that the cluster knows. Neither time nor a boot
// repairs a typo. A failed start therefore marks the node until the unit has started there, or an operator says that it is repaired.

// FailedStarts returns the marked units, sorted.
func (s *Units) FailedStarts() []string {
	return s.names(func(u *unit) bool { return u.hasFailedStart })
}

// MarkFailedStart marks a unit of the master, unless the failure says nothing about this node.
func (s *Supervision) MarkFailedStart(target levels.Target, name string) {
	switch {
	case target.Group != levels.RoleMaster.String(): // a standby shows the state of any other
	case layout.IsAddress(name): // it fails because of other machines, or of an interface that every node checks anyway
	case s.of(name).novelty.isNew():
	case s.isBesideStop(name), layout.IsService(name) && s.HasKeptStopped(): // it may fail on any node while another one is stopped
	default:
		s.record(name).hasFailedStart = true
	}
}

// ClearFailedStart removes the mark.
func (s *Units) ClearFailedStart(name string) { s.of(name).hasFailedStart = false }
