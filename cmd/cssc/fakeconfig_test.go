package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// fakeConfig is the agreed configuration of a fakeAgent, whose lock protects it.
type fakeConfig struct {
	history levels.ConfigHistory
	// nodes has the nodes that are not simply active.
	nodes map[levels.NodeID]levels.NodeRollout
	// isRacing makes another operator apply a text after the next plan. isInDoubt hides the outcome of a change.
	isRacing, isInDoubt bool
}

func (c *fakeConfig) add(text, by, reason string) {
	generation := uint64(len(c.history.Entries) + 1)
	c.history.Entries = slices.Insert(c.history.Entries, 0, levels.ConfigEntry{
		Generation: generation, Text: text, By: by, Reason: reason, At: time.Date(2026, 11, 23, 1, int(generation), 0, 0, time.UTC),
		Changes: fakeChanges(text),
	})
}

// fakeChanges takes the comments of a text for its changes.
func fakeChanges(text string) (changes []string) {
	for line := range strings.Lines(text) {
		if change, ok := strings.CutPrefix(strings.TrimSpace(line), "# "); ok {
			changes = append(changes, change)
		}
	}

	return changes
}

func (f *fakeAgent) ApplyConfiguration(_ context.Context, asked levels.ApplyRequest) (levels.ApplyResult, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.config
	base := uint64(len(c.history.Entries))
	result := levels.ApplyResult{Plan: fakeChanges(string(asked.File)), Base: base, Generation: base}
	switch {
	case asked.Base != nil && *asked.Base != base:
		return result, fmt.Errorf("apply: %w: the plan is for generation %d, the cluster has %d", levels.ErrRefused, *asked.Base, base)
	case base > 0 && c.history.Entries[0].Text == string(asked.File):
		result.Plan = nil
	case asked.DryRun && c.isRacing:
		c.isRacing = false
		c.add("# another change\n", "eve", "")
	case asked.DryRun:
	case c.isInDoubt:
		return result, fmt.Errorf("apply: %w", dbusapi.ErrTimeout)
	default:
		c.add(string(asked.File), "ada", asked.Reason)
		result.Generation++
	}

	return result, f.refuse
}

// PlanConfiguration takes "KIND@NODE: TEXT" for a step of that kind.
func (f *fakeAgent) PlanConfiguration(ctx context.Context, asked levels.ApplyRequest) (levels.ConfigPlan, error) {
	result, err := f.ApplyConfiguration(ctx, asked)

	return levels.ConfigPlan{Base: result.Base, Steps: lists.Map(result.Plan, func(line string) levels.ConfigStep {
		head, text, _ := strings.Cut(line, ": ")
		if kind, node, isTyped := strings.Cut(head, "@"); isTyped {
			return levels.ConfigStep{Kind: levels.ConfigStepKind(kind), Nodes: []levels.NodeID{levels.NodeID(node)}, Text: text}
		}

		return levels.ConfigStep{Text: line}
	})}, err
}

func (f *fakeAgent) ConfigHistory(context.Context) (levels.ConfigHistory, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return levels.ConfigHistory{Entries: slices.Clone(f.config.history.Entries), Confirmed: f.config.history.Confirmed}, f.refuse
}

func (f *fakeAgent) Rollout(_ context.Context, generation uint64) ([]levels.NodeRollout, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return lists.Map(f.status.Nodes, func(node levels.NodeView) levels.NodeRollout {
		if set, ok := f.config.nodes[node.Node]; ok {
			return set
		}

		return levels.NodeRollout{Node: node.Node, State: levels.RolloutActive, Generation: generation}
	}), nil
}

// scriptAgreed is "agreed node NODE STATE DETAIL",
// "agreed unconfirmed", "agreed racing", "agreed doubtful", "agreed voting NODE", "agreed unjoined NODE" or "agreed masterless".
func scriptAgreed(ts *testscript.TestScript, _ bool, args []string) {
	f := scriptEnvOf(ts).agent
	f.change(func(status *levels.Status) {
		switch args[0] {
		case "node":
			node := levels.NodeRollout{Node: levels.NodeID(args[1]), State: levels.RolloutState(args[2]), Detail: args[3]}
			f.config.nodes[node.Node] = node
			status.Nodes[nodeIndex(status, args[1])].Alive = node.State != levels.RolloutAway
		case "unconfirmed":
			f.config.history.Confirmed = false
		case "racing":
			f.config.isRacing = true
		case "doubtful":
			f.config.isInDoubt = true
		case "voting":
			status.Nodes[nodeIndex(status, args[1])].VotePending = true
		case "unjoined":
			addUnjoined(status, levels.NodeID(args[1]))
		case "masterless":
			status.Master = ""
		default:
			ts.Fatalf("agreed %s?", args[0])
		}
	})
}

func nodeIndex(status *levels.Status, name string) int {
	return slices.IndexFunc(status.Nodes, func(node levels.NodeView) bool { return string(node.Node) == name })
}
