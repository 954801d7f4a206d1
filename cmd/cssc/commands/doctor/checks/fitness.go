package checks

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// fitness checks that the services of the master can be used, and names each unfit node with what it does about its faults.
func fitness(f Facts) []Result {
	a := f.Agent.Value
	var results []Result
	if a.Outage != "" {
		results = append(results, fail(diagnose.OutageText(&a.Status), "details: cssc status").withKind(levels.ProblemServiceDown))
	}
	recovery := map[levels.NodeID][]string{a.Node: a.Recovery}
	for _, other := range f.Others {
		recovery[other.Node] = other.Recovery
	}
	for _, node := range a.Nodes {
		if !node.Alive || node.IsFit() {
			continue
		}
		text := fmt.Sprintf("%s is unfit: %s", node.Node, levels.DescribeFaults(node.Faults))
		text = strings.Join(append([]string{text}, recovery[node.Node]...), "; ")
		results = append(results, warn(text, "details: cssc explain "+string(node.Node)).withKind(levels.ProblemNodeUnfit))
	}
	if len(results) == 0 {
		return []Result{pass("no reachable node has a fault")}
	}

	return results
}
