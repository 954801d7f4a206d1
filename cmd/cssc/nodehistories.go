package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/timeline"
)

// historyTimeout limits the requests to all nodes together.
const historyTimeout = time.Minute

// nodeHistories holds the runs of several nodes.
type nodeHistories struct {
	records []record
	// missing lists the nodes without a history.
	missing []missingNode
}

// missingNode is a node whose runs are not shown, with the reason.
type missingNode struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

func (m missingNode) String() string { return m.Node + ": " + m.Reason }

// readHistories reads the newest runs of one node after another, and skips unreachable nodes. With limit 0, each node
// sends as many as it can.
func readHistories(ctx context.Context, agent *connection, status *levels.Status, limit int) nodeHistories {
	var found nodeHistories
	for _, node := range diagnose.Agents(status) {
		if diagnose.IsSilent(node) || diagnose.HasLeft(node) {
			found.missing = append(found.missing, missingNode{string(node.Node), "down or unreachable"})

			continue
		}
		name := string(node.Node)
		if node.Self {
			name = ""
		}
		records, err := agent.NodeHistory(ctx, name, limit)
		if err != nil {
			why := strings.TrimPrefix(err.Error(), fmt.Sprintf("history of %s: ", node.Node))
			found.missing = append(found.missing, missingNode{string(node.Node), why})

			continue
		}
		for i := range records {
			records[i].Node = node.Node
		}
		found.records = append(found.records, records...)
	}

	return found
}

// newestFirst sorts the runs by time and keeps limit of them; 0 = all.
func (n *nodeHistories) newestFirst(limit int) {
	slices.SortStableFunc(n.records, func(x, y record) int {
		return cmp.Or(y.begin().Compare(x.begin()), cmp.Compare(x.Node, y.Node), cmp.Compare(y.Run, x.Run))
	})
	if limit > 0 && len(n.records) > limit {
		n.records = n.records[:limit]
	}
}

// begin returns the start time; zero if the record has none.
func (r record) begin() time.Time {
	stamp, _ := time.Parse(time.RFC3339Nano, r.StartedAt)

	return stamp
}

// timed converts the record for package timeline; missing times become zero.
func (r record) timed() timeline.Run {
	end, _ := time.Parse(time.RFC3339Nano, r.EndedAt)

	return timeline.Run{RunRecord: r.RunRecord, Incarnation: r.Incarnation, Begin: r.begin().Local(), End: end.Local()}
}

func (a *app) warnMissing(missing []missingNode) {
	for _, node := range missing {
		a.printWarning("not shown: " + node.String())
	}
}

// transition is a run or a whole transition, with the nodes that are not shown.
type transition struct {
	timeline.Transition

	missing []missingNode
	loss    *timeline.Loss
}

// findTransition returns the selected run, by default the newest of this node. If whole is set, it
// returns all runs of the same transition, by default the newest of any node.
func findTransition(ctx context.Context, agent *connection, choice runChoice, whole bool) (transition, error) {
	status, err := agent.Status(ctx)
	if err != nil {
		return transition{}, err
	}
	if whole && choice == (runChoice{}) {
		all := readHistories(ctx, agent, status, 0)
		all.newestFirst(0)
		newest, err := choice.among(all.records)
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return transition{}, err
		}

		return all.transitionOf(newest, status), nil
	}
	records, err := agent.NodeHistory(ctx, choice.node, 0)
	if err != nil {
		return transition{}, err
	}
	chosen, err := choice.among(records)
	if err != nil {
		return transition{}, err
	}
	chosen.Node = cmp.Or(levels.NodeID(choice.node), status.Node)
	if !whole {
		return transition{Transition: timeline.SingleRun(chosen.timed())}, nil
	}
	all := readHistories(ctx, agent, status, 0)

	return all.transitionOf(chosen, status), ctx.Err()
}

// transitionOf returns all runs that belong to the same transition as the chosen one.
func (n *nodeHistories) transitionOf(chosen record, status *levels.Status) transition {
	runs := timeline.TransitionOf(chosen.timed(), cli.Map(n.records, record.timed))

	return transition{Transition: runs, missing: slices.Concat(n.missing, incompleteNodes(status, n.records, runs.Begin()))}
}

// incompleteNodes returns the nodes whose history starts after the given time although they had
// earlier runs.
func incompleteNodes(status *levels.Status, records []record, then time.Time) []missingNode {
	var list []missingNode
	for _, node := range status.Nodes {
		first, oldest := record{}, time.Time{}
		for _, r := range records {
			if r.Node == node.Node && (oldest.IsZero() || r.begin().Before(oldest)) {
				first, oldest = r, r.begin()
			}
		}
		if first.Run > 1 && oldest.After(then) {
			list = append(list, missingNode{
				string(node.Node), fmt.Sprintf("its history starts with run %d, %s", first.Run, clockText(first.StartedAt)),
			})
		}
	}

	return list
}
