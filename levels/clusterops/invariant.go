package clusterops

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Check returns the first invariant that does not hold, or nil. Call it between steps.
func (m *Machine) Check() error {
	for _, invariant := range []struct {
		name  string
		holds bool
	}{
		{"bounded: no list grows beyond its limit", len(m.ended) <= maxFinishedOperations},
		{"order: a group begins when the previous ones have finished", m.plan == nil || m.plan.inOrder()},
		{
			"one-down: a rolling reboot restarts one node at a time",
			m.plan == nil || m.plan.Kind != levels.OperationRollingReboot || m.plan.begun() <= 1,
		},
		{"master-last: the coordinator is the last item", m.plan == nil || m.plan.Items[len(m.plan.Items)-1].Node == m.config.Self},
	} {
		if !invariant.holds {
			return fmt.Errorf("invariant %s: %s", invariant.name, m.Describe())
		}
	}

	return nil
}

// begun counts the items whose operation is in progress.
func (p *Plan) begun() int {
	return lists.Count(p.Items, func(i PlanItem) bool { return i.State == StateOrdered || i.State == StateAccepted })
}

func (p *Plan) inOrder() bool {
	_, to := p.group()
	return to == 0 || !slices.ContainsFunc(p.Items[to:], func(i PlanItem) bool { return i.State != StateWaiting })
}
