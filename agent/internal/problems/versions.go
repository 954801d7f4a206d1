package problems

import "github.com/cssc-ha/cssc/levels"

// ApplyPeerVersions adds the nodes whose release is too old to the problems of a status.
func (r *Registry) ApplyPeerVersions(nodes []levels.NodeView) {
	for i := range nodes {
		if problem := nodes[i].Problem; problem.Kind == levels.ProblemNodeTooOld {
			problem.Text = string(problem.Node) + " " + problem.Text
			r.Put("version of "+string(problem.Node), problem)
		}
	}
}
