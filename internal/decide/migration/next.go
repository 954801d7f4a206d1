package migration

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// The steps of the command that are no request to one agent.
const (
	// Switch tries the check scripts, which may act, adds the groups, and then makes each holder the master, if it can be.
	Switch Action = "switch"
	// Abandon always fails. The holder has lost the addresses, and its old tool might take them again beside cssc. With a
	// node, the old tool has ended there and left an address.
	Abandon Action = "abandon"
	// Apply applies the new configuration, after the standby of a pair has tested its ARP probe.
	Apply Action = "apply"
	// Verify waits until the old tool has ended and the service answers.
	Verify Action = "verify"
	// Prove waits until the cluster would survive the loss of its master.
	Prove Action = "prove"
	// Drill switches over and back.
	Drill Action = "drill"
	// Revert applies the previous configuration, and waits until the nodes have removed the addresses. It needs a quorum even if
	// nothing changes, so afterwards only a silent node with two_node = "available" can have them.
	Revert Action = "revert"
)

// Step is an action, with its node if it is a request.
type Step struct {
	Action Action
	Node   levels.NodeID
}

// Outcome says how a command ends.
type Outcome int

// The outcomes. With a node that does not answer, Moved and Undone leave its part to the next command.
const (
	Unfinished Outcome = iota
	Moved
	Undone
	// Stuck: a step of the way back has failed.
	Stuck
	// Postponed: cssc serves, but a lost node has kept the proof from ending. The next command repeats it.
	Postponed
)

// Command is the state of one run of cssc migrate. It is lost with the process; the next run begins with Resume.
type Command struct {
	Plan *Plan
	// IsBack means that the command undoes the move. MustDrill is set until the drill that it was asked for has passed.
	IsBack, MustDrill bool

	isSwitched, isApplied, isVerified, isProven, isPostponed, isReverted, isStuck bool
	// skipped are the nodes on which a request has failed that the others need not wait for.
	skipped []levels.NodeID
}

// Reports has the report of each node that answers.
type Reports map[levels.NodeID]*Report

// Resume returns the command that continues an earlier one, or nil if no node has a record. It finishes a move whose configuration
// is agreed, and undoes any other. It does not wait for nodes that are no longer listed.
func Resume(reports Reports, listed []levels.NodeID, isApplied bool) *Command {
	c := &Command{IsBack: !isApplied, isSwitched: true, isApplied: isApplied}
	for _, report := range reports {
		if record := report.Record; record != nil {
			c.Plan = &record.Plan
			c.IsBack = c.IsBack || record.IsBack
			c.isVerified = c.isVerified || record.Phase == Done
		}
	}
	if c.Plan == nil {
		return nil
	}
	c.Plan.Nodes = lists.Filter(c.Plan.Nodes, func(node levels.NodeID) bool { return slices.Contains(listed, node) })
	c.isProven = c.isVerified

	return c
}

// Next returns the next step, or else the outcome.
func (c *Command) Next(reports Reports) (Step, Outcome) {
	switch {
	case c.isStuck:
		return Step{}, Stuck
	case c.IsBack:
		return c.nextBack(reports)
	case !c.isApplied:
		return c.nextBeforeApply(reports), Unfinished
	case !c.isVerified:
		return Step{Action: Verify}, Unfinished
	case c.isPostponed:
		return Step{}, Postponed
	case !c.isProven:
		return Step{Action: Prove}, Unfinished
	case c.MustDrill:
		return Step{Action: Drill}, Unfinished
	}
	if node := c.first(reports, func(r *Record) bool { return r.Phase != Done }); node != "" {
		return Step{Finish, node}, Unfinished
	}

	return Step{}, Moved
}

