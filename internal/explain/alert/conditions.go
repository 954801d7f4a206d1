package alert

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// subject identifies a condition across statuses. A missing master has the kind no-master, an absent node the kind node-silent.
type subject struct {
	Kind levels.ProblemKind `json:"kind"`
	Node levels.NodeID      `json:"node,omitempty"`
	Unit string             `json:"unit,omitempty"`
	// IsLocal means that only this node reports the condition.
	IsLocal bool `json:"local,omitempty"`
}

// finding is a condition in one status.
type finding struct {
	subject subject
	notice  Notice
	// mayBeStartup means that the finding is normal while the nodes boot.
	mayBeStartup bool
}

// hasOwnEvent reports whether another event than ProblemBegan covers the kind.
func hasOwnEvent(kind levels.ProblemKind) bool {
	return slices.Contains([]levels.ProblemKind{
		levels.ProblemNoMaster, levels.ProblemNodeSilent, levels.ProblemNodeUnseen, levels.ProblemNodeLeft, levels.ProblemSystemStopping,
	}, kind)
}

// isOutside reports whether this node takes no part in the cluster, or is about to leave one that shuts down.
func isOutside(status *levels.Status) bool {
	return status.Election == "away" || status.State.HasLeft() || status.State == levels.StateShuttingDown && status.Master == ""
}

// findConditions returns the conditions of a status, a missing master first.
func (m *Machine) findConditions(status *levels.Status) []finding {
	var found []finding
	isInside := !isOutside(status)
	isForming := m.state.Master == ""
	if isInside && status.Master == "" {
		notice := Notice{Event: MasterLost, Text: masterText(status), PreviousMaster: m.state.Master, Severity: levels.SeverityError}
		if status.Why != "" {
			notice.Text += " (" + status.Why + ")"
		}
		found = append(found, finding{subject{Kind: levels.ProblemNoMaster}, notice, isForming})
	}
	for i := range status.Nodes {
		node := &status.Nodes[i]
		if hasNotJoined := node.VotePending && node.Heard == 0; isInside && !node.Alive && !hasNotJoined && status.Group == "" {
			found = append(found, finding{subject{Kind: levels.ProblemNodeSilent, Node: node.Node}, absence(node), isForming || isUnseen(node)})
		}
	}
	for _, problem := range status.Diagnosis {
		if about, isReported := problemSubject(status, problem); isReported && (about.IsLocal || isInside) {
			found = append(found, finding{about, Notice{
				Event: ProblemBegan, Text: plainLine(problem.Text), Node: about.Node,
				Kind: problem.Kind, Severity: problem.Severity, Unit: problem.Unit,
			}, isForming && !about.IsLocal})
		}
	}

	return append(found, findAbsentGroups(status)...)
}

// problemSubject decides whether a problem is one of this node, one of the cluster, or none that this node reports.
func problemSubject(status *levels.Status, problem levels.Problem) (about subject, isReported bool) {
	about = subject{Kind: problem.Kind, Node: problem.Node, Unit: problem.Unit}
	membership := []levels.ProblemKind{levels.ProblemNotJoined, levels.ProblemUnlistedVoter, levels.ProblemOtherCluster}
	switch {
	case hasOwnEvent(problem.Kind), problem.Kind == levels.ProblemAlertFailed: // an alert about an alert could loop
		return about, false
	case problem.Kind == levels.ProblemGroupFailed, problem.Kind == levels.ProblemGroupDegraded: // the group reports the cause
		return about, false
	case problem.Kind == levels.ProblemNoQuorum: // it names this node only while the cluster forms
		return subject{Kind: problem.Kind}, true
	case slices.Contains(membership, problem.Kind):
		return about, true
	case problem.Node == status.Node:
		about.IsLocal = true

		return about, true
	default:
		return about, !isAlive(status, problem.Node) // a live node reports its own problems
	}
}

// canJudge reports whether the status would show the condition if it lasted.
func canJudge(status *levels.Status, about subject) bool {
	return about.Kind != levels.ProblemNoFailover && about.Kind != levels.ProblemServiceDown || status.IsServing()
}

func absence(node *levels.NodeView) Notice {
	if node.Problem.Kind == levels.ProblemNodeLeft {
		return Notice{Event: NodeLeft, Node: node.Node, IsPlanned: true, Text: string(node.Node) + " has left the cluster"}
	}

	return Notice{Event: NodeLost, Node: node.Node, Severity: levels.SeverityWarning, Text: string(node.Node) + " is down or unreachable"}
}

// endOf returns the notice for the end of the condition that a notice began.
func endOf(began Notice, status *levels.Status) Notice {
	switch began.Event { //nolint:exhaustive // only four events begin a condition
	case MasterLost:
		text := fmt.Sprintf("%s knows a master again: %s", status.Node, status.Master)

		return Notice{Event: MasterChanged, Text: text, Node: status.Master, PreviousMaster: began.PreviousMaster}
	case ProblemBegan:
		began.Event = ProblemEnded
		began.Text = "solved: " + began.Text

		return began
	default: // NodeLost or NodeLeft
		return Notice{Event: NodeReturned, Node: began.Node, IsPlanned: began.IsPlanned, Text: string(began.Node) + " is back in the cluster"}
	}
}

func findNode(status *levels.Status, id levels.NodeID) *levels.NodeView {
	return lists.FindPointer(status.Nodes, func(node *levels.NodeView) bool { return node.Node == id })
}

func isAlive(status *levels.Status, id levels.NodeID) bool {
	node := findNode(status, id)

	return node != nil && node.Alive
}

// isSilent reports whether the node has vanished without leaving.
func isSilent(status *levels.Status, id levels.NodeID) bool {
	node := findNode(status, id)

	return node != nil && !node.Alive && node.Problem.Kind == levels.ProblemNodeSilent
}

// isUnseen reports whether the node has sent nothing since the start of this agent.
func isUnseen(node *levels.NodeView) bool {
	return node.Problem.Kind == levels.ProblemNodeUnseen || node.Problem.Kind == levels.ProblemNotListed
}
