package diagnose

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// Agents returns the nodes without the witness, which answers no request.
func Agents(status *levels.Status) []levels.NodeView {
	return lists.Without(status.Nodes, func(node levels.NodeView) bool { return node.Witness })
}

// Witness returns the witness, or the zero value.
func Witness(status *levels.Status) levels.NodeView {
	witness, _ := lists.Find(status.Nodes, func(node levels.NodeView) bool { return node.Witness })

	return witness
}

// witnessProblems returns the problem that the agent has found with the witness, and names the other nodes that do not reach it.
func witnessProblems(status *levels.Status) (list []levels.Problem) {
	if problem := Witness(status).Problem; problem.Kind != "" {
		list = append(list, problem)
	}

	return append(list, MissingWitnessLinks(status)...)
}

// MissingWitnessLinks names the other nodes that report that they do not reach the witness.
func MissingWitnessLinks(status *levels.Status) (list []levels.Problem) {
	witness := Witness(status)
	for _, node := range status.Nodes {
		if node.Alive && !node.Witness && problemKind(node) == levels.ProblemNoWitness && !node.Self && witness.Alive {
			list = append(list, advise(advice.WitnessUnreached, node.Node, witness.Node).WithNode(node.Node))
		}
	}

	return list
}

// MasterNeedsUnreachedWitness reports whether the master could survive the loss of another node only with a witness that it does not
// reach, although this node does.
func MasterNeedsUnreachedWitness(status *levels.Status, lost levels.NodeID) bool {
	witness := Witness(status)
	if !witness.Alive || witness.Problem.Kind != levels.ProblemNoWitness || lost == witness.Node || lost == status.Master {
		return false
	}
	left, all := takeover.Of(status).VotesWithout(lost)

	return 2*(left-witness.Votes()) <= all
}

// witnessReason describes the witness.
func witnessReason(witness levels.NodeView) Reason {
	if problem := witness.Problem; problem.Kind != "" {
		return bad("node", problem.Kind, problem.Text)
	}

	return good("node", fmt.Sprintf("%s is a cssc-witness at %s: it votes, and has no agent and no role", witness.Node, witness.Address))
}
