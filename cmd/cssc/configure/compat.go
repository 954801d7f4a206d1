package configure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/membership"
	"github.com/cssc-ha/cssc/levels"
)

// The words by which the lines of a plan of version 0.3 are known.
const (
	oldTrialWarning = levels.PlanWarning + "check "
	oldEditNotice   = ": cssc.toml was edited there; the edit is replaced, and kept as cssc.toml.edited-*"
)

// planWithOldAgent asks an agent of version 0.3 or 0.2, which returns only lines and does not protect the majority.
func (p *plannedChange) planWithOldAgent(ctx context.Context, agent *cli.Agent) error {
	before := p.follower.before
	planned, err := agent.ApplyConfiguration(ctx, p.request)
	if errors.Is(err, dbusapi.ErrUnknownCall) && p.Base == nil { // version 0.2
		p.follower.isOldAgent, planned = true, levels.ApplyResult{Base: before.Generation}
		planned.Plan, err = agent.Apply(ctx, p.request)
	}
	if err != nil {
		return err
	}
	removal := removalOf(before, string(p.Text), edit.ReadDropIns(names.ConfigDir))
	removal.Force = p.request.Force
	if err := removal.Check(before); err != nil {
		return fmt.Errorf("apply: %w", err)
	}
	p.plan, p.leaving = levels.ConfigPlan{Steps: lists.Map(planned.Plan, oldStep), Base: planned.Base}, removal.Leaving

	return nil
}

// oldStep finds the kind of a line of version 0.3.
func oldStep(line string) levels.ConfigStep {
	step := levels.ConfigStep{Text: line}
	if node, found := strings.CutSuffix(line, oldEditNotice); found {
		step.Kind, step.Nodes = levels.ConfigStepReplaceEdit, []levels.NodeID{levels.NodeID(strings.TrimPrefix(node, levels.PlanWarning))}
	} else if strings.HasPrefix(line, oldTrialWarning) {
		step.Kind = levels.ConfigStepTrial
	}

	return step
}

// removalOf finds for version 0.3 the running nodes that neither the text nor conf.d lists. Without any entry, the node runs alone.
func removalOf(status *levels.Status, text string, dropIns []edit.DropIn) (removal membership.Removal) {
	retained := config.NodeNames(text)
	removal.Voters = listedVoters(text, dropIns)
	for _, file := range dropIns {
		retained = append(retained, config.NodeNames(file.Text.String())...)
	}
	for _, node := range status.Nodes {
		if node.Alive && len(retained) > 0 && !slices.Contains(retained, node.Node) {
			removal.Leaving = append(removal.Leaving, node.Node)
		}
	}

	return removal
}

// rolloutFromStatus derives the rollout from the hashes of the settings, which is all that an agent of version 0.2 knows.
func rolloutFromStatus(status *levels.Status) (nodes []levels.NodeRollout) {
	for _, node := range status.Nodes {
		state := levels.RolloutPending
		switch {
		case node.Unlisted:
			continue
		case !node.Alive:
			state = levels.RolloutAway
		case node.InStep && (!node.Self || !status.NeedReload):
			state = levels.RolloutActive
		}
		nodes = append(nodes, levels.NodeRollout{Node: node.Node, State: state})
	}

	return nodes
}
