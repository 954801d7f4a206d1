package agent

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// plan returns the changes and steps, or nil if nothing changes.
func (r *applyRun) plan() []string {
	plan := config.Changes(r.now, r.next)
	isBehind := func(n levels.NodeView) bool { return n.Alive && !n.InStep }
	if len(plan)+len(r.removed)+len(r.running) == 0 && sharedFile(&r.now) == string(r.asked.File) &&
		!slices.ContainsFunc(r.Status().Nodes, isBehind) {
		return nil
	}
	if len(plan) == 0 {
		plan = append(plan, "no setting changes")
	}
	if len(r.running) > 0 {
		plan = append(plan, names(r.running)+": stops its services in order and leaves (shutdown --noboot)")
	}
	taking := names(append([]levels.NodeID{r.next.Levels.Node}, r.members...))
	plan = append(plan, taking+": check the file, put it in force, and keep services and roles")
	if len(r.away) > 0 {
		plan = append(plan, names(r.away)+": away; gets the file when it returns")
	}
	if needsRestart(&r.now, &r.next) {
		plan = append(plan, "the agent restarts once; no service stops")
	}
	if gone := append(slices.Clone(r.running), r.removed...); len(gone) > 0 {
		plan = append(plan, names(gone)+": loses its vote and is no member any more")
	}
	if len(r.added) > 0 {
		address := ""
		for _, node := range r.next.Nodes {
			if node.Name == r.next.Levels.Node {
				address = node.Address
			}
		}
		plan = append(plan, fmt.Sprintf("%s: joins when you type there, with the keyring file in place: cssc join %s", names(r.added), address))
	}

	return append(plan, r.voterSteps()...)
}

// voterSteps describes the change of the voters that follows.
func (r *applyRun) voterSteps() []string {
	var before, after []levels.NodeID
	for _, voter := range r.view.Record.Voters {
		before = append(before, levels.NodeID(voter.Node))
	}
	for _, node := range r.next.Nodes {
		if node.Vote {
			after = append(after, node.Name)
		}
	}
	if len(r.next.Nodes) == 0 || slices.Equal(slices.Sorted(slices.Values(before)), slices.Sorted(slices.Values(after))) {
		return nil
	}

	return []string{fmt.Sprintf("the votes follow one by one, as the nodes answer: %s → %s", names(before), names(after))}
}

func names[Node ~string](nodes []Node) string {
	words := make([]string, len(nodes))
	for i, node := range nodes {
		words[i] = string(node)
	}

	return strings.Join(words, ", ")
}
