package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// MarkNotListed records in a status that the named nodes run, and reject its node because their node table lacks it.
func MarkNotListed(status *levels.Status, rejectedBy []levels.NodeID) {
	const text = "rejects this node, which is not in its node table"
	status.Why = "this node is not in the node table of " + JoinNodes(rejectedBy, ", ")
	status.WhyKind = levels.ProblemNotListed
	for i := range status.Nodes {
		if node := &status.Nodes[i]; node.Self {
			node.Why = status.Why
			node.Problem = levels.NewProblem(status.WhyKind, status.Why).WithNode(node.Node)
		} else if slices.Contains(rejectedBy, node.Node) {
			node.Why = text
			node.Problem = levels.NewProblem(status.WhyKind, text).WithNode(node.Node)
		}
	}
}

// NotListed returns the reason for a node that the others reject. It replaces the advice for silent nodes, which would found a
// second cluster beside theirs.
func NotListed(status *levels.Status) (reason Reason, applies bool) {
	if status.WhyKind != levels.ProblemNotListed {
		return Reason{}, false
	}
	member, add := admissionStep(status)
	first := ""
	if status.Voters == 1 && FindNode(status.Nodes, status.Node).Vote { // it has taken over, and its term would depose their master
		first = advice.ForgetFirst
	}

	return bad("node", levels.ProblemNotListed, status.Why, fmt.Sprintf("to add it, %srun on %s: %s", first, member, add),
		"if it was removed on purpose, run here: systemctl disable --now cssc-agent"), true
}

// admissionStep returns a node that rejects this one, and the command that adds this one there.
func admissionStep(status *levels.Status) (member levels.NodeID, command string) {
	for _, node := range status.Nodes {
		switch {
		case node.Self:
			command = addCommand(node)
		case member == "" && node.Problem.Kind == levels.ProblemNotListed:
			member = node.Node
		}
	}

	return member, command
}

func addCommand(node levels.NodeView) string {
	addresses := []string{node.Address}
	for _, network := range node.Networks { // a network without an address keeps its place
		for len(addresses) < network.Network {
			addresses = append(addresses, "")
		}
		addresses[network.Network-1] = network.Address
	}
	quoted := shell.Quote(string(node.Node) + "=" + strings.Join(addresses, ","))
	if !node.Eligible {
		return fmt.Sprintf(advice.AddVoter, quoted)
	}

	return fmt.Sprintf(advice.AddNode, quoted)
}

func notListedProblems(status *levels.Status, reason Reason) []levels.Problem {
	_, add := admissionStep(status)
	problem := levels.NewProblem(reason.Kind, reason.Text+"; "+reason.Do[0]+"; "+reason.Do[1], add)
	if status.Headless {
		return append(masterProblems(status), problem)
	}

	return []levels.Problem{problem}
}
