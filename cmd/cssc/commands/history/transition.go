package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/timeline"
)

// nodeHistories holds the runs of several nodes.
type nodeHistories struct {
	records []cli.Record
	// missing lists the nodes without a history.
	missing []cli.MissingNode
}

// readHistories reads the newest runs of all nodes. With limit 0, each node sends as many as it can.
func readHistories(ctx context.Context, a *cli.App, status *levels.Status, limit int) nodeHistories {
	answers, missing := cli.Collect(ctx, a, diagnose.Agents(status),
		func(ctx context.Context, agent *cli.Agent, node levels.NodeID) ([]cli.Record, error) {
			if node == status.Node {
				node = ""
			}

			return agent.NodeHistory(ctx, string(node), limit)
		})
	found := nodeHistories{missing: missing}
	for _, one := range answers {
		for _, r := range one.Value {
			r.Node = one.Node
			found.records = append(found.records, r)
		}
	}

	return found
}

// newestFirst sorts the runs by time and keeps limit of them; 0 = all.
func (n *nodeHistories) newestFirst(limit int) {
	slices.SortStableFunc(n.records, func(x, y cli.Record) int {
		return cmp.Or(y.Begin().Compare(x.Begin()), cmp.Compare(x.Node, y.Node), cmp.Compare(y.Run, x.Run))
	})
	if limit > 0 {
		n.records = lists.Head(n.records, limit)
	}
}

// timed converts the record for package timeline; missing times become zero.
func timed(r cli.Record) timeline.Run {
	end, _ := time.Parse(time.RFC3339Nano, r.EndedAt)

	return timeline.Run{RunRecord: r.RunRecord, Incarnation: r.Incarnation, Begin: r.Begin().Local(), End: end.Local()}
}

// transition is a run or a whole transition, with the nodes that are not shown.
type transition struct {
	timeline.Transition

	missing []cli.MissingNode
	loss    *timeline.Loss
}

// findTransition returns the selected run, by default the newest of this node. If whole is set, it
// returns all runs of the same transition, by default the newest of any node.
func findTransition(ctx context.Context, a *cli.App, agent *cli.Agent, choice runChoice, whole bool) (transition, error) {
	status, err := agent.Status(ctx)
	if err != nil {
		return transition{}, err
	}
	if whole && choice == (runChoice{}) {
		all := readHistories(ctx, a, status, 0)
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
		return transition{Transition: timeline.SingleRun(timed(chosen))}, nil
	}
	all := readHistories(ctx, a, status, 0)

	return all.transitionOf(chosen, status), ctx.Err()
}

// transitionOf returns all runs that belong to the same transition as the chosen one.
func (n *nodeHistories) transitionOf(chosen cli.Record, status *levels.Status) transition {
	runs := timeline.TransitionOf(timed(chosen), lists.Map(n.records, timed))

	return transition{Transition: runs, missing: slices.Concat(n.missing, incompleteNodes(status, n.records, runs.Begin()))}
}

// incompleteNodes returns the nodes whose history starts after the given time although they had
// earlier runs.
func incompleteNodes(status *levels.Status, records []cli.Record, then time.Time) []cli.MissingNode {
	var list []cli.MissingNode
	for _, node := range status.Nodes {
		first := cli.Record{}
		oldest := time.Time{}
		for _, r := range records {
			if r.Node == node.Node && (oldest.IsZero() || r.Begin().Before(oldest)) {
				first = r
				oldest = r.Begin()
			}
		}
		if first.Run > 1 && oldest.After(then) {
			list = append(list, cli.MissingNode{
				Node: string(node.Node), Reason: fmt.Sprintf("its history starts with run %d, %s", first.Run, cli.ClockText(first.StartedAt)),
			})
		}
	}

	return list
}
