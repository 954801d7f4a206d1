package operations

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/grouping"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/levels/machine"
)

// checkGroups lets the groups refuse an operation of their machine, and returns their lines of its plan. They follow it by themselves.
func (f *Feature) checkGroups(ctx context.Context, operation machine.OperationRequested) (plan []string, _ error) {
	if f.Group != "" && operation.Kind == levels.OperationQualify && f.Family.Machine.Load().IsLocked {
		return nil, fmt.Errorf("%v: %w: the whole machine is locked; request it without a group", operation.Kind, levels.ErrRefused)
	}
	if f.Group != "" || operation.Kind == levels.OperationSwitchover || operation.CallbacksOnly {
		return nil, nil
	}
	if operation.Kind == levels.OperationRollingReboot {
		return nil, f.checkGroupsForReboot(operation.Force)
	}
	try := machine.OperationRequested{Kind: operation.Kind, Force: operation.Force, By: operation.By, DryRun: true}
	isLock := operation.Kind == levels.OperationDisqualify
	if operation.Kind == levels.OperationShutdown || operation.Kind == levels.OperationClusterShutdown {
		try.Mode = levels.ModeNoboot
	}
	for _, m := range f.Family.Members() {
		status := m.Status()
		if status == nil || !isLock && !operation.DryRun {
			continue
		}
		_, steps, err := m.Host.Operations.StartOn(ctx, "", try)
		if mayRefuse := status.Role == levels.RoleMaster && !operation.Force || status.Pause != nil; err != nil && isLock && mayRefuse {
			return nil, problems.InGroup(m.Name, err)
		}
		plan = append(plan, stepsOfGroup(m.Name, steps)...)
	}

	return plan, nil
}

func stepsOfGroup(name string, steps []string) (plan []string) {
	if end := slices.Index(steps, "leave the cluster"); end >= 0 { // the machine decides how it ends
		steps = steps[:end]
	}
	for _, step := range steps {
		text, isWarning := strings.CutPrefix(step, levels.PlanWarning)
		text = "group " + name + ": " + text
		if isWarning {
			text = levels.PlanWarning + text
		}
		plan = append(plan, text)
	}

	return plan
}

func (f *Feature) checkGroupsForReboot(isForced bool) error {
	for _, m := range f.Family.Members() {
		if own := m.Status(); own != nil && own.Pause != nil { // no force overrides a pause
			return problems.InGroup(m.Name, fmt.Errorf("%w: %s", levels.ErrRefused, problems.Of(advice.ResumeFirst).Text))
		}
	}
	status := f.Status()
	if status == nil || isForced {
		return nil
	}
	present := diagnose.NodeNames(status.Nodes, func(node levels.NodeView) bool { return node.Alive })
	for _, node := range present {
		if reason := groupNeeding(f.Family.Members(), node, present); reason != "" {
			return fmt.Errorf("%v: %w: %s; repair that, or use --force", levels.OperationRollingReboot, levels.ErrRefused, reason)
		}
	}

	return nil
}

// markNeeded tells a rolling reboot which nodes a group cannot spare.
func (f *Feature) markNeeded(nodes []clusterops.Node) {
	members := f.Family.Members()
	if len(members) == 0 {
		return
	}
	present := lists.FilterMap(nodes, func(node clusterops.Node) (levels.NodeID, bool) { return node.Node, node.Alive })
	for i := range nodes {
		nodes[i].NeededFor = groupNeeding(members, nodes[i].Node, present)
		nodes[i].LeadsGroup = slices.ContainsFunc(members, func(m host.Member) bool {
			status := m.Status()

			return status != nil && status.Master == nodes[i].Node
		})
	}
}

func groupNeeding(members []host.Member, node levels.NodeID, present []levels.NodeID) string {
	for _, m := range members {
		reason := "it has not started"
		if status := m.Status(); status != nil {
			reason = grouping.Needs(status, node, present)
		}
		if reason != "" {
			return "group " + m.Name + ": " + reason
		}
	}

	return ""
}
