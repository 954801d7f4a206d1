package supervise

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// noteStandIn follows the check of the stand-in for keepalived. A checker that fails does not end a stop.
func (p *checkPart) noteStandIn() {
	wasStopped := p.isStandInStopped
	p.isStandInStopped = false
	for _, check := range p.tracked {
		if state := check.result.State; check.order.Check.Kind == config.CheckStandIn {
			p.isStandInStopped = state == levels.CheckFailing || wasStopped && state != levels.CheckPassing
		}
	}
}

// holdForStandIn keeps a node out even if no other one is left, as a stopped keepalived would: its script may know that the data are stale.
// A pause leaves it its role.
func (p *checkPart) holdForStandIn() (hold mastership.Hold) {
	if !p.isStandInStopped {
		if !p.hasCheckerFailed && slices.ContainsFunc(p.tracked, isUnreadStandIn) {
			hold.Blocks = mastership.Start
			hold.Wait = "first checks whether its keepalived was stopped"
		}

		return hold
	}
	hold.Blocks = mastership.Stand | mastership.Promote
	hold.Problem = levels.NewProblem(levels.ProblemStandInStopped, levels.TakesNoRole+"its keepalived was stopped")
	if p.Election.Machine.IsPaused() {
		hold.Keeps = mastership.KeepsMasterOrVice
	} else {
		hold.Blocks |= mastership.Serve
	}

	return hold
}

// isUnreadStandIn reports whether the checker has yet to look at the stand-in. While it waits for its start, there is an output.
func isUnreadStandIn(check *trackedCheck) bool {
	return check.order.Check.Kind == config.CheckStandIn && check.result.State == levels.CheckUnknown && check.result.Output == ""
}
