package migration

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// The further steps for a tool that runs the services. It and cssc never run them at the same time.
const (
	// Release asks an agent to disable the tool, and to stop only its first unit, which stops the node's services.
	Release Action = "release"
	// Drain waits until cssc has stopped its resources on all nodes. Pacemaker fences a node that starts much later than the others.
	Drain Action = "drain"
)

// RunsServices is Tool.RunsServices of the plan's tool.
func (p *Plan) RunsServices() bool {
	tool, _ := FindTool(p.Tool)

	return tool.RunsServices
}

// nextWithServices ends the old tool on all nodes before the Apply. The holder releases last, so that the services do not move first.
// The other units stay until all nodes have released, because a node that loses its quorum may fence itself.
func (c *Command) nextWithServices(reports Reports) Step {
	others := lists.Without(c.Plan.Nodes, func(node levels.NodeID) bool { return node == c.Plan.Holder })
	nodes := slices.Concat(others, []levels.NodeID{c.Plan.Holder})
	for _, node := range nodes {
		if units := reports[node].Units; len(units) > 0 && units[0].IsActive {
			return Step{Release, node}
		}
	}
	for _, node := range nodes {
		if reports[node].Holds(c.Plan.Addresses) {
			return Step{Abandon, node}
		}
	}
	for _, node := range nodes {
		if reports[node].IsActive() || reports[node].IsEnabled() {
			return Step{Retire, node}
		}
	}

	return Step{Action: Apply}
}

// mustDrain reports whether the old tool has to wait for a node.
func (c *Command) mustDrain(reports Reports) bool {
	return c.Plan.RunsServices() && slices.ContainsFunc(c.Plan.Nodes, func(node levels.NodeID) bool {
		return reports[node] != nil && reports[node].Claims
	})
}