// nextBeforeApply leaves the old tool running on the holder alone, and enabled nowhere. A node that boots later cannot take an
// address from cssc then. A node that does not answer gets the request too, whose failure turns the command back.
func (c *Command) nextBeforeApply(reports Reports) Step {
	for _, node := range c.Plan.Nodes {
		if r := reports[node]; r == nil || r.Record == nil {
			return Step{Begin, node}
		}
	}
	if !c.isSwitched {
		return Step{Action: Switch}
	}
	if c.Plan.RunsServices() {
		return c.nextWithServices(reports)
	}
	for _, node := range c.Plan.Nodes {
		if r := reports[node]; node != c.Plan.Holder && (r.IsActive() || r.IsEnabled()) {
			return Step{Retire, node}
		}
	}
	if reports[c.Plan.Holder].IsEnabled() {
		return Step{Disable, c.Plan.Holder}
	}
	if !reports[c.Plan.Holder].Holds(c.Plan.Addresses) {
		return Step{Action: Abandon}
	}

	return Step{Action: Apply}
}

func (c *Command) nextBack(reports Reports) (Step, Outcome) {
	if node := c.first(reports, func(r *Record) bool { return !r.IsBack }); node != "" {
		return Step{TurnBack, node}, Unfinished
	}
	if !c.isReverted {
		isClosed := func(node levels.NodeID) bool {
			return reports[node] != nil && reports[node].Record != nil && reports[node].Record.Phase == Done
		}
		if slices.ContainsFunc(c.skipped, isClosed) { // its old tool would not return
			return Step{}, Stuck
		}

		return Step{Action: Revert}, Unfinished
	}
	if c.mustDrain(reports) {
		return Step{Action: Drain}, Unfinished
	}
	if node := c.first(reports, func(r *Record) bool { return r.Phase != Restored }); node != "" {
		return Step{Restore, node}, Unfinished
	}
	// A failover to a node that has missed the way back brings the addresses back. Only the record then stops the old tool again.
	if node := c.first(reports, func(*Record) bool { return true }); node != "" && len(c.Pending(reports)) == 0 {
		return Step{Forget, node}, Unfinished
	}

	return Step{}, Undone
}

// first returns a node whose record matches, the holder before the others, or "".
func (c *Command) first(reports Reports, matches func(*Record) bool) levels.NodeID {
	for _, node := range append([]levels.NodeID{c.Plan.Holder}, c.Plan.Nodes...) {
		if r := reports[node]; r != nil && r.Record != nil && matches(r.Record) && !slices.Contains(c.skipped, node) {
			return node
		}
	}

	return ""
}

// Succeeded records the end of a step.
func (c *Command) Succeeded(step Step) {
	c.isSwitched = c.isSwitched || step.Action == Switch
	c.isApplied = c.isApplied || step.Action == Apply
	c.isVerified = c.isVerified || step.Action == Verify
	c.isProven = c.isProven || step.Action == Prove
	c.MustDrill = c.MustDrill && step.Action != Drill
	c.isReverted = c.isReverted || step.Action == Revert
}

// Failed records a step that has failed, or whose outcome is unknown. reports are those after the step.
//
// A proof that has lost a node says nothing about the move, and the way back needs that node. So cssc stays, if it still serves.
func (c *Command) Failed(step Step, reports Reports) {
	switch {
	case (step.Action == Prove || step.Action == Drill) && len(c.Pending(reports)) > 0:
		c.isVerified = false
		c.isPostponed = true
	case step.Action == Revert, step.Action == Drain:
		c.isStuck = true
	case c.IsBack, step.Action == Finish:
		c.skipped = append(c.skipped, step.Node)
	default:
		c.turnBack(c.isApplied || step.Action == Apply)
	}
}

// IsProven reports whether the proof has passed, perhaps in an earlier command.
func (c *Command) IsProven() bool { return c.isProven }

// Interrupt turns back a move that has not reached its Apply. A later one is closer to its end.
func (c *Command) Interrupt() {
	if !c.IsBack && !c.isApplied {
		c.turnBack(false)
	}
}

// turnBack skips a Revert that has nothing to undo, because the node that is left of a pair may have no quorum for it.
func (c *Command) turnBack(mayBeApplied bool) {
	c.IsBack = true
	c.isReverted = !mayBeApplied
}

// Pending returns the nodes whose part is not known to be done at the end.
func (c *Command) Pending(reports Reports) []levels.NodeID {
	return lists.Without(c.Plan.Nodes, func(node levels.NodeID) bool {
		return reports[node] != nil && !slices.Contains(c.skipped, node)
	})
}
