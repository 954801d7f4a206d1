package timeline

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Loss is the end of a master that has caused a failover. No run records it.
type Loss struct {
	Node levels.NodeID `json:"node"`
	// At is when the services were last known to work, ElectedAt when the next master was elected.
	At        time.Time `json:"at"`
	ElectedAt time.Time `json:"elected_at"`
	// ServedAt is when the services of a later master worked. It is zero if that is not known.
	ServedAt time.Time `json:"served_at,omitzero"`
}

// FindLoss returns the loss that has caused a transition, or nil. log has the oldest entry first.
func FindLoss(t Transition, log []levels.LogEntry) *Loss {
	for i, entry := range log {
		isElection := func(run Run) bool {
			return run.makesMaster() && run.Node == entry.Node && run.Term == entry.Term && run.Begin.Sub(entry.Time).Abs() < MaxGap
		}
		if entry.Lost == "" || entry.Since.IsZero() || !slices.ContainsFunc(t.Runs, isElection) {
			continue
		}
		served, _ := lists.Find(log[i:], func(later levels.LogEntry) bool {
			return later.Kind == levels.LogServing && later.Since.Sub(entry.Since).Abs() < ClockSlack
		})

		return &Loss{Node: entry.Lost, At: entry.Since, ElectedAt: entry.Time, ServedAt: served.Time}
	}

	return nil
}

// addLoss puts the lost master first, with a bar from its last message to the election.
func addLoss(c *Chart, t Transition) {
	loss := t.Loss
	node := string(loss.Node)
	silence := loss.ElectedAt.Sub(loss.At)
	text := node + " was lost"
	if !loss.ServedAt.IsZero() {
		text += "; the gap in the service was " + spanText(loss.ServedAt.Sub(loss.At))
	}
	c.about = append(c.about, text)
	block := runBlock{head: row{
		style: BarFailedRun, gutter: "lost", begin: loss.At.Sub(t.Begin()), end: min(loss.ElectedAt.Sub(t.Begin()), c.total),
		label: spanText(silence) + " until the election",
	}}
	block.head.title = facts(node+" is unreachable, and its lease runs out", when(block.head.begin, silence))
	lane := nodeLane{node: node, path: "master → lost"}
	if at := slices.IndexFunc(c.lanes, func(other nodeLane) bool { return other.node == node }); at >= 0 {
		lane = c.lanes[at]
		c.lanes = slices.Delete(c.lanes, at, at+1)
	}
	lane.runs = append([]runBlock{block}, lane.runs...)
	c.lanes = append([]nodeLane{lane}, c.lanes...)
}
