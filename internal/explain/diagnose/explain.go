package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Reason is one finding of an explanation.
type Reason struct {
	// About is the subject: unit, result, waits, node, run, role, master, quorum, voter, configuration, problem, services, fitness,
	// recovery, failover, pause or history.
	About string `json:"about"`
	// Bad means that there is a problem, whose kind is Kind.
	Bad  bool               `json:"bad"`
	Kind levels.ProblemKind `json:"kind,omitempty"`
	Text string             `json:"text"`
	// Do lists the steps to fix it; empty if there is nothing to do.
	Do []string `json:"do"`
}

func good(about, text string, do ...string) Reason { return Reason{About: about, Text: text, Do: do} }

func bad(about string, kind levels.ProblemKind, text string, do ...string) Reason {
	return Reason{About: about, Bad: true, Kind: kind, Text: text, Do: do}
}

// reasonsOf turns problems into bad reasons, without their commands.
func reasonsOf(about string, problems []levels.Problem) []Reason {
	return lists.Map(problems, func(problem levels.Problem) Reason { return bad(about, problem.Kind, problem.Text) })
}

// Explainer explains the nodes of a status at one moment.
type Explainer struct {
	Now levels.Instant
	// Duration formats a duration for an operator.
	Duration func(time.Duration) string
}

// on returns the explainer for the instants of a status. Those of another node count from its own boot.
func (e Explainer) on(status *levels.Status) Explainer {
	if status.Clock != nil && status.Clock.Boot != 0 {
		e.Now = status.Clock.Boot
	}

	return e
}

// Node explains a node as the status shows it. The reasons are in their order of display.
func (e Explainer) Node(status *levels.Status, node levels.NodeView) []Reason {
	if !node.Self && status.Election == ElectionAway {
		return []Reason{good("node", fmt.Sprintf("%s is %s", node.Node, node.Why), advice.Start, "or run this command on "+string(node.Node))}
	}
	if reason, applies := NotListed(status); applies {
		return []Reason{reason}
	}
	e = e.on(status)
	if node.Witness {
		return []Reason{witnessReason(node), masterReason(status), e.quorumReason(status)}
	}
	if split, exists := SplitOf(status); exists && (node.OtherCluster || !IsKept(status)) {
		return []Reason{splitReason(split)}
	} else if exists {
		return []Reason{splitReason(split), e.presenceReason(status, node), e.roleReason(status, node), masterReason(status)}
	}
	list := []Reason{e.presenceReason(status, node)}
	if node.Self {
		list = append(list, runReasons(status)...)
	}
	list = slices.Concat(list, []Reason{e.roleReason(status, node), masterReason(status)}, pauseReasons(status), e.holderReasons(status),
		e.fitnessReasons(status, node), serviceReasons(status, node), voteReason(status, node), startOrderReason(status, node))
	if HasSeveralVoters(status) {
		list = append(list, e.quorumReason(status))
	}
	if witness := Witness(status); node.Self && witness.Problem.Kind != "" {
		list = append(list, bad("voter", witness.Problem.Kind, witness.Problem.Text))
	}
	list = slices.Concat(list, successionReason(status), networkReasons(status, node), StandbyDefects(node),
		configurationReasons(status, node))
	if node.Self {
		list = append(list, reasonsOf("problem", ownProblems(status))...)
	}
	for i := range list {
		list[i].Do = lists.Except(list[i].Do, "")
	}

	return list
}

// presenceReason describes the state of the node.
func (e Explainer) presenceReason(status *levels.Status, node levels.NodeView) Reason {
	switch {
	case node.Self && node.State == levels.StateDown:
		return bad("node", levels.ProblemNodeLeft, fmt.Sprintf("%s is not in the cluster", node.Node), advice.Start)
	case HasLeft(node):
		return bad("node", levels.ProblemNodeLeft, fmt.Sprintf("%s has left the cluster", node.Node), fmt.Sprintf(advice.StartOrBoot, node.Node))
	case IsSilent(node):
		return bad("node", levels.ProblemNodeSilent,
			fmt.Sprintf("%s is down or unreachable: %s", node.Node, e.SilenceText(node)),
			"on "+string(node.Node)+": systemctl status cssc-agent; journalctl -b -u cssc-agent",
			"check that "+orDash(node.Address)+" is reachable from this node, and that both have the same keys",
			"if it is dead, replace it: "+ReplaceSteps(string(node.Node)),
		)
	}
	text := fmt.Sprintf("%s is %s", node.Node, node.State)
	switch {
	case node.Self && status.Ready, node.ReachedAny && node.Reached == levels.Last:
		text += ", init is complete"
	case node.ReachedAny:
		text += ", init has reached level " + node.Reached.String()
	}

	return good("node", text)
}

// SilenceText describes since when a missing node sends no messages.
func (e Explainer) SilenceText(node levels.NodeView) string {
	switch {
	case HasLeft(node):
		return "has left the cluster"
	case node.Heard == 0 && node.Problem.Kind == levels.ProblemNodeSilent: // only the master exchanges messages with all nodes
		return "it no longer answers"
	case node.Heard == 0:
		return "not seen since the agent started"
	default:
		return "no messages for " + e.Duration(e.Now.Sub(node.Heard))
	}
}

func orDash(text string) string { return cmp.Or(text, "-") }
